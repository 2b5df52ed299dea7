package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/proto/fault"
)

func TestFailureOf(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		err    error
		status int
		kind   string
	}{
		{"usage", Usage("wrong"), 2, "usage"},
		{"usage of a fault", &UsageError{fault.Invalid.New("bad name")}, 2, "usage"},
		{"refused", fault.Insufficient.New("too little"), 1, "insufficient"},
		{"refused, wrapped", fmt.Errorf("charge: %w", fault.Conflict.New("other")), 1, "conflict"},
		{"not applied", fault.Unserved(fault.Definite, "no leader"), 3, "unavailable"},
		{"format too old", fault.Unserved(fault.Definite, "needs format 3").With("cluster_format", "2"), 1, "unavailable"},
		{"unknown", fault.Unserved(fault.Unknown, "lost"), 3, "unavailable"},
		{"internal of unknown outcome", fault.Internal.New("broken"), 3, "internal"},
		{"internal, not applied", fault.Internal.New("broken").With("outcome", "definite"), 1, "internal"},
		{"interrupted", fmt.Errorf("read: %w", context.Canceled), 3, "unavailable"},
		{"this machine", errors.New("disk full"), 1, "local"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			got := FailureOf(test.err)
			if got.Status != test.status || got.Kind != test.kind {
				t.Errorf("got status %d and kind %q, want %d and %q", got.Status, got.Kind, test.status, test.kind)
			}
		})
	}
}

func TestFailurePrint(t *testing.T) {
	t.Parallel()
	err := WithHint(fault.NotFound.New("no asset \"USD\"").With("asset", "USD"), "acquired ledger create-asset USD --scale 2")
	tests := []struct {
		form Format
		want string
	}{
		{FormatTable, "acquired: no asset \"USD\"\nhint: acquired ledger create-asset USD --scale 2\n"},
		{FormatJSON, `{"error":{"kind":"not_found","message":"no asset \"USD\"","details":{"asset":"USD"},` +
			`"hint":"acquired ledger create-asset USD --scale 2"}}` + "\n"},
	}
	for _, test := range tests {
		var got bytes.Buffer
		FailureOf(err).print(&got, test.form)
		if diff := cmp.Diff(test.want, got.String()); diff != "" {
			t.Errorf("%s differs (-want +got):\n%s", test.form, diff)
		}
	}
}

// A write of unknown outcome names the request id that ends the doubt; a
// definite one does not suggest that there is any.
func TestRequestHint(t *testing.T) {
	t.Parallel()
	request := RequestFlag{ID: "abc"}
	want := "it may have been applied; run the same command again with --request-id abc"
	if got := HintOf(request.Explain(fault.Unserved(fault.Unknown, "lost"))); got != want {
		t.Errorf("unknown outcome: got hint %q, want %q", got, want)
	}
	for _, err := range []error{fault.Unserved(fault.Definite, "no leader"), fault.Denied.New("no")} {
		if got := HintOf(request.Explain(err)); got == want {
			t.Errorf("%v: got hint %q, want another", err, got)
		}
	}
	if err := request.Explain(nil); err != nil {
		t.Errorf("no error: got %v, want nil", err)
	}
}

func TestHintOfASupersededNode(t *testing.T) {
	t.Parallel()
	refusal := fault.Unserved(fault.Definite, "node1 is superseded").With("superseded_by", "7")
	hint := HintOf(WithHint(refusal, "start an agent"))
	if !strings.Contains(hint, "rebuilt") {
		t.Errorf("got the hint %q, want one about the rebuild", hint)
	}
}

func TestHintWithoutLeader(t *testing.T) {
	t.Parallel()
	for outcome, want := range map[fault.Outcome]string{fault.Definite: "lost-quorum.md", fault.Unknown: "may have been applied"} {
		if got := HintOf(fault.Unserved(outcome, "the cluster has no leader now")); !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", outcome, got, want)
		}
	}
}

// The last attempt may have gone to a stopped node, while another runs without a leader.
func TestHintOfARefusedConnectionNamesTheMajority(t *testing.T) {
	t.Parallel()
	if got := HintOf(fault.Unserved(fault.Definite, "127.0.0.1:7410: connection refused")); !strings.Contains(got, "majority") {
		t.Errorf("got %q, want a hint about the majority", got)
	}
}

func TestHintSuggestsNoCommandWithHiddenPath(t *testing.T) {
	err := WithHint(fault.Insufficient.New("quota exceeded"), "acquired quota list %s", "/project/~hidden")
	if hint := HintOf(err); strings.Contains(hint, "acquired ") {
		t.Errorf("the hint is %q", hint)
	}
}
