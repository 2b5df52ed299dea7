package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// sources holds the contents of Go files, by absolute path.
type sources map[string]string

// writeOverlays writes the mutants of the module at root into dir, and returns the overlay file of each
// by name.
func writeOverlays(mutants []mutant, root, dir string) (map[string]string, error) {
	overlays := make(map[string]string)
	shared := make(sharedBuild)
	sharedOverlay := filepath.Join(dir, "shared.json")
	for _, m := range mutants {
		edited, err := m.applyEdits(root)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.name, err)
		}
		added, err := shared.add(m.name, edited)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", m.name, err)
		}
		if added {
			overlays[m.name] = sharedOverlay
			continue
		}
		overlays[m.name] = filepath.Join(dir, m.name+".json")
		if err := edited.writeOverlay(overlays[m.name]); err != nil {
			return nil, err
		}
	}
	return overlays, shared.sources().writeOverlay(sharedOverlay)
}

// applyEdits returns the files that the mutant changes in the module at root.
func (m mutant) applyEdits(root string) (sources, error) {
	edited := make(sources)
	for _, e := range m.edits {
		path, err := filepath.Abs(filepath.Join(root, e.file))
		if err != nil {
			return nil, err
		}
		source, ok := edited[path]
		if !ok {
			original, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			source = string(original)
		}
		if count := strings.Count(source, e.old); count != 1 {
			return nil, fmt.Errorf("%s contains %q %d times, want once", e.file, e.old, count)
		}
		edited[path] = strings.Replace(source, e.old, e.new, 1)
	}
	return edited, nil
}

// writeOverlay writes a file for the go command's -overlay flag, and the sources beside it.
func (s sources) writeOverlay(overlay string) error {
	replace := make(map[string]string)
	for path, source := range s {
		replacement := overlay + "." + strconv.Itoa(len(replace)) + ".go"
		if err := os.WriteFile(replacement, []byte(source), 0o600); err != nil {
			return err
		}
		replace[path] = replacement
	}
	encoded, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(overlay, encoded, 0o600)
}
