package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

// billRow is what a bill has in one asset, as its readers see it.
type billRow struct {
	*pb.UsageBill
	// items correspond to the lines.
	items []item
}

// rows returns the bill as it is now. Its reader may Read the project or serves it, and so learns the
// project's name.
func (b *bill) rows(v *command.Reading, told *acl.Names) (rows []billRow) {
	if system.CurrentFormat(v) < 4 {
		return []billRow{b.rowFormat3(v, told)}
	}
	st := b.evaluate(v, plan.VersionsOf(v, b.key.Resource, b.key.Plan), v.Time)
	charges := st.chargesAsBilled()
	var keys []billedAs
	add := func(key billedAs) {
		if !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, c := range charges {
		add(billedAs{c.Asset, c.uncharged})
	}
	for _, i := range st.oldestFirst() {
		add(billedAs{asset: st.parts[i].funds.Asset})
	}
	for _, key := range keys {
		own := slices.DeleteFunc(slices.Clone(charges), func(c charge) bool { return c.Asset != key.asset || c.uncharged != key.uncharged })
		rows = append(rows, st.row(told, key.asset, key.uncharged, own))
	}
	if used := slices.DeleteFunc(slices.Clone(rows), billRow.isBlank); len(used) > 0 {
		return used
	}
	return rows[:min(1, len(rows))]
}

// isBlank reports whether the row has neither usage nor money, as when all its usage was reassigned.
func (row billRow) isBlank() bool {
	hasUsage := slices.ContainsFunc(row.items, func(it item) bool { return it.quantity.Sign() != 0 || it.amount.Sign() != 0 })
	return !hasUsage && schema.ParseMinorUnits(row.Paid).Sign() == 0 && schema.ParseMinorUnits(row.Due).Sign() == 0 && row.RefundDue == ""
}

// chargesAsBilled returns the bill's own lines as they were when its month closed, and then the
// corrections of earlier months.
func (st *billState) chargesAsBilled() []charge {
	list := slices.Clone(st.charges)
	corrected := make(map[int]bool)
	for c := range correctionsOf(st.r, st.bill.key) {
		in := st.tariffOf(&c)
		i := slices.IndexFunc(list, func(one charge) bool { return one.lineOnBill == c.key.lineOnBill && one.Tariff == in && !one.uncharged })
		if i < 0 {
			i, list = len(list), append(list, charge{item: item{lineOnBill: c.key.lineOnBill, corrects: c.key.late}, Tariff: in})
		}
		list[i].quantity, list[i].amount = schema.Sub(list[i].quantity, c.quantity), schema.Sub(list[i].amount, c.amount)
		if !corrected[i] {
			list[i].price, corrected[i] = c.oldPrice, true
		}
	}
	for c := range correctionsByBill.Scan(st.r, st.bill.key, nil, false) {
		it := item{c.key.lineOnBill, c.quantity, c.amount, c.newPrice, usageMonth(c.key.corrected.Month, c.key.late)}
		list = append(list, charge{item: it, Tariff: st.tariffOf(&c)})
	}
	return list
}

// tariffOf returns that of a correction. Before format 4, it was in the only asset of both its bills.
func (st *billState) tariffOf(c *correction) plan.Tariff {
	return plan.Tariff{Asset: cmp.Or(c.key.Asset, st.payer.Asset), Class: c.key.Class}
}

func (st *billState) row(told *acl.Names, asset string, uncharged bool, charges []charge) billRow {
	key := st.bill.key
	row := billRow{UsageBill: &pb.UsageBill{
		Project: string(st.ProjectPath), Resource: told.Of(st.ResourcePath), Plan: key.Plan, Month: schema.MonthName(key.Month), Asset: asset, Uncharged: uncharged,
	}}
	var scale uint8
	if asset != "" {
		scale = ledger.ScaleOf(st.r, asset)
	}
	for _, c := range charges {
		line := c.describe(st.all, scale)
		line.Class = c.Class
		row.Lines, row.items = append(row.Lines, line), append(row.items, c.item)
	}
	amount := totalOf(row.items)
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
	sums := st.sumsIn(asset)
	credit := schema.Add(schema.Sub(amount, sums.cost), sums.credited)
	row.Paid, row.Due = schema.FormatSigned(schema.Add(sums.paid, credit), scale), schema.FormatSigned(sums.due, scale)
	row.Credit, row.Credited, row.RefundDue = unlessZero(credit), unlessZero(sums.credited), unlessZero(sums.refundDue)
	row.WrittenOff = unlessZero(sums.writtenOff)
	if row.WrittenOff != "" {
		row.WriteOffReason = st.whyWrittenOff
	}
	for _, i := range st.oldestFirst() {
		if funds := &st.parts[i].funds; funds.Asset == asset && (!funds.IsEmpty() || st.parts[i].inherited || sums.due.Sign() == 0) {
			row.Payer = told.Of(funds.Of.Path)
		}
	}
	return row
}

// assetSums add up the parts of a bill in one asset: cost = paid + writtenOff + credited + due - refundDue.
type assetSums struct{ cost, paid, writtenOff, credited, due, refundDue *big.Int }

func (st *billState) sumsIn(asset string) assetSums {
	s := assetSums{new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int)}
	for i := range st.parts {
		if st.parts[i].funds.Asset != asset {
			continue
		}
		s.cost.Add(s.cost, st.costs[i])
		s.due.Add(s.due, st.dues(i).Sum())
		s.refundDue.Add(s.refundDue, schema.AtLeastZero(schema.Sub(nil, st.costs[i])))
		for _, l := range st.parts[i].lanes {
			s.paid.Add(s.paid, l.total(paidRun))
			s.writtenOff.Add(s.writtenOff, l.total(writtenOffRun))
			s.credited.Add(s.credited, l.total(creditedRun))
		}
	}
	for _, r := range st.refunds {
		if r.asset == asset {
			s.paid.Add(s.paid, r.amount)
			s.refundDue.Add(s.refundDue, r.amount)
		}
	}
	return s
}
