package centre_test

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
	"time"
)

// measureOperations measures the disk space, a backup, two restarts and a restore.
func (b *benchmark) measureOperations(t *testing.T) {
	s := b.full()
	usage, err := outputOf(exec.Command("du", "--summarize", "--block-size=1000000", restoredCluster(t, s.dataSet)))
	check(t, err)
	b.printFigure(false, "%7s MB on disk, before any task", bytes.Fields(usage)[0])

	b.measureBesideWriter(t, "backup", operator, "cluster snapshot save DIR/backup.tar")
	backup, err := os.Stat(s.expand("DIR/backup.tar"))
	if err == nil {
		b.printFigure(false, "%7d MB in the backup", backup.Size()/megabyte)
	}
	b.printPeakMemory(t)

	restart := func(stop func()) {
		stop()
		s.node.Start()
		s.node.WaitReady(5 * time.Minute)
		s.mustRun(t, manager, "usage statement BUSY")
	}
	b.measureElapsed("restart after SIGKILL", func() { restart(s.node.Kill) })
	b.measureElapsed("restart after SIGTERM", func() { restart(s.node.Stop) })
	b.measureElapsed("verification in the background", s.node.WaitIdle)
	b.measureElapsed("restore", func() { s.mustRun(t, operator, "cluster snapshot restore --yes --revive-access", s.backupFile()) })
}

func (b *benchmark) measureElapsed(name string, do func()) {
	if b.selected.MatchString(name) {
		began := time.Now()
		do()
		b.printFigure(false, "%7.1f s | %s", time.Since(began).Seconds(), name)
	}
}
