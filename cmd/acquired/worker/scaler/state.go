package scaler

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
)

// state is the content of the file that lists every machine that may exist. A machine is added before it is started,
// and removed after it has stopped, so a scaler that is killed never loses track of a machine.
type state struct {
	Queue    string   `json:"queue"`
	Machines []string `json:"machines"`
	// Records is missing in the file of an earlier release.
	Records map[string]record `json:"records,omitempty"`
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
		err = fmt.Errorf("the file lists machines of another queue, %s: choose another --name", s.Queue)
	}
	if err != nil {
		return s, fmt.Errorf("state file %s: %w", name, err)
	}
	return s, nil
}

// load returns a scaler with the machines of the state file.
func load(c *client.Client, config Config, commands site, now time.Time) (*scaler, error) {
	saved, err := readState(config.State, config.Queue)
	if err != nil {
		return nil, err
	}
	s := &scaler{Config: config, client: c, site: commands, machines: make(map[string]*machine), foreign: make(map[string]bool)}
	for _, name := range saved.Machines {
		r, ok := saved.Records[name]
		if !ok {
			r = record{Phase: starting, Since: now, Inherited: true}
		}
		if !slices.Contains([]phase{starting, joined, stopping, gone}, r.Phase) || filepath.Base(name) != name {
			return nil, fmt.Errorf("state file %s: machine %q has an invalid name, or the unknown phase %q", config.State, name, r.Phase)
		}
		s.machines[name] = &machine{name: name, record: r, seen: now, busy: now, launched: now, worked: r.Phase != starting}
	}
	return s, nil
}

// save brings the state file up to date.
func (s *scaler) save() error {
	if !s.unsaved {
		return nil
	}
	saved := state{s.Queue, slices.Sorted(maps.Keys(s.machines)), make(map[string]record)}
	for name, m := range s.machines {
		saved.Records[name] = m.record
	}
	content, err := json.Marshal(saved)
	if err == nil {
		err = cli.ReplaceFile(s.State, append(content, '\n'))
	}
	s.unsaved = err != nil
	return err
}
