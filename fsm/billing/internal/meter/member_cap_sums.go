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
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// This file recounts member caps (personal spending limits) from the daily sums, which add up usage by day and person.
// It skips the days for which the sums lack the necessary detail, and leaves them to be counted record by record. Costs
// are in "parts" of 10^-9 of a minor unit. A class is the price class of a project.

// capSum records that a project's caps have counted the daily sums of one month and plan version. The records in those
// sums have no cappedRecord, so capSum stores the prices at which a void takes them back.
type capSum struct {
	key capSumKey
	// from is the first day that was counted.
	from int64
	// One unit of the ith of daily.Metrics costs prices[i] / divisor parts.
	prices  []*big.Int
	divisor *big.Int
}

func (s *capSum) fields(f kv.Fields) kv.Fields {
	f = f.With(s.key.usage.Fields).Uint32(&s.key.version).Int(&s.from)
	return kv.List(schema.BigField(&s.divisor, f), &s.prices, schema.MaxMetrics, schema.BigField)
}

type capSumKey struct {
	// usage has the month of the usage, even if that was billed later.
	usage   schema.BillKey
	version uint32
}

// AppendKey implements kv.Key.
func (k capSumKey) AppendKey(b []byte) []byte {
	return kv.AppendUint32Key(k.usage.AppendKey(b), k.version)
}

func firstCapSumKey(project uint64) capSumKey {
	return capSumKey{usage: schema.FirstBillKey(project, 0)}
}

var capSums = kv.NewTable(&schema.Tables, "usage/cap_sum", (*capSum).fields, func(s capSum) capSumKey { return s.key }, 0)

// cost returns the price of quantities in parts.
func (s *capSum) cost(quantities []*big.Int, rounding priceplan.Rounding) *big.Int {
	var cost, term big.Int
	for i, quantity := range quantities {
		cost.Add(&cost, term.Mul(quantity, s.prices[i]))
	}
	_, rest := cost.DivMod(&cost, s.divisor, &term)
	if rounding == priceplan.Up && rest.Sign() != 0 {
		cost.Add(&cost, big.NewInt(1))
	}
	return &cost
}

// longestClassRun is how long after a change of class the records must be read instead of the sums. A record is priced
// in the class at its start, but the sums know only its end.
const longestClassRun = 62 * calendar.Day

// capSummer adds the daily sums of a project to the use of its members.
type capSummer struct {
	*Batch
	caps    *funds.ProjectCaps
	project path.Path
	rows    []daily.Row
	// from is the first day from which on the sums can answer.
	from   int64
	priced map[capSumKey]*capSum
}

// countCapSums adds the daily sums to the members' spending. All billed records from the returned time on are counted.
func countCapSums(tx *command.Tx, caps *funds.ProjectCaps, project path.Path) (from int64) {
	s := &capSummer{Batch: NewBatch(tx), caps: caps, project: project, priced: make(map[capSumKey]*capSum)}
	month, _ := calendar.Month(caps.Start)
	for row := range daily.OfProject(tx, caps.Project, month, schema.MaxTime) {
		if !row.Key.Paid && !priceplan.IsUncharged(row.Key.Plan) {
			s.rows = append(s.rows, row)
		}
	}
	s.from = calendar.NextDay(caps.Start - 1)
	s.skipClassChanges()
	s.skipNewNames()
	s.skipLateMonth()

	var used schema.Tally[uint64]
	var total daily.Sum
	for i := range s.rows {
		row := &s.rows[i]
		if row.Key.Person != 0 {
			used.Add(row.Key.Person, s.costOf(row, &total))
		}
	}
	for _, person := range used.Keys {
		if daily.Person(tx, person).Find(tx) != nil {
			addUse(tx, funds.MemberKey{Project: caps.Project, Member: person}, used.Sums[person])
		}
	}
	return s.from
}

// skipClassChanges leaves out the days whose records can have different classes.
func (s *capSummer) skipClassChanges() {
	changed := funds.LastClassChange(s.tx, s.project, calendar.NextDay(s.tx.Time))
	if changed != 0 {
		s.from = max(s.from, calendar.NextDay(changed+longestClassRun))
	}
}

// skipNewNames leaves out the days with usage under a name that had no holder then, and has one now.
// Only the records can tell whether that usage belongs to the present holder.
func (s *capSummer) skipNewNames() {
	isTaken := make(map[command.ID]bool)
	for _, row := range s.rows {
		if row.Key.Person != 0 {
			continue
		}
		taken, known := isTaken[row.Key.Label]
		if !known {
			taken = consumerOf(s.tx, row.Key.HeldName(s.tx), s.caps.Period).NodeID != 0
			isTaken[row.Key.Label] = taken
		}
		if !taken {
			continue
		}
		for day := range row.Days() {
			s.from = max(s.from, day+calendar.Day)
		}
	}
}

// skipLateMonth leaves out the rest of a month that has late records, whose sums lack the day of the usage.
func (s *capSummer) skipLateMonth() {
	month, next := calendar.Month(s.from)
	if s.from > month && slices.ContainsFunc(s.rows, func(row daily.Row) bool { return row.Key.Late == month }) {
		s.from = next
	}
}

// costOf returns the price of the days of a row that count. It overwrites total.
func (s *capSummer) costOf(row *daily.Row, total *daily.Sum) *big.Int {
	key := capSumKey{row.Key.BillKey, row.Key.Version}
	key.usage.Month = bill.UsageMonth(row.Key.Month, row.Key.Late)
	if key.usage.Month >= s.from {
		row.ReadTotal(total)
		return s.pricesOf(key).cost(total.Quantities, priceplan.Up)
	}
	cost := new(big.Int)
	for day, sum := range row.Days() {
		if day >= s.from && row.Key.Late == 0 {
			cost.Add(cost, s.pricesOf(key).cost(sum.Quantities, priceplan.Up))
		}
	}
	return cost
}

// pricesOf stores the prices when it is first asked for them.
func (s *capSummer) pricesOf(key capSumKey) *capSum {
	if s.priced[key] != nil {
		return s.priced[key]
	}
	sum := &capSum{key: key, from: s.from, divisor: big.NewInt(1)}
	versions := s.Versions(key.usage.Resource, key.usage.Plan)
	version := &versions[key.version-1]
	class := funds.ClassAt(s.tx, s.project, s.tx.Time)
	var prices []*big.Rat
	for _, m := range daily.Metrics(version) {
		revision, priced := bill.PricedMetric(s.tx, versions, s.caps.Project, m.Name, m.Revision, key.usage.Month)
		price := revision.Price(priced.ForClass(class), s.caps.Asset, schema.Pow10(9))
		inParts := version.InMinorUnits(s.caps.Asset, price)
		prices = append(prices, inParts)
		sum.divisor.Mul(sum.divisor, inParts.Denom())
	}
	// Express all prices as numerators over their common divisor.
	for _, price := range prices {
		factor := new(big.Int).Div(sum.divisor, price.Denom())
		sum.prices = append(sum.prices, factor.Mul(factor, price.Num()))
	}
	capSums.Put(s.tx.Tx, *sum)
	s.priced[key] = sum
	return sum
}

// uncountFromCapSums takes back a deleted record, and reports false if it was not counted as part of a sum.
func (batch *Batch) uncountFromCapSums(r *bill.Record) bool {
	if r.Person == 0 || r.Paid { // no record has a person before capSumsFormat
		return false
	}
	caps := capsCounting(batch.tx, r.Project, r.Key.End)
	if caps == nil || !predatesPeriod(r, caps) {
		return false
	}
	s := bill.AllSeries.Ref(batch.tx, r.Series)
	month, _ := calendar.Month(r.Key.End)
	sum := capSums.Ref(batch.tx, capSumKey{schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}, r.Version})
	if sum == nil || r.Key.End < sum.from {
		return false
	}
	batch.persons[r.Seen] = daily.Person(batch.tx, r.Person)
	var quantities []*big.Int
	for i, m := range batch.Versions(s.Resource, s.Plan)[r.Version-1].Metrics {
		if m.Function == priceplan.Sum {
			quantities = append(quantities, r.Quantities[i])
		}
	}
	member := funds.MemberKey{Project: r.Project, Member: r.Person}
	if funds.MemberUses.Ref(batch.tx, member) != nil {
		addUse(batch.tx, member, schema.Sub(nil, sum.cost(quantities, priceplan.Down))) // so that the rest stays rounded up
	}
	return true
}
