package supervisor

import (
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// executable returns a path to this program that stays valid when a package upgrade replaces the file.
func executable() (string, error) { return "/proc/self/exe", nil }

// adoptOrphans keeps every process of the job a descendant of this one, even if it daemonizes.
func adoptOrphans() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("cannot adopt the job's child processes (subreaper): %w", err)
	}
	return nil
}

func supervisorAttributes(ownMounts bool) *syscall.SysProcAttr {
	if ownMounts {
		return &syscall.SysProcAttr{Setsid: true, Cloneflags: syscall.CLONE_NEWNS}
	}
	return &syscall.SysProcAttr{Setsid: true}
}

// replaceFiles mounts files over others. This process must have its own mount namespace.
func replaceFiles(files map[string]string) error {
	if len(files) == 0 {
		return nil
	}
	// With MS_SLAVE, the machine's new mounts still propagate to the job, but the job's mounts do not propagate back.
	if err := unix.Mount("", "/", "", unix.MS_SLAVE|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("cannot separate the job's mounts: %w", err)
	}
	for name, replacement := range files {
		if err := unix.Mount(replacement, name, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("replace %s for the job: %w", name, err)
		}
	}
	return nil
}

// forbidSetuid keeps set-user-id programs from gaining privileges, in this thread and all processes that it starts.
func forbidSetuid() error { return unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) }

func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// signalJob sends the signals to all descendants of this process.
func signalJob(_ int, signals ...syscall.Signal) {
	if unix.Waitid(unix.P_ALL, 0, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil) == unix.ECHILD {
		return // the usual case, which needs no scan
	}
	self := os.Getpid()
	for _, pid := range findTrees(func(p procfs.ProcStat) bool { return p.PPID == self }) {
		for _, s := range signals {
			_ = syscall.Kill(pid, s) // it may have ended
		}
	}
}

// killSession kills what a dead supervisor left: the members of its session and their descendants.
func killSession(session int) {
	for deadline := time.Now().Add(killTimeout); time.Now().Before(deadline); time.Sleep(killInterval) {
		left := findTrees(func(p procfs.ProcStat) bool { return p.Session == session && (p.State != "Z" || p.NumThreads > 1) })
		if len(left) == 0 {
			return
		}
		for _, pid := range left {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
}

// findTrees returns the processes that isRoot selects and all their descendants, parents first.
func findTrees(isRoot func(procfs.ProcStat) bool) (pids []int) {
	all, _ := procfs.AllProcs() // /proc is mounted, or the supervisor could not have started
	children := make(map[int][]int)
	for _, process := range all {
		switch stat, err := process.Stat(); {
		case err != nil: // it has ended
		case isRoot(stat):
			pids = append(pids, stat.PID)
		default:
			children[stat.PPID] = append(children[stat.PPID], stat.PID)
		}
	}
	for i := 0; i < len(pids); i++ {
		pids = append(pids, children[pids[i]]...)
	}
	return pids
}
