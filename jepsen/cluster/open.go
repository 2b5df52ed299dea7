package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Open takes up a cluster that another program made in the folder, data and all,
// and starts nothing. Its nodes get free ports, and its contexts name them.
func Open(t testing.TB, dir string) *Cluster {
	t.Helper()
	c := &Cluster{Dir: dir, t: t, nodes: make(map[string]*Node)}
	configs, err := filepath.Glob(filepath.Join(dir, "*", "agent.yaml"))
	if err != nil || len(configs) == 0 {
		t.Fatalf("%s has no nodes: %v", dir, err)
	}
	var moved []string
	for _, config := range configs {
		n := c.Add(filepath.Base(filepath.Dir(config)))
		moved = append(moved, n.Address())
		n.Move()
		moved = append(moved, n.Address())
	}
	contexts, err := filepath.Glob(filepath.Join(dir, "*.context"))
	if err != nil {
		t.Fatal(err)
	}
	addresses := strings.NewReplacer(moved...)
	for _, path := range contexts {
		b, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, []byte(addresses.Replace(string(b))), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return c
}
