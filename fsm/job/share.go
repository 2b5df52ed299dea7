package job

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// SetShare sets a project's fair-share weight. A project with a weight is scheduled as a separate share:
// see ready_queue.go. A weight of 0 removes the setting.
var SetShare = command.Since(2, command.Audited(command.Define(&Commands, "job.set_share", maySetShare, setShare),
	func(req *pb.SetShareRequest) *command.Note { return command.NoteOn("set the share of", req.Project) }))

// weight is a project's fair-share weight. Shares are compared by their usage divided by their weight.
type weight struct {
	project path.Path
	weight  uint32
}

func (w *weight) fields(f kv.Fields) kv.Fields { return f.Path(&w.project).Uint32(&w.weight) }

// maxWeight is the largest fair-share weight.
const maxWeight = 1000

var weights = kv.NewHashed(&Schema, "job/weight", (*weight).fields, func(w weight) path.Path { return w.project }, 0)

// maySetShare requires Admin on the parent, because a higher weight takes capacity from other projects.
func maySetShare(_ kv.Reader, req *pb.SetShareRequest) ([]command.Need, error) {
	p, err := path.ParseBelow(tree.Projects, "project", req.Project)
	if err == nil {
		err = checkRange("the weight", uint64(req.Weight), 0, maxWeight)
	}
	return []command.Need{{Operation: command.View, Path: p}, {Operation: command.Admin, Path: p.Parent(), Changes: p}}, err
}

func setShare(tx *command.Tx, req *pb.SetShareRequest) (*pb.SetShareResponse, error) {
	p := validatedPath(req.Project)
	if tree.Find(tx, p) == nil {
		return nil, command.NotFound(p)
	}
	if req.Weight == 0 {
		weights.Delete(tx.Tx, p)
	} else {
		weights.Put(tx.Tx, weight{p, req.Weight})
	}
	// Apply the weight to the project's existing share in each queue.
	var projectShares []share
	for s := range shares.All(tx) {
		if s.name == p {
			projectShares = append(projectShares, s)
		}
	}
	for _, s := range projectShares {
		changeShare(tx, s.queue, p, 1, func(s *share) { s.weight = max(req.Weight, 1) })
	}
	return &pb.SetShareResponse{Index: tx.Index}, nil
}
