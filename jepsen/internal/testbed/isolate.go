package testbed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
)

// Available returns why this machine cannot run a testbed, or nil.
func Available() error {
	if os.Geteuid() != 0 {
		return errors.New("network namespaces and loop devices require root")
	}
	for _, program := range []string{"ip", "mount", "mkfs.ext4"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%s is not installed", program)
		}
	}
	for _, device := range []string{"/dev/net/tun", "/dev/loop-control"} {
		if _, err := os.Stat(device); err != nil {
			return err
		}
	}
	probe := exec.Command("true")
	probe.SysProcAttr = isolation()
	if err := probe.Run(); err != nil {
		return fmt.Errorf("create namespaces: %w", err)
	}
	return nil
}

func isolation() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
}

// parentVariable tells a process that Isolate started it. It holds the pid of the parent, so that a
// stray value is not believed.
const parentVariable = "ACQUIRED_TESTBED_PARENT"

// Isolate runs this program again in new network and mount namespaces, and returns its exit status.
func Isolate(args []string) (status int, err error) {
	// The terminal interrupts the child too, which then writes its results and exits.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Env = append(os.Environ(), parentVariable+"="+strconv.Itoa(os.Getpid()))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdout, os.Stderr, isolation()
	if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		return 0, err
	}
	return cmd.ProcessState.ExitCode(), nil
}

// Isolated reports whether Isolate started this process.
func Isolated() bool { return os.Getenv(parentVariable) == strconv.Itoa(os.Getppid()) }
