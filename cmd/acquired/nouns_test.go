package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"acquired/cmd/acquired/cli"
)

func TestNounsAreListedByTheirNames(t *testing.T) {
	for name, build := range nounBuilders() {
		if got := build(cli.DefaultGlobals()).Name(); got != name {
			t.Errorf("the noun %s is listed as %s", got, name)
		}
	}
}

func TestOnlyTheNeededNounsAreBuilt(t *testing.T) {
	all := len(nounBuilders())
	for line, want := range map[string]int{
		"version":                             1,
		"ledger balance /account/a":           1,
		"project member add physics rosa":     1,
		"":                                    all,
		"-o json version":                     1,
		"-v -ojson version":                   1,
		"--context=lab ledger balance a":      1,
		"--context job ledger balance a":      1,
		"ledger --context lab balance a":      1,
		"--context ledger balance":            all,
		"--context lab":                       all,
		"--context lab project balance":       all,
		"--context lab request make -- x":     all,
		"--context lab __complete version":    all,
		"--help ledger balance":               all,
		"--unknown ledger balance":            all,
		"-o xml version":                      all,
		"-vo json version":                    all,
		"-v -- version":                       all,
		"ledger -- balance":                   all,
		"ledger hold account":                 all, // it suggests the noun account
		"ledger hold /account/a /account/b 1": 1,
		"help ledger":                         all,
		"project balance":                     all, // it suggests allocation list
		"project member invent":               all,
		"request make -- allocation change 1": all,
	} {
		if got := len(nounsFor(cli.DefaultGlobals(), strings.Fields(line))); got != want {
			t.Errorf("acquired %s: got %d nouns, want %d", line, got, want)
		}
	}
}

// TestPackagesInitializeLittle keeps the start quick, without timing it: scripts run the program
// thousands of times. Go collects garbage for the first time at 4 MiB.
func TestPackagesInitializeLittle(t *testing.T) {
	const limit = 4_000_000
	needProgram(t)
	version := exec.Command("acquired", "version")
	// A collection, or a move to another thread, would empty the pools and change the sum.
	version.Env = append(os.Environ(), "GODEBUG=inittrace=1", "GOGC=off", "GOMAXPROCS=1")
	trace, err := version.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, trace)
	}
	total := 0
	for _, line := range regexp.MustCompile(`(?m)^init .* (\d+) bytes`).FindAllSubmatch(trace, -1) {
		allocated, _ := strconv.Atoi(string(line[1]))
		total += allocated
	}
	if total == 0 || total > limit {
		t.Errorf("packages allocate %d bytes when they are initialized, want 1 to %d. Defer the work, as argtype.LazyRegexp does:\n%s", total, limit, trace)
	}
}
