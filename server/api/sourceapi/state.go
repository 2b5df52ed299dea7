package sourceapi

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"acquired/fsm/core/command"
	"acquired/proto/fault"
)

const (
	// loginLifetime is how long a user has at the provider.
	loginLifetime = 15 * time.Minute
	// ticketLifetime is how long the browser has to follow the redirect that completes a login.
	ticketLifetime = time.Minute

	bindingBytes, macBytes = 16, 16
	// The state of a guest's login has a shorter binding, to make room for the id of the invitation: 6 bytes
	// of its index, and 3 of its counter.
	guestBindingBytes, indexBytes, counterBytes = 12, 6, 3
)

var encoding = base64.RawURLEncoding.Strict()

// loginState describes a browser login in progress. It travels through the provider as OAuth's state or SAML's
// RelayState. It is signed, so any node can finish a login, and starting a login writes nothing to the log. Its text
// fits in the 80 bytes that SAML allows.
type loginState struct {
	source  string
	expires time.Time
	// trial means that the login only reports what it would do, and changes nothing.
	trial bool
	// binding is the hash of the secret in the cookie of the browser that started the login.
	binding []byte
	// invitation is the id of the invitation whose code the browser presented, or "".
	invitation string
	text       string
}

func bindingOf(browserSecret string) []byte {
	sum := sha256.Sum256([]byte(browserSecret))
	return sum[:bindingBytes]
}

// startedBy reports whether the secret from a browser's cookie matches the binding, which is shorter for guests.
func (s loginState) startedBy(browserSecret string) bool {
	return subtle.ConstantTimeCompare(s.binding, bindingOf(browserSecret)[:max(len(s.binding), guestBindingBytes)]) == 1
}

// id identifies the login in the log, without revealing its state.
func (s loginState) id() string {
	sum := sha256.Sum256([]byte(s.text))
	return hex.EncodeToString(sum[:16])
}

// TagOf returns the suffix for the name of a login's cookie, given its state or its ticket.
func TagOf(stateOrTicket string) string {
	text, _, _ := strings.Cut(stateOrTicket, "~")
	return "-" + loginState{text: text}.id()[:12]
}

// derive returns a secret that depends only on the texts and the cluster's seed, so every node computes the same
// value.
func (a *API) derive(length int, texts ...string) ([]byte, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	return a.keyring.Derive(v, pendingLogins, "acquired source login v1\x00"+strings.Join(texts, "\x00"), length)
}

// sign returns a token that holds the data until it expires, and is valid only for the purpose and subject.
func (a *API) sign(purpose, subject string, expires time.Time, data []byte) (string, error) {
	body := append(binary.BigEndian.AppendUint32(nil, uint32(expires.Unix())), data...)
	mac, err := a.derive(macBytes, purpose, subject, hex.EncodeToString(body))
	return encoding.EncodeToString(append(body, mac...)), err
}

// verify is the inverse of sign.
func (a *API) verify(purpose, subject, token string) (expires time.Time, data []byte, err error) {
	if raw, err := encoding.DecodeString(token); err == nil && len(raw) >= 4+macBytes {
		expires, data = time.Unix(int64(binary.BigEndian.Uint32(raw)), 0), raw[4:len(raw)-macBytes]
		want, err := a.sign(purpose, subject, expires, data)
		if err != nil {
			return expires, nil, err
		}
		if subtle.ConstantTimeCompare([]byte(want), []byte(token)) == 1 && a.server.Clock().Now().Before(expires) {
			return expires, data, nil
		}
	}
	return expires, nil, fault.Denied.New("this login has expired, or was not started here: start again from the login page")
}

// newState returns the state of a new login, and the secret for the browser's cookie.
func (a *API) newState(source string, trial bool, invited command.ID) (state loginState, browserSecret string, err error) {
	browserSecret = rand.Text()
	state = loginState{source: source, expires: a.server.Clock().Now().Add(loginLifetime), trial: trial, binding: bindingOf(browserSecret)}
	data := bytes.Clone(state.binding)
	// The data has one of three layouts, which parseState tells apart by length: the binding alone, the binding and
	// one more byte for a trial, or a shortened binding and the id of an invitation.
	if trial {
		data = append(data, 1)
	} else if invited != (command.ID{}) {
		index := binary.LittleEndian.AppendUint64(nil, invited.Index)
		counter := binary.LittleEndian.AppendUint32(nil, invited.Counter)
		data = slices.Concat(data[:guestBindingBytes], index[:indexBytes], counter[:counterBytes])
	}
	signed, err := a.sign("state", source, state.expires, data)
	state.text = source + "." + signed
	return state, browserSecret, err
}

func (a *API) parseState(text string) (loginState, error) {
	source, signed, _ := strings.Cut(text, ".")
	expires, data, err := a.verify("state", source, signed)
	if err != nil {
		return loginState{}, err
	}
	if len(data) == guestBindingBytes+indexBytes+counterBytes {
		var index, counter [8]byte
		copy(index[:indexBytes], data[guestBindingBytes:])
		copy(counter[:], data[guestBindingBytes+indexBytes:])
		invited := command.ID{Index: binary.LittleEndian.Uint64(index[:]), Counter: binary.LittleEndian.Uint32(counter[:])}
		return loginState{source: source, expires: expires, binding: data[:guestBindingBytes], invitation: invited.String(), text: text}, nil
	}
	return loginState{source: source, expires: expires, trial: len(data) > bindingBytes, binding: data[:bindingBytes], text: text}, nil
}
