package usage_test

import (
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/fsmtest"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

func TestAGrantOpensAClusterThatAnImportClosed(t *testing.T) {
	t.Parallel()
	const imported = "A (imported: 10 until 2026-05-31)"
	for name, test := range map[string]struct {
		text, start             string
		resources, descriptions []string
		isBarred                bool
	}{
		"by the cluster's name":     {"test *", "", nil, nil, true},
		"by the resource's name":    {"hpc *", "", nil, nil, true},
		"another cluster":           {"gpu *", "", nil, nil, false},
		"a grant":                   {"* *", "03-01", []string{hpc}, []string{""}, false},
		"a future grant":            {"* *", "05-01", []string{hpc}, []string{""}, true},
		"a grant for all resources": {"* *", "03-01", nil, []string{""}, true},
		"an award, and a grant":     {"* *", "03-01", []string{hpc}, []string{imported, ""}, true},
		"a balance":                 {"* *", "03-01", []string{hpc}, []string{usage.SlurmBalancePrefix + "a on test"}, true},
	} {
		e := withCluster(centre(t))
		annotate := &pb.Annotate{Path: physics, Annotation: &pb.Annotation{Tag: "slurm-no-jobs", Content: &pb.Annotation_Text{Text: test.text}}}
		fsmtest.Must(e.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Annotate{Annotate: annotate}}}})
		for _, description := range test.descriptions {
			req := grantOf("10", test.start, "06-01")
			req.Resources, req.Description = test.resources, description
			e.grant(req)
		}
		res, err := fsmtest.Ask(e.Operator, usage.Roster, &pb.RosterRequest{Resource: hpc, Plan: "basic", Measure: "billing", Cluster: "test"})
		if err != nil {
			t.Fatal(err)
		}
		if got := res.Projects[0]; got.Path != physics || (got.Barred != "") != test.isBarred {
			t.Errorf("%s: got %v, want barred: %v", name, got, test.isBarred)
		}
	}
}
