package unixname

import "testing"

// The importers predict from CanSubmit whom the connector will add to Slurm.
func TestAGuestCanSubmitOnlyWithAUnixName(t *testing.T) {
	var index Index
	index.Add("/user/sso/ada", "")
	index.Add("/user/sso-guests/games", "")
	index.Add("/user/sso-guests/bo", "bo42")
	for principal, want := range map[string]bool{"/user/sso/ada": true, "/user/sso-guests/games": false, "/user/sso-guests/bo": true} {
		if got := index.CanSubmit(principal); got != want {
			t.Errorf("%s: got %t, want %t", principal, got, want)
		}
	}
}
