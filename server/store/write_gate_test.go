package store

import (
	"testing"

	"acquired/proto/fault"
)

func TestWriteGateDrainsAndRefuses(t *testing.T) {
	t.Parallel()
	var g writeGate
	if err := g.enter(); err != nil {
		t.Fatal(err)
	}
	drained := g.shut()
	select {
	case <-drained:
		t.Fatal("the gate is drained while a proposal is under way")
	default:
	}
	if err := g.enter(); err == nil || fault.OutcomeOf(err) != fault.Definite {
		t.Errorf("a proposal during a restore: got %v, want a definite refusal", err)
	}
	g.leave()
	<-drained
	g.open()
	if err := g.enter(); err != nil {
		t.Errorf("a proposal after the restore: %v", err)
	}
}
