package testbed

import "testing"

func TestQuarantineIsACrashEvenIfAnExitIsExpected(t *testing.T) {
	for line, want := range map[string]bool{
		`msg="the node cannot go on" error="quarantined: node3 was replaced"`:                       true,
		`msg="the node cannot go on" error="quarantined: the data directory is out of date"`:        true,
		`msg="the node cannot go on" error="quarantined: the leader contradicts committed entry 7"`: true,
		`acquired: data directory /data is in quarantine: node3 was replaced`:                       true,
		`msg="the node cannot go on" error="no space left on device"`:                               false,
	} {
		got := false
		n := &Node{cluster: &Cluster{crashed: func(error) { got = true }}}
		n.logLine(&agent{mayExit: true}, line)
		if got != want {
			t.Errorf("%s: got a crash: %t, want %t", line, got, want)
		}
	}
}
