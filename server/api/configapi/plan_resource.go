package configapi

import (
	"cmp"

	"acquired/fsm/claim"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

func (n *nodePlan) planResource() (err error) {
	if !tree.IsResource(n.Path) || n.stored != nil && n.Resource == nil {
		return nil
	}
	want := cmp.Or(n.Resource, &configfile.Resource{Line: n.Line})
	e := n.edit("resource", want.Line)
	have := &configfile.Resource{Unit: want.Unit, SelfService: new(false), RestSeconds: "0"}
	if n.stored == nil {
		e.record("", "", configfile.Describe(&configfile.Resource{Unit: want.Unit}))
		e.submit(phaseObjects, &pb.PutResourceRequest{Path: string(n.Path), Unit: &want.Unit})
	} else if have, err = n.resource(n.Path); err != nil {
		return err
	}
	req := &pb.PutResourceRequest{
		Path: string(n.Path), SelfService: e.flag("self_service", have.SelfService, want.SelfService),
		RestSeconds: e.number("rest_seconds", have.RestSeconds, want.RestSeconds),
	}
	if e.value("unit", have.Unit, want.Unit) {
		req.Unit = &want.Unit
	}
	if want.Parts != nil && e.list("parts", describeParts(have.Parts), describeParts(want.Parts)) {
		req.NoParts = len(want.Parts) == 0
		for _, part := range sortedKeys(want.Parts) {
			n.checkExists(want.Line, part)
			req.Parts = append(req.Parts, &pb.ClaimItem{Resource: part, Amount: configfile.Number(want.Parts[part])})
		}
	}
	ranges, err := claim.NormalRanges(want.Ranges)
	n.fail(want.Line, err)
	if want.Ranges != nil && len(ranges) == 0 && len(have.Ranges) > 0 {
		n.fail(want.Line, fault.Invalid.New("%s is a pool, and must keep at least one range", n.Path))
	}
	if len(ranges) > 0 && e.list("ranges", have.Ranges, ranges) {
		req.Ranges = ranges
	}
	e.submit(phaseSettings, req)
	return nil
}

func describeParts(parts map[string]string) []string {
	described := []string{}
	for _, part := range sortedKeys(parts) {
		described = append(described, part+": "+parts[part])
	}
	return described
}

func (n *nodePlan) planQueue() error {
	want := n.Queue
	if want == nil {
		return nil
	}
	have, err := n.queue(n.Path)
	if err != nil {
		return err
	}
	e := n.edit("queue", want.Line)
	if have == nil {
		n.createQueue(e)
		return nil
	}
	e.fixed("audit", flagText(have.Audit), flagText(want.Audit))
	req := &pb.ChangeQueueRequest{
		Path:           string(n.Path),
		MaxTimeSeconds: e.number("max_time_seconds", have.MaxTimeSeconds, want.MaxTimeSeconds),
		KeepSeconds:    e.number("keep_seconds", have.KeepSeconds, want.KeepSeconds),
		FreeFailures:   e.flag("free_failures", have.FreeFailures, want.FreeFailures),
		Brokered:       e.flag("brokered", have.Brokered, want.Brokered),
		Paused:         e.flag("paused", have.Paused, want.Paused),
		CountCores:     e.reference("count_cores", have.CountCores, want.CountCores),
		CountMemory:    e.reference("count_memory", have.CountMemory, want.CountMemory),
		CountGpus:      e.reference("count_gpus", have.CountGPUs, want.CountGPUs),
		CountJobs:      e.reference("count_jobs", have.CountJobs, want.CountJobs),
	}
	movesResource, movesPlan := e.reference("resource", have.Resource, want.Resource) != nil, e.value("plan", have.Plan, want.Plan)
	if movesResource || movesPlan { // the API sets the two together
		req.Resource, req.Plan = new(emptyIf(configfile.None, cmp.Or(want.Resource, have.Resource))), new(want.Plan)
		if *req.Resource != "" {
			*req.Plan = cmp.Or(want.Plan, have.Plan)
		}
	}
	e.submit(phaseQueues, req)
	return nil
}

func (n *nodePlan) createQueue(e *edit) {
	want := n.Queue
	n.checkExists(want.Line, want.Resource, want.CountCores, want.CountMemory, want.CountGPUs, want.CountJobs)
	resource := func(name string) string { return emptyIf(configfile.None, name) }
	created := *want
	created.Paused = nil
	e.record("", "", configfile.Describe(&created))
	e.submit(phaseQueues, &pb.CreateQueueRequest{
		Path: string(n.Path), Resource: resource(want.Resource), Plan: want.Plan,
		MaxTimeSeconds: configfile.Number(want.MaxTimeSeconds), KeepSeconds: configfile.Number(want.KeepSeconds),
		FreeFailures: isTrue(want.FreeFailures), Audit: isTrue(want.Audit), Brokered: want.Brokered,
		CountCores: resource(want.CountCores), CountMemory: resource(want.CountMemory),
		CountGpus: resource(want.CountGPUs), CountJobs: resource(want.CountJobs),
	})
	e.submit(phaseQueues, &pb.ChangeQueueRequest{Path: string(n.Path), Paused: e.flag("paused", new(false), want.Paused)})
}
