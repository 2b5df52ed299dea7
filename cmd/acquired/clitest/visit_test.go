//go:build !quick

package clitest_test

import (
	"context"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/clitest"
	"acquired/cmd/acquired/command/account"
	"acquired/cmd/acquired/command/audit"
	"acquired/cmd/acquired/command/cluster"
	"acquired/cmd/acquired/command/ledger"
	"acquired/fsm/fsmtest"
	"acquired/fsm/visittest"
	visitpb "acquired/proto/visittest"
)

// visitVerbs has a line for each call of a domain that only tests have.
var visitVerbs = []cli.Verb{
	{Method: visitpb.Visit_Enter_FullMethodName, Use: "enter ACCOUNT ID", Short: "Let a guest in", Flags: map[string]string{"seconds": "how long"}},
	{Method: visitpb.Visit_Guest_FullMethodName, Use: "guest ACCOUNT", Short: "Say until when a guest stays"},
}

func nouns(g *cli.Globals) []*cobra.Command {
	return []*cobra.Command{
		cli.Noun("visit", "Guests of a house", cli.Commands(g, visitVerbs)...),
		account.Command(g), cluster.AgentCommand(), cluster.Command(g), ledger.Command(g), audit.Command(g),
	}
}

// TestVerbsOfANewDomain: a domain is used at the command line with a line for each of its
// calls, against an agent that has it.
func TestVerbsOfANewDomain(t *testing.T) {
	fsmtest.WithDomain(t, visittest.Domain)
	t.Setenv("ACQUIRED_HOME", t.TempDir())
	t.Setenv("ACQUIRED_CONTEXT", "")
	startAgent(t)
	run := func(command string) (int, string) {
		var output strings.Builder
		status := cli.Run(t.Context(), nouns, strings.Fields(command), strings.NewReader(""), &output, &output)
		return status, output.String()
	}
	expect := func(command string, want int, parts ...string) {
		t.Helper()
		status, output := run(command)
		for _, part := range parts {
			if !strings.Contains(output, part) {
				t.Errorf("%s: it prints %q, want %q", command, output, part)
			}
		}
		if status != want {
			t.Errorf("%s: status %d, want %d: %s", command, status, want, output)
		}
	}
	expect("cluster upgrade", 0)
	expect("ledger create-asset USD --scale 2", 0)
	expect("account create /account/house --asset USD", 0)
	expect("account create /account/guest --asset USD --overdraft 10 --hold-overdraft", 0)

	expect("visit enter --help", 0, "acquired visit enter ACCOUNT ID [flags]", "--seconds uint32", "--request-id")
	expect("visit enter /account/guest", 2, "acquired: visit enter expects ACCOUNT ID, but got 1 argument")
	expect("visit enter /account/guest first --request-id a", 0, "paid  2.00")
	expect("visit enter /account/guest first --request-id a -o json", 0, `"paid": "2.00"`)
	expect("visit guest /account/guest", 0, "id     first\nuntil  20")
	expect("visit enter /account/guest poor", 1, "/account/guest")
	expect("audit --path /account/guest", 0, "visit.enter", "enter first", "insufficient")

	expect("ledger release visit:first", 0, "Released 4.00")
	expect("visit enter /account/guest second --seconds 1", 0)
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for began := time.Now(); ; <-again.C {
		status, output := run("visit guest /account/guest")
		if status == 1 && strings.Contains(output, "is not in the house") {
			break
		}
		if time.Since(began) > clitest.Patience {
			t.Fatalf("the guest does not leave: %s", output)
		}
	}
	expect("ledger hold show visit:second", 0, "expired")
}

// startAgent runs a node until the test ends, and returns when it is ready.
func startAgent(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	welcome, out := io.Pipe()
	ended := make(chan struct{})
	args := []string{"agent", "--dev", "--base-port", strconv.Itoa(clitest.FreePorts(t, 1))}
	go func() {
		defer close(ended)
		defer out.Close()
		cli.Run(ctx, nouns, args, strings.NewReader(""), out, t.Output())
	}()
	t.Cleanup(func() {
		stop()
		<-ended
	})
	if _, err := welcome.Read(make([]byte, 1)); err != nil {
		t.Fatal("the agent ended before it was ready")
	}
	go io.Copy(io.Discard, welcome)
}
