package estate

import (
	"os"
	"testing"
)

// StartSlurm starts a Slurm with accounting and one node. The lines are added to slurm.conf.
func StartSlurm(t testing.TB, lines ...string) *Server {
	t.Helper()
	Need(t, "slurmctld", "slurmd", "slurmdbd", "sacctmgr", "munged", "mariadbd", "runuser")
	if os.Geteuid() != 0 {
		Missing(t, "root")
	}
	return New(t).Start("slurm.sh", lines...)
}
