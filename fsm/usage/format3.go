package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (c *counting) bookFormat3(was *snapshot) *pb.BillChange {
	versions := c.versions(was.key.Resource, was.key.Plan)
	b := bill.StoredOrEmpty(c.tx, was.key, was.Paths)
	b.AssignPayer(c.tx, versions, c.tx.Time)
	month, _ := calendar.Month(c.tx.Time)
	current := bill.StoredOrEmpty(c.tx, schema.BillKey{Month: month, ProjectPlanKey: was.key.ProjectPlanKey}, was.Paths)
	// Without a payer in the same asset, the current bill could neither collect nor refund the
	// difference. It then stays on the bill of its own month.
	carries := b.Key.Month < c.open && current.AssignPayer(c.tx, versions, c.tx.Time)
	if carries && !was.existed && !b.HasPayer() {
		b.SetPayer(current.Of, current.Payer)
	}
	carries = carries && b.Payer.Asset == current.Payer.Asset

	shares := b.LineUsages(c.tx, versions, c.tx.Time)
	asset, scale := b.Currency(shares)
	before, after, booked := new(big.Int), new(big.Int), false
	for _, s := range shares {
		one := bill.Correction{Key: bill.CorrectionKey{Corrected: b.Key, LineID: s.ID(), BilledIn: month, Tariff: plan.Tariff{}}, Quantity: s.Quantity, Amount: s.Amount(asset), OldPrice: s.Metric.UnitPrice(asset), NewPrice: s.Metric.UnitPrice(asset)}
		after.Add(after, one.Amount)
		if i := slices.IndexFunc(was.shares, func(old bill.LineUsage) bool { return old.ID() == s.ID() }); i >= 0 {
			old := &was.shares[i]
			before.Add(before, old.Amount(asset))
			one.Quantity, one.Amount, one.OldPrice = schema.Sub(s.Quantity, old.Quantity), schema.Sub(one.Amount, old.Amount(asset)), old.Metric.UnitPrice(asset)
		}
		if carries && (one.Quantity.Sign() != 0 || one.OldPrice != one.NewPrice) {
			if earlier, ok := bill.Corrections.Get(c.tx, one.Key); ok {
				one.Quantity, one.Amount, one.OldPrice = schema.Add(earlier.Quantity, one.Quantity), schema.Add(earlier.Amount, one.Amount), earlier.OldPrice
			}
			bill.Corrections.Put(c.tx.Tx, one)
			booked = true
		}
	}
	difference := schema.Sub(after, before)
	if booked {
		// A credit goes to the corrected bill first, so that it cancels a debt or reaches the
		// accounts that paid.
		current.CreditTo(&b, schema.Min(new(big.Int).Neg(difference), b.Payable(c.tx, versions, c.tx.Time)))
		bill.Table.Put(c.tx.Tx, b)
		bill.Table.Put(c.tx.Tx, current)
		c.touchBill(b.Key, b.Paths)
		c.touchBill(current.Key, current.Paths)
	}
	if difference.Sign() == 0 {
		return nil
	}
	change := &pb.BillChange{
		Project: string(b.ProjectPath), Plan: b.Key.Plan, Month: schema.MonthName(b.Key.Month), Asset: asset,
		Before: schema.FormatSigned(before, scale), After: schema.FormatSigned(after, scale), Difference: schema.FormatSigned(difference, scale),
	}
	switch {
	case booked:
		change.BilledIn = schema.MonthName(month)
	case b.HasPayer():
		change.BilledIn = change.Month
	}
	return change
}

func billRowFormat3(v *command.Reading, b *bill.Bill, told *acl.Names) billRow {
	versions, format := plan.VersionsOf(v, b.Key.Resource, b.Key.Plan), system.CurrentFormat(v)
	shown := &pb.UsageBill{Project: string(b.ProjectPath), Resource: told.Of(b.ResourcePath), Plan: b.Key.Plan, Month: schema.MonthName(b.Key.Month)}
	active := b.HasPayer()
	if format >= 3 {
		active = b.AssignPayer(v, versions, v.Time)
	} else if schema.IsSameNode(v, b.ProjectPath, b.Key.Project) && schema.IsSameNode(v, b.ResourcePath, b.Key.Resource) { // a namesake's payer owes nothing
		active = b.FindPayer(v)
	}
	asset, scale := b.Currency(b.LineUsages(v, versions, v.Time))
	items := b.Items(v, versions, v.Time, asset)
	amount, outstanding := bill.TotalOf(items), new(big.Int)
	if format < 3 {
		amount = schema.ClampToAmount(amount).Big()
	}
	if b.HasPayer() {
		outstanding = b.Outstanding(schema.Sub(amount, b.Credit))
	}
	if active || outstanding.Sign() <= 0 {
		shown.Payer = told.Of(b.Of)
	}
	unlessZero := func(n *big.Int) string {
		if schema.OrZero(n).Sign() == 0 {
			return ""
		}
		return schema.FormatSigned(n, scale)
	}
	shown.Asset, shown.Amount, shown.Paid = asset, schema.FormatSigned(amount, scale), schema.FormatSigned(schema.Add(b.Paid().Big(), b.Credit), scale)
	shown.Due, shown.RefundDue = schema.ClampToAmount(outstanding).Format(scale), unlessZero(schema.ClampToAmount(schema.Sub(nil, outstanding)).Big())
	shown.Credit, shown.WrittenOff = unlessZero(b.Credit), unlessZero(b.WrittenOff)
	if shown.WrittenOff != "" {
		shown.WriteOffReason = b.WriteOffReason
	}
	for _, it := range items {
		shown.Lines = append(shown.Lines, it.Describe(versions, scale))
	}
	shown.Uncharged = !b.HasPayer()
	return billRow{shown, items}
}

// lacksPriceFormat3 reports whether the record has a payer, and the plan has no price in an asset that could pay.
func (c *counting) lacksPriceFormat3(s *sent, versions plan.Versions, version *plan.Version) bool {
	if _, payer, ok := project.PayerOf(c.tx, s.project, s.resource, s.end); !ok || version.HasPrice(payer.Asset) {
		return false
	}
	f, _ := funds.FundsInMonth(c.tx, s.project, s.resource, versions, s.end)
	return !version.HasPrice(f.Asset)
}

// chargeImportedFormat3 gives the bills without a payer that of the present month.
func (c *counting) chargeImportedFormat3() {
	tx := c.tx
	for _, key := range c.bills {
		b, _ := bill.Table.Get(tx, key)
		if f, ok := funds.FundsInMonth(tx, b.ProjectPath, b.ResourcePath, c.versions(key.Resource, key.Plan), tx.Time); ok && !b.HasPayer() {
			b.SetPayer(f.Of, funds.BillPayer(&f))
			bill.Table.Put(tx.Tx, b)
		}
	}
}

// mustBePaidFormat3 settles the bills that changed, and refuses when one is not paid in full.
func (c *counting) mustBePaidFormat3() error {
	for _, key := range c.bills {
		b, _ := bill.Table.Get(c.tx, key)
		left := b.SettleFormat3(c.tx)
		switch {
		case !b.HasPayer():
			return fault.Insufficient.New("nobody pays for what %s uses of %s", b.ProjectPath, b.ResourcePath).
				With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath))
		case !left.IsZero():
			return fault.Insufficient.New("the payer of %s lacks %s %s for %s", b.ProjectPath, left.Format(b.Payer.Scale), b.Payer.Asset, b.ResourcePath).
				With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath)).With("due", left.Format(b.Payer.Scale))
		}
	}
	return nil
}

// assetFormat3 gives that in which a series is charged in a month, or could be.
func (b *reporting) assetFormat3(s *bill.Series, m *plan.Metric, month int64) string {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}
	asset, ok := b.assets[key]
	if !ok {
		of, _ := bill.Table.Get(b.v, key)
		asset = of.Payer.Asset
		if asset == "" && schema.IsSameNode(b.v, s.ProjectPath, s.Project) {
			f, _ := funds.FundsInMonth(b.v, s.ProjectPath, s.ResourcePath, b.versions(s), month)
			asset = f.Asset
		}
		b.assets[key] = asset
	}
	if asset == "" && len(m.Prices) > 0 {
		return m.Prices[0].Asset
	}
	return asset
}

// applyFormat3 stores a record and adds it to the totals, gauges and lines.
func (c *counting) applyFormat3(s *bill.Series, version *plan.Version, r *bill.Record) {
	bill.Records.Insert(c.tx.Tx, *r)
	c.countForCap(s, version, r)
	month, _ := calendar.Month(r.Key.End)
	cut, isSplit := bill.Splits.Get(c.tx, schema.BillKey{Month: cmp.Or(r.Month, month), ProjectPlanKey: s.PlanKey()})
	for i := range version.Metrics {
		m, quantity := &version.Metrics[i], r.Quantities[i]
		switch {
		case r.Backdated && quantity.Sign() == 0:
		case m.Function == plan.Sum || m.Function == plan.Maximum:
			increase := c.add(s, m, quantity, month, r.Month, r.Paid)
			if isSplit {
				cut.Add(c.tx, r, m, increase)
			}
			if m.Function == plan.Maximum && month < c.open && r.Month == 0 && c.hasLateTotals(s, m, month) {
				c.stale = append(c.stale, staleTotal{s, m, month})
			}
		case r.Month != 0 || r.Paid:
		case m.Function == plan.Interval:
			c.follow(s, m, quantity, r.Quantities[version.BeforeIndex(i)], r.Start, month)
		case c.tx.Format < 3:
			c.set(s, c.versions(s.Resource, s.Plan), m.Name, quantity, r.Key.End)
		}
	}
	if c.tx.Format >= 3 && r.SetsGauges() && len(version.Gauges()) > 0 {
		c.setGauges(s, version, r.Quantities, r.Key.End)
	}
}

func onRemoveFormat3(tx *command.Tx, p path.Path) {
	if tx.Format >= 3 && tree.IsProject(p) {
		retireProject(tx, p)
	}
}
