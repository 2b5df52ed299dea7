package paying

import (
	"strings"
	"testing"
)

// TestKnownDefects keeps a short history for each way in which the settlement fails the checks of an
// open step. A fix changes replicated behaviour, so it needs a new format.
func TestKnownDefects(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		history []step
		failure string
	}{
		// usd-a cannot pay its share of the budget, and each settlement gives usd-c a part of the rest.
		"a budget is divided again at each settlement": {
			history: []step{
				setPayer{Project: lab, Accounts: []string{"usd-c", "usd-a"}, Shares: []cents{25, 75}, Budget: 300 * dollar},
				use{ID: "large", Project: lab, Resource: calls, Quantity: 100},
			},
			failure: "a second settlement moves money",
		},
		// The statement of March then has the usage twice: as charged, and as uncharged.
		"a reassignment adds uncharged usage to a closed month": {
			history: []step{
				use{ID: "early", Project: solo, Resource: calls, Quantity: 10},
				grant{ID: "mistake", Project: solo, Asset: "EUR", Amount: 30 * dollar, Start: march + 9, End: april},
				cancel{"mistake/0"},
				wait{31},
				wait{7},
				reassign{bill{solo, calls, march}},
			},
			failure: "a closed statement has changed",
		},
		"a reassignment reorders the lines of a closed statement": {
			history: []step{
				setPayer{Project: lab, Accounts: []string{"eur-b"}, Budget: unlimited},
				setLevel{ID: "start", Project: lab, Level: 4},
				wait{7},
				setClass{lab, "external"},
				wait{31},
				wait{7},
				reassign{bill{lab, machine, march}},
			},
			failure: "a closed statement has changed",
		},
	} {
		t.Run(name, func(t *testing.T) {
			steps, failure := playOpenHistory(test.history, make(map[string]int))
			if !strings.HasPrefix(failure, test.failure) {
				t.Errorf("\n%sfails with %q, want %q", describe(steps), failure, test.failure)
			}
		})
	}
}
