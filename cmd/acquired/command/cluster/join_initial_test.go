package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCompleteInitialNodes(t *testing.T) {
	// node4 joins. A digit is a node, and before and want have the lists of node1 to node4.
	tests := []struct {
		name, before, voters, removed, standby, readOnly, want string
		fails                                                  bool
	}{
		{name: "sole founder", before: "1,,,", voters: "123", want: "1234,1234,1234,1234"},
		{name: "three are enough", before: "123,123,123,", voters: "123", want: "123,123,123,"},
		{name: "only the founder has the list", before: "123,,,", voters: "123", want: "1234,1234,1234,1234"},
		{name: "not started yet", before: "12,12,,", voters: "1", want: "124,124,,124"},
		{name: "replacement", before: "123,123,123,", voters: "12", removed: "3", want: "124,124,,124"},
		{name: "removed founder", before: "1,,,", voters: "23", removed: "1", want: ",234,234,234"},
		{name: "now a standby", before: "123,123,,", voters: "12", standby: "3", want: "124,124,,124"},
		{name: "lost site", before: "12,12,3,", voters: "3", want: "12,12,34,34"},
		{name: "voter without files", before: "1,,,", voters: "15", want: "1,,,", fails: true},
		{name: "voter with a standby's files", before: "12,12,,", voters: "3", standby: "3", want: "12,12,,", fails: true},
		{name: "read-only file", before: "1,,,", voters: "12", readOnly: "2", want: "1,,,", fails: true},
	}
	ids := func(digits string) (nodes []string) {
		for _, digit := range digits {
			nodes = append(nodes, "node"+string(digit))
		}
		return nodes
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := newTestFolder(t)
			f.join("node4", f.reports(threeNodes...), "")
			for i, list := range strings.Split(test.before, ",") {
				f.configure(func(c *AgentConfig) { c.InitialNodes = ids(list) }, initialNodeID(i))
			}
			f.configure(func(c *AgentConfig) { c.Standby = true }, ids(test.standby)...)
			for _, id := range ids(test.readOnly) {
				f.check(os.Chmod(filepath.Join(f.dir, id, "agent.yaml"), 0o400))
			}
			var members []profile
			for _, id := range ids(test.voters) {
				members = append(members, profile{node: id})
			}
			folder, err := ReadClusterFolder(f.dir)
			f.check(err)
			_, err = folder.completeInitialNodes("node4", members, ids(test.removed))
			f.wantEqual("failure", err != nil, test.fails)
			for i, list := range strings.Split(test.want, ",") {
				id := initialNodeID(i)
				f.wantEqual(id, sortedSet(f.config(id).InitialNodes), ids(list))
			}
		})
	}
}

func TestSetInitialNodes(t *testing.T) {
	const entry = "initial_nodes: [a, \"null\"]\n"
	for before, want := range map[string]string{
		"node: a": "node: a\n" + entry,
		"# top\ninitial_nodes: # why\n- a # first\n\n# next\nlog:\n    level:  info # x\n": "# top\n" + entry + "# why\n# first\n\n# next\nlog:\n    level:  info # x\n",
		"initial_nodes: [\n  a,\n  b\n]\nnode: a\n":                                        entry + "node: a\n",
		"initial_nodes:\r\n  - a\r\nnode: a\r\n":                                           entry + "node: a\r\n",
		`{"initial_nodes": ["a"]}`:                                                         "",
		"initial_nodes: [&self a]\nnode: *self\n":                                          "",
	} {
		got, err := setInitialNodes([]byte(before), []string{"a", "null"})
		if err != nil {
			got = nil
		}
		if string(got) != want {
			t.Errorf("%q: got %q, %v, want %q", before, got, err, want)
		}
	}
}
