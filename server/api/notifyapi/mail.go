package notifyapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"slices"
	"strconv"
	"strings"

	"github.com/wneessen/go-mail"

	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The values of PutMailServerRequest.tls.
const (
	startTLS    = notify.StartTLS
	implicitTLS = "implicit"
	noTLS       = "none"
)

// maxHeaderName is the longest display name that goes into a header, in bytes.
const maxHeaderName = 128

func checkMailServer(req *pb.PutMailServerRequest) error {
	if max(len(req.Address), len(req.From), len(req.Username), len(req.Password)) > maxSetting {
		return fault.Invalid.New("a mail setting is too long: the address, sender, username and password may each have at most %d bytes", maxSetting)
	}
	switch {
	case !slices.Contains([]string{"", startTLS, implicitTLS, noTLS}, req.Tls):
		return fault.Invalid.New("invalid TLS mode %s: use %s, %s or %s", fault.Quote(req.Tls), startTLS, implicitTLS, noTLS)
	case (req.Username == "") != (len(req.Password) == 0):
		return fault.Invalid.New("a username and a password must be given together")
	case req.Tls == noTLS && (req.Username != "" || len(req.Ca) > 0):
		return fault.Invalid.New("a password or a CA requires TLS")
	}
	_, err := newMailSender(&notify.Settings{Address: req.Address, From: req.From, TLS: req.Tls, CA: req.Ca}, "", nil)
	return err
}

// mailSender sends over one SMTP connection, which the first message opens.
type mailSender struct {
	host    string
	from    *netmail.Address
	centre  *pb.CentreResponse
	options []mail.Option
	// dial opens the connection, with TLS if that is implicit.
	dial   mail.DialContextFunc
	client *mail.Client
}

func newMailSender(settings *notify.Settings, password string, centre *pb.CentreResponse) (sender, error) {
	host, portText, _ := net.SplitHostPort(settings.Address)
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || port == 0 || host == "" || strings.ContainsAny(host, "/@ ") {
		return nil, fault.Invalid.New("the address of the mail server must be HOST:PORT, such as smtp.example.org:587")
	}
	from, err := netmail.ParseAddress(settings.From)
	if err != nil {
		return nil, fault.Invalid.New(`invalid sender %s: use the form hpc@example.org or "Name <hpc@example.org>"`, fault.Quote(settings.From))
	}
	config, err := tlsConfig(settings.CA)
	if err != nil {
		return nil, err
	}
	config.ServerName = host
	from.Name = cmp.Or(from.Name, centre.GetName())
	s := &mailSender{host: host, from: from, centre: centre, dial: new(net.Dialer).DialContext}
	policy := mail.TLSMandatory
	switch settings.TLS {
	case noTLS:
		policy = mail.NoTLS
	case implicitTLS:
		// Our dialer sets up TLS. With this policy, the library notices that the connection is already encrypted.
		policy, s.dial = mail.TLSOpportunistic, (&tls.Dialer{Config: config}).DialContext
	}
	s.options = []mail.Option{mail.WithPort(int(port)), mail.WithTimeout(sendTimeout), mail.WithTLSPolicy(policy), mail.WithTLSConfig(config)}
	if settings.Username != "" {
		s.options = append(s.options, mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover), mail.WithUsername(settings.Username), mail.WithPassword(password))
	}
	return s, nil
}

// connect opens a connection that closes when ctx ends. The library itself supports only timeouts, and waiting for
// those would delay the node's shutdown.
func (s *mailSender) connect(ctx context.Context) error {
	dial := func(dialing context.Context, network, address string) (net.Conn, error) {
		conn, err := s.dial(dialing, network, address)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	}
	client, err := mail.NewClient(s.host, append(s.options, mail.WithDialContextFunc(dial))...)
	if err == nil {
		err = client.DialWithContext(ctx)
	}
	if err == nil {
		s.client = client
	}
	return err
}

func (s *mailSender) close() {
	if s.client != nil {
		_ = s.client.Close() // every message already has its result
	}
}

func (s *mailSender) send(ctx context.Context, m *outgoing) error {
	if err := notify.CheckEmail(m.address); err != nil {
		return &messageError{err, true}
	}
	if s.client == nil {
		if err := s.connect(ctx); err != nil {
			return err
		}
	}
	msg := s.compose(m)
	err := s.client.Send(msg)
	if msg.IsDelivered() {
		return nil
	}
	// If the server rejects the recipient or the content, only this message has failed: temporarily for a 4xx code,
	// and permanently for 5xx. The exception is 421, which ends the whole session.
	reply, ok := errors.AsType[*mail.SendError](err)
	if ok && (reply.Reason == mail.ErrSMTPRcptTo || reply.Reason == mail.ErrSMTPDataClose) && reply.ErrorCode() >= 400 && reply.ErrorCode() != 421 {
		return &messageError{err, reply.ErrorCode() >= 500}
	}
	return cmp.Or(err, errors.New("the mail server did not accept the message"))
}

func (s *mailSender) compose(m *outgoing) *mail.Msg {
	to := &netmail.Address{Address: m.address}
	// Mail readers would decode "=?" as an encoded word, even inside quotes.
	if len(m.name) <= maxHeaderName && !strings.Contains(m.name, "=?") {
		to.Name = oneLine(m.name)
	}
	// The Message-ID is the same in every attempt, so that mail systems can drop duplicates.
	recipient := sha256.Sum256([]byte(m.address))
	domain := s.from.Address[strings.LastIndexByte(s.from.Address, '@')+1:]

	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	msg.FromMailAddress(s.from)
	msg.ToMailAddress(to)
	if help, err := netmail.ParseAddress(s.centre.GetHelpAddress()); err == nil { // or it is a web page
		msg.ReplyToMailAddress(help)
	}
	subject, eventType := m.event.Subject, string(m.event.Type)
	if len(m.more) > 0 {
		subject, eventType = fmt.Sprintf("%d warnings about your projects", uint64(1+len(m.more))+m.omitted), "digest"
	}
	msg.Subject(oneLine(subject))
	msg.SetDateWithValue(m.time)
	msg.SetMessageIDWithValue(fmt.Sprintf("%s.%x@%s", m.id, recipient[:6], domain))
	msg.SetGenHeader("Auto-Submitted", "auto-generated")
	msg.SetGenHeader("Acquired-Event", eventType)
	msg.SetBodyString(mail.TypeTextPlain, mailBody(m)+signature(s.centre))
	return msg
}

func mailBody(m *outgoing) string {
	var b strings.Builder
	writeEvent(&b, m)
	for _, warning := range m.more {
		b.WriteString("\n----\n\n")
		writeEvent(&b, warning)
	}
	if m.omitted > 0 {
		fmt.Fprintf(&b, "\nThere were %d more warnings, which this mail does not list.\n", m.omitted)
	}
	if m.routine {
		how := cmp.Or(m.optOut, "acquired identity set-contact YOU --digest=false")
		fmt.Fprintf(&b, "\nYou get at most one such mail a day. To turn it off: %s\n", how)
	}
	return b.String()
}

// signature names the centre and its help address, as far as they are set.
func signature(centre *pb.CentreResponse) string {
	var lines string
	if centre.GetName() != "" {
		lines += oneLine(centre.Name) + "\n"
	}
	if centre.GetHelpAddress() != "" {
		lines += "Need help? " + oneLine(centre.HelpAddress) + "\n"
	}
	if lines == "" {
		return ""
	}
	return "\n-- \n" + lines
}

func writeEvent(b *strings.Builder, m *outgoing) {
	fmt.Fprintf(b, "%s.\n", oneLine(m.event.Subject))
	for _, paragraph := range m.paragraphs {
		fmt.Fprintf(b, "\n%s\n", paragraph)
	}
	if m.routine { // it may have waited for a day
		fmt.Fprintf(b, "\nThis warning is from %s.\n", m.time.Format(timeLayout))
	}
	if m.link != "" {
		fmt.Fprintf(b, "\nOpen it in the console: %s\n", m.link)
	}
	if m.event.Hint != "" {
		fmt.Fprintf(b, "\n%s\n", m.event.Hint)
	}
}
