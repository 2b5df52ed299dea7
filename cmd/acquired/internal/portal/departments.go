package portal

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

const departmentField = "department"

// warnOfDepartments warns of each new department that differs from another only by letter case,
// because reports count the two separately.
func (p *planner) warnOfDepartments(ctx context.Context, projects []row) {
	column := fieldColumn(&pb.ProjectFieldDefinition{Name: departmentField})
	var created []row
	for _, r := range projects {
		planned := p.projects[projectPath(r)]
		if planned != nil && planned.stored == nil && !isInactive(r) && r.Cells[column] != "" {
			created = append(created, r)
		}
	}
	if len(created) == 0 {
		return
	}
	known, err := p.storedDepartments(ctx)
	if err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the departments were not compared with those of existing projects: %v", err))
	}
	for _, r := range created {
		department := r.Cells[column]
		if slices.Contains(known, department) {
			continue
		}
		if at := slices.IndexFunc(known, func(other string) bool { return strings.EqualFold(other, department) }); at >= 0 {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: department %q differs from %q only by letter case, and reports will list both",
				r.file, r.Line, department, known[at]))
		}
		known = append(known, department)
	}
}

// storedDepartments returns the departments of the projects that the caller may see.
func (p *planner) storedDepartments(ctx context.Context) (departments []string, err error) {
	for page, err := range client.Pages(ctx, p.client.Project.Projects, &pb.ProjectsRequest{Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, stored := range page.Projects {
			for _, f := range stored.Fields {
				if f.Name == departmentField && !slices.Contains(departments, f.Value) {
					departments = append(departments, f.Value)
				}
			}
		}
	}
	return departments, nil
}
