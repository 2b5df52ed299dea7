//go:build !quick

package billing_test

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// A connector sends the same batch again if it is refused, so large bills must not exhaust its call.
func TestAConnectorChargesManyLargeBills(t *testing.T) {
	t.Parallel()
	const projects, days, longestJob = 200, 25, 10
	e := withCluster(withGrants(t, system.Format))
	e.fund(grantA, "100000.00")
	batch := allowRequest()
	for i := range projects {
		p := fmt.Sprint(physics, "/", i)
		manager := path.Path(fmt.Sprint("/user/manager", i))
		e.Principal(manager)
		fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: string(manager)})
		earlier := &pb.SubmitUsageRequest{}
		for job := range days * longestJob {
			r := e.record(fmt.Sprintf("hpc 2026-03-%02dT10:00:00Z billing=1 project=%s", 1+job/longestJob, p))
			r.StartUnixNanos = r.EndUnixNanos - int64(job%longestJob)*calendar.Day
			earlier.Records = append(earlier.Records, r)
		}
		fsmtest.Must(e.Operator, billing.Submit, earlier)
		batch.Records = append(batch.Records, e.record("hpc 2026-03-25T11:00:00Z billing=1 project="+p))
	}
	fsmtest.Must(e.cloud, billing.Allow, batch)
	e.finishInShortSteps()
	e.wantBalance("/account/cloud", "50200.00")
}
