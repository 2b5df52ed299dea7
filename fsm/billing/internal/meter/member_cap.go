package meter

import (
	"math/big"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
)

// A member cap limits how much one person may spend of a project's funds in a period. This file keeps each member's
// spending (MemberUse.Used) up to date, in "parts" of 10^-9 of a minor unit. Each charge is stored, so that a void or
// refund takes the same amount back from the same member, even if names or prices have changed since.

// capCharge is the cost, in parts, that a record or a purchase has added to a member's spending in one period.
type capCharge struct {
	of     funds.MemberKey
	period command.ID
	cost   *big.Int
}

func (c *capCharge) fields(f kv.Fields) kv.Fields {
	return schema.BigField(&c.cost, f.With(c.of.Fields, c.period.Fields))
}

// cappedRecord is the charge of a billed record, and is kept as long as the record. If the record has been moved to a
// project where no cap counts it, only the person is stored.
type cappedRecord struct {
	record bill.RecordKey
	// person is the member, for a later period: the record's consumer may name somebody else by then.
	person tree.Ref
	capCharge
}

func (c *cappedRecord) fields(f kv.Fields) kv.Fields {
	return f.With(c.record.Fields, c.person.Fields, c.capCharge.fields)
}

// cappedPurchase is the charge of the runs that a purchase pays for, less refunds. Like the payment,
// it counts rounded down.
type cappedPurchase struct {
	name string
	capCharge
}

func (c *cappedPurchase) fields(f kv.Fields) kv.Fields {
	return f.Text(&c.name).With(c.capCharge.fields)
}

var (
	cappedRecords = kv.NewTable(&schema.Tables, "usage/capped_record", (*cappedRecord).fields,
		func(c cappedRecord) bill.RecordKey { return c.record }, 0).Filtered()

	cappedPurchases = kv.NewTable(&schema.Tables, "usage/capped_purchase", (*cappedPurchase).fields,
		func(c cappedPurchase) kv.StringKey { return kv.StringKey(c.name) }, 0).Filtered()
)

// capsCounting returns the caps of a project if usage that ends at a time counts against them, or nil.
func capsCounting(tx *command.Tx, project uint64, end int64) *funds.ProjectCaps {
	if tx.Format < 4 {
		return nil
	}
	if caps := funds.Caps.Ref(tx, schema.NodeID(project)); caps != nil && end >= caps.Start {
		return caps
	}
	return nil
}

// isCurrent reports whether the charge still is part of its member's use.
func (c *capCharge) isCurrent(r kv.Reader) bool {
	caps := funds.Caps.Ref(r, schema.NodeID(c.of.Project))
	return caps != nil && caps.Period == c.period && funds.MemberUses.Ref(r, c.of) != nil
}

func addUse(tx *command.Tx, key funds.MemberKey, parts *big.Int) {
	u := funds.MemberUseAt(tx, key)
	u.Used = schema.Add(u.Used, parts)
	funds.MemberUses.Put(tx.Tx, u)
}

// countForCap adds a record on a bill to the use of its consumer.
func (batch *Batch) countForCap(s *bill.Series, version *priceplan.Version, r *bill.Record) {
	if r.Paid || s.Consumer == "" {
		return
	}
	person, hasPerson := batch.persons[r.Seen]
	if hasPerson {
		cappedRecords.Put(batch.tx.Tx, cappedRecord{r.Key, person, capCharge{cost: new(big.Int)}})
	}
	if priceplan.IsUncharged(s.Plan) {
		return
	}
	if caps := capsCounting(batch.tx, r.Project, r.Key.End); caps != nil {
		if !hasPerson {
			person = memberOf(batch.tx, s, r)
		}
		batch.chargeRecord(caps, person, s, version, r)
	}
}

// KeepConsumer remembers the person of a record that is about to get a new id. Otherwise a newer principal with the same
// name could be mistaken for that person. If a cap has counted the record, uncountForCap replaces the result.
func (batch *Batch) KeepConsumer(r *bill.Record) {
	if person := memberOf(batch.tx, bill.AllSeries.Ref(batch.tx, r.Series), r); person.Path != "" {
		batch.persons[r.Seen] = person
	}
}

func (batch *Batch) chargeRecord(caps *funds.ProjectCaps, member tree.Ref, s *bill.Series, version *priceplan.Version, r *bill.Record) {
	if member.Find(batch.tx) == nil {
		return
	}
	key := funds.MemberKey{Project: caps.Project, Member: member.NodeID}
	charge := capCharge{of: key, period: caps.Period, cost: batch.costIn(caps.Asset, s, version, r)}
	if charge.cost.Sign() != 0 {
		cappedRecords.Put(batch.tx.Tx, cappedRecord{r.Key, member, charge})
		addUse(batch.tx, charge.of, charge.cost)
	}
}

// costIn returns the price of a record's sums, in parts. Maxima and gauges have no price of their own.
// It rounds up, so that thirds add up to a whole unit as they do on the bill.
func (batch *Batch) costIn(asset string, s *bill.Series, version *priceplan.Version, r *bill.Record) *big.Int {
	kv.MeterOf(batch.tx).Charge(version.WorkOfQuantities())
	versions := batch.Versions(s.Resource, s.Plan)
	class := funds.ClassAt(batch.tx, s.ProjectPath, r.Start)
	month, _ := calendar.Month(r.Key.End)
	total := new(big.Rat)
	for i := range version.Metrics {
		if m := &version.Metrics[i]; m.Function == priceplan.Sum && r.Quantities[i].Sign() != 0 {
			revision, priced := bill.PricedMetric(batch.tx, versions, r.Project, m.Name, m.Revision, month)
			total.Add(total, revision.Price(priced.ForClass(class), asset, r.Quantities[i]))
		}
	}
	total = version.InMinorUnits(asset, total)
	return priceplan.Round(total.Mul(total, new(big.Rat).SetInt(schema.Pow10(9))), priceplan.Up)
}

// uncountForCap takes back what a record that has been deleted added to its consumer's use.
func (batch *Batch) uncountForCap(r *bill.Record) {
	charge, ok := takeCappedRecord(batch.tx, r)
	if batch.uncountFromCapSums(r) || !ok {
		return
	}
	batch.persons[r.Seen] = charge.person
	if charge.isCurrent(batch.tx) {
		addUse(batch.tx, charge.of, schema.Sub(nil, charge.cost))
	}
}

// takeCappedRecord deletes and returns the charge of a record, if it has one.
func takeCappedRecord(tx *command.Tx, r *bill.Record) (charge cappedRecord, ok bool) {
	if tx.Format < 4 || r.Paid {
		return charge, false
	}
	charge, ok = cappedRecords.Get(tx, r.Key)
	if ok {
		cappedRecords.Delete(tx.Tx, r.Key)
	}
	return charge, ok
}

// countForCap adds usage that another domain charges for to the use of its person.
func (p *Paid) countForCap(tx *command.Tx, end int64) {
	if caps := capsCounting(tx, tree.RefTo(tx, p.Project).NodeID, end); caps != nil {
		chargePurchase(tx, caps, p.Person.Find(tx), p.Charge)
	}
}

func chargePurchase(tx *command.Tx, caps *funds.ProjectCaps, member *tree.Node, charge *PaidCharge) {
	name := charge.Item.Purchase
	if member == nil || name == "" || charge.NamedAccount {
		return
	}
	c, ok := cappedPurchases.Get(tx, kv.StringKey(name))
	if !ok || c.period != caps.Period {
		if hold, _ := ledger.FindDomainHold(tx, funds.HoldName(name, 0)); hold.Asset != caps.Asset {
			return
		}
		key := funds.MemberKey{Project: caps.Project, Member: member.NodeID}
		c = cappedPurchase{name, capCharge{of: key, period: caps.Period, cost: new(big.Int)}}
	}
	c.add(tx, charge.Cost.Big())
}

// add changes the cost, which never falls below 0: the purchase may have runs from before the period.
func (c cappedPurchase) add(tx *command.Tx, parts *big.Int) {
	before := funds.PartsToMinorUnits(c.cost, priceplan.Down)
	c.cost = schema.AtLeastZero(schema.Add(c.cost, parts))
	cappedPurchases.Put(tx.Tx, c)
	change := schema.Sub(funds.PartsToMinorUnits(c.cost, priceplan.Down), before)
	addUse(tx, c.of, change.Mul(change, schema.Pow10(9)))
}

// refundForCap takes a refund of a purchase, in minor units, off its person's use.
func refundForCap(tx *command.Tx, purchase string, amount money.Amount) {
	if c, ok := cappedPurchases.Get(tx, kv.StringKey(purchase)); ok && c.isCurrent(tx) {
		parts := new(big.Int).Mul(amount.Big(), schema.Pow10(9))
		c.add(tx, parts.Neg(parts))
	}
}

// SetRefundForCap makes a record that a cap has counted count with its cost, less all its partial refunds.
func SetRefundForCap(tx *command.Tx, r *bill.Record, refunded bill.Debt) {
	c, ok := cappedRecords.Get(tx, r.Key)
	if !ok || !c.isCurrent(tx) || funds.Caps.Ref(tx, schema.NodeID(c.of.Project)).Asset != refunded.Asset {
		return
	}
	batch := NewBatch(tx)
	s := bill.AllSeries.Ref(tx, r.Series)
	cost := batch.costIn(refunded.Asset, s, &batch.Versions(s.Resource, s.Plan)[r.Version-1], r)
	refundedParts := new(big.Int).Mul(refunded.Amount, schema.Pow10(9))
	cost = schema.AtLeastZero(schema.Sub(cost, refundedParts))
	addUse(tx, c.of, schema.Sub(cost, c.cost))
	c.cost = cost
	cappedRecords.Put(tx.Tx, c)
}
