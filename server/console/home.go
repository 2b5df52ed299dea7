package console

import (
	"cmp"
	"slices"
	"time"

	pb "acquired/proto/acquired/v1"
)

const (
	// overviewRows is the number of items in a list on the home page.
	overviewRows = 8
	// maxDetailedProjects is how many of a manager's projects have their curves and use by person.
	maxDetailedProjects = 3
	// deniedShownFor is how long a denied request stays on the home page, counted from when it was made.
	deniedShownFor = 60 * 24 * time.Hour
)

// homePage is the data of the home page. Its audience (administrator, auditor or project member) selects the sections.
type homePage struct {
	audience
	// Waiting are the open requests that the user can approve, and Own the user's open and denied ones.
	Waiting list[*pb.AskedCommand]
	Own     []*pb.AskedCommand

	Projects     []projectCard
	MoreProjects bool
	Jobs         []jobRow
	JobNotes     []string
	Drives       list[*pb.DriveInfo]
	Shares       list[*pb.DriveShare]

	// Centre is for administrators, and Usage for those who oversee without administering.
	Centre *centreStatus
	Usage  *usagePage
}

// projectCard is one of the user's projects. People is set for those that the user manages.
type projectCard struct {
	standing
	Detailed bool
	People   []breakdown
}

func home(v *visit) (err error) {
	var page homePage
	if page.audience, err = v.audience(); err != nil {
		return err
	}
	if page.Waiting, err = fetchList(v, "cursor", rows, v.openRequests(false)); err != nil {
		return err
	}
	if page.Own, err = v.unfinishedRequests(); err != nil {
		return err
	}
	switch {
	case page.Administers:
		page.Centre, err = centreStatusOf(v)
	case page.Oversees:
		page.Usage, err = usageOf(v)
	}
	if err != nil {
		return err
	}
	if err := page.addWork(v); err != nil {
		return err
	}
	return v.show("home", "Home", "", page)
}

// unfinishedRequests returns the user's requests that are open, or were lately denied.
func (v *visit) unfinishedRequests() ([]*pb.AskedCommand, error) {
	own, err := fetchAll("requests", func(cursor string, limit uint32) ([]*pb.AskedCommand, string, error) {
		res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Mine: true, Cursor: cursor, Limit: limit})
		return res.GetRequests(), res.GetCursor(), err
	})
	return slices.DeleteFunc(own, func(r *pb.AskedCommand) bool {
		latelyDenied := r.State == "denied" && time.Since(time.Unix(0, r.AskedUnixNanos)) < deniedShownFor
		return r.State != "open" && r.State != "outdated" && !latelyDenied
	}), err
}

// addWork adds the user's own projects, jobs and files.
func (p *homePage) addWork(v *visit) (err error) {
	if p.InProject {
		if err := p.addProjects(v); err != nil {
			return err
		}
		if p.Drives, err = v.ownDrives(p.Projects, p.Oversees); err != nil {
			return err
		}
	}
	if p.Shares, err = fetchOptionalList(v, "shares_cursor", overviewRows, v.sharesOf("")); err != nil {
		return err
	}
	if v.Me.Operator { // the API would list everybody's jobs as the operator's own
		return nil
	}
	p.Jobs, p.JobNotes, err = v.latestJobs()
	return err
}

func (p *homePage) addProjects(v *visit) error {
	own, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{Member: v.Me.Principal}))
	if err != nil {
		return err
	}
	// Projects that the user leads, as manager or deputy, come first, and archived projects last.
	rank := func(p *pb.ProjectDescription) int {
		if p.ArchivedUnixNanos != 0 {
			return 2
		}
		if p.Manager == v.Me.Principal || slices.Contains(p.Deputies, v.Me.Principal) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(own, func(a, b *pb.ProjectDescription) int { return cmp.Compare(rank(a), rank(b)) })
	p.MoreProjects = len(own) > overviewRows
	detailed := 0
	for _, project := range own[:min(len(own), overviewRows)] {
		var card projectCard
		if card.standing, err = v.standingOf(project); err != nil {
			return err
		}
		// Show details for the first few projects that the user administers. A user who oversees all projects gets them
		// only for the projects that they lead.
		if card.Detailed = card.Manages && (rank(project) == 0 || !p.Oversees) && detailed < maxDetailedProjects; card.Detailed {
			detailed++
			current, err := v.currentChargesOf(&card.standing)
			if err != nil && !isTooLarge(err) {
				return err
			}
			card.People, _ = v.breakdowns(current)
		}
		p.Projects = append(p.Projects, card)
	}
	return nil
}

// ownDrives lists the drives that the user can open. If the user can see all drives, it keeps only the drives of the
// given projects.
func (v *visit) ownDrives(projects []projectCard, seesAll bool) (list[*pb.DriveInfo], error) {
	isOwn := func(d *pb.DriveInfo) bool {
		inProject := slices.ContainsFunc(projects, func(p projectCard) bool { return p.Path == d.Project })
		return d.Tier != "" && (inProject || !seesAll)
	}
	drives, err := scanList(v, "drives_cursor", overviewRows, maxFilterFetches, filtered(v.drivesUnder(""), maxItems, isOwn))
	if isHidden(err) {
		return drives, nil
	}
	return drives, err
}
