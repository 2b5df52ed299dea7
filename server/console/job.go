package console

import (
	"cmp"
	"fmt"
	"strings"

	"al.essio.dev/pkg/shellescape"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
	"acquired/server/shared/textfile"
)

// jobPage is one job.
type jobPage struct {
	*pb.JobDescription
	// Why explains what the job is waiting for, or why it did not succeed.
	Command, Why string
	// Size is what one run asks for, and Elapsed how long the latest has taken.
	Size, Elapsed string
	Use           *jobUse
	Losses        losses
	jobStreams
	// Array and Number are set for a task.
	Array, Number string
	// Results is the folder that has the job's files, if it exists and the user may read it.
	Results *jobResults
	// Failed are the failed tasks of an array.
	Failed list[failedTask]
	// Unsuccessful counts the tasks of an array that can be retried.
	Unsuccessful uint64
	// Refundable reports that the job has cost something, and that the user is an administrator.
	Refundable bool
}

// HasExitStatus reports whether there is an exit status to show. There is none for an array, or for a job that ended
// before its command exited.
func (p jobPage) HasExitStatus() bool {
	return p.Tasks == nil && !endedBeforeRerun(p.JobDescription) && (p.Exit != 0 || p.Outcome == "succeeded")
}

// endedBeforeRerun reports whether a job has run, was queued again, and then was cancelled or expired in the queue.
func endedBeforeRerun(j *pb.JobDescription) bool {
	hasRun := j.Host != "" || j.Worker != ""
	return j.State == "ended" && j.StartedUnixNanos == 0 && hasRun
}

// RunMark follows the facts about a run if the job was queued for another one.
func (p jobPage) RunMark() string {
	if p.Tasks == nil && (p.State == "waiting" || p.State == "ready" || endedBeforeRerun(p.JobDescription)) {
		return " (earlier run)"
	}
	return ""
}

// ShownState is the word beside the job's name.
func (p jobPage) ShownState() string { return shownJobState(p.JobDescription) }

// shownJobState returns the job's outcome or state. A job that cannot store its results is shown as "stuck", so that it
// does not look healthy.
func shownJobState(j *pb.JobDescription) string {
	if j.GetDiscardUnixNanos() != 0 {
		return "stuck"
	}
	return cmp.Or(j.GetOutcome(), jobStateWord(j.GetState()))
}

// jobStateWord returns a state of the API as pages call it.
func jobStateWord(state string) string {
	if state == "ready" {
		return "queued"
	}
	return state
}

type failedTask struct {
	ID, Number, Host, Why string
}

// maxTaskFetches bounds the search for the failed tasks of one page: the API examines up to 10,000 in each call.
const maxTaskFetches = 10

func jobSize(size *pb.JobSize, limit uint64) string {
	text := "cores: " + coresText(size.CoreThousandths)
	if size.MemoryMib > 0 {
		text += ", memory: " + textfile.FormatSize(size.MemoryMib<<20)
	}
	if size.Gpus > 0 {
		text += fmt.Sprint(", GPUs: ", size.Gpus)
	}
	return text + ", time limit: " + clockText(limit)
}

func job(v *visit) error {
	one, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: v.PathValue("id")})
	if err != nil {
		return err
	}
	statement.RoundForDisplay(v.Context(), v.ledger, one)
	page := jobPage{JobDescription: one, Command: shellescape.QuoteCommand(one.GetSpec().GetCommand()), Unsuccessful: unsuccessful(one.Tasks)}
	page.Array, page.Number, _ = strings.Cut(one.Task, ":")
	if one.Size != nil {
		page.Size = jobSize(one.Size, one.TimeLimitSeconds)
	}
	page.Elapsed = queueJobElapsed(one)
	page.Use = useOf(one)
	page.Losses = lossesOf(one)
	if page.jobStreams, err = v.streamsOf(one); err != nil {
		return err
	}
	if one.Tasks != nil {
		if page.Losses, err = v.firstTaskLosses(one); err != nil {
			return err
		}
	}
	if one.Outcome != "succeeded" {
		page.Why, err = v.whyJob(one.Id)
		if err != nil {
			return err
		}
	}
	if one.Tasks.GetFailed() > 0 {
		page.Failed, err = scanList(v, "cursor", rows, maxTaskFetches, v.failedTasks(one.Id))
		if err != nil {
			return err
		}
	}
	if page.Results, err = v.resultsOf(one, page.Number); err != nil {
		return err
	}
	who, err := v.audience()
	if err != nil {
		return err
	}
	page.Refundable = who.Administers && one.State == "ended" && one.Asset != "" && !isZero(one.Cost)
	name := cmp.Or(one.Task, one.Id)
	return v.show("job", "Job "+name, "acquired job show "+name, page)
}

// jobPageIfVisible returns the address of a job's page, or "" if the job is no longer kept or the user may not see it.
func (v *visit) jobPageIfVisible(id string) string {
	if id == "" {
		return ""
	}
	if _, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: id}); isHidden(err) {
		return ""
	}
	return address("/jobs/" + id)
}

// whyJob returns the explanation of a job's state, or "" if the user may not see it.
func (v *visit) whyJob(id string) (string, error) {
	why, err := v.job.Why(v.Context(), &pb.WhyJobRequest{Id: id})
	if isHidden(err) {
		return "", nil
	}
	return why.GetText(), err
}

func (v *visit) failedTasks(array string) fetchFunc[failedTask] {
	return func(cursor string, limit uint32) (failed []failedTask, _ string, _ error) {
		res, err := v.job.List(v.Context(), &pb.JobsRequest{Array: array, Outcome: "failed", Cursor: cursor, Limit: limit})
		if err != nil {
			return nil, "", err
		}
		for _, task := range res.Jobs {
			why, err := v.whyJob(task.Id)
			if err != nil {
				return nil, "", err
			}
			failed = append(failed, failedTask{task.Id, strings.TrimPrefix(task.Task, array+":"), task.Host, why})
		}
		return failed, res.Cursor, nil
	}
}
