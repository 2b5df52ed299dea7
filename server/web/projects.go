package web

import (
	"errors"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// projectPage shows one project.
type projectPage struct {
	*pb.ProjectDescription
	People      list[*pb.ProjectMember]
	Subprojects list[*pb.ProjectDescription]
	// The remaining fields are empty if the user may not Read them.
	Payers      []*pb.Payer
	Quotas      list[quota]
	Bills       list[*pb.UsageBill]
	Allocations list[*pb.ProjectAllocation]
	Allowances  list[*pb.Allowance]
	spending
	// NoSpending explains why there is no spending although the user may Read it.
	NoSpending string
	// Manages reports that the user has Admin on the project, and Grants that they can allocate to it.
	Manages, Grants bool
	// Source is the account that funded the newest allocation.
	Source string
}

// projectsPage lists projects.
type projectsPage struct {
	Text     string
	Mine     bool
	Creates  bool
	Projects list[*pb.ProjectDescription]
}

func projects(v *visit) (err error) {
	if rest := strings.Trim(v.PathValue("path"), "/"); rest != "" {
		return project(v, "/project/"+rest)
	}
	page, req := projectsPage{Text: v.searched(), Mine: v.URL.Query().Has("mine")}, &pb.ProjectsRequest{}
	if page.Mine {
		req.Member = v.Me.Principal
	}
	fetch := v.projectsIn(req)
	if page.Text != "" {
		fetch = filtered(fetch, maxItems, func(p *pb.ProjectDescription) bool { return matches(page.Text, p.Path, p.Title, p.Manager) })
	}
	if page.Projects, err = scanList(v, "cursor", rows, maxFilterFetches, fetch); err != nil {
		return err
	}
	if page.Creates, err = v.can("Write", "/project"); err != nil {
		return err
	}
	return v.show("projects", "Projects", "acquired project list", page)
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
	if err := page.addFunds(v); err != nil {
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

func (p *projectPage) addFunds(v *visit) (err error) {
	if p.spending, err = spendingOf(v, p.Path); errors.Is(err, fault.Exhausted) { // too much usage for one statement
		p.NoSpending = err.Error()
	} else if err != nil && !isHidden(err) {
		return err
	}
	if p.Allocations, err = fetchOptionalList(v, "allocations_cursor", rows, v.allocationsOf(p.Path)); err != nil {
		return err
	}
	for _, a := range p.Allocations.Items {
		p.Source = a.Source
	}
	if p.Allowances, err = fetchOptionalList(v, "allowances_cursor", rows, v.allowancesOf(p.Path)); err != nil {
		return err
	}
	if p.Manages, err = v.can("Admin", p.Path); err != nil {
		return err
	}
	if p.Grants, err = mayGrant(v, values{"project": p.Path, "source": p.Source}); isInvalid(err) {
		return nil // the source is hidden
	}
	return err
}
