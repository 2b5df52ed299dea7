package web

import (
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// projectPage shows one project.
type projectPage struct {
	*pb.ProjectDescription
	People      list[*pb.ProjectMember]
	Subprojects list[*pb.ProjectDescription]
	// The remaining fields are empty if the user may not Read them.
	Payers []*pb.Payer
	Quotas list[quota]
	Charts []usageChart
	Bills  list[*pb.UsageBill]
	// Month has this month's totals, and NoMonth explains why it is empty although the user may Read them.
	Month   []*pb.UsageAssetStatement
	NoMonth string
	// NoCharts explains why there are no Charts although the user may Read them.
	NoCharts string
}

func projects(v *visit) error {
	if rest := strings.Trim(v.PathValue("path"), "/"); rest != "" {
		return project(v, "/project/"+rest)
	}
	all, err := fetchList(v, "cursor", rows, v.projectsIn(&pb.ProjectsRequest{}))
	if err != nil {
		return err
	}
	return v.show("projects", "Projects", "acquired project list", all)
}

// projectsIn fetches the projects that req selects, except req.Under itself.
func (v *visit) projectsIn(req *pb.ProjectsRequest) fetchFunc[*pb.ProjectDescription] {
	return func(cursor string, limit uint32) ([]*pb.ProjectDescription, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.project.Projects(v.Context(), req)
		return slices.DeleteFunc(res.GetProjects(), func(p *pb.ProjectDescription) bool { return p.Path == req.Under }), res.GetCursor(), err
	}
}

func project(v *visit, path string) (err error) {
	var page projectPage
	if page.ProjectDescription, err = v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: path}); err != nil {
		return err
	}
	page.People, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]*pb.ProjectMember, string, error) {
		res, err := v.project.Members(v.Context(), &pb.ProjectMembersRequest{Project: path, Cursor: cursor, Limit: limit})
		return res.GetMembers(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	if page.Subprojects, err = fetchList(v, "subprojects_cursor", rows, v.projectsIn(&pb.ProjectsRequest{Under: path})); err != nil {
		return err
	}
	payers, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: path})
	if err != nil && !isHidden(err) {
		return err
	}
	page.Payers = payers.GetPayers()
	if page.Quotas, err = fetchQuotas(v, &pb.LimitsRequest{Project: path}); err != nil {
		return err
	}
	if page.Charts, err = usageCharts(v, path); err != nil && !isHidden(err) { // too much usage for one report, for example
		page.NoCharts = err.Error()
	}
	if page.Month, page.NoMonth, err = monthTotals(v, path); err != nil {
		return err
	}
	page.Bills, err = fetchOptionalList(v, "bills_cursor", rows, func(cursor string, limit uint32) ([]*pb.UsageBill, string, error) {
		res, err := v.usage.Bills(v.Context(), &pb.UsageBillsRequest{Project: path, Cursor: cursor, Limit: limit})
		return res.GetBills(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	return v.show("project", page.Title, "acquired project show "+path, page)
}
