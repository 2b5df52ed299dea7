package report

import (
	"math/big"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
)

// addConsumers divides the lines of a project's bills among the consumers that its records name, in
// proportion to their quantities. Shares are rounded down, and the rest belongs to no person.
func (s *statement) addConsumers(born uint64, charged map[schema.BillKey][]billRow) {
	type consumerOfLine struct {
		bill schema.BillKey
		bill.LineID
		consumer string
	}
	var used schema.Tally[consumerOfLine]
	plans := make(map[schema.ProjectPlanKey]plan.Versions)
	for one := range bill.SeriesByProject.Scan(s.v, schema.NodeID(born), nil, false) {
		// The series of jobs have their queue as the instance. They are on no bill: see addExpenses.
		if one.Consumer == "" || strings.HasPrefix(one.Instance, "/queue/") {
			continue
		}
		for month := s.month; month < s.end; _, month = calendar.Month(month) {
			key := schema.BillKey{Month: month, ProjectPlanKey: one.PlanKey()}
			if charged[key] == nil {
				continue
			}
			if plans[key.ProjectPlanKey] == nil {
				plans[key.ProjectPlanKey] = plan.VersionsOf(s.v, key.Resource, key.Plan)
			}
			for _, q := range meter.QuantitiesOf(s.v, &one, month, plans[key.ProjectPlanKey], s.v.Time) {
				used.Add(consumerOfLine{key, q.LineID, one.Consumer}, q.Quantity)
			}
		}
	}
	for _, of := range used.Keys {
		whole := new(big.Int)
		for _, row := range charged[of.bill] {
			quantity, _ := row.own(of.LineID)
			whole.Add(whole, quantity)
		}
		for _, row := range charged[of.bill] {
			if _, amount := row.own(of.LineID); whole.Sign() != 0 {
				a, share := s.asset(row.Asset), new(big.Int).Mul(amount, used.Sums[of])
				a.byPerson.Add(s.told.In(of.consumer), share.Quo(share, whole))
				a.byPerson.Add("", schema.Sub(nil, share))
			}
		}
	}
}

// own returns what a row has of a line of its own month, in all classes.
func (row billRow) own(line bill.LineID) (quantity, amount *big.Int) {
	quantity, amount = new(big.Int), new(big.Int)
	for _, it := range row.items {
		if it.LineID == line && it.Corrects == 0 {
			quantity.Add(quantity, it.Quantity)
			amount.Add(amount, it.Amount)
		}
	}
	return quantity, amount
}
