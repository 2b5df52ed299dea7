package bill

import (
	"iter"
	"slices"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// This file looks up bills. It identifies projects and resources by their NodeID. A NodeID is the unique id of a node of
// the tree, which a later node with the same path does not share.

// OfProject returns the bills of a project, oldest first.
func OfProject(r kv.Reader, project uint64) []Bill {
	return slices.Collect(Table.Between(r, schema.FirstBillKey(project, 0), schema.FirstBillKey(project+1, 0)))
}

// InMonth returns a project's bills of a month for a resource: that of one plan, or all if plan is empty.
func InMonth(r kv.Reader, project, resource uint64, plan string, month int64) []Bill {
	from := schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: project, Resource: resource}}
	to := schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: project, Resource: resource + 1}}
	found := slices.Collect(Table.Between(r, from, to))
	return slices.DeleteFunc(found, func(b Bill) bool { return plan != "" && plan != b.Key.Plan })
}

// Find is InMonth for the project and the resource of a request.
func Find(r kv.Reader, project, resource, plan string, month int64) (keys []schema.BillKey, err error) {
	projectNode, err := schema.FindProject(r, project)
	if err != nil {
		return nil, err
	}
	resourceNode, err := schema.FindResource(r, resource)
	if err != nil {
		return nil, err
	}
	for _, b := range InMonth(r, projectNode.NodeID, resourceNode.NodeID, plan, month) {
		keys = append(keys, b.Key)
	}
	return keys, nil
}

// ProjectsAt returns the NodeID of the project at a path or, if there is none, of the removed projects
// with bills that had the path.
func ProjectsAt(r kv.Reader, project string) []uint64 {
	p, _ := path.Parse(project)
	if n := tree.Find(r, p); n != nil {
		return []uint64{n.NodeID}
	}
	return FormerProjectsAt(r, p)
}

// FormerProjectsAt returns the NodeID of each removed project that had a path and has bills.
func FormerProjectsAt(r kv.Reader, p path.Path) (found []uint64) {
	for nodeID, at := range RemovedProjects(r, 0) {
		if at == p {
			found = append(found, nodeID)
		}
	}
	return found
}

// RemovedProjects returns the NodeID and the path of the removed projects that have bills, from first on.
// It reads one bill of each project.
func RemovedProjects(r kv.Reader, first uint64) iter.Seq2[uint64, path.Path] {
	return func(yield func(uint64, path.Path) bool) {
		// Each pass of the outer loop reads the first bill of a project, and then seeks to the next project.
		for more := true; more; {
			more = false
			for b := range Table.From(r, schema.FirstBillKey(first, 0)) {
				first = b.Key.Project + 1
				more = schema.IsSameNode(r, b.ProjectPath, b.Key.Project) || yield(b.Key.Project, b.ProjectPath)
				break
			}
		}
	}
}
