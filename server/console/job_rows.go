package console

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/pricing"
)

// jobRow is one job in a list. It can be a Slurm job or a job of a built-in queue.
type jobRow struct {
	// Page is empty for a Slurm job.
	Name, Page     string
	State          string
	Project, Title string
	// User is a user's path, or a Unix name that matches no user. It is empty for the viewer's own job.
	User string
	// Where is the partition or the queue.
	Where string
	// Size and Elapsed are empty if they are unknown, or the job has not started.
	Size, Elapsed string
	// Why says what a job waits for, or why it was not charged.
	Why         string
	Cost, Asset string
	// CostText says how the cost of a Slurm job came about.
	CostText string
	// AtMost reports that the job has not ended, and Cost is the most that it can be.
	AtMost bool
	// BeforeDiscounts reports that free amounts or tiers may lower Cost on the bill.
	BeforeDiscounts bool
	Submitted       int64
	// Refund is the URL of the refund form, if the user may refund this Slurm job. UndoRefund is set only if the job
	// also has a partial refund.
	Refund, UndoRefund string
	ended              bool
}

// slurmReasons explain the commonest of Slurm's reasons.
var slurmReasons = map[string]string{
	"Priority":                 "Other jobs are ahead of it in the queue",
	"Resources":                "It is next, and waits for enough free nodes",
	"Dependency":               "It waits for another job",
	"DependencyNeverSatisfied": "The job that it depends on failed, so it will never start",
	"BeginTime":                "Its start time has not come",
	"JobHeldUser":              "It was put on hold: release it with scontrol release",
	"JobHeldAdmin":             "An administrator put it on hold",
	"JobArrayTaskLimit":        "The array already runs as many tasks as it may",
	"PartitionDown":            "Its partition is down",
	"PartitionTimeLimit":       "Its time limit is longer than the partition allows",
	"PartitionNodeLimit":       "It asks for more nodes than the partition allows",
	"ReqNodeNotAvail":          "The nodes that it needs are down or reserved",
	"Reservation":              "Its reservation has not begun",
}

// shortageAdvice is the next step for a job that waits for money, by what it is short of.
var shortageAdvice = map[string]string{
	"project": "Shorten the limit with scontrol update, or ask the project's manager to request more funds.",
	"member":  "Shorten the limit with scontrol update, or ask the project's manager to raise the cap.",
}

// whySlurmJob returns the job's note as a sentence. For a waiting job without a note, it explains Slurm's reason.
func whySlurmJob(j *pb.SlurmJob) string {
	code, _, _ := strings.Cut(j.SlurmReason, ",")
	switch {
	case j.Note != "" && shortageAdvice[j.ShortOf] != "":
		return sentence(j.Note) + " " + shortageAdvice[j.ShortOf]
	case j.Note != "" || j.State != "waiting":
		return sentence(j.Note)
	case code == "" || code == "None":
		return "Slurm has not looked at it yet."
	case slurmReasons[code] != "":
		return slurmReasons[code] + " (" + code + ")."
	case strings.HasPrefix(code, "QOS") || strings.HasPrefix(code, "Assoc"):
		return "It would exceed a limit in Slurm (" + code + ")."
	}
	return "Slurm's reason: " + j.SlurmReason + "."
}

// isSlurmID reports whether a text looks like 12, 12_3, 12+1, 12_[4-9%2] or the id of a run.
func isSlurmID(text string) bool {
	return text != "" && len(text) <= 255 && '0' <= text[0] && text[0] <= '9' && strings.Trim(text, "0123456789_+-[],:%") == ""
}

// slurmListing lists Slurm jobs, and collects notes about what the list may lack.
type slurmListing struct {
	v     *visit
	req   *pb.SlurmJobsRequest
	notes []string
	// connected reports that the cluster has a Slurm connector.
	connected bool
}

func (l *slurmListing) fetch(cursor string, limit uint32) ([]*pb.SlurmJob, string, error) {
	l.req.Cursor, l.req.Limit = cursor, limit
	res, err := l.v.usage.SlurmJobs(l.v.Context(), l.req)
	switch {
	case isHidden(err):
		return nil, "", nil
	case errors.Is(err, fault.Conflict):
		l.note("Your Slurm jobs cannot be listed, because you have no Unix name. Ask an administrator for one.")
		return nil, "", nil
	case errors.Is(err, fault.Unavailable): // only the leader has the queue
		l.note("Slurm jobs cannot be listed at the moment.")
		return nil, "", nil
	}
	for _, q := range res.GetQueues() {
		l.connected = true
		switch name := path.Base(q.Resource); {
		case q.State == "unknown":
			l.note("Waiting and running jobs on " + name + " are not listed: its Slurm has not reported them yet.")
		case q.State == "stale":
			l.note("Waiting and running jobs on " + name + " may be out of date: its Slurm last reported on " + timeText(q.ReadUnixNanos) + ".")
		case q.Omitted > 0:
			l.note("The queue of " + name + " is too long for all its jobs to be listed.")
		}
	}
	return res.GetJobs(), res.GetCursor(), err
}

func (l *slurmListing) note(text string) {
	if !slices.Contains(l.notes, text) {
		l.notes = append(l.notes, text)
	}
}

func (v *visit) slurmRows(jobs []*pb.SlurmJob) (rows []jobRow) {
	var logins []string
	for _, j := range jobs {
		logins = append(logins, j.User)
	}
	users := v.usersByLogin(logins)
	administers := make(map[string]bool)
	for _, j := range jobs {
		if _, known := administers[j.Resource]; !known {
			administers[j.Resource], _ = v.can("Admin", j.Resource) // the list works without the link
		}
		var refund, undo string
		if j.State == "finished" && j.Asset != "" && administers[j.Resource] {
			refund = formAddress("refund-slurm-job", "resource", j.Resource, "cluster", j.Cluster, "run", j.Run)
		}
		if refund != "" && j.RefundedPart != "" {
			undo = formAddress("undo-slurm-refund", "resource", j.Resource, "cluster", j.Cluster, "run", j.Run)
		}
		ended := j.State == "finished" || j.State == "refunded"
		rows = append(rows, jobRow{
			Name: "Slurm job " + cmp.Or(j.Task, j.Id), State: j.State, Project: j.Project, Title: v.titleOf(j.Project), User: v.unlessMe(cmp.Or(j.UserNow, users[j.User])),
			Where: strings.TrimSpace(path.Base(j.Resource) + " " + j.Partition), Why: whySlurmJob(j), Refund: refund, UndoRefund: undo,
			Cost: j.Cost, Asset: j.Asset, AtMost: !ended, Submitted: cmp.Or(j.SubmitUnixNanos, j.StartUnixNanos), ended: ended,
			Size: sizeText(j.Cores*1000, j.MemoryMib, j.Gpus), Elapsed: elapsedText(j.StartUnixNanos, j.EndUnixNanos, j.State == "running"),
			BeforeDiscounts: j.BeforeDiscounts,
			CostText:        pricing.CostText(j),
		})
	}
	return rows
}

func (v *visit) unlessMe(principal string) string {
	if principal == v.Me.Principal {
		return ""
	}
	return principal
}

// maxExplainedJobs limits the waiting jobs in a list that get an explanation, because each needs an API call.
const maxExplainedJobs = 3

func (v *visit) queueRows(jobs []*pb.JobDescription) (rows []jobRow, _ error) {
	explained := 0
	for _, j := range jobs {
		row := jobRow{
			Name: cmp.Or(j.Task, j.Name, j.Id), Page: address("/jobs/" + j.Id), State: shownJobState(j), Project: j.Project, Title: v.titleOf(j.Project),
			User: v.unlessMe(cmp.Or(j.SubmitterNow, j.Submitter)), Where: strings.TrimPrefix(j.Queue, "/queue/"), Cost: j.Cost, Asset: j.Asset, Submitted: j.SubmittedUnixNanos, ended: j.State == "ended",
			Size: queueJobSize(j), Elapsed: queueJobElapsed(j),
		}
		if j.GetDiscardUnixNanos() != 0 {
			row.Why = "It cannot store its results."
		}
		if (j.State == "waiting" || j.State == "ready") && explained < maxExplainedJobs {
			explained++
			why, err := v.job.Why(v.Context(), &pb.WhyJobRequest{Id: j.Id})
			if err != nil && !isHidden(err) {
				return nil, err
			}
			row.Why = sentence(readableTimes(why.GetText()))
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// latestJobs returns the user's newest jobs of both kinds, with those that have not ended first.
func (v *visit) latestJobs() (rows []jobRow, notes []string, err error) {
	own, err := fetchOptionalList(v, "jobs_cursor", overviewRows, v.jobsOf(&pb.JobsRequest{}))
	if err != nil {
		return nil, nil, err
	}
	if rows, err = v.queueRows(own.Items); err != nil {
		return nil, nil, err
	}
	listing := &slurmListing{v: v, req: &pb.SlurmJobsRequest{}}
	inSlurm, _, err := listing.fetch("", overviewRows)
	if err != nil {
		return nil, nil, err
	}
	rows = append(rows, v.slurmRows(inSlurm)...)
	slices.SortStableFunc(rows, func(a, b jobRow) int {
		switch {
		case a.ended == b.ended:
			return cmp.Compare(b.Submitted, a.Submitted)
		case a.ended:
			return 1
		}
		return -1
	})
	return rows[:min(len(rows), overviewRows)], listing.notes, nil
}

// titleOf returns the title of a project, or its path if the user cannot see it.
func (v *visit) titleOf(project string) string {
	title, known := v.titles[project]
	if !known && project != "" {
		described, _ := v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: project})
		title = cmp.Or(described.GetTitle(), project)
		v.titles[project] = title
	}
	return title
}
