package settle

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Now settles the bills of a project immediately. The cluster also does so every hour.
var Now = command.Since(2, command.Routine(command.Define(&schema.Commands, "usage.settle", maySettle, settleNow)))

// maySettle requires Admin on the project. Sending refunds to another account requires Admin on all projects, because
// the refunds may belong to a removed project with the same path.
func maySettle(_ kv.Reader, req *pb.SettleUsageRequest) ([]command.Need, error) {
	p, err := schema.ParseProject(req.Project)
	if err == nil && req.RefundTo != "" {
		p = tree.Projects
	}
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func settleNow(tx *command.Tx, req *pb.SettleUsageRequest) (*pb.SettleUsageResponse, error) {
	p, _ := schema.ParseProject(req.Project)
	var projects []tree.Ref
	if req.RefundTo != "" {
		for _, nodeID := range bill.FormerProjectsAt(tx, p) {
			projects = append(projects, tree.Ref{Path: p, NodeID: nodeID})
		}
	}
	if n := tree.Find(tx, p); n != nil {
		projects = append(projects, tree.Ref{Path: p, NodeID: n.NodeID})
	}
	if len(projects) == 0 {
		return nil, command.NotFound(p)
	}
	cause, err := posting.NewCause(tx, "", req.RefundTo)
	if err != nil {
		return nil, err
	}
	res := &pb.SettleUsageResponse{Index: tx.Index}
	run := &Run{Cause: cause}
	for _, projectRef := range projects {
		settled, due, err := run.All(tx, projectRef)
		if err != nil {
			return nil, err
		}
		res.Settled += settled
		res.Due += due
	}
	if req.RefundTo != "" && run.Refusal != nil {
		return nil, run.Refusal
	}
	res.Postings = cause.Describe(tx)
	return res, nil
}
