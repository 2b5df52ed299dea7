package store

import (
	"encoding/json"
	"log/slog"
	"testing"
)

func TestRenumberedNodeForgetsAddresses(t *testing.T) {
	const (
		format5 = `{"Members": {"node2": "b:0"}}`
		format6 = `{"Members": {"node2": "b:0"}, "Address": "a:0"}`
		noSeeds = `{"Members": {"node2": "b:0"}, "Address": "a:0", "LearnedAt": {"Address": "a:0"}}`
		current = `{"Members": {"node2": "b:0"}, "Address": "a:0", "LearnedAt": {"Address": "a:0", "Seeds": ["a:1", "b:1"]}}`
	)
	tests := []struct {
		name, file, address string
		join                []string
		wantForgotten       bool
	}{
		{"unchanged", current, "a:0", []string{"a:1", "b:1"}, false},
		{"new address", current, "x:0", []string{"a:1", "b:1"}, false},
		{"new address, reordered seeds", current, "x:0", []string{"b:1", "a:1", "b:1"}, false},
		{"new seeds", current, "a:0", []string{"y:1"}, false},
		{"new address and seeds", current, "x:0", []string{"x:1", "y:1"}, true},
		{"new address, no seeds", current, "x:0", nil, true},
		{"never any seeds", noSeeds, "a:0", nil, false},
		{"new address, never any seeds", noSeeds, "x:0", nil, true},
		{"format 6 in place", format6, "a:0", []string{"y:1"}, false},
		{"format 6 at a new address", format6, "x:0", []string{"y:1"}, true},
		{"format 5", format5, "x:0", []string{"y:1"}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			record := siteRecord{Successor: &successor{Addresses: []string{"s:0"}}}
			if err := json.Unmarshal([]byte(test.file), &record); err != nil {
				t.Fatal(err)
			}
			s := &Store{site: newSiteState(), life: t.Context(), log: slog.New(slog.DiscardHandler)}
			s.address, s.config.Gossip = test.address, &GossipConfig{Join: test.join}
			s.site.record.Store(&record)
			s.forgetAddressesIfRenumbered()
			if address, known := s.AddressOf("node2"); known == test.wantForgotten {
				t.Errorf("node2 is at %q, want forgotten: %t", address, test.wantForgotten)
			}
			if got := s.LastKnownMembers(); (len(got) == 0) != test.wantForgotten {
				t.Errorf("clients are sent to %v, want forgotten: %t", got, test.wantForgotten)
			}
		})
	}
}
