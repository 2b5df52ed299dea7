package notifyapi

import (
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/auth/invitation"
)

// addInvitation adds the mail of an invitation to a batch, or reports the message as done if the invitation is no
// longer valid. The secret code appears only in this mail. The queue and webhooks have only the invitation's id.
func (a *api) addInvitation(v *command.ReadView, m *notify.Message, batch []*outgoing, report *statev1.RecordDeliveriesRequest) ([]*outgoing, error) {
	id := m.Detail("invitation")
	res, err := project.ShowInvitation.Ask(v, &statev1.InvitationId{Id: id})
	if err != nil {
		report.Deliveries = append(report.Deliveries, m.Result(statev1.Delivery_REPLACED))
		return batch, nil
	}
	if _, hasSeed := identity.CurrentSeed(v); !hasSeed { // the next round creates it
		return batch, nil
	}
	shown := res.(*pb.Invitation)
	code, err := invitation.Code(v, a.keyring, id)
	if err != nil {
		return nil, err
	}
	hint := "To accept, log in and run: acquired project invitation accept " + code
	if link := invitation.Link(a.consoleURL(), code); link != "" {
		hint = "To accept, open this link and log in:\n\n" + link
	}
	event := notify.Event{
		Type: m.Type, Subject: m.Subject,
		Hint: hint + "\n\nIt works once, for whoever uses it, so do not forward this mail. If you did not expect it, ignore it.",
	}
	out := &outgoing{id: m.ID, time: time.Unix(0, m.Time).UTC(), event: event, address: shown.Address, result: m.Result(statev1.Delivery_DEFERRED)}
	l := letter{out, v}
	l.say("%s invites you to “%s”. Please accept by %s.", notify.NameOf(v, path.Path(shown.InvitedBy), v.Time), shown.ProjectTitle, lastDay(shown.ExpiresUnixNanos))
	if shown.EndUnixNanos != 0 {
		l.say("Your last day as a member will be %s.", lastDay(shown.EndUnixNanos))
	}
	return append(batch, out), nil
}

// ensureInvitationSeed creates the cluster's seed (its master secret) if there are invitations, because their codes
// derive from it.
func (a *api) ensureInvitationSeed() error {
	v := a.server.View(command.Caller{})
	needed := project.HasInvitations(v)
	v.Close()
	if !needed {
		return nil
	}
	return a.keyring.EnsureSeed()
}
