package notify_test

import (
	"errors"
	"strings"
	"testing"

	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestSetCentre(t *testing.T) {
	s := newSite(t)
	fsmtest.Must(s.admin, notify.SetCentre, &pb.SetCentreRequest{Name: new("Rechenzentrum Süd"), HelpAddress: new("help@example.org")})
	fsmtest.Must(s.admin, notify.SetCentre, &pb.SetCentreRequest{HelpAddress: new("https://example.org/help")})
	for _, req := range []*pb.SetCentreRequest{
		{}, {Name: new("two\nlines")}, {Name: new(strings.Repeat("n", 101))},
		{HelpAddress: new("example.org")}, {HelpAddress: new("ftp://example.org")}, {HelpAddress: new("https://")},
	} {
		if _, err := fsmtest.Do(s.admin, notify.SetCentre, req); !errors.Is(err, fault.Invalid) {
			t.Errorf("%v: got %v, want invalid", req, err)
		}
	}
	if _, err := fsmtest.Do(s.ada, notify.SetCentre, &pb.SetCentreRequest{Name: new("Mine")}); !errors.Is(err, fault.Denied) {
		t.Errorf("a user names the centre: got %v, want denied", err)
	}
	got, err := fsmtest.Ask(s.ada, notify.Centre, &pb.CentreRequest{})
	if got.GetName() != "Rechenzentrum Süd" || got.GetHelpAddress() != "https://example.org/help" {
		t.Errorf("got %v, %v, want the first name and the second address", got, err)
	}
}

func TestAdminsListDestinationsWithoutTokens(t *testing.T) {
	s := newSite(t)
	fsmtest.Must(s.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: "chat", Url: "https://example.org/token"})
	got, err := fsmtest.Ask(s.admin, notify.Destinations, &pb.DestinationsRequest{})
	if len(got.GetDestinations()) != 2 || strings.Contains(got.String(), "token") {
		t.Errorf("an admin: got %v, %v, want two destinations and no token", got, err)
	}
	if _, err := fsmtest.Ask(s.ada, notify.Destinations, &pb.DestinationsRequest{}); !errors.Is(err, fault.Denied) {
		t.Errorf("a user: got %v, want denied", err)
	}
}
