package claim

import (
	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
)

// What the audit log records of the package's tables: see package facts.

var _ = facts.Watch(resources, func(r kv.Reader, of *resource, s *facts.Set) {
	o := s.Add(facts.Node{Path: of.path, Born: of.born}, "resource", "")
	o.List("ranges", of.sort.formatAll(of.ranges)).Seconds("rest", of.rest).Flag("self_service", of.selfService).Text("unit", of.unit)
	for _, part := range of.parts {
		o.Number("part "+string(resourceNode(r, part.resource).Path), part.n)
	}
}).Omit(facts.Derived, "above", "sort")

var _ = facts.Watch(limitTable, func(r kv.Reader, l *limits, s *facts.Set) {
	o := s.AddFor(facts.Node{Path: l.name, Born: l.project}, "quota", resourceNode(r, l.resource)).SeenBy(facts.RelatedReaders)
	o.Text("total", l.total.String()).Text("each_project", l.eachProject.String())
	o.Text("each_principal", l.eachPrincipal.String()).Text("largest", l.largest.String())
	for _, one := range l.of {
		o.Text("total for "+string(one.name), one.total.String())
	}
}).Omit(facts.Derived, "of.principal")

func resourceNode(r kv.Reader, born uint64) facts.Node {
	if of := resources.Ref(r, number(born)); of != nil {
		return facts.Node{Path: of.path, Born: born}
	}
	return facts.WithID(born)
}

var (
	_ = facts.Ignore(facts.Traffic, claims, endings)
	_ = facts.Ignore(facts.Derived, keptCounts, lapses, counters, holdingCounters, freeUnits, restingUnits)
)
