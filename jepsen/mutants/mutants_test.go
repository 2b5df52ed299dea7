package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const root = "../.."

// TestMutantsMatchTheSource fails when a change of the program has outdated a mutant.
func TestMutantsMatchTheSource(t *testing.T) {
	for _, m := range mutants {
		if _, err := m.applyEdits(root); err != nil {
			t.Errorf("mutant %s: %v", m.name, err)
		}
		if catcher, ok := m.catcher.(test); ok && !hasTest(t, catcher) {
			t.Errorf("mutant %s: %s has no %s", m.name, catcher.pkg, catcher.name)
		}
	}
}

func hasTest(t *testing.T, catcher test) bool {
	files, err := filepath.Glob(filepath.Join(root, catcher.pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(files, func(file string) bool {
		source, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(source), "func "+catcher.name+"(")
	})
}
