package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/ledger"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Some usage is paid directly through a purchase, such as a job, instead of through a bill. This file records such usage
// for reports and member caps (personal spending limits), and refunds it when its record is voided.

// Paid is usage for which another domain charges itself, such as the run of a job.
type Paid struct {
	Project, Resource path.Path
	// Plan and Corrections have the price.
	Plan        priceplan.ID
	Corrections priceplan.Corrections
	// Source and ID name the record: of a source, each id is counted once.
	Source, ID                string
	Instance, Space, Consumer string
	// Start and End are log times.
	Start, End int64
	Measures   []priceplan.Measure
	// Charge lets a void refund the usage. Without it, the record cannot be voided.
	Charge *PaidCharge
	// Person is the principal against whose cap the Charge counts.
	Person tree.Ref
}

// PaidCharge says how usage is paid.
type PaidCharge struct {
	// Item has no Purchase if the usage is free.
	Item Item
	// Cost is in parts (10^-9 of a minor unit), as priceplan.Version.Cost returns it.
	Cost money.Amount
	// NamedAccount is true if the person chose the paying account. Such usage does not count against a cap.
	NamedAccount bool
}

// recordCharge is the stored PaidCharge of a record. It is kept as long as the record.
type recordCharge struct {
	record bill.SeenKey
	PaidCharge
	corrections priceplan.Corrections
}

func (c *recordCharge) fields(f kv.Fields) kv.Fields {
	f = f.With(c.record.Fields, c.Item.fields).Amount(&c.Cost)
	if f.End(!c.NamedAccount && len(c.corrections) == 0) {
		return f
	}
	f = f.Bool(&c.NamedAccount)
	if f.End(len(c.corrections) == 0) {
		return f
	}
	return f.With(c.corrections.Fields)
}

var recordCharges = kv.NewTable(&schema.Tables, "usage/record_charge", (*recordCharge).fields,
	func(c recordCharge) bill.SeenKey { return c.record }, 0)

// Record counts the usage for reports, and for no bill. There is nothing to do for a project that
// has gone.
func (p *Paid) Record(tx *command.Tx) {
	s := p.toSubmittedRecord()
	key := SeenKeyOf(p.Plan.Resource, s.Source, s.ID)
	if _, ok := bill.RecordsSeen.Find(tx, key); ok {
		return
	}
	batch := NewBatch(tx)
	if p.Person.NodeID != 0 {
		batch.attribution.assign(key, p.Person)
	}
	refusal := batch.count(&s, key, CountOptions{paid: true, version: p.Plan.Version})
	if refusal == "" && len(p.Corrections) > 0 {
		record, _ := bill.RecordsSeen.Find(tx, key)
		bill.CountCorrected(tx, &record, p.Corrections, schema.Add)
	}
	if refusal == "" && p.Charge != nil && tx.Format >= 4 {
		recordCharges.Put(tx.Tx, recordCharge{key, *p.Charge, p.Corrections})
		p.countForCap(tx, s.End)
	}
}

func (p *Paid) toSubmittedRecord() SubmittedRecord {
	s := SubmittedRecord{
		Source: p.Source, ID: p.ID, Project: p.Project, Resource: p.Resource, Plan: p.Plan.Name,
		Instance: p.Instance, Space: p.Space, Consumer: p.Consumer,
		Start: p.Start - p.Start%schema.Millisecond, End: p.End - p.End%schema.Millisecond,
	}
	for _, m := range p.Measures {
		s.Measures = append(s.Measures, SubmittedMeasure{m.Name, m.Quantity.String()})
	}
	return s
}

// refundPaidRecord refunds a record that was paid without a bill, and removes it from the reports. The record must
// already have been deleted. If it returns an error, the command must be refused.
func refundPaidRecord(tx *command.Tx, r *bill.Record, cause *posting.Cause) ([]*pb.Credited, error) {
	charge, ok := recordCharges.Get(tx, r.Seen)
	if !ok {
		return nil, r.CannotBeVoided()
	}
	isOpen := func(h ledger.DomainHold) bool { return !h.Remaining.IsZero() }
	if slices.ContainsFunc(funds.HoldsOf(tx, charge.Item.Purchase), isOpen) {
		return nil, fault.Conflict.New("cannot void record %s yet, because its job is not paid: retry when all jobs submitted with it have finished and been paid",
			fault.Quote(r.ID)).With("id", r.ID)
	}
	recordCharges.Delete(tx.Tx, r.Seen)
	bill.CountCorrected(tx, r, charge.corrections, schema.Sub)
	batch := NewBatch(tx)
	batch.paidOnly = true
	if err := batch.uncount([]bill.Record{*r}); err != nil || charge.Item.Purchase == "" {
		return nil, err
	}
	all := cause.Jobs
	cause.Jobs = []string{r.ID} // the refund is for this record alone
	credits, err := charge.Item.refundVoided(tx, charge.Cost, cause)
	cause.Jobs = all
	return credits, err
}

// adjustPaid changes a total of usage that another domain charged for, and its line.
func (batch *Batch) adjustPaid(s *bill.Series, key bill.TotalKey, by *big.Int) {
	was, _ := bill.Totals.Get(batch.tx, key)
	bill.Totals.Put(batch.tx.Tx, bill.Total{Key: key, Quantity: schema.Add(was.Quantity, by)})
	l := batch.lineAt(s, bill.LineKey{
		ProjectPlanKey: s.PlanKey(),
		Metric:         key.Metric,
		Month:          key.Month,
		Revision:       key.Revision,
		Late:           key.Late,
		Paid:           true,
	})
	l.Quantity = schema.Add(l.Quantity, by)
	bill.Lines.Put(batch.tx.Tx, l)
}

// Bill is Record for usage that the project's bill is to charge for, at the price in force at its
// end. Usage of a closed month is a correction. If it cannot be counted, it is kept as a
// failed record.
func (p *Paid) Bill(tx *command.Tx) error {
	s := p.toSubmittedRecord()
	batch := NewBatch(tx)
	_, err := batch.Submit(&s, CountOptions{IntoOpen: true})
	if err != nil || tx.Format < bill.OwnMonthFormat {
		return err
	}
	return batch.Finish()
}
