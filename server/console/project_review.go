package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
	"acquired/server/shared/frontend/publications"
)

// This file has the pages and forms of the periodic review of projects. The access review is in review.go.

const (
	projectReviewsPath = "/project-reviews"
	// projectReviewForm is the manager's form, whose lists can exceed maxFormBytes.
	projectReviewForm = "/do/review-project"
)

var reviewedProject = input{field: "project", fixed: true, kind: projectKind}

var projectReviewActions = map[string]action{
	"review-project": {
		title: "Project review of {project}", call: pb.Project_CreateReview_FullMethodName, allowed: requires("Admin", "project"),
		intro: "Check who still belongs to the project, and tell us what it has achieved since its last review.",
		inputs: []input{
			reviewedProject,
			// The version is read before the members, so it is never newer than the list that the manager sees.
			{field: "members_version", optional: true, listed: true, kind: &kind{adjust: showMembersVersion}},
			{
				field: "remove", label: "Members to remove", help: "Everybody whom you do not tick is confirmed.",
				optional: true, several: true, options: removableMembers,
			},
			{field: "summary", label: "Summary", multiline: true},
			{as: "publications", label: "Publications", help: "One on each line, with its DOI if it has one.", optional: true, multiline: true},
			{as: "grants", label: "Grants", help: "One on each line: funder, number, title and amount.", optional: true, multiline: true},
			{field: "replace", optional: true, listed: true, kind: &kind{adjust: offerToReplace}},
		},
		facts: projectReviewFacts, initial: replaceableReview, complete: completeProjectReview, answer: confirmProjectReview,
		consequences: reviewConsequences, detour: warnOfChangedMembers, button: "Submit the review", next: toProject,
	},
	"ask-for-project-review": {
		title: "Ask for the project review of {project}", call: pb.Project_ChangeReview_FullMethodName,
		intro: "The manager gets a mail. After the last day, the project cannot request funds until its review is submitted.",
		inputs: []input{
			reviewedProject,
			{
				field: "due_unix_nanos", label: "Last day", optional: true, inclusive: true,
				help: "In UTC. A later day than the regular one postpones the review. The default is in 30 days, unless it is due sooner.",
			},
			{field: "note", label: "Note", help: "For the manager, and for those who approve the project's requests.", optional: true},
		},
		facts: projectReviewFacts, button: "Ask for the review", done: "Asked for the project review of {project}.", next: toProject,
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.ChangeProjectReviewRequest).Ask = true
			return nil
		},
	},
	"waive-project-review": {
		title: "Waive the project review of {project}", call: pb.Project_ChangeReview_FullMethodName,
		intro: "The next review is then due a whole interval from today.",
		inputs: []input{
			reviewedProject,
			{field: "note", label: "Note", help: "For the manager, and for those who approve the project's requests.", optional: true},
		},
		facts: projectReviewFacts, button: "Waive the review", done: "Waived the project review of {project}.", next: toProject,
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.ChangeProjectReviewRequest).Waive = true
			return nil
		},
	},
	"set-project-reviews": {
		title: "Require project reviews", call: pb.Request_SetPolicy_FullMethodName,
		intro: "When you turn reviews on, or shorten the interval, every project has at least 60 days for its next one.",
		inputs: []input{
			{field: "project_review_months", label: "Months between reviews", help: "Such as 12. With 0, no reviews are required."},
		},
		current: func(v *visit, _ values) (values, error) {
			p, err := v.requestPolicy()
			return values{"project_review_months": fmt.Sprint(p.GetProjectReviewMonths())}, err
		},
		done: "Saved the interval between project reviews.", next: to(projectReviewsPath),
	},
}

// projectReviewOf returns the state of a project's review, with its last report.
func (v *visit) projectReviewOf(project string) (*pb.ProjectReview, error) {
	if project == "" { // which would list all projects
		return nil, fault.Invalid.New("the project is missing")
	}
	res, err := v.project.ListReviews(v.Context(), &pb.ListProjectReviewsRequest{Project: project})
	if err != nil {
		return nil, err
	}
	return res.Reviews[0], nil
}

// addReview loads the project's review for its page, unless there is nothing to show.
func (p *projectPage) addReview(v *visit) error {
	review, err := v.projectReviewOf(p.Path)
	if isHidden(err) {
		return nil
	}
	if err != nil || review.State == "off" && review.Report == nil {
		return err
	}
	p.Review = review
	if review.State == "overdue" {
		p.alert("The project review is overdue. Until the manager submits it, the project cannot request funds.")
	}
	if review.State == "due" {
		p.Notes = append(p.Notes, "The project review is due on "+lastDay(review.DueUnixNanos)+".")
	}
	p.ChangesReviews, err = v.canAny(need{"Admin", "/project"})
	return err
}

func projectReviewFacts(v *visit, vs values) ([]field, error) {
	review, err := v.projectReviewOf(vs["project"])
	if err != nil {
		return nil, err
	}
	facts := []field{{"Manager", review.Manager}, {"Last review", "none"}, {"Note", review.Note}}
	if review.ReviewedUnixNanos != 0 {
		facts[1].Value = day(review.ReviewedUnixNanos)
	}
	if review.DueUnixNanos != 0 {
		facts = append(facts, field{"Next review due on", lastDay(review.DueUnixNanos)})
	}
	if review.HiddenMembers > 0 {
		facts = append(facts, field{"Members whom you cannot see", fmt.Sprint(review.HiddenMembers)})
	}
	return facts, nil
}

// showMembersVersion puts the present version into a hidden control. A form that comes back lists the present
// members too.
func showMembersVersion(v *visit, vs values, c *control) error {
	review, err := v.projectReviewOf(vs["project"])
	c.Type, c.Value = "hidden", cmp.Or(review.GetMembersVersion(), c.Value)
	return err
}

// warnOfChangedMembers says that a form has come back with other members, whatever it was refused for.
func warnOfChangedMembers(v *visit, vs values) *detour {
	review, err := v.projectReviewOf(vs["project"])
	if err != nil || vs["members_version"] == "" || vs["members_version"] == review.MembersVersion {
		return nil
	}
	return &detour{"The members have changed since you opened this form, so check the list below again.", "Open the project", pageOf(review.Project)}
}

// removableMembers returns all members but the manager.
func removableMembers(v *visit, vs values) (options []option, _ error) {
	members, err := v.allMembers(vs["project"])
	for _, m := range members {
		if !slices.Contains(m.Roles, "manager") {
			options = append(options, option{m.Principal, describeReviewedMember(m)})
		}
	}
	return options, err
}

func describeReviewedMember(m *pb.ProjectMember) string {
	label := strings.TrimPrefix(m.Principal, "/user/")
	if m.DisplayName != "" {
		label = m.DisplayName + " (" + label + ")"
	}
	if slices.Contains(m.Roles, "deputy") {
		label += ", deputy"
	}
	if m.Disabled {
		label += ", disabled"
	}
	if m.GrantedBy != "" {
		label += ", from a group in the directory " + m.GrantedBy + ", which would add them again"
	}
	return label
}

// offerToReplace shows its checkbox only while the last review can be replaced.
func offerToReplace(v *visit, vs values, c *control) error {
	review, err := v.projectReviewOf(vs["project"])
	if !review.GetReplaceable() {
		c.Type, c.Value = "hidden", ""
		return err
	}
	c.Label = "Replace the review of " + day(review.ReviewedUnixNanos) + " with this one"
	return nil
}

// replaceableReview opens the form with the last review, while that can be replaced.
func replaceableReview(v *visit, vs values) (values, error) {
	review, err := v.projectReviewOf(vs["project"])
	if !review.GetReplaceable() {
		return nil, err
	}
	last := review.Report
	return values{
		"summary": last.GetSummary(), "publications": strings.Join(last.GetPublications(), "\n"), "grants": strings.Join(last.GetGrants(), "\n"),
		"replace": "on",
	}, nil
}

func completeProjectReview(_ *visit, vs values, m proto.Message) (err error) {
	req := m.(*pb.CreateProjectReviewRequest)
	if req.Publications, err = entriesIn(vs, "publications"); err != nil {
		return err
	}
	req.Grants, err = entriesIn(vs, "grants")
	return err
}

// entriesIn returns the lines of an input that are not blank.
func entriesIn(vs values, input string) (entries []string, _ error) {
	if !utf8.ValidString(vs[input]) {
		return nil, fault.Invalid.New("the text is not valid UTF-8").With("field", input)
	}
	for line := range strings.Lines(vs[input]) {
		if entry := strings.TrimSpace(line); entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries, nil
}

// reviewConsequences names the members whom a review removes, and the publications that it lists twice.
func reviewConsequences(v *visit, m proto.Message) (said []string, _ error) {
	req := m.(*pb.CreateProjectReviewRequest)
	review, err := v.projectReviewOf(req.Project)
	if err != nil || review.MembersVersion != req.MembersVersion { // the call refuses an outdated list
		return nil, err
	}
	if len(req.Remove) > 0 {
		said = append(said, "This removes "+v.sayNames(req.Remove, len(req.Remove))+" from the project, and ends their access to its files and funds. "+
			removalEffects+" Correcting the review does not bring them back.")
	}
	return append(said, repeatedPublications(req.Publications)...), nil
}

// sayNames lists up to so many users, and counts the others.
func (v *visit) sayNames(principals []string, most int) string {
	named := principals[:min(len(principals), most)]
	v.lookUp(named)
	var names []string
	for _, principal := range named {
		names = append(names, v.nameWithLogin(principal))
	}
	said := strings.Join(names, ", ")
	if rest := len(principals) - len(named); rest > 0 {
		said += " " + othersText(uint32(rest), true)
	}
	return said
}

var doiPattern = lazyRegexp(`\b10\.\d{4,9}/\S*[^\s.,;)]`)

// repeatedPublications returns a sentence for each entry that repeats the text or the first DOI of an earlier one. That
// is not refused, because two chapters can have the DOI of their book.
func repeatedPublications(entries []string) (said []string) {
	firstWith := make(map[string]int)
	for i, entry := range entries {
		key := strings.ToLower(cmp.Or(doiPattern().FindString(entry), entry))
		if first, isRepeated := firstWith[key]; isRepeated {
			said = append(said, fmt.Sprintf("Publications %d and %d both have %s, and will count as two. If they are the same, delete one.", first+1, i+1, fault.Quote(key)))
		} else {
			firstWith[key] = i
		}
	}
	return said
}

func confirmProjectReview(v *visit, vs values, m proto.Message) (done string, warnings []string) {
	res := m.(*pb.CreateProjectReviewResponse)
	var leavers []string
	for _, removed := range res.Removed {
		leavers = append(leavers, removed.Principal)
		for _, warning := range []string{sourceWarning(removed.GrantedBy, removed.MappedBy), person.DescribeEffects(removed.Effects)} {
			if warning != "" {
				warnings = append(warnings, v.nameOf(removed.Principal)+": "+warning)
			}
		}
	}
	// The project's page also counts those whom a replaced review has removed.
	review, _ := v.projectReviewOf(vs["project"]) // the review is submitted in any case
	total := max(int(review.GetReport().GetRemoved()), len(leavers))
	done = fmt.Sprintf("Submitted the project review. Members confirmed: %d. Removed: %d. The next review is due on %s.",
		res.Confirmed, total, lastDay(res.DueUnixNanos))
	if earlier := total - len(leavers); earlier > 0 {
		done += fmt.Sprintf(" Removed before this correction: %d.", earlier)
	}
	if len(leavers) > 0 {
		done += " No longer in the project: " + v.sayNames(leavers, confirmedPrincipals) + "."
	}
	return done, warnings
}

// projectReviewsPage lists the projects that are due for review, or all.
type projectReviewsPage struct {
	All    bool
	Months uint32
	// Year is the default for the download.
	Year int
	// Changes reports that the user can ask for and waive reviews, and Sets that they can set the interval.
	Changes, Sets bool
	Reviews       list[*pb.ProjectReview]
}

func projectReviews(v *visit) (err error) {
	if v.URL.Query().Get("format") == "csv" {
		return downloadPublications(v)
	}
	page := projectReviewsPage{All: v.URL.Query().Has("all"), Year: time.Now().UTC().Year()}
	page.Reviews, err = fetchList(v, "cursor", rows, func(cursor string, limit uint32) ([]*pb.ProjectReview, string, error) {
		res, err := v.project.ListReviews(v.Context(), &pb.ListProjectReviewsRequest{Due: !page.All, Cursor: cursor, Limit: limit})
		page.Months = res.GetMonths()
		return res.GetReviews(), res.GetCursor(), err
	})
	if err != nil {
		return err
	}
	if page.Changes, err = v.canAny(need{"Admin", "/project"}); err != nil {
		return err
	}
	if page.Sets, err = v.canAny(need{"Admin", "/"}); err != nil {
		return err
	}
	return v.show("project_reviews", "Project reviews", "acquired project review list --due", page)
}

func downloadPublications(v *visit) error {
	text := v.URL.Query().Get("year")
	year, err := strconv.ParseUint(text, 10, 32)
	if err != nil || year == 0 {
		return fault.Invalid.New("%.20q is not a year such as 2027", text).With("field", "year")
	}
	return downloadRows(v, func(ctx context.Context) (string, [][]string, error) {
		reviews, err := publications.Fetch(ctx, v.project, "", uint32(year))
		return fmt.Sprint("publications-and-grants-", year), publications.Rows(reviews), err
	})
}
