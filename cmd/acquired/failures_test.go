package main

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
)

// TestFailuresAreJSON has every command fail with -o json, without a cluster.
func TestFailuresAreJSON(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs every command")
	}
	t.Chdir(t.TempDir())
	t.Setenv("ACQUIRED_HOME", t.TempDir())
	t.Setenv("ACQUIRED_CONTEXT", "")
	g := cli.DefaultGlobals()
	var commands []*cobra.Command
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		commands = append(commands, cmd)
		for _, below := range cmd.Commands() {
			if below.Name() != "completion" { // it is cobra's
				walk(below)
			}
		}
	}
	walk(cli.Root(g, nouns(g)...))
	var running sync.WaitGroup // each command waits for a moment for a node that would just start
	for _, cmd := range commands {
		args := slices.Concat(strings.Fields(cmd.CommandPath())[1:], []string{"--output=json"}, wordsFor(cmd))
		running.Go(func() {
			needed := func(g *cli.Globals) []*cobra.Command { return nounsFor(g, args) }
			var out, errOut bytes.Buffer
			status := cli.Run(t.Context(), needed, args, strings.NewReader(""), &out, &errOut)
			var failure struct {
				Error struct{ Kind, Message string }
			}
			err := json.Unmarshal(errOut.Bytes(), &failure)
			if status != cli.StatusDone && (err != nil || failure.Error.Kind == "" || failure.Error.Message == "" || out.Len() > 0) {
				t.Errorf("acquired %q: status %d, printed %q and %q, want an error as JSON", args, status, out.String(), errOut.String())
			}
		})
	}
	running.Wait()
}

// wordsFor gives a command the arguments and flags that its usage line wants.
func wordsFor(cmd *cobra.Command) (words []string) {
	if cmd.Name() == "agent" {
		return nil // it would run
	}
	for _, word := range strings.Fields(cmd.Use)[1:] {
		switch {
		case strings.HasPrefix(word, "--"):
			words = append(words, word)
		case !strings.HasPrefix(word, "["):
			words = append(words, "1")
		}
	}
	return words
}
