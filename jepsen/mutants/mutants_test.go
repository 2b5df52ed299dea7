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

// TestCatchersAreInTheFirstTier keeps the tests that are known to catch a fault out of the list of slow tests.
func TestCatchersAreInTheFirstTier(t *testing.T) {
	list, err := os.ReadFile(filepath.Join(root, ".ci", "slow-tests"))
	if err != nil {
		t.Fatal(err)
	}
	slowTests := strings.Fields(string(list)) // their names are unique in the repository
	for _, m := range mutants {
		if catcher, ok := m.catcher.(test); ok && slices.Contains(slowTests, catcher.name) {
			t.Errorf("mutant %s: make check must run %s, but .ci/slow-tests lists it", m.name, catcher.name)
		}
	}
}
