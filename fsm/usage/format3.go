package usage

import (
	"cmp"
	"math/big"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the rest of how format 3 settles, corrects and shows bills, so that old logs replay to
// the same state. Do not change what it does.

// hasOldCredit reports whether the bill is negative. Before format 3, such a bill counted as settled.
func (b *bill) hasOldCredit(tx *command.Tx) bool {
	return b.hasPayer() && b.paid().IsZero() && b.payable(tx, plan.VersionsOf(tx, b.key.Resource, b.key.Plan), tx.Time).Sign() < 0
}

// paid is what the payer paid, less what it got back.
func (b *bill) paid() (sum money.Amount) {
	for _, a := range b.moved {
		sum, _ = sum.Add(a)
	}
	for _, p := range b.payments {
		sum, _ = sum.Add(p.amount)
	}
	return sum
}

// collect moves an amount from the payer to who earned it, as far as it goes.
func (b *bill) collect(tx *command.Tx, versions plan.Versions, amount money.Amount) (moved money.Amount) {
	to, ok := versions.PaidTo(b.payer.Asset)
	if !ok || !funds.IsOpen(tx, to) {
		return moved
	}
	if most := funds.Left(tx, b.of, &b.payer, b.key.Month); most.Cmp(amount) < 0 {
		amount = most
	}
	b.moved = slices.Clone(b.moved)
	for i, from := range b.payer.Accounts {
		rest, _ := amount.Sub(moved)
		if rest.IsZero() {
			break
		}
		part := b.pay(tx, from, to, rest)
		moved, _ = moved.Add(part)
		b.moved[i], _ = b.moved[i].Add(part)
	}
	funds.Spend(tx, b.of, b.key.Month, moved)
	return moved
}

// pay moves as much of an amount as there is. Nobody else can write the name of the step.
func (b *bill) pay(tx *command.Tx, from, to project.Paying, amount money.Amount) money.Amount {
	if !funds.IsOpen(tx, from) || !funds.IsOpen(tx, to) {
		return money.Amount{}
	}
	b.steps++
	var description string
	if tx.Format >= 3 {
		revenue, _ := plan.VersionsOf(tx, b.key.Resource, b.key.Plan).PaidTo(b.payer.Asset)
		description = b.purpose(from == revenue)
	}
	moved, err := ledger.PayFor(tx, b.stepName(b.steps), description, []path.Path{from.Path}, to.Path, amount)
	if err != nil { // such as a ceiling of who is paid
		return money.Amount{}
	}
	return moved
}

// settleFormat3 returns what is still due.
func (b *bill) settleFormat3(tx *command.Tx) (left money.Amount) {
	if tx.Format < 3 {
		return b.settleFormat2(tx)
	}
	removed := !schema.IsSameNode(tx, b.ProjectPath, b.key.Project)
	if !schema.IsSameNode(tx, b.ResourcePath, b.key.Resource) {
		b.schedule(tx, 0) // nobody is left to be told that something stopped
		return left
	}
	versions := plan.VersionsOf(tx, b.key.Resource, b.key.Plan)
	outstanding := b.reconcile(tx, versions)
	if removed { // only a refund is worth another try
		var next int64
		if outstanding.Sign() < 0 && !b.paid().IsZero() {
			next = tx.Time + calendar.Day
		}
		b.schedule(tx, next)
		return left
	}
	left = schema.ClampToAmount(outstanding)
	var due string
	if !left.IsZero() {
		due = left.Format(b.payer.Scale) + " " + b.payer.Asset
	}
	b.warnIfUnpaid(tx, due)
	b.scheduleNext(tx, versions, outstanding.Sign() == 0)
	return left
}

// scheduleNext writes a bill that was just settled, with the time of its next settlement, and opens the
// next month's bill if that is needed. A bill is even if nothing is owed either way.
func (b *bill) scheduleNext(tx *command.Tx, versions plan.Versions, even bool) {
	var next int64
	_, over := calendar.Month(b.key.Month)
	runs := b.runs(tx, versions, tx.Time < over)
	switch {
	case !even && tx.Time < over+schema.ClosingPolicyOf(tx, b.key.Month).Slack:
		next = tx.Time + schema.Hour
	case !even:
		next = tx.Time + calendar.Day
	case tx.Time < over && (runs || !b.hasPayer()):
		next = min(tx.Time+calendar.Day, over)
	}
	b.schedule(tx, next)
	b.openNext(tx, versions)
}

// items returns the contents of the bill at a time: its own lines as they were when its month
// closed, and then the corrections of earlier months.
func (b *bill) items(r kv.Reader, versions plan.Versions, at int64, asset string) (list []item) {
	for _, s := range b.shares(r, versions, at) {
		list = append(list, item{s.onBill(), s.n, s.amount(asset), s.metric.UnitPrice(asset), s.key.late})
	}
	var last lineOnBill
	for c := range correctionsOf(r, b.key) {
		it := &list[slices.IndexFunc(list, func(it item) bool { return it.lineOnBill == c.key.lineOnBill })]
		it.quantity, it.amount = schema.Sub(it.quantity, c.quantity), schema.Sub(it.amount, c.amount)
		if c.key.lineOnBill != last {
			it.price, last = c.oldPrice, c.key.lineOnBill
		}
	}
	for c := range correctionsByBill.Scan(r, b.key, nil, false) {
		list = append(list, item{c.key.lineOnBill, c.quantity, c.amount, c.newPrice, usageMonth(c.key.corrected.Month, c.key.late)})
	}
	return list
}

func hasCorrections(r kv.Reader, key schema.BillKey) bool {
	for range correctionsOf(r, key) {
		return true
	}
	for range correctionsByBill.Scan(r, key, nil, false) {
		return true
	}
	return false
}

func (c *counting) bookFormat3(was *snapshot) *pb.BillChange {
	versions := c.versions(was.key.Resource, was.key.Plan)
	b := billAt(c.tx, was.key, was.Paths)
	b.assignPayer(c.tx, versions, c.tx.Time)
	month, _ := calendar.Month(c.tx.Time)
	current := billAt(c.tx, schema.BillKey{Month: month, ProjectPlanKey: was.key.ProjectPlanKey}, was.Paths)
	// Without a payer in the same asset, the current bill could neither collect nor refund the
	// difference. It then stays on the bill of its own month.
	carries := b.key.Month < c.open && current.assignPayer(c.tx, versions, c.tx.Time)
	if carries && !was.existed && !b.hasPayer() {
		b.setPayer(current.of, current.payer)
	}
	carries = carries && b.payer.Asset == current.payer.Asset

	shares := b.shares(c.tx, versions, c.tx.Time)
	asset, scale := b.currency(shares)
	before, after, booked := new(big.Int), new(big.Int), false
	for _, s := range shares {
		one := correction{correctionKey{b.key, s.onBill(), month, plan.Tariff{}}, s.n, s.amount(asset), s.metric.UnitPrice(asset), s.metric.UnitPrice(asset)}
		after.Add(after, one.amount)
		if i := slices.IndexFunc(was.shares, func(old share) bool { return old.onBill() == s.onBill() }); i >= 0 {
			old := &was.shares[i]
			before.Add(before, old.amount(asset))
			one.quantity, one.amount, one.oldPrice = schema.Sub(s.n, old.n), schema.Sub(one.amount, old.amount(asset)), old.metric.UnitPrice(asset)
		}
		if carries && (one.quantity.Sign() != 0 || one.oldPrice != one.newPrice) {
			if earlier, ok := corrections.Get(c.tx, one.key); ok {
				one.quantity, one.amount, one.oldPrice = schema.Add(earlier.quantity, one.quantity), schema.Add(earlier.amount, one.amount), earlier.oldPrice
			}
			corrections.Put(c.tx.Tx, one)
			booked = true
		}
	}
	difference := schema.Sub(after, before)
	if booked {
		// A credit goes to the corrected bill first, so that it cancels a debt or reaches the
		// accounts that paid.
		current.creditTo(&b, schema.Min(new(big.Int).Neg(difference), b.payable(c.tx, versions, c.tx.Time)))
		bills.Put(c.tx.Tx, b)
		bills.Put(c.tx.Tx, current)
		c.touchBill(b.key, b.Paths)
		c.touchBill(current.key, current.Paths)
	}
	if difference.Sign() == 0 {
		return nil
	}
	change := &pb.BillChange{
		Project: string(b.ProjectPath), Plan: b.key.Plan, Month: schema.MonthName(b.key.Month), Asset: asset,
		Before: schema.FormatSigned(before, scale), After: schema.FormatSigned(after, scale), Difference: schema.FormatSigned(difference, scale),
	}
	switch {
	case booked:
		change.BilledIn = schema.MonthName(month)
	case b.hasPayer():
		change.BilledIn = change.Month
	}
	return change
}

func (b *bill) rowFormat3(v *command.Reading, told *acl.Names) billRow {
	versions, format := plan.VersionsOf(v, b.key.Resource, b.key.Plan), system.CurrentFormat(v)
	shown := &pb.UsageBill{Project: string(b.ProjectPath), Resource: told.Of(b.ResourcePath), Plan: b.key.Plan, Month: schema.MonthName(b.key.Month)}
	active := b.hasPayer()
	if format >= 3 {
		active = b.assignPayer(v, versions, v.Time)
	} else if schema.IsSameNode(v, b.ProjectPath, b.key.Project) && schema.IsSameNode(v, b.ResourcePath, b.key.Resource) { // a namesake's payer owes nothing
		active = b.findPayer(v)
	}
	asset, scale := b.currency(b.shares(v, versions, v.Time))
	items := b.items(v, versions, v.Time, asset)
	amount, outstanding := totalOf(items), new(big.Int)
	if format < 3 {
		amount = schema.ClampToAmount(amount).Big()
	}
	if b.hasPayer() {
		outstanding = b.outstanding(schema.Sub(amount, b.credit))
	}
	if active || outstanding.Sign() <= 0 {
		shown.Payer = told.Of(b.of)
	}
	unlessZero := func(n *big.Int) string {
		if schema.OrZero(n).Sign() == 0 {
			return ""
		}
		return schema.FormatSigned(n, scale)
	}
	shown.Asset, shown.Amount, shown.Paid = asset, schema.FormatSigned(amount, scale), schema.FormatSigned(schema.Add(b.paid().Big(), b.credit), scale)
	shown.Due, shown.RefundDue = schema.ClampToAmount(outstanding).Format(scale), unlessZero(schema.ClampToAmount(schema.Sub(nil, outstanding)).Big())
	shown.Credit, shown.WrittenOff = unlessZero(b.credit), unlessZero(b.writtenOff)
	if shown.WrittenOff != "" {
		shown.WriteOffReason = b.writeOffReason
	}
	for _, it := range items {
		shown.Lines = append(shown.Lines, it.describe(versions, scale))
	}
	shown.Uncharged = !b.hasPayer()
	return billRow{shown, items}
}

// currency returns the asset of the bill's payer or, without one, that of its first price.
func (b *bill) currency(shares []share) (asset string, scale uint8) {
	if b.hasPayer() {
		return b.payer.Asset, b.payer.Scale
	}
	return firstCurrency(shares)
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
		b, _ := bills.Get(tx, key)
		if f, ok := funds.FundsInMonth(tx, b.ProjectPath, b.ResourcePath, c.versions(key.Resource, key.Plan), tx.Time); ok && !b.hasPayer() {
			b.setPayer(f.Of, funds.BillPayer(&f))
			bills.Put(tx.Tx, b)
		}
	}
}

// mustBePaidFormat3 settles the bills that changed, and refuses when one is not paid in full.
func (c *counting) mustBePaidFormat3() error {
	for _, key := range c.bills {
		b, _ := bills.Get(c.tx, key)
		left := b.settleFormat3(c.tx)
		switch {
		case !b.hasPayer():
			return fault.Insufficient.New("nobody pays for what %s uses of %s", b.ProjectPath, b.ResourcePath).
				With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath))
		case !left.IsZero():
			return fault.Insufficient.New("the payer of %s lacks %s %s for %s", b.ProjectPath, left.Format(b.payer.Scale), b.payer.Asset, b.ResourcePath).
				With("project", string(b.ProjectPath)).With("resource", string(b.ResourcePath)).With("due", left.Format(b.payer.Scale))
		}
	}
	return nil
}

func overdueFormat3(r kv.Reader, of, resource path.Path, endedBefore, now int64) (month int64, ok bool) {
	p, used := tree.RefTo(r, of), tree.RefTo(r, resource)
	last, _ := calendar.Month(endedBefore)
	for b := range bills.Between(r, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: p.Born}}, schema.BillKey{Month: last, ProjectPlanKey: schema.ProjectPlanKey{Project: p.Born}}) {
		if b.key.Resource != used.Born || b.hasPayer() && b.next == 0 { // a bill is settled until it is even
			continue
		}
		versions := plan.VersionsOf(r, used.Born, b.key.Plan)
		if b.hasPayer() {
			if b.outstanding(schema.ClampToAmount(b.payable(r, versions, now)).Big()).Sign() > 0 {
				return b.key.Month, true
			}
			continue
		}
		_, over := calendar.Month(b.key.Month)
		if _, funded := funds.FundsOf(r, of, resource, b.key.Plan, now); !funded && versions.At(over-1) != nil && len(versions.At(over-1).Revenue) > 0 {
			return b.key.Month, true
		}
	}
	return 0, false
}

// assetFormat3 gives that in which a series is charged in a month, or could be.
func (b *reporting) assetFormat3(s *series, m *plan.Metric, month int64) string {
	key := schema.BillKey{Month: month, ProjectPlanKey: s.planOf()}
	asset, ok := b.assets[key]
	if !ok {
		of, _ := bills.Get(b.v, key)
		asset = of.payer.Asset
		if asset == "" && schema.IsSameNode(b.v, s.ProjectPath, s.project) {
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
func (c *counting) applyFormat3(s *series, version *plan.Version, r *record) {
	records.Insert(c.tx.Tx, *r)
	c.countForCap(s, version, r)
	month, _ := calendar.Month(r.key.end)
	cut, isSplit := splits.Get(c.tx, schema.BillKey{Month: cmp.Or(r.month, month), ProjectPlanKey: s.planOf()})
	for i := range version.Metrics {
		m, quantity := &version.Metrics[i], r.quantities[i]
		switch {
		case r.backdated && quantity.Sign() == 0:
		case m.Function == plan.Sum || m.Function == plan.Maximum:
			increase := c.add(s, m, quantity, month, r.month, r.paid)
			if isSplit {
				cut.add(c.tx, r, m, increase)
			}
			if m.Function == plan.Maximum && month < c.open && r.month == 0 && c.hasLateTotals(s, m, month) {
				c.stale = append(c.stale, staleTotal{s, m, month})
			}
		case r.month != 0 || r.paid:
		case m.Function == plan.Interval:
			c.follow(s, m, quantity, r.quantities[version.BeforeIndex(i)], r.start, month)
		case c.tx.Format < 3:
			c.set(s, c.versions(s.resource, s.plan), m.Name, quantity, r.key.end)
		}
	}
	if c.tx.Format >= 3 && r.setsGauges() && len(version.Gauges()) > 0 {
		c.setGauges(s, version, r.quantities, r.key.end)
	}
}

func onRemoveFormat3(tx *command.Tx, p path.Path) {
	if tx.Format >= 3 && tree.IsProject(p) {
		retireProject(tx, p)
	}
}
