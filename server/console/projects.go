package console

import (
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// projectPage shows one project.
type projectPage struct {
	standing
	People membersPart
	// EndedPayers are listed after Payers, for those who see the table of payers.
	EndedPayers []payerView
	Subprojects list[*pb.ProjectDescription]
	// Directories are the grants to the project's manager role, which let the managers administer users or data.
	Directories list[permissionRow]
	// Requests are the user's open and denied requests about the project.
	Requests []*pb.AskedCommand
	// RequestsOfOthers are open, and shown to those who manage the project.
	RequestsOfOthers []*pb.AskedCommand
	// The charges and quotas are empty if the user may not Read them.
	Charts               []columnChart
	ByPerson, ByResource []breakdown
	// NoSpending explains why there are no charges although the user may Read them.
	NoSpending string
	Quotas     list[quota]
	// Caps are those of all members, for a user who manages the project.
	Caps       list[*pb.MemberCap]
	DefaultCap string
	// Grants reports that the user can allocate to the project, and Staff that they administer or audit the centre.
	Grants, Staff bool
	// Asks reports that the page offers to request changes: the project is not archived, and the user is an
	// administrator or a member of some project.
	Asks bool
	// Source is the account that funded the newest allocation.
	Source string
	// Review is nil if the project needs none and has had none. ChangesReviews reports that the user can waive it.
	Review         *pb.ProjectReview
	ChangesReviews bool
}

// ListsPayers reports whether the user sees the table of payers, and not only their budgets.
func (p projectPage) ListsPayers() bool { return p.Manages || p.Staff }

// AllPayers returns the rows of that table.
func (p projectPage) AllPayers() []payerView { return slices.Concat(p.Payers, p.EndedPayers) }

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
		manager, _ := v.findPerson(page.Text) // the text need not name anybody
		fetch = filtered(fetch, maxItems, func(p *pb.ProjectDescription) bool {
			return p.Manager == manager || matches(page.Text, p.Path, p.Title, p.Manager, fieldOf(p, "department"), fieldOf(p, "award"))
		})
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
	described, err := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: path})
	if err != nil {
		return err
	}
	var page projectPage
	if page.standing, err = v.standingOf(described); err != nil {
		return err
	}
	if page.People, err = v.membersOf(page.ProjectDescription); err != nil {
		return err
	}
	page.People.Archived = page.Archived()
	if page.Subprojects, err = fetchList(v, "subprojects_cursor", rows, v.projectsIn(&pb.ProjectsRequest{Under: path})); err != nil {
		return err
	}
	if page.Quotas, err = fetchProjectQuotas(v, path); err != nil {
		return err
	}
	if page.Manages {
		if err := page.addCaps(v); err != nil {
			return err
		}
		if page.Directories, err = v.permissionsOf("/role/in" + strings.TrimPrefix(path, "/project") + "/+manager"); err != nil {
			return err
		}
	}
	if err := page.addCharges(v); isTooLarge(err) {
		page.NoSpending = err.Error()
	} else if err != nil && !isHidden(err) && !isInvalid(err) { // the cluster's clock may still be in the last month
		return err
	}
	if err := page.checkPayers(v); err != nil {
		return err
	}
	if err := page.addActions(v); err != nil {
		return err
	}
	if page.ListsPayers() {
		if page.EndedPayers, err = v.endedPayers(path); err != nil && !isHidden(err) {
			return err
		}
	}
	if err := page.addReview(v); err != nil {
		return err
	}
	return v.show("project", page.Title, "acquired project show "+path, page)
}

func (p *projectPage) addCaps(v *visit) (err error) {
	p.Caps, err = fetchOptionalList(v, "caps_cursor", rows, func(cursor string, limit uint32) ([]*pb.MemberCap, string, error) {
		res, err := v.usage.MemberCaps(v.Context(), &pb.MemberCapsRequest{Project: p.Path, Cursor: cursor, Limit: limit})
		p.DefaultCap, p.CapsStart = res.GetDefaultCap(), res.GetStartUnixNanos()
		return res.GetMembers(), res.GetCursor(), err
	})
	return err
}

// CapsStartLater reports whether no usage counts against the caps yet.
func (p projectPage) CapsStartLater() bool { return p.CapsStart > time.Now().UnixNano() }

// checkPayers adds an alert for each payer in a currency without prices.
func (p *projectPage) checkPayers(v *visit) error {
	if len(p.Payers) == 0 {
		return nil
	}
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: p.Path, CheckPrices: true})
	for _, payer := range res.GetPayers() {
		if payer.PaysNothing {
			p.alert("The payer in %[1]s cannot pay for anything: none of its resources has a price in %[1]s.", payer.Asset)
		}
	}
	return err
}

func (p *projectPage) addCharges(v *visit) error {
	current, err := v.currentChargesOf(&p.standing)
	if err != nil {
		return err
	}
	p.ByPerson, p.ByResource = v.breakdowns(current)
	p.Charts, err = chartsOf(v, current)
	return err
}

// addActions works out which actions the page offers to the user, and loads the requests about the project.
func (p *projectPage) addActions(v *visit) error {
	who, err := v.audience()
	if err != nil {
		return err
	}
	p.Staff, p.Asks = who.Administers || who.Audits, (p.Manages || who.works()) && !p.Archived()
	for i := range p.Quotas.Items {
		p.Quotas.Items[i].Changeable = p.Asks
	}
	if p.Requests, err = v.unfinishedRequests(); err != nil {
		return err
	}
	p.Requests = slices.DeleteFunc(p.Requests, func(r *pb.AskedCommand) bool { return r.Project != p.Path })
	if p.Manages {
		if p.RequestsOfOthers, err = v.requestsOfOthers(p.Path); err != nil {
			return err
		}
	}
	if len(p.Current) > 0 {
		p.Source = p.Current[len(p.Current)-1].Source
	} else if len(p.Past) > 0 {
		p.Source = p.Past[0].Source
	}
	if p.Grants, err = mayGrant(v, values{"project": p.Path, "source": p.Source}); isInvalid(err) {
		return nil // the source is hidden
	}
	return err
}
