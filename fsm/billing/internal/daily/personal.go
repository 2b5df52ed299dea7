package daily

import (
	"cmp"

	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// PersonalRules returns the rules that export a person's daily sums, and that replace their names with pseudonyms. The
// sums refer to names only by id, and the ids stay the same, so no sum changes.
func PersonalRules() []personal.TableRule {
	ofLabels := personal.Rule[label]{Kind: schema.KindSums, Erase: eraseLabel}
	return []personal.TableRule{
		personal.For(labels, ofLabels),
		personal.For(labelsByID, ofLabels),
		personal.For(persons, personal.Rule[tree.Ref]{Kind: schema.KindSums, Export: schema.NotExported[tree.Ref]}),
		personal.For(bill.AllSeries,
			personal.Rule[bill.Series]{Kind: schema.KindSums, Owns: ownsSeries, Export: exportSeries, Erase: eraseSeries}),
		personal.For(Rows, personal.Rule[Row]{Kind: schema.KindSums, Owns: ownsRow, Export: exportRow}),
		personal.Skip(placeRows),
	}
}

func eraseLabel(tx *command.Tx, p *personal.Person, l *label) bool {
	l.Name = cmp.Or(past.Pseudonym(tx, p, l.Name, l.Since), l.Name)
	return true
}

func ownsSeries(r kv.Reader, p *personal.Person, s *bill.Series) bool {
	return past.MayName(p, s.Consumer) && WhoseSeries(r, s).Person.NodeID == p.ID
}

func exportSeries(_ kv.Reader, _ *personal.Person, s *bill.Series, out *personal.Record) {
	out.Path("project", s.ProjectPath).Path("resource", s.ResourcePath).Text("plan", s.Plan)
	out.Text("instance", s.Instance).Text("space", s.Space).Text("consumer", s.Consumer)
}

func eraseSeries(tx *command.Tx, p *personal.Person, s *bill.Series) bool {
	if pseudonym := past.Pseudonym(tx, p, s.Consumer, s.Since); pseudonym != "" {
		s.EraseConsumer(pseudonym)
	}
	return true
}

func ownsRow(r kv.Reader, p *personal.Person, row *Row) bool {
	if row.Key.Person != 0 {
		return row.Key.Person == p.ID
	}
	l, _ := labelsByID.Get(r, row.Key.Label)
	return past.MayName(p, l.Name) && resolveConsumer(r, l.HeldName, l.old).Person.NodeID == p.ID
}

func exportRow(r kv.Reader, _ *personal.Person, row *Row, out *personal.Record) {
	line, _ := bill.FirstLine(r, bill.LineKey{ProjectPlanKey: row.Key.ProjectPlanKey, Month: schema.MaxTime})
	out.Path("project", line.ProjectPath).Path("resource", line.ResourcePath).Text("plan", row.Key.Plan)
	version := &priceplan.VersionsOf(r, row.Key.Resource, row.Key.Plan)[row.Key.Version-1]
	metrics := Metrics(version)
	for day, sum := range row.Days() {
		out.Text("day", schema.DayName(day)).Number("records", sum.Records)
		for i, m := range metrics {
			out.Text(m.Name, schema.FormatDecimal(m.Units(sum.Quantities[i], version.Digits)))
		}
	}
}
