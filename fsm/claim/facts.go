package claim

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// These declarations describe changes of the package's tables for the audit log. See package facts.

var _ = facts.Watch(resources, func(r kv.Reader, rsrc *resource, s *facts.Set) {
	o := s.Add(facts.Node{Path: rsrc.path, NodeID: rsrc.nodeID}, "resource", "")
	o.List("ranges", rsrc.sort.formatAll(rsrc.ranges)).Seconds("rest", rsrc.rest).Flag("self_service", rsrc.selfService).Text("unit", rsrc.unit)
	for _, part := range rsrc.parts {
		o.Number("part "+string(resourceNode(r, part.resource).Path), part.n)
	}
}).Omit(facts.Derived, "above", "sort")

var _ = facts.Watch(limitTable, func(r kv.Reader, set *limitSet, s *facts.Set) {
	o := s.AddFor(facts.Node{Path: set.name, NodeID: set.project}, "quota", resourceNode(r, set.resource)).SeenBy(facts.RelatedReaders)
	o.Text("total", set.total.String()).Text("each_project", set.eachProject.String())
	o.Text("each_principal", set.eachPrincipal.String()).Text("largest", set.largest.String())
	for _, own := range set.of {
		o.Text("total for "+string(own.name), own.total.String())
	}
}).Omit(facts.Derived, "of.principal")

func resourceNode(r kv.Reader, nodeID uint64) facts.Node {
	if rsrc := resources.Ref(r, idKey(nodeID)); rsrc != nil {
		return facts.Node{Path: rsrc.path, NodeID: nodeID}
	}
	return facts.WithID(nodeID)
}

var (
	_ = facts.Ignore(facts.Traffic, claims, endedClaims)
	_ = facts.Ignore(facts.Derived, recordCounts, expiries, counters, holdingCounters, freeUnits, restingUnits)
)
