package rpc

import (
	"math/rand/v2"
	"testing"

	"acquired/proto/fault"
	"acquired/server/transport/call"
)

// The test knows whether each attempt was applied, which the node cannot.
func TestAppliedWriteIsNeverReportedAsRefused(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		var outcome writeOutcome
		isAcceptable := random.IntN(2) == 0
		wasSent, wasApplied := false, false
		for range random.IntN(4) {
			if random.IntN(2) == 0 {
				outcome.record(call.LeaderChange(fault.Definite, "no leader"), false)
				continue
			}
			wasSent = true
			wasApplied = wasApplied || isAcceptable && random.IntN(2) == 0
			outcome.record(call.LeaderChange(fault.Unknown, "no answer"), false)
		}
		isAnswered := false
		switch last := random.IntN(4); {
		case last == 0:
			outcome.record(call.Busy("the queue is full"), false)
		case last == 1:
			outcome.record(fault.Invalid.New("refused before the log"), false)
		case last == 2:
			outcome.record(fault.Unauthenticated.New("the key was revoked"), true)
		case isAcceptable:
			isAnswered = true
			outcome.record(nil, true)
		default:
			isAnswered = true
			outcome.record(fault.Denied.New("refused by the log"), true)
		}

		isUnknown := outcome.err != nil && fault.OutcomeOf(outcome.err) == fault.Unknown
		if wasApplied && outcome.err != nil && !isUnknown {
			t.Fatalf("an applied write is reported as %v", outcome.err)
		}
		if isUnknown && (isAnswered || !wasSent) {
			t.Fatalf("a known outcome is reported as %v", outcome.err)
		}
	}
}
