package report

import (
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// billRow is what a bill has in one asset, as its readers see it.
type billRow struct {
	*pb.UsageBill
	// items correspond to the lines.
	items []bill.Item
}

// billRows returns the bill as it is now. Its reader may Read the project or serves it, and so learns the
// project's name.
func billRows(v *command.Reading, b *bill.Bill, told *acl.Names) (rows []billRow) {
	if system.CurrentFormat(v) < 4 {
		return []billRow{billRowFormat3(v, b, told)}
	}
	st := b.Evaluate(v, plan.VersionsOf(v, b.Key.Resource, b.Key.Plan), v.Time)
	charges := st.ChargesAsBilled()
	var keys []bill.RowKey
	add := func(key bill.RowKey) {
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, c := range charges {
		add(bill.RowKey{Asset: c.Asset, Uncharged: c.Uncharged})
	}
	for _, i := range st.OldestFirst() {
		add(bill.RowKey{Asset: st.Parts[i].Funds.Asset})
	}
	for _, key := range keys {
		own := slices.DeleteFunc(slices.Clone(charges), func(c bill.Charge) bool { return c.Asset != key.Asset || c.Uncharged != key.Uncharged })
		rows = append(rows, billRowIn(st, told, key.Asset, key.Uncharged, own))
	}
	if used := slices.DeleteFunc(slices.Clone(rows), billRow.isBlank); len(used) > 0 {
		return used
	}
	return rows[:min(1, len(rows))]
}

// isBlank reports whether the row has neither usage nor money, as when all its usage was reassigned.
func (row billRow) isBlank() bool {
	hasUsage := slices.ContainsFunc(row.items, func(it bill.Item) bool { return it.Quantity.Sign() != 0 || it.Amount.Sign() != 0 })
	return !hasUsage && schema.ParseMinorUnits(row.Paid).Sign() == 0 && schema.ParseMinorUnits(row.Due).Sign() == 0 && row.RefundDue == ""
}

func billRowIn(st *bill.State, told *acl.Names, asset string, uncharged bool, charges []bill.Charge) billRow {
	key := st.Bill.Key
	row := billRow{UsageBill: &pb.UsageBill{
		Project: string(st.ProjectPath), Resource: told.Of(st.ResourcePath), Plan: key.Plan,
		Month: schema.MonthName(key.Month), Asset: asset, Uncharged: uncharged,
	}}
	var scale uint8
	if asset != "" {
		scale = ledger.ScaleOf(st.R, asset)
	}
	for _, c := range charges {
		line := c.Describe(st.Versions, scale)
		line.Class = c.Class
		row.Lines, row.items = append(row.Lines, line), append(row.items, c.Item)
	}
	amount := bill.TotalOf(row.items)
	zero := schema.FormatSigned(new(big.Int), scale)
	row.Amount, row.Paid, row.Due = schema.FormatSigned(amount, scale), zero, zero
	if uncharged {
		return row
	}
	unlessZero := func(n *big.Int) string {
		if n.Sign() == 0 {
			return ""
		}
		return schema.FormatSigned(n, scale)
	}
	sums := sumsIn(st, asset)
	credit := schema.Add(schema.Sub(amount, sums.cost), sums.credited)
	row.Paid, row.Due = schema.FormatSigned(schema.Add(sums.paid, credit), scale), schema.FormatSigned(sums.due, scale)
	row.Credit, row.Credited, row.RefundDue = unlessZero(credit), unlessZero(sums.credited), unlessZero(sums.refundDue)
	row.WrittenOff = unlessZero(sums.writtenOff)
	if row.WrittenOff != "" {
		row.WriteOffReason = st.WhyWrittenOff
	}
	for _, i := range st.OldestFirst() {
		if funds := &st.Parts[i].Funds; funds.Asset == asset && (!funds.IsEmpty() || st.Parts[i].Inherited || sums.due.Sign() == 0) {
			row.Payer = told.Of(funds.Of.Path)
		}
	}
	return row
}

// assetSums add up the parts of a bill in one asset: cost = paid + writtenOff + credited + due - refundDue.
type assetSums struct{ cost, paid, writtenOff, credited, due, refundDue *big.Int }

func sumsIn(st *bill.State, asset string) assetSums {
	s := assetSums{new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int)}
	for i := range st.Parts {
		if st.Parts[i].Funds.Asset != asset {
			continue
		}
		s.cost.Add(s.cost, st.Costs[i])
		s.due.Add(s.due, st.Dues(i).Sum())
		s.refundDue.Add(s.refundDue, schema.AtLeastZero(schema.Sub(nil, st.Costs[i])))
		for _, c := range st.Parts[i].Coverages {
			s.paid.Add(s.paid, c.Total(bill.Paid))
			s.writtenOff.Add(s.writtenOff, c.Total(bill.WrittenOff))
			s.credited.Add(s.credited, c.Total(bill.Credited))
		}
	}
	for _, r := range st.Refunds {
		if r.Asset == asset {
			s.paid.Add(s.paid, r.Amount)
			s.refundDue.Add(s.refundDue, r.Amount)
		}
	}
	return s
}
