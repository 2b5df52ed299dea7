package universe

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
)

// Mode says what a file is to a cluster that holds something already.
type Mode uint8

// The modes. None of them removes or makes an account, a project, a resource, the root, or
// what is at the top once it is there. None changes what an identity source manages.
const (
	// Add is for a file of new nodes: none may exist yet.
	Add Mode = iota
	// Merge adds what is missing and changes nothing that is there.
	Merge
	// Replace makes the nodes of the file, and all below them, what the file says:
	// it removes what the file does not have. Accounts, projects and resources that the
	// file does not have stay, with what hangs on them.
	//
	// A file from before format 7 cannot state defaults or denials. So default marks are only removed if
	// a clause of the file is Default or Strict, and denials only if that is so or it has Grants or Denials.
	Replace
)

// Plan is what is to be done to a cluster.
type Plan struct {
	// Changes are for one acl.change, or for several in the order of Parts.
	Changes []*pb.Change
	// groups says where in Changes those begin that belong to the next node.
	groups []int
	// Differences says the same to people.
	Differences []Difference
	// Notes are about what is not done, or doubtful.
	Notes []Note
	// Force says that the changes name roles that do not exist, which only an
	// operator may, and only by force.
	Force bool
	// Warnings are sentences about access that may end up other than the file's author expects.
	Warnings []string
}

// Difference is a node, or an annotation of a node, that is added or removed.
type Difference struct {
	// Added is false for what is removed.
	Added bool
	Path  path.Path
	// What is the annotation; empty for the node itself.
	What string
}

// String gives the difference as a line, such as "+ /data/x clause Read to /role/a".
func (d Difference) String() string {
	line := "- "
	if d.Added {
		line = "+ "
	}
	line += string(d.Path)
	if d.What != "" {
		line += " " + d.What
	}
	return line
}

// Changes is Plan for a cluster that holds nothing yet.
func (u Universe) Changes() (Plan, error) { return u.Plan(nil, Merge) }

// Plan compares the universe with all that a cluster holds, as Acl.Export gives it
// to somebody who sees everything, and says what makes the cluster hold it. It
// returns fault.Exists for nodes that are not new (mode Add), fault.Conflict for
// nodes of another kind and, but for mode Replace, for annotations that differ
// under the same number; fault.Denied when the export is redacted; and
// fault.Invalid when a directory is named as a role.
func (u Universe) Plan(existing []*pb.ExportedNode, mode Mode) (Plan, error) {
	return u.PlanFor(Cluster{Nodes: existing}, mode)
}

// PlanFor is Plan for a cluster that may have grants and denials. It also returns fault.NotFound for a
// subject that is neither in the file nor in the cluster.
func (u Universe) PlanFor(c Cluster, mode Mode) (Plan, error) {
	p := planner{mode: mode}
	err := p.run(u, c, func(changes []*pb.Change) error {
		p.plan.groups = append(p.plan.groups, len(p.plan.Changes))
		p.plan.Changes = append(p.plan.Changes, changes...)
		return nil
	})
	if err != nil {
		return Plan{}, err
	}
	slices.SortStableFunc(p.plan.Differences, compareDifferences)
	return p.plan, nil
}

// Make gives the changes of Plan for mode Merge to do, some at a time. It never has all
// of them, and it empties the universe on the way.
func (u Universe) Make(existing []*pb.ExportedNode, do func([]*pb.Change) error) error {
	const most = 1000
	var some []*pb.Change
	p := planner{mode: Merge, brief: true}
	err := p.run(u, Cluster{Nodes: existing}, func(changes []*pb.Change) error {
		if some = append(some, changes...); len(some) < most {
			return nil
		}
		err := do(some)
		clear(some)
		some = some[:0]
		return err
	})
	if err == nil && len(some) > 0 {
		err = do(some)
	}
	return err
}

// Parts gives the changes in parts of at most so many, and of at most so many bytes. All
// that is changed at one node is in one part. Whoever looks between two parts sees a
// tree that is not whole.
func (p Plan) Parts(most, bytes int) (parts [][]*pb.Change) {
	begin, size := 0, 0
	for i, from := range p.groups {
		to := len(p.Changes)
		if i+1 < len(p.groups) {
			to = p.groups[i+1]
		}
		length := 0
		for _, change := range p.Changes[from:to] {
			length += proto.Size(change)
		}
		if from > begin && (to-begin > most || size+length > bytes) {
			parts, begin, size = append(parts, p.Changes[begin:from]), from, 0
		}
		size += length
	}
	if begin < len(p.Changes) {
		parts = append(parts, p.Changes[begin:])
	}
	return parts
}

func compareDifferences(a, b Difference) int {
	switch {
	case a.Path < b.Path:
		return -1
	case a.Path > b.Path:
		return 1
	case a.What == "" && b.What != "":
		return -1
	case a.What != "" && b.What == "":
		return 1
	}
	return 0
}
