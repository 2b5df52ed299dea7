package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/money"
	"acquired/fsm/project"
	"acquired/fsm/tree"
)

// This file has the checks for records that are paid when they are submitted: the person must be allowed to use the
// project, must stay within their member cap (personal spending limit), and the project must have money.

// recordToPay is a counted record that the command must pay for. Prepaid is true if this command has counted it.
type recordToPay struct {
	series *bill.Series
	bill.Record
}

// addsUsage reports whether a new record has a positive quantity. A refund or the stop of an instance has none, and
// skips the access check, because a former member may need to send it.
func (r *recordToPay) addsUsage() bool {
	return r.Prepaid && slices.ContainsFunc(r.Quantities, func(q *big.Int) bool { return q.Sign() > 0 })
}

// customer is what the records that need only one check have in common.
type customer struct {
	project, resource uint64
	consumer          bill.HeldName
}

func (r *recordToPay) customer() customer {
	return customer{r.Project, r.series.Resource, r.series.HeldName()}
}

// admitRecords checks the new records, which have been counted. Paying their bills checks the funds.
func (batch *Batch) admitRecords() error {
	admitted := make(map[customer]bool)
	for _, r := range batch.toPay {
		key := r.customer()
		if admitted[key] || !r.addsUsage() {
			continue
		}
		admitted[key] = true
		if err := batch.admissionOf(&r).CheckAccess(batch.tx); err != nil {
			return err
		}
	}
	if err := batch.checkCaps(); err != nil {
		return err
	}
	if err := batch.checkParentCaps(); err != nil {
		return err
	}
	return batch.checkDeferredCosts()
}

func (batch *Batch) admissionOf(r *recordToPay) *funds.Admission {
	a := &funds.Admission{Project: tree.Ref{Path: r.series.ProjectPath, NodeID: r.Project}, Resource: r.series.ResourcePath}
	person := batch.attribution.personOf(batch.tx, r.series, &r.Record)
	if person.Find(batch.tx) != nil {
		a.Person = person
		a.Standing = project.PersonIn(batch.tx, person.Path, a.Project.Path, batch.tx.Time)
	}
	return a
}

// checkCaps compares the sum of each member's new records with that member's cap.
func (batch *Batch) checkCaps() error {
	var added schema.Tally[funds.MemberKey]
	lastOf := make(map[funds.MemberKey]*recordToPay)
	for _, r := range batch.toPay {
		if !r.Prepaid || r.series.Consumer == "" {
			continue
		}
		if charge, isCapped := cappedRecords.Get(batch.tx, r.Key); isCapped {
			added.Add(charge.of, charge.cost)
			lastOf[charge.of] = &r
		}
	}
	for _, member := range added.Keys {
		cost := added.Sums[member]
		if cost.Sign() <= 0 {
			continue
		}
		asset := funds.Caps.Ref(batch.tx, schema.NodeID(member.Project)).Asset
		if err := batch.admissionOf(lastOf[member]).CheckCounted(batch.tx, asset, schema.ClampToAmount(cost)); err != nil {
			return err
		}
	}
	return nil
}

// checkParentCaps refuses a new record with a price if it would get around its person's cap in a parent project.
func (batch *Batch) checkParentCaps() error {
	if batch.tx.Format < funds.ParentCapFormat {
		return nil
	}
	checked := make(map[customer]bool)
	for _, r := range batch.toPay {
		if checked[r.customer()] || !r.addsUsage() || r.series.Consumer == "" {
			continue
		}
		validFunds := batch.timelineOf(r.series).At(min(r.Key.End, batch.tx.Time))
		version := &batch.Versions(r.series.Resource, r.series.Plan)[r.Version-1]
		isPaidByParent := validFunds.Project != "" && validFunds.Project != r.series.ProjectPath
		if !isPaidByParent || batch.costIn(validFunds.Asset, r.series, version, &r.Record).Sign() <= 0 {
			continue
		}
		checked[r.customer()] = true
		a := batch.admissionOf(&r)
		if err := validFunds.CheckParentCap(batch.tx, a.Project, a.Person); err != nil {
			return err
		}
	}
	return nil
}

// checkDeferredCosts refuses usage whose cost will only become due later, if the project has no money at all. Settling
// the bill would not refuse such usage, because nothing may be due yet.
func (batch *Batch) checkDeferredCosts() error {
	hasMoney := make(map[schema.ProjectPlanKey]bool)
	for _, r := range batch.toPay {
		key := r.series.PlanKey()
		if hasMoney[key] || !r.addsUsage() {
			continue
		}
		validFunds := batch.timelineOf(r.series).At(min(r.Key.End, batch.tx.Time))
		hasMoney[key] = !validFunds.Available(batch.tx, batch.tx.Time).IsZero()
		if !hasMoney[key] && batch.hasDeferredCost(&r, &validFunds) {
			return validFunds.Refusal(batch.tx, r.series.ProjectPath, r.series.ResourcePath, money.Amount{Lo: 1}, batch.tx.Time)
		}
	}
	return nil
}

// hasDeferredCost reports whether a record runs a gauge with a price, or costs a fraction of a minor unit.
func (batch *Batch) hasDeferredCost(r *recordToPay, validFunds *funds.Funds) bool {
	version := &batch.Versions(r.series.Resource, r.series.Plan)[r.Version-1]
	for i, m := range version.ForClass(validFunds.Class).Metrics {
		if m.IsContinuous() && r.Quantities[i].Sign() > 0 && !m.UnitPrice(validFunds.Asset).IsZero() {
			return true
		}
	}
	parts := batch.costIn(validFunds.Asset, r.series, version, &r.Record)
	return parts.Sign() > 0 && funds.PartsToMinorUnits(parts, priceplan.Down).Sign() == 0
}
