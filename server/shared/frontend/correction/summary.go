package correction

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// This file sums up the effects of a correction on money. A posting is a single payment, refund, credit or write-off. A
// bill is a project's cost for one resource and plan in one month, and a settlement is the run that collects or refunds
// the open amount of a bill.

// A Summary says who is charged, who is refunded, and what becomes due.
type Summary struct {
	Effects []Effect `json:"effects"`
	// Incomplete is a sentence that says what the effects leave out, or empty. Its wording may change.
	Incomplete string `json:"incomplete,omitempty"`
}

// An Effect is a net change for one project and, if money moves, one account.
type Effect struct {
	// Kind is "charged", "refunded", "refund owed", "credited", "credit reversed", "written off",
	// "write-off reversed", "becomes due" or "no longer due".
	Kind    string `json:"kind"`
	Account string `json:"account"`
	Project string `json:"project"`
	// Amount is positive.
	Amount string `json:"amount"`
	Asset  string `json:"asset"`
	Note   string `json:"note"`
}

// category is a group of amounts that are netted against each other. The sign of their sum selects positive or negative
// as the Kind of the effect, and an empty name drops the effect. order is the sort position.
type category struct {
	order              int
	positive, negative string
}

var (
	payments    = category{0, "charged", "refunded"}
	owedRefunds = category{1, "", "refund owed"}
	// laterRefunds is the increase in the refunds that bills have yet to pay out. It excludes owedRefunds, which are
	// listed separately with their accounts.
	laterRefunds = category{2, "refund owed", ""}
	credits      = category{3, "credited", "credit reversed"}
	writeOffs    = category{4, "written off", "write-off reversed"}
	debts        = category{5, "becomes due", "no longer due"}
)

const (
	nextSettlement = "at the next settlement"

	tooLarge   = "The correction is too large to show whole: the table covers only its first part."
	background = " The cluster corrects the other projects in the background."
)

// Summarize returns the effects of a correction or of its preview. For one that ran in steps, pass the
// merged responses.
func Summarize(res Response) Summary {
	sums := make(tally)
	var postings []*pb.Recharge
	if posted, ok := res.(interface{ GetPostings() []*pb.Recharge }); ok {
		postings = posted.GetPostings()
	}
	for _, p := range postings {
		sums.addPosting(p, "")
	}
	sums.addBills(res.GetDueChanges().GetBills())
	if res.GetDueChanges() == nil {
		sums.addOlderFields(res, len(postings) > 0)
	}
	return Summary{Effects: sums.effects(), Incomplete: explainOmissions(res)}
}

func explainOmissions(res Response) string {
	hasMore := false
	switch res := res.(type) {
	case *pb.CorrectPriceResponse:
		if res.Continues {
			return tooLarge + background
		}
	case interface{ GetNextStep() string }:
		hasMore = res.GetNextStep() != ""
	case interface{ GetNext() string }:
		hasMore = res.GetNext() != ""
	case interface{ GetMore() bool }:
		hasMore = res.GetMore()
	}
	if hasMore || res.GetDueChanges().GetIncomplete() {
		return tooLarge
	}
	return ""
}

// row is the key under which the amounts of one Effect are added up.
type row struct {
	category
	account, project, asset, note string
	scale                         int
}

func laterRefundOf(project, asset string) row {
	return row{category: laterRefunds, project: project, asset: asset}
}

type tally map[row]*big.Rat

// add ignores an empty amount.
func (t tally) add(r row, amount string) {
	sum, ok := new(big.Rat).SetString(amount)
	if !ok {
		return
	}
	_, fraction, _ := strings.Cut(amount, ".")
	r.scale = len(fraction)
	if earlier := t[r]; earlier != nil {
		sum.Add(sum, earlier)
	}
	t[r] = sum
}

// addBills adds the changes to bills, and counts each bill's next settlement as part of the correction. If several
// steps changed the same bill, only the last step's forecast of that settlement is used.
func (t tally) addBills(bills []*pb.DueChange) {
	type billKey struct{ project, resource, plan, month, asset string }
	expected := make(map[billKey]*pb.ExpectedSettlement)
	for _, b := range bills {
		t.addOpenAmounts(b.Project, b.Asset, b.Due, b.RefundDue)
		expected[billKey{b.Project, b.Resource, b.Plan, b.Month, b.Asset}] = b.NextSettlement
	}
	for key, next := range expected {
		t.addOpenAmounts(key.project, key.asset, next.GetDue(), next.GetRefundDue())
		for _, p := range next.GetPostings() {
			t.addPosting(p, nextSettlement)
		}
	}
}

func (t tally) addOpenAmounts(project, asset, due, refundDue string) {
	t.add(row{category: debts, project: project, asset: asset}, due)
	t.add(laterRefundOf(project, asset), refundDue)
}

func (t tally) addPosting(p *pb.Recharge, defaultNote string) {
	r := row{category: payments, account: p.Account, project: p.Project, asset: p.Asset, note: defaultNote}
	switch {
	case p.Kind == "refund-owed":
		r.category, r.note = owedRefunds, "see acquired usage settle --help"
		t.add(laterRefundOf(p.Project, p.Asset), p.Amount)
	case p.Kind == "credit":
		r.category = credits
	case p.Kind == "write-off":
		r.category, r.note = writeOffs, p.Reason
	case p.InPlaceOf != "":
		r.note = "in place of " + p.InPlaceOf
	case p.PassedTo != "":
		r.note = "has ended; passed on to " + p.PassedTo
	}
	t.add(r, p.Amount)
}

// addOlderFields takes the effects from older response fields. They add what the postings do not cover, or
// replace the postings if the response has none.
func (t tally) addOlderFields(res Response, hasPostings bool) {
	switch res := res.(type) {
	case *pb.ReassignResponse:
		for _, c := range res.Changes {
			if c.Account == "" {
				t.add(row{category: debts, asset: c.Asset}, c.Difference)
			} else if !hasPostings {
				t.add(row{category: payments, account: c.Account, asset: c.Asset}, c.Difference)
			}
		}
	case interface{ GetCredits() []*pb.Credited }:
		if hasPostings {
			return
		}
		for _, c := range res.GetCredits() {
			if c.Account == "" {
				t.add(row{category: credits, asset: c.Asset}, c.Amount)
			} else {
				t.add(row{category: payments, account: c.Account, asset: c.Asset}, "-"+c.Amount)
			}
		}
	}
}

func (t tally) effects() []Effect {
	effects := []Effect{}
	for _, r := range slices.SortedFunc(maps.Keys(t), compareRows) {
		sum, kind := t[r], r.positive
		if sum.Sign() < 0 {
			kind = r.negative
		}
		if sum.Sign() == 0 || kind == "" {
			continue
		}
		amount := new(big.Rat).Abs(sum).FloatString(r.scale)
		effects = append(effects, Effect{Kind: kind, Account: r.account, Project: r.project, Amount: amount, Asset: r.asset, Note: r.note})
	}
	return effects
}

func compareRows(a, b row) int {
	return cmp.Or(cmp.Compare(a.project, b.project), cmp.Compare(a.order, b.order), cmp.Compare(a.account, b.account),
		cmp.Compare(a.asset, b.asset), cmp.Compare(a.note, b.note))
}
