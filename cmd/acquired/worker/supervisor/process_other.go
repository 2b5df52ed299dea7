//go:build !linux

package supervisor

import (
	"errors"
	"os"
	"syscall"
)

// Without subreapers, a job is only its process group.

func executable() (string, error) { return os.Executable() }

func adoptOrphans() error { return nil }

func supervisorAttributes(bool) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

func replaceFiles(files map[string]string) error {
	if len(files) > 0 {
		return errors.New("mount namespaces exist only on Linux")
	}
	return nil
}

func forbidSetuid() error { return nil }

func processAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func signalJob(pid int, signals ...syscall.Signal) {
	for _, s := range signals {
		_ = syscall.Kill(-pid, s) // it may have ended
	}
}

func killSession(int) {}

// Memory is measured only on Linux.

func measureMemory(string) memorySample { return memorySample{} }

func peakOfProcess(*syscall.Rusage) uint64 { return 0 }

// FindCgroups reports that jobs cannot be limited here.
func FindCgroups() (Cgroups, error) { return Cgroups{}, errors.New("cgroups exist only on Linux") }

type cgroup struct{}

func (*cgroup) prepare(Limits) error { return nil }

func (*cgroup) enter(*syscall.SysProcAttr) (leave func(), err error) { return func() {}, nil }

func (*cgroup) memoryStatFile() string { return "" }

func (*cgroup) memoryKills() uint64 { return 0 }

func (*cgroup) remove() {}
