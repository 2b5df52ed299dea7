//go:build !quick

package billing_test

import (
	"path/filepath"
	"testing"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// TestASnapshotHasAllUsage: case 52. A log has something of each case. One node applies it from its
// first entry, another gets the state of that one in the middle and applies the rest.
func TestASnapshotHasAllUsage(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.account("/account/poor", "1.00")
	e.pays(physics, "1000", "/account/poor")
	e.put(&pb.UsagePlan{Resource: vm, Name: "old", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{
		Name: "memory", Function: "interval", Terms: product("now"), Before: product("before"),
	}}})
	lab := "store 2026-03-01T10:00:00Z calls=1000 project=/project/physics/lab id="
	e.wantSubmit("counted, duplicate differs, counted, counted, failed no-project, failed no-project, failed no-plan, refused a record must have 1 to 32 measures, but has 0",
		"store 2026-03-01T10:00:00Z calls=30000 gib=2 id=a", "store 2026-03-01T10:00:00Z calls=1 id=a", "vm 2026-03-01T10:00:00Z gib=1",
		"vm 2026-03-01T10:00:00Z plan=old now=2", lab+"b", lab+"c", "store 2026-03-01T10:00:00Z calls=1 plan=none id=d", "store 2026-03-01T10:00:00Z")
	e.put(storePlan("0.08", "1.20"))
	e.put(vmPlan("0.020"))
	e.wait(30) // the new prices count, and the bill is due
	middle := e.Position().Index

	e.project("/project/physics/lab")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store})
	fsmtest.Must(e.Operator, billing.Discard, &pb.DiscardUsageRequest{Resource: store, Source: "/workload/cloud", Ids: []string{"d"}, Reason: "a test"})
	fsmtest.Must(e.Operator, billing.SetTerms, &pb.SetUsageTermsRequest{SlackDays: 1, KeepDays: 30})
	e.fund("/account/poor", "500.00")
	e.wait(2)
	e.at("2026-04-03T00:00:00Z")
	e.wantSubmit("duplicate, failed late, counted, counted, counted", "store 2026-03-01T10:00:00Z calls=30000 gib=2 id=a", "store 2026-03-31T10:00:00Z calls=1000",
		"vm 2026-03-31T10:00:00Z gib=0", "store 2026-04-01T10:00:00Z calls=-1000", "vm 2026-04-02T10:00:00Z gib=3")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.wait(2)
	e.at("2026-05-10T00:00:00Z") // the records of March are deleted
	e.wait(2)
	e.verify()

	folder := t.TempDir()
	first, over := openNode(t, filepath.Join(folder, "first"))
	nodes := []*fsm.Machine{first}
	for index, data := range e.Entries() {
		for _, node := range nodes {
			node.Apply(index, 1, data)
		}
		if index == middle {
			to := filepath.Join(folder, "second")
			if err := over.Checkpoint(to); err != nil {
				t.Fatal(err)
			}
			second, _ := openNode(t, to)
			nodes = append(nodes, second)
		}
	}
	if len(nodes) != 2 {
		t.Fatalf("the log has no entry %d", middle)
	}
	for i, node := range nodes {
		if got, want := node.Position(), e.Position(); got != want {
			t.Errorf("node %d is at %+v, want %+v", i, got, want)
		}
		v := node.View(command.Caller{Principal: command.System})
		if res, err := fsm.Ask(v, billing.Verify, &pb.VerifyUsageRequest{}); err != nil || len(res.Findings) > 0 {
			t.Errorf("verify of node %d finds %v, %v", i, res.GetFindings(), err)
		}
		v.Close()
	}
}

// openNode gives the state machine of a node, with its engine.
func openNode(t *testing.T, folder string) (*fsm.Machine, *engine.Pebble) {
	t.Helper()
	over, err := engine.Open(engine.Config{Dir: folder})
	if err != nil {
		t.Fatal(err)
	}
	node := fsm.New(over)
	t.Cleanup(func() {
		node.Close()
		if err := over.Close(); err != nil {
			t.Error(err)
		}
	})
	return node, over
}
