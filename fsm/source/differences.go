package source

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

const (
	// differencesFormat is the first format in which Record reports the settings that it changed.
	differencesFormat = 7
	// maxShownSetting bounds a reported value in bytes, because responses are stored.
	maxShownSetting = 512
)

// differencesFromStored compares s with the source that it is about to replace, if there is one.
func (s *Source) differencesFromStored(r kv.Reader) (changed []*pb.ChangedSourceSetting) {
	stored, ok := sources.Get(r, kv.StringKey(s.Name))
	if !ok {
		return nil
	}
	before, after := stored.shownConfig(r).ProtoReflect(), s.shownConfig(r).ProtoReflect()
	fields := before.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		from, to := before.Get(field), after.Get(field)
		if from.Equal(to) {
			continue
		}
		fromText, toText := describeValues(field, from, to)
		changed = append(changed, &pb.ChangedSourceSetting{Field: string(field.Name()), From: shorten(fromText), To: shorten(toText)})
	}
	// Equal secrets are encrypted to equal bytes, so they can be compared without decrypting them.
	if !bytes.Equal(stored.Secret, s.Secret) {
		changed = append(changed, &pb.ChangedSourceSetting{Field: "secret", From: describeSecret(stored.Secret), To: describeSecret(s.Secret)})
	}
	return changed
}

// shownConfig is Config with fingerprints for certificates, and with the guest policy that is in effect.
func (s *Source) shownConfig(r kv.Reader) *pb.SourceConfig {
	c := s.Config(r)
	c.Ca, c.SignedBy = fingerprint(c.Ca), fingerprint(c.SignedBy)
	c.NoGuests = s.Kind != LDAP && s.guests != guestsAdmitted
	return c
}

// describeValues formats the old and the new value of a setting. For a list, it shows only the removed and the
// added entries. If only the order has changed, it shows both lists in full.
func describeValues(field protoreflect.FieldDescriptor, from, to protoreflect.Value) (fromText, toText string) {
	if !field.IsList() {
		return from.String(), to.String()
	}
	before, after := entriesOf(from.List()), entriesOf(to.List())
	removed, added := entriesNotIn(before, after), entriesNotIn(after, before)
	if len(removed)+len(added) > 0 {
		before, after = removed, added
	}
	return strings.Join(before, ", "), strings.Join(after, ", ")
}

func entriesOf(list protoreflect.List) (entries []string) {
	for i := range list.Len() {
		entries = append(entries, list.Get(i).String())
	}
	return entries
}

func entriesNotIn(entries, others []string) (rest []string) {
	isOther := make(map[string]bool, len(others))
	for _, other := range others {
		isOther[other] = true
	}
	for _, entry := range entries {
		if !isOther[entry] {
			rest = append(rest, entry)
		}
	}
	return rest
}

func fingerprint(pem string) string {
	if pem == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(pem))
	return "sha256:" + hex.EncodeToString(sum[:8])
}

func describeSecret(sealed []byte) string {
	if len(sealed) == 0 {
		return ""
	}
	return "hidden"
}

func shorten(text string) string {
	if len(text) <= maxShownSetting {
		return text
	}
	return strings.ToValidUTF8(text[:maxShownSetting], "") + "..."
}
