package statement

import (
	"cmp"
	"slices"

	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// fieldColumns turns the metadata fields of a statement's projects into CSV columns. The built-in fields department and
// award come first, followed by the fields that the site has defined.
type fieldColumns struct {
	names     []string
	byProject map[string]*pb.ProjectDetails
}

func fieldColumnsOf(s *pb.UsageStatementResponse) fieldColumns {
	c := fieldColumns{byProject: make(map[string]*pb.ProjectDetails)}
	var siteFields []string
	for _, details := range s.Projects {
		c.byProject[details.Project] = details
		fields := slices.Clone(details.Fields)
		for _, earlier := range details.Earlier {
			fields = append(fields, earlier.Fields...)
		}
		for _, f := range fields {
			if f.Name != "department" && f.Name != "award" && !slices.Contains(siteFields, f.Name) {
				siteFields = append(siteFields, f.Name)
			}
		}
	}
	if len(s.Projects) > 0 {
		slices.Sort(siteFields)
		c.names = append([]string{"department", "award"}, siteFields...)
	}
	return c
}

// headers returns the column names. Every name after the two built-in fields gets the prefix "field:", because a site's
// field could have the same name as another column.
func (c fieldColumns) headers() []string {
	headers := slices.Clone(c.names)
	for i := 2; i < len(headers); i++ {
		headers[i] = "field:" + headers[i]
	}
	return headers
}

func (c fieldColumns) cells(path, month string) []string {
	cells := make([]string, len(c.names))
	for _, f := range fieldsIn(c.byProject[path], month) {
		cells[slices.Index(c.names, f.Name)] = f.Value
	}
	return cells
}

// fieldsIn returns the fields that a project had in a month of a statement. A month before the statement counts as its
// first, and an empty one as its last.
func fieldsIn(details *pb.ProjectDetails, month string) []*pb.ProjectField {
	for _, earlier := range details.GetEarlier() {
		if month != "" && month <= earlier.LastMonth {
			return earlier.Fields
		}
	}
	return details.GetFields()
}

// fieldHistories joins the fields of the statements of single months. The zero value is ready to use.
type fieldHistories struct {
	projects []string
	// byProject has the values of the last month so far as its Fields, and lastMonth has that month.
	byProject map[string]*pb.ProjectDetails
	lastMonth map[string]string
}

// add takes the statements in the order of their months.
func (h *fieldHistories) add(s *pb.UsageStatementResponse) {
	for _, details := range s.Projects {
		h.addProject(s.Month, details)
	}
	// A project that has lines but no details had no fields.
	for _, a := range s.Assets {
		for _, l := range a.Lines {
			if h.lastMonth[l.Project] != s.Month {
				h.addProject(s.Month, &pb.ProjectDetails{Project: l.Project})
			}
		}
	}
}

func (h *fieldHistories) addProject(month string, next *pb.ProjectDetails) {
	if h.byProject == nil {
		h.byProject, h.lastMonth = make(map[string]*pb.ProjectDetails), make(map[string]string)
	}
	joined := h.byProject[next.Project]
	switch {
	case joined == nil:
		joined = &pb.ProjectDetails{Project: next.Project}
		h.byProject[next.Project] = joined
		h.projects = append(h.projects, next.Project)
	case !project.SameFields(joined.Fields, next.Fields):
		joined.Earlier = append(joined.Earlier, &pb.EarlierFields{LastMonth: h.lastMonth[next.Project], Fields: joined.Fields})
	}
	joined.Title, joined.Fields = cmp.Or(next.Title, joined.Title), next.Fields
	h.lastMonth[next.Project] = month
}

// details returns the projects that have had a field.
func (h *fieldHistories) details() (all []*pb.ProjectDetails) {
	for _, path := range h.projects {
		if joined := h.byProject[path]; len(joined.Fields)+len(joined.Earlier) > 0 {
			all = append(all, joined)
		}
	}
	return all
}
