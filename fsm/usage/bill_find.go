package usage

import (
	"slices"

	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
)

// billsOf returns the bills of a project, oldest first.
func billsOf(r kv.Reader, project uint64) []bill {
	return slices.Collect(bills.Between(r, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: project}}, schema.BillKey{ProjectPlanKey: schema.ProjectPlanKey{Project: project + 1}}))
}

// billsIn returns a project's bills of a month for a resource: that of one plan, or all if plan is empty.
func billsIn(r kv.Reader, project, resource uint64, plan string, month int64) []bill {
	found := slices.Collect(bills.Between(r, schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: project, Resource: resource, Plan: ""}}, schema.BillKey{Month: month, ProjectPlanKey: schema.ProjectPlanKey{Project: project, Resource: resource + 1, Plan: ""}}))
	return slices.DeleteFunc(found, func(b bill) bool { return plan != "" && plan != b.key.Plan })
}

// findBills is billsIn for the project and the resource of a request.
func findBills(r kv.Reader, project, resource, plan string, month int64) (keys []schema.BillKey, err error) {
	of, err := schema.FindProject(r, project)
	if err != nil {
		return nil, err
	}
	used, err := schema.FindResource(r, resource)
	if err != nil {
		return nil, err
	}
	for _, b := range billsIn(r, of.Born, used.Born, plan, month) {
		keys = append(keys, b.key)
	}
	return keys, nil
}

// projectsAt returns the Born of the project at a path or, if there is none, of the removed projects
// with bills that had the path.
func projectsAt(r kv.Reader, project string) []uint64 {
	p, _ := path.Parse(project)
	if n := tree.Find(r, p); n != nil {
		return []uint64{n.Born}
	}
	return formerProjectsAt(r, p)
}

func formerProjectsAt(r kv.Reader, p path.Path) (found []uint64) {
	for born, at := range removedProjects(r, 0) {
		if at == p {
			found = append(found, born)
		}
	}
	return found
}
