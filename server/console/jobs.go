package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/statement"
)

var (
	ofJob = input{field: "ids", as: "id", fixed: true}
	toJob = func(vs values) string { return address("/jobs/" + vs["id"]) }
)

var jobActions = map[string]action{
	"cancel-job": {
		title: "Cancel job {id}", call: pb.Job_Cancel_FullMethodName, facts: jobFacts, button: "Cancel job", detour: warnOfDiscardedResults,
		inputs: []input{ofJob}, moreInputs: offerToDiscardResults,
		warning: "Its progress is lost, and the time used so far is still charged. Cancelling an array cancels all its tasks.",
		done:    "The job is cancelled, unless it had already ended.", answer: cancelJobAnswer, next: toJob,
	},
	"retry-job": retryJob,
}

// cancelJobAnswer describes the job after the call, which also succeeds for a job that has ended, and does not say so.
func cancelJobAnswer(v *visit, vs values, _ proto.Message) (done string, warnings []string) {
	j, _ := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: vs["id"]}) // the job's page reports an error
	switch {
	case j.GetState() == "":
		return "", nil
	case j.State != "ended":
		return "The job is being cancelled. It ends when its worker has stopped it.", nil
	case j.Outcome == "cancelled":
		return "The job is cancelled.", nil
	case j.Tasks.GetCancelled() > 0:
		return fmt.Sprintf("The array has ended, with %d of its tasks cancelled.", j.Tasks.Cancelled), nil
	}
	return "Nothing was cancelled: the job had already " + j.Outcome + ".", nil
}

// warnOfDiscardedResults warns if cancelling would discard results that the job could not store. It links to the job's
// page, which explains the remedy.
func warnOfDiscardedResults(v *visit, vs values) *detour {
	if !v.hasUnstoredResults(vs["id"]) {
		return nil
	}
	return &detour{Text: "Cancelling discards the results that this job has not been able to store.", Link: "See what is wrong", Address: toJob(vs)}
}

// offerToDiscardResults returns the checkbox without which the API refuses to cancel such a job.
func offerToDiscardResults(v *visit) ([]input, error) {
	if !v.isUpgraded() || !v.hasUnstoredResults(v.FormValue("id")) {
		return nil, nil
	}
	return []input{{field: "discard_results", label: "Discard the results"}}, nil
}

// hasUnstoredResults reports whether a job, or a task of an array, has finished and cannot store its results.
func (v *visit) hasUnstoredResults(id string) bool {
	j, _ := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: id}) // jobFacts reports an error
	affected := []*pb.JobDescription{j}
	if j.GetTasks() != nil {
		tasks, _ := fetchAll("tasks", v.jobsOf(&pb.JobsRequest{Array: j.Id, State: "running"}))
		affected = append(affected, tasks...)
	}
	return slices.ContainsFunc(affected, func(j *pb.JobDescription) bool { return j.GetDiscardUnixNanos() != 0 })
}

func unsuccessful(t *pb.JobTasks) uint64 { return t.GetFailed() + t.GetCancelled() + t.GetExpired() }

func jobFacts(v *visit, vs values) ([]field, error) {
	j, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: vs["id"]})
	return []field{
		{"Name", j.GetName()}, {"Command", shellescape.QuoteCommand(j.GetSpec().GetCommand())}, {"Submitter", j.GetSubmitter()},
		{"Project", j.GetProject()}, {"State", shownJobState(j)},
	}, err
}

var (
	jobStates   = []string{"waiting", "ready", "running"}
	jobOutcomes = []string{"succeeded", "failed", "cancelled", "expired"}
)

// jobsPage lists the jobs of Queue, Project or Array, or the user's own if all are empty.
type jobsPage struct {
	Queue, Project, Array string
	// State is a state or an outcome, and Text is part of a name, submitter or project.
	State, Text string
	States      []string
	// Partition and the days From and Until filter only Slurm jobs.
	Partition, From, Until string

	// Title is that of the project, and Everybody asks for the Slurm jobs of all users.
	Title     string
	Everybody bool
	Oversees  bool

	// Jobs and Slurm are the two lists, and Rows and SlurmRows their items.
	Jobs            list[*pb.JobDescription]
	Slurm           list[*pb.SlurmJob]
	Rows, SlurmRows []jobRow
	// HasSlurm reports that the centre has a Slurm cluster, and SlurmNotes what its list may lack.
	HasSlurm   bool
	SlurmNotes []string
	Queues     list[*pb.QueueDescription]
	// Load is set on the page of a queue.
	Load *queueLoad
	// SlurmFirst reports that the Slurm jobs come before the others.
	SlurmFirst bool
}

// IsFiltered reports whether any field of the filter has a value, so that the page must show them.
func (p jobsPage) IsFiltered() bool {
	return p.hasSlurmFilter() || cmp.Or(p.Text, p.State, p.Queue) != ""
}

// hasSlurmFilter reports whether a filter is set that does not apply to the built-in queues.
func (p jobsPage) hasSlurmFilter() bool {
	return p.Everybody || cmp.Or(p.Partition, p.From, p.Until) != ""
}

// startsWithSlurm reports whether the Slurm jobs are listed before the jobs of the built-in queues. The list that the
// user is paging through or filtering comes first, and otherwise the list with the newest job.
func (p jobsPage) startsWithSlurm(query url.Values) bool {
	switch {
	case query.Has("slurm_cursor"):
		return true
	case query.Has("cursor"):
		return false
	}
	return p.hasSlurmFilter() || lastSubmitted(p.SlurmRows) >= lastSubmitted(p.Rows)
}

func lastSubmitted(rows []jobRow) (last int64) {
	for _, row := range rows {
		last = max(last, row.Submitted)
	}
	return last
}

func (v *visit) jobsOf(req *pb.JobsRequest) fetchFunc[*pb.JobDescription] {
	return func(cursor string, limit uint32) ([]*pb.JobDescription, string, error) {
		req.Cursor, req.Limit = cursor, limit
		res, err := v.job.List(v.Context(), req)
		statement.RoundForDisplay(v.Context(), v.ledger, res)
		return res.GetJobs(), res.GetCursor(), err
	}
}

func (v *visit) queues(cursor string, limit uint32) ([]*pb.QueueDescription, string, error) {
	res, err := v.job.Queues(v.Context(), &pb.QueuesRequest{Cursor: cursor, Limit: limit})
	return res.GetQueues(), res.GetCursor(), err
}

// maxJobFetches keeps a filtered list fast: the API examines up to 10,000 jobs in each call.
const maxJobFetches = 1

func jobs(v *visit) (err error) {
	query := v.URL.Query()
	page := jobsPage{
		Queue: query.Get("queue"), Project: query.Get("project"), Array: query.Get("array"), State: query.Get("state"), Text: v.searched(),
		States: slices.Concat(jobStates, []string{"finished"}, jobOutcomes), Everybody: query.Has("all"),
		Partition: strings.TrimSpace(query.Get("partition")), From: query.Get("from"), Until: query.Get("until"),
	}
	req, shown := &pb.JobsRequest{Queue: page.Queue, Project: page.Project, Array: page.Array}, "acquired job list"
	switch {
	case slices.Contains(jobOutcomes, page.State):
		req.State, req.Outcome = "ended", page.State
	case page.State == "finished":
		req.State = "ended"
	case page.State == "" || slices.Contains(jobStates, page.State):
		req.State = page.State
	default:
		return fault.Invalid.New("the state %.20q is not one of %s", page.State, strings.Join(page.States, ", "))
	}
	fetch := v.jobsOf(req)
	person, _ := v.findPerson(page.Text) // the text need not name anybody
	if page.Text != "" {
		fetch = filtered(fetch, maxItems, func(j *pb.JobDescription) bool {
			return cmp.Or(j.SubmitterNow, j.Submitter) == person || matches(page.Text, j.Id, j.Name, j.Submitter, j.Project)
		})
	}
	if page.Jobs, err = scanList(v, "cursor", rows, maxJobFetches, fetch); err != nil {
		return err
	}
	if page.Rows, err = v.queueRows(page.Jobs.Items); err != nil {
		return err
	}
	if err := page.addSlurm(v, person); err != nil {
		return err
	}
	page.SlurmFirst = page.startsWithSlurm(query)
	if page.Queues, err = fetchOptionalList(v, "queues_cursor", rows, v.queues); err != nil {
		return err
	}
	page.Load, err = v.loadOf(page.Queue)
	if err != nil {
		return err
	}
	for _, flag := range []field{{"queue", req.Queue}, {"project", req.Project}, {"array", req.Array}, {"state", req.State}, {"outcome", req.Outcome}} {
		if flag.Value != "" {
			shown += " --" + flag.Name + " " + flag.Value
		}
	}
	return v.show("jobs", "Jobs", shown, page)
}

// addSlurm adds the Slurm jobs that the filters select. Slurm's records do not say how a job ended.
func (p *jobsPage) addSlurm(v *visit, person string) error {
	who, err := v.audience()
	p.Oversees, p.Title, p.Slurm.Empty = who.Oversees, v.titleOf(p.Project), true
	if err != nil || p.Queue != "" || p.Array != "" || slices.Contains(jobOutcomes, p.State) {
		return err
	}
	listing := &slurmListing{v: v, req: &pb.SlurmJobsRequest{Project: p.Project, All: p.Project != "" || p.Everybody, State: p.State}}
	if p.State == "ready" {
		listing.req.State = "waiting"
	}
	from, badFrom := parseDate(p.From, 0)
	until, badUntil := parseDate(p.Until, 24*time.Hour)
	if err := cmp.Or(badFrom, badUntil); err != nil {
		return err
	}
	listing.req.Partition, listing.req.FromUnixNanos, listing.req.UntilUnixNanos = p.Partition, from, until
	p.Slurm, err = scanList(v, "slurm_cursor", rows, maxJobFetches, listing.search(p.Text, person))
	p.SlurmRows, p.SlurmNotes = v.slurmRows(p.Slurm.Items), listing.notes
	p.HasSlurm = listing.connected || !p.Slurm.Empty || len(listing.notes) > 0 || p.Partition+p.From+p.Until != ""
	return err
}

// search narrows the list to a text, which may name a person. The cluster looks up a person or an id
// in an index. Any other text is searched for page by page.
func (l *slurmListing) search(text, person string) fetchFunc[*pb.SlurmJob] {
	if text == "" {
		return l.fetch
	}
	l.v.lookUp([]string{person})
	login := l.v.known[person].GetLogin()
	switch {
	case isSlurmID(text) && login == "":
		l.req.Job = text
		return l.fetch
	case login != "" && l.req.All:
		l.req.User, l.req.All = person, false
		return l.fetch
	}
	return filtered(l.fetch, maxItems, func(j *pb.SlurmJob) bool {
		return j.User == login && j.UserNow == "" || matches(text, j.Id, j.Task, j.User, j.Project, j.Account, j.Partition)
	})
}
