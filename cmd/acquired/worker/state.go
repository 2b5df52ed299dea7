package worker

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// stateFile holds the number that the cluster gave the worker when it joined, so that a restarted worker can identify
// its predecessor. The file is locked while the worker runs.
type stateFile struct{ *os.File }

// openState opens or creates the state file, and returns the worker number in it, or 0 if there is none.
func openState(name string) (f stateFile, number uint64, err error) {
	opened, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return f, 0, err
	}
	f = stateFile{opened}
	if number, err = f.take(); err != nil {
		opened.Close()
		return f, 0, fmt.Errorf("%s: %w", name, err)
	}
	return f, number, nil
}

// take locks the file and reads the number.
func (f stateFile) take() (number uint64, err error) {
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return 0, fmt.Errorf("another worker is using this file: %w", err)
	}
	content, err := io.ReadAll(io.LimitReader(f, 64))
	if err != nil || len(content) == 0 {
		return 0, err
	}
	if number, err = strconv.ParseUint(strings.TrimSpace(string(content)), 10, 64); err != nil {
		return 0, fmt.Errorf("not a worker's state file: it does not contain a number")
	}
	return number, nil
}

// put replaces the number in one write, so that a worker that is killed leaves the old or the new.
func (f stateFile) put(number uint64) error {
	_, err := f.WriteAt(fmt.Appendf(nil, "%020d\n", number), 0)
	return err
}
