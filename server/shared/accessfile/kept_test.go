package accessfile_test

import (
	"testing"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/accessfile"
)

func TestDumpWithKeptNodesLoadsBack(t *testing.T) {
	t.Parallel()
	const before = "nodes: {/user/ada: , /project: , /role/cloudadmin: , /role/itsec: , /queue/short: , /queue/leaf: , /queue/empty/: }"
	m := machineOf(t, mustParse(t, before))
	for _, p := range []string{"/queue/short", "/queue/gpu/long", "/queue/gpu/long/night"} {
		fsmtest.Must(m.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: p})
	}
	m.Clause("/queue/short", command.Submit)
	fsmtest.Must(m.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/instance/large"})
	for _, p := range []string{"/project/a", "/project/a/b"} {
		fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/ada"})
	}
	u, err := accessfile.FromExport(export(t, m))
	if err != nil {
		t.Fatal(err)
	}
	dump, err := u.EncodeYAML()
	if err != nil {
		t.Fatal(err)
	}
	for _, mode := range []accessfile.Mode{accessfile.Merge, accessfile.Replace} {
		if plan := mustPlan(t, mustParse(t, string(dump)), export(t, m), mode); len(plan.Changes)+len(plan.Notes) > 0 {
			t.Errorf("mode %d: got %q and %q, want nothing to do", mode, lines(plan.Differences), lines(plan.Notes))
		}
	}
	// A file from before a leaf became a queue still loads, and so does the dump into the tree of that time.
	load(t, m, mustPlan(t, mustParse(t, before), export(t, m), accessfile.Merge))
	earlier := machineOf(t, mustParse(t, before))
	load(t, earlier, mustPlan(t, mustParse(t, string(dump)), export(t, earlier), accessfile.Merge))
}
