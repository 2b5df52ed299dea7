package job

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// This file declares which table changes appear in the audit log: queue settings, drained hosts and
// fair-share weights. The other tables hold routine traffic or derived data. See package facts.

var _ = facts.Watch(queues, func(_ kv.Reader, q *queue, s *facts.Set) {
	o := s.Add(facts.Node{Path: q.path, NodeID: q.number}, "queue", "").Text("resource", string(q.resource)).Text("plan", q.plan)
	o.Seconds("max_time", q.maxTime).Seconds("keep", q.keep).Flag("free_failures", q.freeFailures).Flag("paused", q.paused).Flag("audit", q.audit)
	o.Flag("offered_to_broker", q.brokered == offered).Flag("withheld_from_broker", q.brokered == withheld)
	o.Flag("always_offered_to_broker", q.brokered == offeredAlways)
	o.Text("count_cores", string(q.counting[dimensionCores])).Text("count_memory", string(q.counting[dimensionMemory]))
	o.Text("count_gpus", string(q.counting[dimensionGPUs])).Text("count_jobs", string(q.counting[dimensionJobs]))
}).Omit(facts.Traffic, "jobs")

var _ = facts.Watch(drains, func(_ kv.Reader, d *drain, s *facts.Set) {
	s.Add(facts.WithID(d.queue), "drain", d.host).Time("by", d.at)
})

var _ = facts.Watch(weights, func(_ kv.Reader, w *weight, s *facts.Set) {
	s.Add(facts.At(w.project), "fair share", "").Number("weight", uint64(w.weight))
})

var (
	_ = facts.Ignore(facts.Traffic, orders, jobs, arrays, runs, workers, scalers, outputs, outputParts, transfersTable, reservations, reservationCosts, remainders)
	_ = facts.Ignore(facts.Derived, dependents, shares, submitterQueues, jobClasses, readyJobs, countersTable, timers, sweeps, jobOutcomes, outcomeIndexStart, numberSequences)
)
