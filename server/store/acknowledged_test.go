package store

import "testing"

func TestAcknowledgedMarkAfterAProbe(t *testing.T) {
	for _, tt := range []struct {
		name                            string
		before, during, committed, want uint64
	}{
		{"writes at other nodes", 5, 0, 9, 5},
		{"a write during the probe", 5, 10, 9, 10},
		{"a lost restore", 1000, 0, 9, 9},
		{"a lost restore, and a write during the probe", 1000, 10, 9, 10},
	} {
		var mark acknowledgedMark
		mark.advance(tt.before)
		mark.beginProbe()
		mark.advance(tt.during)
		mark.endProbe(tt.committed)
		if got := mark.index.Load(); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}
