package accessfile

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// Mode says how to combine a file with a cluster's existing tree.
type Mode uint8

// No mode creates or removes an account, a project or a resource, or removes the root or a top-level folder.
// No mode changes anything that an identity source manages.
const (
	// Add is for a file of new nodes: none may exist yet.
	Add Mode = iota
	// Merge adds what is missing, and changes nothing that exists.
	Merge
	// Replace makes the file's nodes and their subtrees match the file, by also removing whatever it lacks.
	// Accounts, projects and resources that the file lacks are kept, with their annotations.
	//
	// A file from before format 7 cannot state defaults or denials. So default marks are removed only if the
	// file has a Default or Strict clause. Denials are removed only if it has such a clause, Grants or
	// Denials.
	Replace
)

// Plan lists the changes that make a cluster match a file.
type Plan struct {
	// Changes can be sent in one acl.change, or in several as divided by Parts.
	Changes []*pb.Change
	// groups has the position in Changes at which each atomic group begins.
	groups []int
	// Differences describes the changes for people.
	Differences []Difference
	// Notes describe skipped and doubtful items.
	Notes []Note
	// Force is set if the changes name roles that do not exist. Only an operator can apply them, with --force.
	Force bool
	// Warnings are sentences about access that may end up other than the file's author expects.
	Warnings []string
}

// Difference is a node, or an annotation of a node, that is added or removed.
type Difference struct {
	// Added is false for a removal.
	Added bool
	Path  path.Path
	// What describes the annotation, or is empty for the node itself.
	What string
}

// String returns the difference as a line, such as "+ /data/x clause Read to /role/a".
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

// Changes returns the Plan for an empty cluster.
func (u Universe) Changes() (Plan, error) { return u.Plan(nil, Merge) }

// Plan returns the changes that make a cluster match the universe. existing is the cluster's whole tree,
// as Acl.Export returns it to a caller who can see everything. The errors are:
//
//   - fault.Exists if a node exists already, in mode Add
//   - fault.Conflict if a node has another kind or, except in mode Replace, if an annotation with the
//     same number differs
//   - fault.Denied if the export is redacted
//   - fault.Invalid if a directory is named as a role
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

// Make plans in mode Merge, and passes the changes to do in batches. To save memory, it never holds all the
// changes, and it empties the universe's nodes as it goes.
func (u Universe) Make(existing []*pb.ExportedNode, do func([]*pb.Change) error) error {
	const batchSize = 1000
	var batch []*pb.Change
	p := planner{mode: Merge, brief: true}
	err := p.run(u, Cluster{Nodes: existing}, func(changes []*pb.Change) error {
		batch = append(batch, changes...)
		if len(batch) < batchSize {
			return nil
		}
		err := do(batch)
		clear(batch)
		batch = batch[:0]
		return err
	})
	if err == nil && len(batch) > 0 {
		err = do(batch)
	}
	return err
}

// Parts divides the changes into parts of at most maxChanges changes and maxBytes bytes. It never splits a node's group
// of changes, even if the group exceeds a limit. Readers see an incomplete tree between two parts.
func (p Plan) Parts(maxChanges, maxBytes int) (parts [][]*pb.Change) {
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
		if from > begin && (to-begin > maxChanges || size+length > maxBytes) {
			parts = append(parts, p.Changes[begin:from])
			begin, size = from, 0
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
