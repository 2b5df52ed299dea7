package usage_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/command"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/format4"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// TestTheExampleOfPackageBill follows the table in that package's comment.
func TestTheExampleOfPackageBill(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "03-15"))
	e.pays(physics, "1000", "/account/physics")

	e.at("2026-03-02T12:00:00Z")
	e.wantSubmit("counted", "store 2026-03-02T10:00:00Z calls=120000 id=first")
	e.wantSubmit("counted", "store 2026-03-02T11:00:00Z calls=160000 id=second")
	e.wantParts("14.00 []")

	e.settle()
	e.wantParts("14.00 [allocation 10.00, payer 4.00]")

	e.at("2026-03-20T12:00:00Z")
	e.wantSubmit("counted", "store 2026-03-20T10:00:00Z calls=100000 id=third")
	e.wantParts("14.00 [allocation 10.00, payer 4.00]; 5.00 []")

	e.void(store, "first")
	e.wantParts("8.00 [allocation 4.00, payer 4.00]; 5.00 [payer 5.00]")
	e.verify()
}

// wantParts checks the cost and the stored coverage of each part of each bill.
func (e *estate) wantParts(want string) {
	e.t.Helper()
	var parts []string
	e.View(func(v *command.Reading) {
		for b := range bill.Table.All(v) {
			state := format4.Load(v, &b, plan.VersionsOf(v, b.Key.Resource, b.Key.Plan), v.Time)
			for i, part := range state.Parts {
				cost := schema.FormatSigned(state.Costs[i], 2)
				parts = append(parts, fmt.Sprintf("%s [%s]", cost, describeCoverage(part.Coverages[0])))
			}
		}
	})
	wantText(e.t, "the parts", strings.Join(parts, "; "), want)
}

func describeCoverage(coverage format4.Coverage) string {
	var entries []string
	for _, entry := range coverage {
		paidBy := "payer"
		if entry.Account.Path.Parent() != "/account" {
			paidBy = "allocation"
		}
		entries = append(entries, paidBy+" "+schema.FormatSigned(entry.Amount, 2))
	}
	return strings.Join(entries, ", ")
}
