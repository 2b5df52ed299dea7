package paying

import (
	"testing"

	"acquired/fsm/system"
)

// TestHistoriesThatOnceFailed keeps short histories for faults that few random ones show.
func TestHistoriesThatOnceFailed(t *testing.T) {
	t.Parallel()
	smallGrant := grant{ID: "small", Project: lab, Asset: "USD", Amount: 20 * dollar, End: april}
	for name, history := range map[string][]step{
		"later funds do not pay for usage after their period": {
			smallGrant,
			setLevel{ID: "start", Project: lab, Level: 1},
			wait{4},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, End: march + 8},
			wait{20},
		},
		"a payer that replaces a later one pays nothing for earlier usage": {
			smallGrant,
			setLevel{ID: "start", Project: lab, Level: 4},
			wait{10},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{25, 75}, Budget: unlimited, Start: march + 12},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 12},
		},
		"uncharged records keep their times when funds appear": {
			use{ID: "early", Project: lab, Resource: calls, Quantity: 33},
			wait{10},
			use{ID: "late", Project: lab, Resource: calls, Quantity: 33},
			setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: 110 * dollar, Start: march},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 14},
		},
		"a void refunds the later funds that paid": {
			smallGrant,
			wait{15},
			use{ID: "early", Project: lab, Resource: calls, Ago: 10, Quantity: 20},
			use{ID: "late", Project: lab, Resource: calls, Quantity: 10},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 17},
			void{"late", calls},
		},
		"a void refunds a later payer in its shares": {
			smallGrant,
			use{ID: "first", Project: lab, Resource: calls, Quantity: 20},
			use{ID: "second", Project: lab, Resource: calls, Quantity: 5},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{56, 44}, Budget: unlimited},
			void{"second", calls},
		},
		"a void refunds a later payer in its shares after it was replaced": {
			smallGrant,
			use{ID: "first", Project: lab, Resource: calls, Quantity: 20},
			use{ID: "second", Project: lab, Resource: calls, Quantity: 5},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{56, 44}, Budget: unlimited},
			setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: unlimited, Start: march},
			void{"second", calls},
		},
		"a write-off does not move to another record": {
			smallGrant,
			use{ID: "forgiven", Project: lab, Resource: calls, Quantity: 40},
			writeOff{Bill: bill{lab, calls, march}},
			use{ID: "due", Project: lab, Resource: calls, Quantity: 6},
			void{"forgiven", calls},
		},
		"a void refunds those who paid after a write-off too": {
			smallGrant,
			use{ID: "forgiven", Project: lab, Resource: calls, Quantity: 6},
			writeOff{Bill: bill{lab, calls, march}},
			use{ID: "paid", Project: lab, Resource: calls, Quantity: 30},
			payDebts{Project: lab, Account: "usd-b"},
			void{"forgiven", calls},
		},
		"later funds do not pay twice for reassigned usage": {
			smallGrant,
			setLevel{ID: "start", Project: lab, Level: 1},
			wait{20},
			grant{ID: "next", Project: lab, Asset: "USD", Amount: 100 * dollar, Start: march + 22, End: may},
			reassign{bill{lab, machine, march}},
		},
		"a backdated payer does not lift the budget of the one that it replaces": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			use{ID: "paid", Project: lab, Resource: calls, Quantity: 20},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: 100 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 20},
			setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: unlimited, Start: march},
		},
		"a backdated payer does not bring back the budget of an earlier period": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: 100 * dollar, Start: march + 10},
			wait{10},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 40},
			setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: unlimited, Start: march + 10},
		},
		"a replaced payer gets a new budget when it returns": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: 100 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 40},
			setPayer{Project: lab, Accounts: []string{"eur-b"}, Budget: unlimited, Start: march},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: 120 * dollar, Start: march + 10},
			wait{10},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: 140 * dollar, Start: march + 1},
		},
		"undoing a write-off does not charge a later payer for what it was credited": {
			setPayer{Project: lab, Accounts: []string{"usd-a"}, Budget: unlimited, End: march + 1},
			use{ID: "forgiven", Project: lab, Resource: calls, Quantity: 20},
			writeOff{Bill: bill{lab, calls, march}},
			wait{10},
			use{ID: "credited", Project: lab, Resource: calls, Quantity: 5},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 10},
			credit{Bill: bill{lab, calls, march}},
			writeOff{Bill: bill{lab, calls, march}, Undo: true},
		},
		"a refund does not pay other usage beyond the budget": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			use{ID: "kept", Project: lab, Resource: calls, Quantity: 10},
			use{ID: "wrong", Project: lab, Resource: calls, Quantity: 10},
			wait{10},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Budget: 50 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 20},
			void{"wrong", calls},
		},
		"a refund does not pay one share beyond the budget": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			use{ID: "kept", Project: lab, Resource: calls, Quantity: 10},
			use{ID: "wrong", Project: lab, Resource: calls, Quantity: 10},
			wait{10},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{25, 75}, Budget: 20 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 20},
			void{"wrong", calls},
		},
		"a void refunds an account alone for what it paid alone, after it paid a share": {
			smallGrant,
			use{ID: "first", Project: lab, Resource: calls, Quantity: 30},
			use{ID: "second", Project: lab, Resource: calls, Quantity: 25},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{56, 44}, Budget: 100 * dollar},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march},
			void{"second", calls},
		},
		"the budget that a refund frees is divided in shares": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			use{ID: "wrong", Project: lab, Resource: calls, Quantity: 10},
			wait{10},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{25, 75}, Budget: 40 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 100},
			void{"wrong", calls},
		},
		"a reassignment does not pay other usage beyond the budget": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			use{ID: "early", Project: lab, Resource: calls, Quantity: 20},
			wait{10},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Budget: 50 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 20},
			setPayer{Project: lab, Accounts: []string{"eur-b"}, Budget: unlimited, Start: march},
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Budget: 50 * dollar, Start: march + 12},
			reassign{bill{lab, calls, march}},
		},
		"a void refunds what exceeds a lowered budget": {
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited},
			use{ID: "kept", Project: lab, Resource: calls, Quantity: 10},
			use{ID: "wrong", Project: lab, Resource: calls, Quantity: 10},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: 50 * dollar},
			use{ID: "over", Project: lab, Resource: calls, Quantity: 20},
			void{"wrong", calls},
		},
		"undoing a write-off leaves later payments with their usage": {
			smallGrant,
			use{ID: "forgiven", Project: lab, Resource: calls, Quantity: 20},
			writeOff{Bill: bill{lab, calls, march}},
			wait{10},
			use{ID: "paid", Project: lab, Resource: calls, Quantity: 5},
			payDebts{Project: lab, Account: "usd-c"},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 10},
			writeOff{Bill: bill{lab, calls, march}, Undo: true},
			void{"paid", calls},
		},
		"undoing a write-off leaves a credit with its usage": {
			smallGrant,
			use{ID: "forgiven", Project: lab, Resource: calls, Quantity: 20},
			writeOff{Bill: bill{lab, calls, march}},
			wait{10},
			use{ID: "credited", Project: lab, Resource: calls, Quantity: 5},
			credit{Bill: bill{lab, calls, march}, Asset: "USD", Amount: 20 * dollar},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 10},
			writeOff{Bill: bill{lab, calls, march}, Undo: true},
		},
		"later funds pay only their period of an undone write-off": {
			smallGrant,
			use{ID: "early", Project: lab, Resource: calls, Quantity: 20},
			wait{10},
			use{ID: "late", Project: lab, Resource: calls, Quantity: 10},
			writeOff{Bill: bill{lab, calls, march}},
			use{ID: "paid", Project: lab, Resource: calls, Quantity: 5},
			payDebts{Project: lab, Account: "usd-c"},
			writeOff{Bill: bill{lab, calls, march}, Undo: true},
			use{ID: "last", Project: lab, Resource: calls, Quantity: 7},
			setPayer{Project: lab, Accounts: []string{"usd-b"}, Budget: unlimited, Start: march + 10},
			payDebts{Project: lab, Account: "usd-a"},
			void{"paid", calls},
			void{"late", calls},
			void{"early", calls},
		},
		"a lower price refunds in proportion when one account has paid a share and then the rest": {
			setPayer{Project: lab, Accounts: []string{"usd-b", "usd-c"}, Shares: []cents{56, 44}, Budget: 80 * dollar, Start: march},
			use{ID: "over budget", Project: lab, Resource: calls, Quantity: 28},
			setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: unlimited},
			correctPrice{Resource: calls, Asset: "USD", Month: march, Price: dollar},
		},
		"an allocation that is used up pays reassigned usage from its refund, before the payer": {
			wait{31},
			wait{3},
			grant{ID: "april", Project: lab, Asset: "USD", Amount: 130 * dollar, End: may},
			use{ID: "late", Project: lab, Resource: calls, Ago: 30, Quantity: 38},
			setPayer{Project: lab, Accounts: []string{"usd-c"}, Budget: 70 * dollar, Start: march + 13},
			reassign{bill{lab, calls, april}},
		},
		"a backdated allocation pays no reassigned usage from before its start": {
			setLevel{ID: "start", Project: solo, Level: 4},
			wait{7},
			grant{ID: "first", Project: solo, Asset: "USD", Amount: 50 * dollar, End: may},
			wait{7},
			grant{ID: "backdated", Project: solo, Asset: "USD", Amount: 160 * dollar, Start: march + 6, End: april},
			reassign{bill{solo, machine, march}},
		},
		"an allocation pays an old debt from what its allowance holds": {
			smallGrant,
			grant{ID: "next", Project: lab, Asset: "USD", Amount: 200 * dollar, Start: april, End: may},
			wait{31},
			allow{Project: lab, Want: 20},
			use{ID: "late", Project: lab, Resource: slurm, Ago: 3, Quantity: 25},
			payDebts{Project: lab, Allocation: "next/0"},
		},
		"reassigned usage is paid in turn": {
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-b"}, Shares: []cents{25, 75}, Budget: unlimited},
			use{ID: "shared", Project: lab, Resource: calls, Quantity: 5},
			setPayer{Project: lab, Accounts: []string{"usd-c", "usd-b"}, Budget: unlimited, Start: march},
			reassign{bill{lab, calls, march}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if steps, failure := play(system.Format, func(r *run) { r.takeAll(history) }); failure != "" {
				t.Errorf("\n%s%s", describe(steps), failure)
			}
		})
	}
}
