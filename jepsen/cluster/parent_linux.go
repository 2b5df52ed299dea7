package cluster

import (
	"os/exec"
	"syscall"
)

// killWithParent keeps a process from outliving the test, even if the test crashes.
func killWithParent(process *exec.Cmd) {
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
