package connector

import (
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

func TestAGuestNeedsAnAssignedUnixName(t *testing.T) {
	const guest = "/user/sso-guests/games"
	for _, users := range []string{"/user", "/user/sso-guests"} {
		r := &round{connector: &connector{Config: Config{Users: users}}, names: &unixNames{}, layout: &layout{}}
		// The round has no client, so it must not try to store a name.
		if err := r.pinNames(t.Context(), []*pb.RosterProject{{Members: []string{guest}}}); err != nil {
			t.Fatal(err)
		}
		got := r.nameOf(&project{}, &pb.RosterMember{Principal: guest})
		problems := strings.Join(r.layout.problems, "\n")
		if got != "" || !strings.Contains(problems, "identity set-unix-name "+guest) {
			t.Errorf("--users %s: got the name %q and the problems %q, want no name and the remedy", users, got, problems)
		}
		for want, member := range map[string]*pb.RosterMember{
			"visitor":    {Principal: guest, UnixName: "visitor"},
			"ada":        {Principal: "/user/sso/ada"},
			"lab-guests": {Principal: "/user/lab-guests"},
		} {
			if got := r.nameOf(&project{}, member); got != want {
				t.Errorf("%v: got %q, want %q", member, got, want)
			}
		}
	}
}
