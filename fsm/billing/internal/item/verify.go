package item

import (
	"fmt"
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/project"
)

// Verify returns what is wrong with a bill that has just been loaded.
func (b *Bill) Verify() (findings []string) {
	isConverted := slices.ContainsFunc(b.Items, func(it *Item) bool { return it.Key.Part != NoPart })
	for _, line := range b.Lines {
		mayDiffer := isConverted && line.Metric.Function == priceplan.Maximum // see assignRemainders
		if inItems := b.quantityOf(line.ID()); inItems.Cmp(line.Quantity) != 0 && !mayDiffer {
			findings = append(findings, fmt.Sprintf("its line for %s has the quantity %s, but its items add up to %s", line.Key.Metric, line.Quantity, inItems))
		}
	}
	paid := LoadTotals(b.r, b.Row, b.Versions, b.now)
	if paid != nil && !haveSameAmounts(paid.Summary(), b.Summary()) {
		findings = append(findings, "its stored totals do not match its items")
	}
	return findings
}

// haveSameAmounts reports whether two summaries agree. A missing amount equals 0, because a record without usage can add
// a line to a bill without scheduling the settlement that would update its totals.
func haveSameAmounts(one, other *bill.Summary) bool {
	type figure struct {
		name, asset string
		account     project.Paying
	}
	var difference schema.Tally[figure]
	add := func(summary *bill.Summary, operation func(a, b *big.Int) *big.Int) {
		for _, c := range summary.Charges {
			difference.Add(figure{name: "charged", asset: c.Asset}, operation(nil, c.Amount))
		}
		for _, b := range summary.Balances {
			difference.Add(figure{name: "due", asset: b.Asset}, operation(nil, b.Due))
			difference.Add(figure{name: "waived", asset: b.Asset}, operation(nil, schema.Add(b.Credited, b.WrittenOff)))
		}
		for _, p := range summary.Payments {
			difference.Add(figure{account: p.Account}, operation(nil, p.Amount))
		}
	}
	add(one, schema.Add)
	add(other, schema.Sub)
	return !slices.ContainsFunc(difference.Keys, func(f figure) bool { return difference.Sums[f].Sign() != 0 })
}
