package meter

import (
	"math/big"
	"slices"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/daily"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/project/admission"
	"acquired/proto/fault"
)

// When a project's member caps (personal spending limits) get a new start, this file recomputes what each member has
// spent since then. A small project is counted record by record. For a busy project it uses the daily sums, which add up
// usage by day and person, and leaves the remaining records to a background job.

const (
	// maxRecounted is how many records are counted at once when the caps of a project start in the past.
	maxRecounted = 5000
	// capSumsFormat is the first format that uses the daily sums if there are more records than that.
	capSumsFormat = 5
)

// RecountCaps starts a new period, and counts the usage that the project has since its start.
func RecountCaps(tx *command.Tx, caps *funds.ProjectCaps, project path.Path) error {
	if caps.Start < tx.Time && !schema.IsKept(tx, caps.Start, tx.Time) {
		return fault.Conflict.New("the caps cannot start in %s: the records of that month are no longer kept", schema.MonthName(caps.Start))
	}
	if tx.Format >= capSumsFormat && hasManyInSums(tx, caps) {
		return recountBusyProject(tx, caps, project)
	}
	var list []bill.Record
	for r := range bill.RecordsByProject.Scan(tx, schema.NodeID(caps.Project), bill.RecordKey{End: caps.Start}, false) {
		switch {
		case len(list) < maxRecounted:
			list = append(list, r)
		case tx.Format >= capSumsFormat:
			return recountBusyProject(tx, caps, project)
		default:
			return fault.Exhausted.New("too many records to recount: the project has more than %d since %s; choose a later start",
				maxRecounted, calendar.Format(caps.Start))
		}
	}
	startCapPeriod(tx, caps, list)
	return nil
}

// hasManyInSums reports whether the daily sums show over maxRecounted records since the start.
func hasManyInSums(tx *command.Tx, caps *funds.ProjectCaps) bool {
	var records uint64
	month, _ := calendar.Month(caps.Start)
	for row := range daily.OfProject(tx, caps.Project, month, schema.MaxTime) {
		for day, sum := range row.Days() {
			if day >= caps.Start && row.Key.Late == 0 {
				records += sum.Records
			}
		}
		if records > maxRecounted {
			return true
		}
	}
	return false
}

// recountBusyProject counts the daily sums where they can answer, and the other records in steps.
func recountBusyProject(tx *command.Tx, caps *funds.ProjectCaps, project path.Path) error {
	paid, err := findPaidRecords(tx, caps)
	if err != nil {
		return err
	}
	startCapPeriod(tx, caps, paid)
	backlog := capBacklog{project: caps.Project, before: bill.RecordKey{End: schema.MaxTime}}
	if isBackfilled(tx) {
		backlog.before.End = countCapSums(tx, caps, project)
	}
	backlog.countStep(tx)
	return nil
}

// findPaidRecords returns the records that were paid without a bill. They must be counted together with
// their refunds, which the sums do not have.
func findPaidRecords(tx *command.Tx, caps *funds.ProjectCaps) (paid []bill.Record, _ error) {
	month, _ := calendar.Month(caps.Start)
	resources := resourcesUsedBy(tx, caps.Project, func(l *bill.Line) bool { return l.Key.Paid && l.Key.Month >= month })
	if len(resources) == 0 {
		return nil, nil
	}
	for _, period := range periodsWithPaid(tx, caps) {
		for r := range CountedIndexes.ofProjectOn(tx, caps.Project, resources, bill.RecordKey{End: period.Last + 1}) {
			if r.Key.End < max(period.First, caps.Start) || len(paid) > maxRecounted {
				break
			}
			if r.Paid {
				paid = append(paid, r)
			}
		}
		if len(paid) > maxRecounted {
			return nil, fault.Exhausted.New("too many records to recount: the project has more than %d that were paid without a bill since %s; choose a later start",
				maxRecounted, calendar.Format(caps.Start))
		}
	}
	slices.Reverse(paid)
	return paid, nil
}

// periodsWithPaid returns the periods in which records that were paid without a bill can have ended, newest first.
func periodsWithPaid(tx *command.Tx, caps *funds.ProjectCaps) (periods []schema.TimeRange) {
	always := []schema.TimeRange{{First: caps.Start, Last: schema.MaxTime - 1}}
	if !isBackfilled(tx) {
		return always
	}
	var days []int64
	month, _ := calendar.Month(caps.Start)
	for row := range daily.OfProject(tx, caps.Project, month, schema.MaxTime) {
		switch {
		case !row.Key.Paid:
		case row.Key.Late != 0: // its days are those on which the records arrived
			return always
		default:
			for day := range row.PackedDays() {
				days = append(days, day)
			}
		}
	}
	slices.Sort(days)
	for _, day := range slices.Backward(slices.Compact(days)) {
		periods = append(periods, schema.TimeRange{First: day, Last: day + calendar.Day - 1})
	}
	return periods
}

// startCapPeriod resets what the members have used, and counts the prepaid terms and some records.
func startCapPeriod(tx *command.Tx, caps *funds.ProjectCaps, list []bill.Record) {
	ForgetRecount(tx, caps.Project)
	caps.Period = tx.NewID()
	funds.Caps.Put(tx.Tx, *caps)
	for _, u := range funds.MemberUsesIn(tx, caps.Project) {
		u.Used = new(big.Int)
		funds.MemberUses.Put(tx.Tx, u)
	}
	if tx.Format >= admission.Format {
		recountTerms(tx, caps)
	}
	batch := NewBatch(tx)
	var refunded schema.Tally[itemKey]
	for _, r := range list {
		s := bill.AllSeries.Ref(tx, r.Series)
		switch {
		case !countsForCaps(s):
		case r.Paid:
			recountPaid(tx, caps, s, &r, &refunded)
		default:
			batch.recountBilled(caps, s, &r)
		}
	}
	for _, item := range refunded.Keys {
		row, _ := refundedItems.Get(tx, item)
		refundForCap(tx, item.purchase, wholeUnits(row.unmatched))
	}
}

func countsForCaps(s *bill.Series) bool {
	return s != nil && s.Consumer != "" && !priceplan.IsUncharged(s.Plan)
}

// recountBilled counts a billed record against a cap. It uses the member stored by an earlier count, if there is one.
func (batch *Batch) recountBilled(caps *funds.ProjectCaps, s *bill.Series, r *bill.Record) {
	member := memberOf(batch.tx, s, r)
	if earlier, ok := cappedRecords.Get(batch.tx, r.Key); ok {
		member = earlier.person
	}
	batch.chargeRecord(caps, member, s, &batch.Versions(s.Resource, s.Plan)[r.Version-1], r)
}

// ForgetRecount deletes what recountBusyProject has stored. Call it when a project's caps are removed.
func ForgetRecount(tx *command.Tx, project uint64) {
	if tx.Format < capSumsFormat {
		return
	}
	capBacklogs.Delete(tx.Tx, schema.NodeID(project))
	for _, sum := range slices.Collect(capSums.Between(tx, firstCapSumKey(project), firstCapSumKey(project+1))) {
		capSums.Delete(tx.Tx, sum.key)
	}
}

// recountPaid counts a run of a job, and lists the items whose refunds must be taken off afterwards.
func recountPaid(tx *command.Tx, caps *funds.ProjectCaps, s *bill.Series, r *bill.Record, refunded *schema.Tally[itemKey]) {
	charge, ok := recordCharges.Get(tx, r.Seen)
	if !ok {
		return
	}
	person := memberOf(tx, s, r)
	if paid := funds.CapturesOf(tx, charge.Item.Purchase); len(paid) > 0 {
		person = paid[0].Purpose.Person // it follows renames
	}
	chargePurchase(tx, caps, person.Find(tx), &charge.PaidCharge)
	for _, row := range charge.Item.refundRows(tx) {
		if !row.unmatched.IsZero() {
			refunded.Add(row.key, new(big.Int))
		}
	}
}
