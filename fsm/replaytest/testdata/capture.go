package fsmtest

// record.sh adds this file to a copy of fsmtest, and makes Machine.Apply call capture.

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// capture appends an entry to the machine's file in $CAPTURE_DIR. The file is a series of JSON values:
// the name of the test, then the entries.
func (m *Machine) capture(data []byte) {
	if m.captured == nil {
		file, err := os.CreateTemp(os.Getenv("CAPTURE_DIR"), "")
		if err != nil {
			panic(err)
		}
		m.captured = json.NewEncoder(file).Encode
		m.mustCapture(m.testName())
	}
	m.mustCapture(map[string]any{"Index": m.index, "Data": data})
}

func (m *Machine) mustCapture(value any) {
	if err := m.captured(value); err != nil {
		panic(err)
	}
}

func (m *Machine) testName() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	if t, ok := m.t.(interface{ Name() string }); ok {
		return filepath.Base(dir) + "/" + t.Name()
	}
	return filepath.Base(dir)
}
