package scaler

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// command names one of the shell commands that the operator has configured to start, stop and check a machine.
type command string

const (
	startCommand  command = "start"
	stopCommand   command = "stop"
	existsCommand command = "exists"
)

var allCommands = []command{startCommand, stopCommand, existsCommand}

// status is the state of the latest run of a command: its exit status, or one of the negative constants below.
type status int

const (
	notRun status = -1 - iota
	running
	killed
)

func (s status) String() string {
	switch s {
	case notRun:
		return "it was never run"
	case running:
		return "it is running"
	case killed:
		return "it was killed"
	}
	return "exit status " + strconv.Itoa(int(s))
}

// site runs the operator's commands for machines. A command and its status both outlast the scaler's process.
type site interface {
	// launch starts a command that is not running.
	launch(machine string, c command) error
	status(machine string, c command) status
	// signal reaches the processes of a command, if it is running.
	signal(machine string, c command, sig syscall.Signal)
	// forget sets the status of all commands to notRun.
	forget(machine string)
}

// shell is a site of shell commands. Each runs below a wrapper, which writes its process id and then
// the exit status to a file, and holds a lock on that file for as long as it lives. So a later scaler
// can tell how a command ended, and never signals a process that merely has the same id.
type shell struct {
	scripts map[command]string
	queue   string
	output  *os.File
	// dir has the files.
	dir string
}

const wrapper = `trap : TERM; echo $$ >&3; sh -c "$1" 3>&-; echo $? >&3`

func (s *shell) file(machine string, c command) string {
	return filepath.Join(s.dir, machine+"."+string(c))
}

func (s *shell) launch(machine string, c command) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	_ = os.Remove(s.file(machine, c)) // if that fails, so does the next step
	file, err := os.OpenFile(s.file(machine, c), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	return s.spawn(machine, c, file)
}

func (s *shell) spawn(machine string, c command, file *os.File) error {
	cmd := exec.Command("sh", "-c", wrapper, "sh", s.scripts[c])
	cmd.Env = append(os.Environ(), "ACQUIRED_MACHINE="+machine, "ACQUIRED_QUEUE="+s.queue)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = s.output, s.output, []*os.File{file}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // an interrupt is for the scaler alone
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // the file has the status
	return nil
}

// read returns the status of a command. For a running command, it also returns the process group, or 0 if the wrapper
// has not written its process id yet.
func (s *shell) read(machine string, c command) (_ status, group int) {
	file, err := os.Open(s.file(machine, c))
	if errors.Is(err, os.ErrNotExist) {
		return notRun, 0
	}
	if err != nil {
		return running, 0 // the status is unknown, so assume that the command still runs
	}
	defer file.Close()
	locked := syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil
	content, _ := io.ReadAll(file) // without it, the command counts as killed
	var numbers []int
	for word := range strings.FieldsSeq(string(content)) {
		if n, err := strconv.Atoi(word); err == nil && n >= 0 {
			numbers = append(numbers, n)
		}
	}
	switch {
	case len(numbers) == 2:
		return status(numbers[1]), 0
	case !locked:
		return killed, 0
	case len(numbers) == 1:
		return running, numbers[0]
	}
	return running, 0
}

func (s *shell) status(machine string, c command) status {
	current, _ := s.read(machine, c)
	return current
}

func (s *shell) signal(machine string, c command, sig syscall.Signal) {
	if _, group := s.read(machine, c); group > 1 {
		_ = syscall.Kill(-group, sig) // it may just have ended
	}
}

func (s *shell) forget(machine string) {
	for _, c := range allCommands {
		_ = os.Remove(s.file(machine, c)) // launch reports a file that cannot be removed
	}
}
