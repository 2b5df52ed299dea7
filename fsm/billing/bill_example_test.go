package billing_test

import (
	"fmt"
	"math/big"
	"strings"
	"testing"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/item"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
)

// TestTheExampleOfPackageItem follows the table in that package's comment.
func TestTheExampleOfPackageItem(t *testing.T) {
	t.Parallel()
	e := centre(t)
	e.grant(grantOf("10", "03-01", "03-15"))
	e.pays(physics, "1000", "/account/physics")

	e.at("2026-03-03T12:00:00Z")
	e.wantSubmit("counted", "store 2026-03-02T10:00:00Z calls=120000 id=first")
	e.wantSubmit("counted", "store 2026-03-03T11:00:00Z calls=160000 id=second")
	e.wantItems("03-02 6.00 []; 03-03 8.00 []")

	e.settle()
	e.wantItems("03-02 6.00 [allocation-1 6.00]; 03-03 8.00 [allocation-1 4.00, physics 4.00]")

	e.at("2026-03-20T12:00:00Z")
	e.wantSubmit("counted", "store 2026-03-20T10:00:00Z calls=100000 id=third")
	e.void(store, "first")
	e.wantItems("03-03 8.00 [allocation-1 8.00]; 03-20 5.00 [physics 5.00]")
	e.verify()
}

// wantItems checks the day, the cost and the covers of the items of all bills, except empty ones.
func (e *estate) wantItems(want string) {
	e.t.Helper()
	var shown []string
	e.View(func(v *command.ReadView) {
		for row := range bill.Table.All(v) {
			b := item.Load(v, &row, priceplan.VersionsOf(v, row.Key.Resource, row.Key.Plan), v.Time)
			for _, it := range b.Items {
				if it.Cost.Sign() != 0 || it.Covered().Sign() != 0 {
					day := strings.TrimPrefix(schema.DayName(it.Time.Last), "2026-")
					shown = append(shown, fmt.Sprintf("%s %s [%s]", day, schema.FormatSigned(it.Cost, 2), describeCovers(b, it)))
				}
			}
		}
	})
	wantText(e.t, "the items", strings.Join(shown, "; "), want)
}

func describeCovers(b *item.Bill, it *item.Item) string {
	var covers []string
	add := func(name string, amount *big.Int) {
		if schema.OrZero(amount).Sign() != 0 {
			covers = append(covers, name+" "+schema.FormatSigned(amount, 2))
		}
	}
	add("credit", it.Credited)
	for _, p := range it.Payments {
		for j, account := range b.Sources[p.Source].Accounts {
			add(strings.TrimPrefix(string(account.Path), string(account.Path.Parent())+"/"), p.Paid[j])
		}
	}
	add("write-off", it.WrittenOff)
	return strings.Join(covers, ", ")
}
