package estate

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// Mailpit is a mail server that keeps what it receives.
type Mailpit struct{ *Server }

// StartMailpit starts a mail server without TLS or authentication.
func StartMailpit(t testing.TB) Mailpit {
	t.Helper()
	Need(t, "mailpit", "openssl")
	return Mailpit{New(t).Start("mailpit.sh")}
}

// Address returns the HOST:PORT of its SMTP server.
func (m Mailpit) Address() string { return fmt.Sprintf("127.0.0.1:%d", m.Port) }

// Mail is a received message, as Mailpit has decoded it.
type Mail struct {
	ID, MessageID, Subject, Text, HTML string
	To, Cc, Bcc                        []Mailbox
}

// A Mailbox is a recipient.
type Mailbox struct{ Name, Address string }

// All returns the messages, newest first and without their bodies.
func (m Mailpit) All() []Mail {
	m.t.Helper()
	var list struct{ Messages []Mail }
	m.get("messages?limit=10000", &list)
	return list.Messages
}

// Await waits for a message to the address whose subject contains the text.
func (m Mailpit) Await(address, subject string) (found Mail) {
	m.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		all := m.All()
		if i := slices.IndexFunc(all, func(one Mail) bool { return one.To[0].Address == address && strings.Contains(one.Subject, subject) }); i >= 0 {
			m.get("message/"+all[i].ID, &found)
			return found
		}
		if time.Now().After(deadline) {
			m.t.Fatalf("no mail to %s has the subject %q: got %+v", address, subject, all)
		}
	}
}

func (m Mailpit) get(path string, into any) {
	m.t.Helper()
	res, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/api/v1/%s", m.Port+1, path))
	if err != nil {
		m.t.Fatal(err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(into); err != nil {
		m.t.Fatalf("Mailpit's %s: %v", path, err)
	}
}
