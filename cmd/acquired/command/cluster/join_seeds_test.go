package cluster

import "testing"

func TestPrependSeeds(t *testing.T) {
	for before, want := range map[string]string{
		"gossip:\n  join: # why\n  - c:1 # own\n":  "gossip:\n  join: # why\n  - \"a:1\"\n  - \"[::1]:1\"\n  - c:1 # own\n",
		`gossip: {join: ["c:1"]}`:                  `gossip: {join: ["a:1", "[::1]:1", "c:1"]}`,
		`gossip: {join: []}`:                       `gossip: {join: ["a:1", "[::1]:1", ]}`,
		`{initial_nodes: [a], gossip: {join: []}}`: "",
		"node: a": "",
	} {
		got, err := prependSeeds([]byte(before), []string{"a:1", "[::1]:1"})
		if err != nil {
			got = nil
		}
		if string(got) != want {
			t.Errorf("%q: got %q, %v, want %q", before, got, err, want)
		}
	}
}
