package console

import (
	"testing"

	"acquired/proto/fault"
)

// Forms parse amounts with the state machine's code, whose faults start with the words of format 8.
func TestBlameRewords(t *testing.T) {
	const want = "an end date is required for an allocation"
	err := fault.Invalid.New(want)
	if err.Error() == want {
		t.Fatalf("format 8 also says %q: choose a message that it words differently", want)
	}

	var f form
	f.blame(err)
	if f.Refusal != want {
		t.Errorf("got %q, want %q", f.Refusal, want)
	}
}
