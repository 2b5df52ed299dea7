package scaler

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"acquired/cmd/acquired/cli"
)

// state is the file that lists every machine that may exist. A machine is written down before it is
// started and crossed out after it has stopped, so a scaler that is killed loses none.
type state struct {
	Queue    string   `json:"queue"`
	Machines []string `json:"machines"`
}

// lockState keeps a second scaler from using the same file.
func lockState(name string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(name+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		lock.Close()
		return nil, fmt.Errorf("another scaler uses %s", name)
	}
	return lock, nil
}

func readState(name, queue string) (s state, err error) {
	content, err := os.ReadFile(name)
	if errors.Is(err, os.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &s)
	}
	if err == nil && s.Queue != queue && len(s.Machines) > 0 {
		err = fmt.Errorf("it lists machines of %s: choose another --name", s.Queue)
	}
	if err != nil {
		return s, fmt.Errorf("state file %s: %w", name, err)
	}
	return s, nil
}

func (s state) write(name string) error {
	content, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return cli.ReplaceFile(name, append(content, '\n'))
}
