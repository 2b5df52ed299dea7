package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/unit"
	jobfsm "acquired/fsm/job"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/jobspec"
)

// This file defines the form that runs a job again. With another time limit or memory it submits a new job, because a
// job's limits determine its reservation and its place in the queue.

var retryJob = action{
	title: "Run job {id} again", call: pb.Job_Retry_FullMethodName, button: "Retry job",
	intro: "Without a new limit, this reuses the job: its id stays, and the next run replaces its outcome and its output. " +
		"Either way, results go to the same folder, where they replace files of the same name.",
	inputs: []input{ofJob}, moreInputs: offerOtherLimits, facts: retryFacts, previewsFacts: true,
	prepare: retryTasks, send: sendRetry, forApproval: retryForApproval,
	done: "The job is queued again.", answer: retryJobAnswer, next: toJob, nextAfter: repeatingJobPage,
}

// offerOtherLimits returns the inputs for the limits, but only to the submitter. Anybody else would run another
// person's script with their own permissions.
func offerOtherLimits(v *visit) ([]input, error) {
	j, _ := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: v.FormValue("id")}) // retryFacts reports an error
	if !v.hasSubmitted(j) {
		return nil, nil
	}
	return []input{
		{as: "time", label: "New time limit", help: "Such as 90m, 12h, 1:30:00 or 2-00:00:00. With a new limit, a new job is submitted.", optional: true},
		{as: "memory", label: "New memory", help: "Such as 512 MiB or 8 GiB.", optional: true},
	}, nil
}

func (v *visit) hasSubmitted(j *pb.JobDescription) bool {
	return j.GetSpec() != nil && cmp.Or(j.SubmitterNow, j.Submitter) == v.Me.Principal
}

// typedLimits returns the limits of the submitted form.
func (v *visit) typedLimits() (limits jobspec.Limits, err error) {
	if text := strings.TrimSpace(v.PostFormValue("time")); text != "" {
		if limits.Seconds, err = parseTimeLimit(text); err != nil {
			return limits, aboutInput(err, "time")
		}
	}
	if text := strings.TrimSpace(v.PostFormValue("memory")); text != "" {
		if limits.MemoryMiB, err = parseMemory(text); err != nil {
			return limits, aboutInput(err, "memory")
		}
	}
	return limits, nil
}

// clockForm is a duration as clockText writes it, and daysForm one with days as Slurm writes it.
var (
	clockForm = lazyRegexp(`^(\d+):([0-5]\d):([0-5]\d)$`)
	daysForm  = lazyRegexp(`^(\d{1,4})-(\d\d?:[0-5]\d:[0-5]\d)$`)
)

func parseTimeLimit(text string) (seconds uint64, _ error) {
	const oneDay = 24 * time.Hour
	days, rest := 0, text
	if parts := daysForm().FindStringSubmatch(text); parts != nil {
		days, _ = strconv.Atoi(parts[1]) // it has at most four digits
		rest = parts[2]
	}
	limit, err := time.ParseDuration(clockForm().ReplaceAllString(rest, "${1}h${2}m${3}s"))
	limit += time.Duration(days) * oneDay
	if err != nil || limit <= 0 || limit%time.Second != 0 {
		return 0, fault.Invalid.New("%s is not a time limit such as 90m, 12h or 1:30:00", fault.Quote(text))
	}
	if longest := time.Duration(jobfsm.MaxTime); limit > longest {
		return 0, fault.Invalid.New("a time limit can be at most %d days", int(longest/oneDay))
	}
	return uint64(limit / time.Second), nil
}

// parseMemory rounds up to whole mebibytes.
func parseMemory(text string) (mebibytes uint64, _ error) {
	const mebibyte = 1 << 20
	if err := requireSizeUnit(unit.Bytes, text); err != nil {
		return 0, err
	}
	size, err := unit.Bytes.Parse(text)
	if err != nil {
		return 0, err
	}
	if size < mebibyte {
		return 0, fault.Invalid.New("%s is less than 1 MiB", fault.Quote(text))
	}
	return (size-1)/mebibyte + 1, nil
}

// repeatingSpec returns a new job that does what a retry of the job or task with an id would do.
func (v *visit) repeatingSpec(id string, limits jobspec.Limits) (*pb.JobSpec, error) {
	old, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: id})
	if err != nil {
		return nil, err
	}
	repeated := []*pb.JobDescription{old}
	if old.Tasks != nil {
		if repeated, err = v.tasksToRetry(old); err != nil {
			return nil, err
		}
	}
	var numbers []uint64
	for _, j := range repeated {
		if j.State != "ended" {
			return nil, fault.Conflict.New("job %s is %s, and has not ended", cmp.Or(j.Task, j.Id), j.State)
		}
		if array, task, isTask := strings.Cut(j.Task, ":"); isTask {
			number, err := strconv.ParseUint(task, 10, 64)
			if err != nil {
				return nil, err
			}
			id, numbers = array, append(numbers, number)
		}
	}
	if old.Task != "" {
		if old, err = v.job.Show(v.Context(), &pb.ShowJobRequest{Id: id}); err != nil {
			return nil, err
		}
	}
	if old.Spec == nil {
		return nil, fault.Denied.New("you may not read the script of job %s", id)
	}
	return jobspec.Repeat(old, numbers, limits), nil
}

// retryFacts adds the size and the cost of the next run, with the limits that have been typed so far.
func retryFacts(v *visit, vs values) ([]field, error) {
	facts, err := jobFacts(v, vs)
	if err != nil {
		return facts, err
	}
	// Submitting the form reports these errors.
	limits, _ := v.typedLimits()
	spec, _ := v.repeatingSpec(vs["id"], limits)
	if spec == nil {
		return facts, nil
	}
	spec.Name = "" // so that the quote does not find an earlier retry
	facts = append(facts, field{"Size", jobSize(spec.Size, spec.TimeLimitSeconds)})
	quote, err := v.job.Quote(v.Context(), &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{spec}})
	if err != nil {
		return append(facts, field{"Cost", "unknown: " + sentence(fault.Message(err))}), nil
	}
	return append(facts, field{"Cost", describeHeld(quote.Held)}), nil
}

func describeHeld(held []*pb.HeldForJobs) string {
	sums := make(map[string]*total)
	for _, one := range held {
		addTo(sums, one.Asset, one.Amount)
	}
	if len(sums) == 0 {
		return "nothing"
	}
	return "at most " + saySums(sums)
}

// sendRetry returns a SubmitJobsResponse if the form has new limits.
func sendRetry(v *visit, req proto.Message) (proto.Message, error) {
	limits, err := v.typedLimits()
	if err != nil {
		return nil, err
	}
	if limits == (jobspec.Limits{}) {
		return v.job.Retry(v.once(), req.(*pb.RetryJobsRequest))
	}
	id := v.PostFormValue("id")
	old, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: id})
	if err != nil {
		return nil, err
	}
	if !v.hasSubmitted(old) {
		return nil, fault.Denied.New("only the submitter of job %s can run it with other limits", id)
	}
	spec, err := v.repeatingSpec(id, limits)
	if err != nil {
		return nil, err
	}
	return v.job.Submit(v.once(), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
}

// retryForApproval refuses new limits, because an approved job would be the approver's.
func retryForApproval(v *visit, req proto.Message) (proto.Message, error) {
	limits, err := v.typedLimits()
	if err == nil && limits != (jobspec.Limits{}) {
		err = fault.Invalid.New("a request cannot change the time limit or the memory: leave both empty")
	}
	return req, err
}

func retryJobAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	if submitted, isNew := res.(*pb.SubmitJobsResponse); isNew {
		if submitted.Jobs[0].Existing {
			return "Nothing new was submitted: this job already repeats job " + vs["id"] + " with these limits.", nil
		}
		return "This new job repeats job " + vs["id"] + ", and costs " + describeHeld(submitted.Held) + ".", nil
	}
	j, _ := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: vs["id"]}) // the job's page reports an error
	if j.GetTasks() != nil {
		return "The tasks that did not succeed are queued again.", nil
	}
	return "", nil
}

func repeatingJobPage(res proto.Message) string {
	if submitted, isNew := res.(*pb.SubmitJobsResponse); isNew {
		return address("/jobs/" + submitted.Jobs[0].Id)
	}
	return ""
}

// retryTasks rewrites a request to retry a job array, so that it names the array's unsuccessful tasks instead.
func retryTasks(v *visit, m proto.Message) error {
	if _, err := v.typedLimits(); err != nil {
		return err
	}
	req := m.(*pb.RetryJobsRequest)
	j, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: req.Ids[0]})
	if err != nil || j.Tasks == nil {
		return err
	}
	tasks, err := v.tasksToRetry(j)
	req.Ids = nil
	for _, task := range tasks {
		req.Ids = append(req.Ids, task.Id)
	}
	return err
}

// tasksToRetry returns the unsuccessful tasks of an array, or the array itself if it never created a task.
func (v *visit) tasksToRetry(array *pb.JobDescription) (tasks []*pb.JobDescription, _ error) {
	if array.State == "ended" && array.StartedUnixNanos == 0 {
		first, err := v.job.List(v.Context(), &pb.JobsRequest{Array: array.Id, Limit: 1})
		if err != nil || len(first.Jobs) == 0 {
			return []*pb.JobDescription{array}, err
		}
	}
	want := unsuccessful(array.Tasks)
	if want == 0 || want > maxItems {
		return nil, fault.Conflict.New(`array %s has %d tasks to retry, but the console can retry only 1 to %d: "acquired job retry" has no limit`, array.Id, want, maxItems)
	}
	// These are all outcomes except "succeeded".
	for _, outcome := range jobOutcomes[1:] {
		found, err := fetchAll("tasks", v.jobsOf(&pb.JobsRequest{Array: array.Id, Outcome: outcome}))
		if err != nil {
			return nil, err
		}
		tasks = slices.Concat(tasks, found)
	}
	if uint64(len(tasks)) < want {
		return nil, fault.Conflict.New("some tasks of array %s were never created or are no longer kept: retry the others one by one, or submit the array again", array.Id)
	}
	return tasks, nil
}
