package notifyapi

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"acquired/fsm/core/command"
	"acquired/fsm/notify"
	statev1 "acquired/proto/acquired/state/v1"
)

const (
	// Messages are sent in rounds, and the results of a round are recorded in one command. A round ends after
	// roundSize messages or roundTime, which limits how many messages are sent twice if the leader fails.
	roundSize = 100
	roundTime = 2 * time.Second
	// sendTimeout applies to connecting, and to each message.
	sendTimeout = 15 * time.Second
	// maxErrorText is in bytes.
	maxErrorText = 300
)

// A sender delivers messages to one destination.
type sender interface {
	// send returns a *messageError if the problem is with this message. Any other error pauses the
	// destination.
	send(context.Context, *outgoing) error
	close()
}

// A messageError is a destination's refusal of one message.
type messageError struct {
	error
	permanent bool
}

func (a *api) newSender(v *command.ReadView, d *notify.Destination) (sender, error) {
	if d.Name != notify.Mail {
		webhook, err := a.webhookSenderFor(v, d)
		if err != nil {
			return nil, err
		}
		return webhook, nil
	}
	var password []byte
	if d.Username != "" {
		var err error
		if password, err = a.keyring.OpenCredential(v, mailPassword, passwordOwner, d.SealedPassword); err != nil {
			return nil, err
		}
	}
	return newMailSender(&d.Settings, string(password), notify.CentreOf(v))
}

// dispatch starts a round for each destination that has messages due. The leader calls it periodically. Each
// destination has its own goroutine, so a destination that hangs does not delay the others.
func (a *api) dispatch(ctx context.Context) {
	if a.server.MayBeClone() {
		return
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	for _, d := range notify.AllDestinations(v) {
		due := func() bool { return len(d.Due(v, a.logTime(v), 1)) > 0 }
		send := a.sendRound
		if d.FollowsFeed() {
			due = func() bool { return isPageDue(v, &d, a.logTime(v)) }
			send = a.sendPage
		}
		a.deliveries.Start(ctx, d.Name, due, func(ctx context.Context) (bool, error) { return send(ctx, d.Name) })
	}
}

// logTime returns the timestamp that a log entry would get now.
func (a *api) logTime(v *command.ReadView) int64 {
	return max(v.Time, a.server.Clock().Logged(time.Now()).UnixNano())
}

// sendRound sends due messages and records the results. It reports whether more may be due.
func (a *api) sendRound(ctx context.Context, name string) (more bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	report := &statev1.RecordDeliveriesRequest{Destination: name}
	s, batch, err := a.prepareRound(report)
	if s != nil {
		err = sendBatch(ctx, s, batch, report)
		s.close()
	}
	if ctx.Err() != nil || err == nil && len(report.Deliveries) == 0 {
		return false, nil
	}
	err = a.recordRound(report, err)
	return err == nil, err
}

// recordRound stores the results of a round. It returns an error if that fails, or if the destination has failed.
func (a *api) recordRound(report *statev1.RecordDeliveriesRequest, failure error) error {
	if failure != nil {
		report.Error = errorText(failure)
	}
	if err := a.server.ProposeSystem(notify.RecordDeliveries.Name, report); err != nil {
		return fmt.Errorf("notifications will be sent again, as their delivery was not recorded: %w", err)
	}
	if report.Error != "" {
		return errors.New(report.Error)
	}
	return nil
}

// prepareRound renders the due messages, and adds the messages that will not be sent to the report. It does all of
// the round's reading, so that no view stays open during slow network calls.
func (a *api) prepareRound(report *statev1.RecordDeliveriesRequest) (s sender, batch []*outgoing, err error) {
	if err := a.ensureInvitationSeed(); err != nil {
		return nil, nil, err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	d, err := notify.FindDestination(v, report.Destination)
	if err != nil { // removed meanwhile
		return nil, nil, nil
	}
	report.Version = d.Version
	began := time.Now()
	for _, m := range d.Due(v, a.logTime(v), roundSize) {
		if d.Name == notify.Mail && m.Type == notify.MemberInvited {
			if batch, err = a.addInvitation(v, &m, batch, report); err != nil {
				return nil, nil, err
			}
		} else if out, ok := a.render(v, &d, &m); ok {
			batch = append(batch, out)
		} else {
			result := m.Result(statev1.Delivery_REPLACED)
			// A message without a recipient is replaced by one message for each person who should get it.
			if m.Recipient.Path == "" {
				result.Recipients = a.recipients(v, &m)
			}
			report.Deliveries = append(report.Deliveries, result)
		}
		if time.Since(began) > roundTime {
			break
		}
	}
	if len(batch) > 0 {
		s, err = a.newSender(v, &d)
	}
	return s, batch, err
}

// sendBatch adds the result of each attempt to the report. It stops when the destination fails.
func sendBatch(ctx context.Context, s sender, batch []*outgoing, report *statev1.RecordDeliveriesRequest) error {
	began := time.Now()
	for _, m := range batch {
		err := s.send(ctx, m)
		report.Deliveries = append(report.Deliveries, m.result)
		refusal, refused := errors.AsType[*messageError](err)
		switch {
		case err == nil:
			m.result.Outcome = statev1.Delivery_DELIVERED
		case !refused:
			m.result.Error = errorText(err)
			return err
		case refusal.permanent:
			m.result.Outcome, m.result.Error = statev1.Delivery_REJECTED, errorText(err)
		default:
			m.result.Error = errorText(err)
		}
		if time.Since(began) > roundTime {
			break
		}
	}
	return nil
}

// errorText returns an error as one short line of UTF-8, whatever the other side has sent.
func errorText(err error) string {
	text := err.Error()
	if len(text) > maxErrorText {
		text = text[:maxErrorText] + "..."
	}
	return oneLine(text)
}

// oneLine replaces line breaks, other unprintable characters and invalid bytes.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.In(r, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return ' '
		}
		return r
	}, text)
}
