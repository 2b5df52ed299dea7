package connector

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLocalCluster(t *testing.T) {
	file := filepath.Join(t.TempDir(), "slurm.conf")
	t.Setenv("SLURM_CONF", file)
	if got := LocalCluster(); got != "" {
		t.Errorf("got %q without a file", got)
	}
	for text, want := range map[string]string{"#ClusterName=old\n clustername = HPC # ours\n": "hpc", "Include other.conf\n": ""} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := LocalCluster(); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
