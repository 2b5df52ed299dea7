package notify_test

import (
	"regexp"
	"strings"
	"testing"

	"acquired/jepsen/estate"
)

// TestInvitationAndWelcome starts with the invitation, because the cluster has no seed before it.
func TestInvitationAndWelcome(t *testing.T) {
	estate.Need(t, "mailpit", "openssl")
	t.Parallel()
	s, mail := newSite(t, 1), estate.Mailpit{Server: estate.New(t)}
	mail.Start("mailpit.sh")
	s.Run("notify", "put-mail", mail.Address(), "--from", "hpc@example.org", "--tls", "none")
	s.Run("notify", "set-centre", "--name", "Northfield HPC", "--help-address", "help@example.org")
	s.Run("project", "create", "/project/course", "--manager", paul, "--title", "Physics 101")
	s.Run("project", "member", "add", "/project/course", "guest@example.com", "ada@example.org", "--invite", "--end", "2090-03-31")

	if welcome := mail.Await("ada@example.org", "You are now a member of /project/course"); !strings.Contains(welcome.Text, "project leave") {
		t.Errorf("the welcome does not say how to leave:\n%s", welcome.Text)
	}
	invitation := mail.Await("guest@example.com", "You are invited to join /project/course")
	for _, text := range []string{invitation.Text, mail.Await("ada@example.org", "You are now a member").Text} {
		for _, want := range []string{"31 Mar 2090", "Northfield HPC", "help@example.org"} {
			if !strings.Contains(text, want) {
				t.Errorf("got\n%s\nwant it to contain %q", text, want)
			}
		}
	}
	code := regexp.MustCompile(`\d+\.\d+-[0-9a-f]{40}`).FindString(invitation.Text)
	if code == "" || !strings.Contains(invitation.Text, "Physics 101") {
		t.Fatalf("the invitation lacks the code or the title:\n%s", invitation.Text)
	}
	s.Run("--as", tomas, "project", "invitation", "accept", code)
	s.await(tomas, "project", "member", "list", "/project/course")
	s.wantRefused("not valid", "--as", tomas, "project", "invitation", "accept", code)
}
