package replaytest

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// A longer log is cut off, to keep the replay quick.
const (
	maxEntries = 600
	maxBytes   = 128 << 10
)

// proposal is an entry that a test has applied.
type proposal struct {
	index    uint64
	time     int64
	commands []*statev1.Command
}

// recordAll applies each captured log to a new machine, and writes the outcomes. It cannot use the
// outcomes that the tests saw, because tests define commands of their own and restore backups.
func recordAll(dir, output string, withVariants bool) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var logs []recordedLog
	for _, file := range files {
		name, proposals, err := readCapture(filepath.Join(dir, file.Name()))
		if err != nil {
			return fmt.Errorf("%s: %w", file.Name(), err)
		}
		log, err := record(name, proposals)
		if err != nil {
			return err
		}
		logs = append(logs, log)
		if !withVariants || len(proposals) == 0 {
			continue
		}
		variant, err := recordVariant(log, proposals)
		if err != nil {
			return err
		}
		logs = append(logs, variant)
	}
	// Selection prefers the logs that come first.
	slices.SortFunc(logs, func(a, b recordedLog) int {
		return cmp.Or(cmp.Compare(len(a.Entries), len(b.Entries)), cmp.Compare(a.Name, b.Name))
	})
	return writeLogs(output, logs, zstd.SpeedDefault)
}

// readCapture reads a file of testdata/capture.go. The name ends in a digest, because one test can have many logs.
func readCapture(path string) (name string, proposals []proposal, err error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return "", nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(content))
	if err := decoder.Decode(&name); err != nil {
		return "", nil, err
	}
	var size int
	var lastIndex uint64
	for decoder.More() {
		var captured entry
		if err := decoder.Decode(&captured); err != nil {
			return "", nil, err
		}
		size += len(captured.Data)
		startsAgain := captured.Index <= lastIndex
		if len(proposals) == maxEntries || size > maxBytes || startsAgain {
			fmt.Printf("%s: only the first %d entries are recorded\n", name, len(proposals))
			break
		}
		decoded, err := fsm.DecodeEntry(captured.Data)
		if err != nil {
			return "", nil, err
		}
		proposals = append(proposals, proposal{captured.Index, decoded.UnixNanos, decoded.Commands})
		lastIndex = captured.Index
	}
	return fmt.Sprintf("%s-%.3x", name, sha256.Sum256(content)), proposals, nil
}

func record(name string, proposals []proposal) (recordedLog, error) {
	machine := fsm.New(kv.NewMemory())
	log := recordedLog{Name: name}
	for _, p := range proposals {
		proposed := &statev1.Entry{UnixNanos: p.time}
		for _, c := range p.commands {
			if leaderWouldPropose(machine, c) {
				proposed.Commands = append(proposed.Commands, c)
			}
		}
		data, err := fsm.EncodeEntry(proposed)
		if err != nil {
			return log, err
		}
		applied, err := apply(machine, p.index, data)
		if err != nil {
			return log, fmt.Errorf("log %s, entry %d: %w", name, p.index, err)
		}
		log.Entries = append(log.Entries, applied)
	}
	log.Format = machine.Position().Format
	return log, nil
}

// leaderWouldPropose makes the checks of a leader. A command that fails them is in no cluster's log,
// so later releases are free to treat it differently.
func leaderWouldPropose(machine *fsm.Machine, c *statev1.Command) bool {
	definition, ok := machine.Command(c.Name)
	if !ok {
		return false
	}
	req, err := definition.Decode(c.Body)
	if err != nil {
		return false
	}
	if raise, ok := req.(*statev1.RaiseFormatRequest); ok && raise.Format > system.Format {
		return false
	}
	view := machine.View(command.Caller{})
	defer view.Close()
	format := system.CurrentFormat(view)
	if system.FormatOf(c.Name) > format || system.NewerField(c, format) != "" || system.NewerField(req, format) != "" {
		return false
	}
	_, err = definition.Needs(view, req)
	return !errors.Is(err, fault.Invalid)
}

// recordVariant runs the commands of a log at another format. A log of an old format runs at the newest.
// A log of the newest starts at the format before, and is upgraded near its end.
func recordVariant(original recordedLog, proposals []proposal) (recordedLog, error) {
	proposals = slices.Clone(proposals)
	for i, p := range proposals {
		proposals[i].commands = slices.DeleteFunc(slices.Clone(p.commands), func(c *statev1.Command) bool {
			return c.Name == system.RaiseFormat.Name
		})
	}
	if original.Format < system.Format {
		proposals[0].raiseFormat(system.Format)
		return record(original.Name+"-upgraded-first", proposals)
	}
	proposals[0].raiseFormat(system.Format - 1)
	proposals[len(proposals)*7/8].raiseFormat(system.Format)
	return record(original.Name+"-upgraded-late", proposals)
}

// raiseFormat adds the upgrade to an entry. A new entry would shift the indexes, and with them the ids
// that later commands refer to.
func (p *proposal) raiseFormat(format uint32) {
	body, err := proto.Marshal(&statev1.RaiseFormatRequest{Format: format})
	if err != nil {
		panic(err)
	}
	caller := fsm.EncodeCaller(&command.Caller{Principal: command.System})
	p.commands = append(p.commands, &statev1.Command{Name: system.RaiseFormat.Name, Caller: caller, Body: body})
}
