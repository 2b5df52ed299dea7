package console

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// Reports add up usage by the text of a project's department, so all its projects must spell it in the same way.

// departmentKind suggests the departments in use. A name that differs from one of them only in case becomes that one,
// unless the user is correcting the case of the stored name.
var departmentKind = &kind{
	read: func(v *visit, vs values, typed string) (string, error) {
		if strings.EqualFold(typed, v.PostFormValue(wasPrefix+"field-department")) {
			return typed, nil
		}
		return v.usualSpelling(typed, vs["project"])
	},
	adjust: func(v *visit, _ values, c *control) error {
		departments, err := v.departments("")
		c.Suggestions = departments[:min(len(departments), maxSuggestions)]
		return err
	},
}

// departments returns those of the projects that the user can see, apart from one project and its subprojects.
func (v *visit) departments(except string) ([]string, error) {
	projects, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{}))
	if err != nil && !isHidden(err) && !isTooLarge(err) {
		return nil, err
	}
	names := make(map[string]bool)
	for _, p := range projects {
		isExcepted := except != "" && isAtOrBelow(p.Path, except)
		if name := fieldOf(p, "department"); name != "" && !isExcepted {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}

// usualSpelling returns the department of a project as the other projects spell it.
func (v *visit) usualSpelling(department, project string) (string, error) {
	others, err := v.departments(project)
	i := slices.IndexFunc(others, func(other string) bool { return strings.EqualFold(other, department) })
	if i < 0 || slices.Contains(others, department) {
		return department, err
	}
	return others[i], nil
}

// warnOfDepartment warns an approver of a second spelling. The applicant may not be able to see the first.
func (p *requestPage) warnOfDepartment(v *visit, command proto.Message) error {
	project, hasFields := command.(interface {
		GetPath() string
		GetFields() []*pb.ProjectField
	})
	if !hasFields {
		return nil
	}
	for _, f := range project.GetFields() {
		if f.Name != "department" {
			continue
		}
		usual, err := v.usualSpelling(f.Value, project.GetPath())
		if err != nil {
			return err
		}
		if usual != f.Value {
			p.Warnings = append(p.Warnings, "other projects spell the department "+strconv.Quote(usual)+": unless you edit the project after approval, reports show two departments")
		}
	}
	return nil
}
