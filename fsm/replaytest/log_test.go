package replaytest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"

	"github.com/klauspost/compress/zstd"

	"acquired/fsm"
	"acquired/proto/fault"
)

// recordedLog is a log that starts from an empty state.
type recordedLog struct {
	Name string
	// Format is the last format that the test reached.
	Format  uint32
	Entries []entry
	// auditHead is the end of the audit log after the last entry, or "" if that was not recorded.
	auditHead string
}

// entry is a log entry with its outcome.
type entry struct {
	Index uint64
	// Data is the entry as Raft stores it.
	Data    []byte
	Results []result
	// Hash is the state hash after the entry.
	Hash string
}

// result is the stored form of fsm.Result.
type result struct {
	Command  string
	Index    uint64
	Response []byte       `json:",omitempty"`
	Refusal  *fault.Fault `json:",omitempty"`
	Work     int64        `json:",omitempty"`
}

// apply applies a log entry and returns it with its outcome. A panic of the machine becomes an error,
// so that the caller can name the log.
func apply(machine *fsm.Machine, index uint64, data []byte) (applied entry, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v\n%s", cause, debug.Stack())
		}
	}()
	const term = 1
	applied = entry{Index: index, Data: data}
	for _, r := range machine.Apply(index, term, data) {
		refusal, _ := errors.AsType[*fault.Fault](r.Err)
		applied.Results = append(applied.Results, result{Command: r.Command, Index: r.Index, Response: r.Body, Refusal: refusal, Work: r.Work})
	}
	applied.Hash = machine.Position().Hash.String()
	return applied, nil
}

// readLogs reads a file with one log in JSON on each line, compressed with Zstandard.
func readLogs(path string) ([]recordedLog, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	reader, err := zstd.NewReader(file)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	logs, err := decodeAll[recordedLog](json.NewDecoder(reader))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return logs, nil
}

func decodeAll[T any](decoder *json.Decoder) (values []T, err error) {
	for {
		var value T
		err := decoder.Decode(&value)
		if errors.Is(err, io.EOF) {
			return values, nil
		}
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
}

func writeLogs(path string, logs []recordedLog, level zstd.EncoderLevel) error {
	if len(logs) == 0 {
		return fmt.Errorf("no logs to write to %s", path)
	}
	var compressed bytes.Buffer
	writer, err := zstd.NewWriter(&compressed, zstd.WithEncoderLevel(level))
	if err != nil {
		return err
	}
	encoder := json.NewEncoder(writer)
	for _, log := range logs {
		if err := encoder.Encode(log); err != nil {
			return err
		}
	}
	if err := writer.Close(); err != nil {
		return err
	}
	fmt.Printf("%s: %d logs, %d bytes\n", path, len(logs), compressed.Len())
	return os.WriteFile(path, compressed.Bytes(), 0o644)
}
