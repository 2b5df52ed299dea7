package statement

import (
	"slices"

	pb "acquired/proto/acquired/v1"
)

// fieldColumns turns the metadata fields of a statement's projects into CSV columns. The built-in fields department and
// award come first, followed by the fields that the site has defined.
type fieldColumns struct {
	names     []string
	byProject map[string][]*pb.ProjectField
}

func fieldColumnsOf(s *pb.UsageStatementResponse) fieldColumns {
	c := fieldColumns{byProject: make(map[string][]*pb.ProjectField)}
	var siteFields []string
	for _, details := range s.Projects {
		c.byProject[details.Project] = details.Fields
		for _, f := range details.Fields {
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

func (c fieldColumns) cells(project string) []string {
	cells := make([]string, len(c.names))
	for _, f := range c.byProject[project] {
		cells[slices.Index(c.names, f.Name)] = f.Value
	}
	return cells
}
