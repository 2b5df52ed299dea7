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

// warnOfLetterCase warns of each new project and department whose name differs from another only by letter case.
func (p *planner) warnOfLetterCase(ctx context.Context, projects []row) {
	var created []row
	for _, r := range projects {
		planned := p.projects[projectPath(r)]
		if planned != nil && planned.stored == nil && !isInactive(r) {
			created = append(created, r)
		}
	}
	if len(created) == 0 {
		return
	}
	paths, departments := make(spellings), make(spellings)
	if err := p.addStoredNames(ctx, paths, departments); err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the new names and departments were not compared with those of existing projects: %v", err))
	}
	column := fieldColumn(&pb.ProjectFieldDefinition{Name: departmentField})
	for _, r := range created {
		if other := paths.add(projectPath(r)); other != "" {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: project %s differs from %s only by letter case, so imported usage could belong to either: "+
				"if they are the same project, correct the file", r.file, r.Line, projectPath(r), other))
		}
		if other := departments.add(r.Cells[column]); other != "" {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: department %q differs from %q only by letter case, and reports will list both",
				r.file, r.Line, r.Cells[column], other))
		}
	}
}

// addStoredNames adds the paths and departments of the projects that the caller may see.
func (p *planner) addStoredNames(ctx context.Context, paths, departments spellings) error {
	for page, err := range client.Pages(ctx, p.client.Project.Projects, &pb.ProjectsRequest{Limit: 1000}) {
		if err != nil {
			return err
		}
		for _, stored := range page.Projects {
			paths.add(stored.Path)
			for _, f := range stored.Fields {
				if f.Name == departmentField {
					departments.add(f.Value)
				}
			}
		}
	}
	return nil
}

// spellings maps each name in lower case to its known spellings.
type spellings map[string][]string

// add records a name. If it is a new spelling of a known name, add returns the first one.
func (s spellings) add(name string) (other string) {
	key := strings.ToLower(name)
	known := s[key]
	if slices.Contains(known, name) {
		return ""
	}
	s[key] = append(known, name)
	if len(known) == 0 {
		return ""
	}
	return known[0]
}
