package console

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/text/unicode/norm"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// searchRows is how many results of each kind a search shows.
	searchRows = 10
	// These limit the items that a search examines. searchedJobs applies twice: to the user's newest jobs, and to the
	// jobs of other people.
	searchedFiles, searchedJobs = 5000, 500
	// searchedAccountPages covers 100,000 accounts, because the API examines 5000 for a page.
	searchedAccountPages = 20
	// searchedPlaces limits the drives, shares, queues and projects that it looks into.
	searchedPlaces = 20
)

// searched returns the text that the user searches for.
func (v *visit) searched() string { return norm.NFC.String(strings.TrimSpace(v.URL.Query().Get("q"))) }

// matches reports whether one of texts contains wanted, ignoring case.
func matches(wanted string, texts ...string) bool {
	wanted = strings.ToLower(wanted)
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), wanted) })
}

// hit is a search result.
type hit struct{ Address, Name, Detail, State string }

// results are the hits of one kind.
type results struct {
	Kind string
	Hits []hit
	// Partial reports that there may be more hits, which a search at More can find.
	Partial bool
	More    string
}

func (r *results) add(h hit) {
	switch {
	case slices.Contains(r.Hits, h):
	case len(r.Hits) == searchRows:
		r.Partial = true
	default:
		r.Hits = append(r.Hits, h)
	}
}

// isFinal reports whether no further hit could change what is shown.
func (r *results) isFinal() bool { return r.Partial && len(r.Hits) == searchRows }

// scan calls visit for the items of a list's first pages, until r is final. It sets r.Partial if it stops before the
// end of the list.
func scan[T any](r *results, pages, limit int, fetch fetchFunc[T], visit func(T)) error {
	cursor := ""
	for range pages {
		items, next, err := fetch(cursor, uint32(limit))
		if errors.Is(err, fault.Exhausted) { // the list is too long to search
			break
		}
		if err != nil {
			return err
		}
		for _, item := range items {
			visit(item)
		}
		if next == "" {
			return nil
		}
		if r.isFinal() {
			break
		}
		cursor = next
	}
	r.Partial = true
	return nil
}

// searchPage shows what was found.
type searchPage struct {
	Text    string
	Results []results
}

func search(v *visit) error {
	page := searchPage{Text: v.searched()}
	if page.Text == "" {
		return v.show("search", "Search", "", page)
	}
	kinds := []struct {
		name, more string
		find       func(*visit, *results, string) error
	}{
		{"Users", address("/users/", "q", page.Text), searchUsers},
		{"Projects", address("/projects/", "q", page.Text), searchProjects},
		{"Accounts", address("/accounts/", "q", page.Text), searchAccounts},
		{"Jobs", address("/jobs/", "q", page.Text), searchJobs},
		{"Slurm jobs", address("/jobs/", "q", page.Text), searchSlurmJobs},
		{"Files", "/files/", searchFiles},
	}
	page.Results = make([]results, len(kinds))
	var group errgroup.Group
	for i, kind := range kinds {
		page.Results[i] = results{Kind: kind.name, More: kind.more}
		// A visit is not safe for concurrent use, so each goroutine gets its own.
		own := v.site.newVisit(v.w, v.Request)
		own.Me, own.Index, own.Confirmed = v.Me, v.Index, v.Confirmed
		group.Go(func() error {
			if err := kind.find(own, &page.Results[i], page.Text); !isHidden(err) {
				return err
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	page.Results = slices.DeleteFunc(page.Results, func(r results) bool { return len(r.Hits) == 0 && !r.Partial })
	return v.show("search", "Search", "", page)
}

func searchUsers(v *visit, r *results, text string) error {
	found, more, err := v.searchPeople(&pb.SearchPeopleRequest{Text: text})("", searchRows)
	for _, p := range found {
		login := strings.TrimPrefix(p.Path, "/user/")
		if p.Disabled {
			login += " (disabled)"
		}
		r.add(hit{Address: pageOf(p.Path), Name: cmp.Or(p.DisplayName, p.Login), Detail: strings.TrimSpace(login + " " + p.Email)})
	}
	r.Partial = more != ""
	return err
}

func searchProjects(v *visit, r *results, text string) error {
	return scan(r, 1, searchRows, v.projectsIn(&pb.ProjectsRequest{Containing: text}), func(p *pb.ProjectDescription) {
		found := hit{Address: pageOf(p.Path), Name: p.Title, Detail: p.Path}
		if p.ArchivedUnixNanos != 0 {
			found.State = "archived"
		}
		r.add(found)
	})
}

func searchAccounts(v *visit, r *results, text string) error {
	return scan(r, searchedAccountPages, searchRows+1, v.accountsIn(&pb.AccountsRequest{Containing: text}), func(a *pb.AccountResponse) {
		r.add(hit{Address: pageOf(a.Path), Name: a.Path})
	})
}

// searchJobs looks for a job with text as its id, and then for one of the user's jobs with exactly that name. It also
// searches the names of the newest jobs of the user and of others.
func searchJobs(v *visit, r *results, text string) error {
	add := func(j *pb.JobDescription) {
		h := hit{Address: "/jobs/" + j.Id, Name: strings.TrimSpace(j.Name + " " + j.Id), Detail: cmp.Or(j.SubmitterNow, j.Submitter), State: j.State}
		if j.Outcome != "" {
			h.State = j.Outcome
		}
		r.add(h)
	}
	one, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: text})
	if err == nil {
		add(one)
		return nil
	}
	if !isHidden(err) && !isInvalid(err) {
		return err
	}
	if err := scan(r, 1, 1, v.jobsOf(&pb.JobsRequest{Name: text}), add); err != nil && !isInvalid(err) {
		return err
	}
	r.Partial = false // a name is unique
	addNamed := func(j *pb.JobDescription) {
		if matches(text, j.Name) {
			add(j)
		}
	}
	if err := scan(r, 1, searchedJobs, v.jobsOf(&pb.JobsRequest{}), addNamed); err != nil {
		return err
	}
	lists, partial, err := v.jobsOfOthers()
	r.Partial = r.Partial || partial
	for _, req := range lists {
		if err := scan(r, 1, searchedJobs/len(lists), v.jobsOf(req), addNamed); err != nil {
			return err
		}
	}
	return err
}

// searchSlurmJobs finds a job, an array or a task by its id.
func searchSlurmJobs(v *visit, r *results, text string) error {
	if !isSlurmID(text) {
		return nil
	}
	listing := &slurmListing{v: v, req: &pb.SlurmJobsRequest{Job: text}}
	found, more, err := listing.fetch("", searchRows)
	for _, j := range found {
		id := cmp.Or(j.Task, j.Id)
		r.add(hit{Address: address("/jobs/", "q", id), Name: "Slurm job " + id, Detail: cmp.Or(j.UserNow, j.User) + " " + j.Project, State: j.State})
	}
	r.Partial = more != "" || len(listing.notes) > 0
	return err
}

// jobsOfOthers selects the queues that the user may Read, and the projects that they manage.
func (v *visit) jobsOfOthers() (lists []*pb.JobsRequest, partial bool, err error) {
	queues, moreQueues, err := v.queues("", searchedPlaces)
	if err != nil && !isHidden(err) {
		return nil, false, err
	}
	for _, q := range queues {
		if !q.CountsHidden {
			lists = append(lists, &pb.JobsRequest{Queue: q.Path})
		}
	}
	projects, moreProjects, err := v.projectsIn(&pb.ProjectsRequest{Member: v.Me.Principal})("", searchedPlaces)
	for _, p := range projects {
		if p.Manager == v.Me.Principal || slices.Contains(p.Deputies, v.Me.Principal) {
			lists = append(lists, &pb.JobsRequest{Project: p.Path})
		}
	}
	return lists, moreQueues != "" || moreProjects != "", err
}

// searchFiles looks into the user's drives, and into what others have shared with the user.
func searchFiles(v *visit, r *results, text string) error {
	drives, moreDrives, err := v.drivesUnder("")("", searchedPlaces)
	if err != nil && !isHidden(err) {
		return err
	}
	shares, moreShares, err := v.sharesOf("")("", searchedPlaces)
	if err != nil {
		return err
	}
	r.Partial = moreDrives != "" || moreShares != ""
	// A file can be in a drive and in several shares.
	seenVersions := make(map[string]bool)
	searchBelow := func(top string, share *pb.DriveShare) error {
		req := &pb.ListFilesRequest{Path: top + "/", Recursive: true, Containing: text}
		isPath := strings.HasPrefix(text, req.Path)
		if isPath {
			req.Containing = fileName(text)
		}
		most := searchedFiles / (len(drives) + len(shares))
		pages := (most + maxItems - 1) / maxItems
		err := scan(r, pages, most/pages, v.filesOf(req), func(f *pb.DriveFile) {
			if (!isPath || f.Path == text) && (f.Folder || !seenVersions[f.Version]) {
				seenVersions[f.Version] = true
				r.add(hit{Address: filePage(f.Path), Name: fileName(f.Path), Detail: pathInShare(share, parentFolder(f.Path)), State: sharedState(share)})
			}
		})
		if isHidden(err) || share != nil && (isInvalid(err) || errors.Is(err, fault.Conflict)) { // a share can be of one file
			return nil
		}
		return err
	}
	for _, drive := range drives {
		if matches(text, drive.Path) {
			r.add(hit{Address: filePage(drive.Path), Name: drive.Path})
		}
		if err := searchBelow(drive.Path, nil); err != nil {
			return err
		}
	}
	for _, share := range shares {
		if matches(text, share.Name) {
			r.add(hit{Address: filePage(share.Path), Name: share.Name, State: sharedState(share)})
		}
		if err := searchBelow(share.Path, share); err != nil {
			return err
		}
	}
	return nil
}

// sharedState marks a hit that was found through a share, which may be nil.
func sharedState(share *pb.DriveShare) string {
	if share == nil {
		return ""
	}
	return "shared"
}
