package call_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

func TestShorten(t *testing.T) {
	ordinary := fmt.Errorf("wrapped: %w", fault.Invalid.New("short"))
	if got := call.Shorten(ordinary); got != ordinary {
		t.Errorf("got %v, want a short error unchanged", got)
	}

	long := strings.Repeat("€", 1<<20)
	original := fault.Unserved(fault.Definite, "cause %s remedy", long).With("name", long)
	got, _ := errors.AsType[*fault.Fault](call.Shorten(original))
	if got.Kind != fault.Unavailable || fault.OutcomeOf(got) != fault.Definite {
		t.Errorf("got the kind %s and the outcome %s, want those of the original", got.Kind, fault.OutcomeOf(got))
	}
	if !strings.HasPrefix(got.Message, "cause ") || !strings.HasSuffix(got.Message, " remedy") {
		t.Errorf("got %.3000q, want both ends of the message", got.Message)
	}
	for _, text := range []string{got.Message, got.Details["name"]} {
		if len(text) > 16<<10 || !utf8.ValidString(text) || !strings.Contains(text, "bytes omitted") {
			t.Errorf("got %d bytes, %.3000q; want valid UTF-8 that says what is omitted", len(text), text)
		}
	}
	if original.Details["name"] != long {
		t.Error("the original's details were changed")
	}
}
