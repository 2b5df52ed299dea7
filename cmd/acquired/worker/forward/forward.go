// Package forward runs the jobs of a local queue at a partner cluster, and compares both sets of books.
//
// It keeps no state of its own. A job's name at the partner follows from the local job, so it is
// found again after any failure. The local job's result has the partner's
// receipt, and says how many attempts have been paid.
package forward

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"acquired/client"
	"acquired/client/work"
	"acquired/cmd/acquired/slurm/sbatch"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/jobspec"
)

// The tags of a job at the partner: the local queue, and the local job.
const queueTag, jobTag = "forwarded-from", "forwarded-job"

// namePrefix begins the names of jobs at the partner.
const namePrefix = "forwarded-"

const tooLate = "it did not start by --start-by"

const firstPoll, lastPoll = 100 * time.Millisecond, 5 * time.Second

// Forwarder connects a queue of the local cluster to one of the partner.
type Forwarder struct {
	Local, Partner *client.Client
	// Queue, Payer and Project are the partner's.
	Queue, Payer, Project string
	// MaxPrice is the most that a job may cost there for a core-hour, as a decimal amount. Empty is no limit.
	MaxPrice string

	once   sync.Once
	shared *shared
}

// shared is the state that the concurrent runs of a forwarder share.
type shared struct {
	// turn is a lock for the runs that wait for funds, so that only one at a time asks the partner.
	turn chan struct{}
	// ended gets a value when a job at the partner has released its reservation.
	ended chan struct{}
	// attended has the names of the partner's jobs that a call of Run is handling.
	attended sync.Map
}

func (f *Forwarder) state() *shared {
	f.once.Do(func() { f.shared = &shared{turn: make(chan struct{}, 1), ended: make(chan struct{}, 1)} })
	return f.shared
}

// result is stored as the result of the local job.
type result struct {
	// Attempt counts the runs that the partner has ended and the local cluster has been told of.
	Attempt    int    `json:"attempt"`
	PartnerJob string `json:"partner_job,omitempty"`
	// Receipt is the partner's signed receipt for the last attempt, if that attempt cost anything.
	Receipt string `json:"receipt,omitempty"`
}

func resultOf(j *pb.JobDescription) (r result) {
	_ = json.Unmarshal(j.Result, &r) // without one, no attempt has ended
	return r
}

// retry repeats a call while its cluster is unavailable.
func retry[Req, Res any](ctx context.Context, call func(context.Context, Req, ...grpc.CallOption) (Res, error), req Req) (Res, error) {
	for {
		res, err := call(ctx, req)
		if !errors.Is(err, fault.Unavailable) || !sleep(ctx, time.Second) {
			return res, err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Healthy reports whether the partner would take a job.
func (f *Forwarder) Healthy(ctx context.Context) error {
	_, err := f.Partner.Job.Quote(ctx, &pb.QuoteJobsRequest{Jobs: []*pb.JobSpec{{Queue: f.Queue, Payer: f.Payer, Project: f.Project}}})
	if err != nil {
		return fmt.Errorf("partner: %w", err)
	}
	return nil
}

// Identify waits for the partner, and returns the value for work.Worker.Partner. The value is a hash of the partner's
// first document key, which a cluster keeps for ever, and of the login, because job names belong to a login.
func (f *Forwarder) Identify(ctx context.Context) (string, error) {
	me, err := retry(ctx, f.Partner.Identity.Whoami, &pb.WhoamiRequest{})
	for err == nil {
		var found *pb.DocumentKeysResponse
		found, err = retry(ctx, f.Partner.Ledger.DocumentKeys, &pb.DocumentKeysRequest{})
		if len(found.GetKeys()) > 0 {
			all := slices.Concat(found.Revoked, found.Keys)
			first := slices.MinFunc(all, func(a, b *pb.DocumentKey) int { return cmp.Compare(a.CreatedUnixNanos, b.CreatedUnixNanos) })
			return fmt.Sprintf("%.16x", sha256.Sum256([]byte(first.Verifier+" "+me.Principal))), nil
		}
		if err == nil && !sleep(ctx, time.Second) { // a new cluster has yet to create it
			err = ctx.Err()
		}
	}
	return "", fmt.Errorf("partner: %w", err)
}

// Run runs a task at the partner. forwarderCtx ends when the forwarder stops, and taskCtx when the task is stopped. The
// partner's job outlasts a forwarder that stops, and is cancelled only with the local job.
func (f *Forwarder) Run(forwarderCtx, taskCtx context.Context, t *work.Task) error {
	// callCtx is for calls to both clusters. It survives a cancellation of the job, because the job still has to be
	// found at the partner, stopped and paid. It ends if the task is stopped for any other reason.
	callCtx, cancelCalls := context.WithCancel(forwarderCtx)
	defer cancelCalls()
	abandoned := func() bool { return taskCtx.Err() != nil && context.Cause(taskCtx) != work.ErrCancelled }
	stopWatching := context.AfterFunc(taskCtx, func() {
		if abandoned() {
			cancelCalls()
		}
	})
	defer stopWatching()
	err := f.run(callCtx, taskCtx, t)
	if _, finished := errors.AsType[*work.Failure](err); err == nil || finished {
		return err
	}
	if callCtx.Err() != nil || abandoned() {
		return work.ErrEnding
	}
	return &work.WorkerError{Err: err}
}

// run submits the job to the partner unless it is already there, waits for it to end, and copies its result into t.
func (f *Forwarder) run(callCtx, taskCtx context.Context, t *work.Task) error {
	local, err := retry(callCtx, f.Local.Job.Show, &pb.ShowJobRequest{Id: t.Id})
	if err != nil {
		return err
	}
	if local.Spec == nil { // the run was taken back meanwhile
		return work.ErrLost
	}
	r := result{Attempt: resultOf(local).Attempt + 1}
	t.Took = time.Nanosecond // until the partner says how long it ran
	if len(t.Inputs) > 0 || t.Results != nil || t.ImageFile != nil {
		t.Result, t.Tail = local.Result, "a job with files in drives cannot be forwarded: the partner cannot reach them"
		return &work.Failure{Status: 1, Refused: true}
	}
	spec := f.specFor(t, local, r.Attempt)
	deadline := startBy(local, r.Attempt)
	f.state().attended.Store(spec.Name, t)
	defer f.state().attended.CompareAndDelete(spec.Name, t)
	earlier, err := f.find(callCtx, spec.Name)
	if err != nil {
		return fmt.Errorf("partner: %w", err)
	}
	r.PartnerJob = earlier.GetId()
	if earlier == nil {
		r.PartnerJob, err = f.submit(callCtx, taskCtx, spec, deadline)
	}
	refused, isRefused := errors.AsType[refusal](err)
	switch {
	case isRefused:
		t.Result, t.Tail = local.Result, "the job was not forwarded: "+refused.Error()
		return &work.Failure{Status: 1, Refused: true}
	case errors.Is(err, fault.Invalid), errors.Is(err, fault.Insufficient):
		t.Result, t.Tail = local.Result, "the partner refused the job: "+err.Error()
		return &work.Failure{Status: 1, Refused: true}
	case err != nil:
		return fmt.Errorf("partner: %w", err)
	}
	remote, err := f.await(callCtx, taskCtx, r.PartnerJob, deadline)
	if err == nil {
		// Wake a run that waits for funds, because the ended job has released its reservation.
		select {
		case f.state().ended <- struct{}{}:
		default:
		}
		r.Receipt, err = f.receipt(callCtx, remote)
	}
	if err != nil {
		return fmt.Errorf("partner: %w", err)
	}
	if t.Result, err = json.Marshal(r); err != nil {
		return err
	}
	t.Took += time.Duration(remote.Milliseconds) * time.Millisecond
	t.Output, t.Tail = remote.Output, remote.Tail
	t.Report = remote.Report
	if earlier.GetOutcome() == "cancelled" && remote.Reason != tooLate && !t.FailWhenLost {
		// The partner's job was cancelled together with the local job, which has since been retried.
		return &work.Failure{Status: 1, Again: true, After: time.Second}
	}
	return failureOf(t, remote)
}

func (f *Forwarder) specFor(t *work.Task, local *pb.JobDescription, attempt int) *pb.JobSpec {
	environment := slices.Clone(t.Environment)
	if t.Array != "" {
		environment = append(environment, &pb.Metadatum{Key: "ACQUIRED_TASK", Value: strconv.FormatUint(t.Task, 10)},
			&pb.Metadatum{Key: "ACQUIRED_ARRAY", Value: t.Array})
	}
	if t.ArrayNumber != 0 {
		environment = append(environment, &pb.Metadatum{Key: sbatch.ArrayNumberVariable, Value: strconv.FormatUint(uint64(t.ArrayNumber), 10)})
	}
	tags := []*pb.Metadatum{{Key: queueTag, Value: tagValue(t.Queue)}, {Key: jobTag, Value: t.Id}}
	if jobspec.HasDirectives(t.Script) {
		tags = append(tags, jobspec.SubmissionOf(local.Spec).Tags()...)
	}
	return &pb.JobSpec{
		Queue: f.Queue, Payer: f.Payer, Project: f.Project,
		// The time of submission tells apart the jobs of two clusters, and of a restored one.
		Name: fmt.Sprintf("%s%d-%s-%d", namePrefix, local.SubmittedUnixNanos, t.Id, attempt),
		Tags: tags,
		// The local cluster decides whether to try again.
		Tries: 1, FailWhenLost: t.FailWhenLost, Size: t.Size, TimeLimitSeconds: t.TimeLimitSeconds, Levels: t.Levels,
		Command: t.Command, Environment: environment, Payload: t.Payload, Script: t.Script, Directory: t.Directory, Image: t.Image,
		DiscardFiles: t.DiscardFiles,
	}
}

// tagValue returns as much of the end of a queue's path as fits in a tag.
func tagValue(queue string) string { return queue[max(0, len(queue)-128):] }

// startBy returns when the partner must have started a job, or 0. As in the local cluster, the
// submitter's deadline applies neither to later runs nor to a retry after it has passed.
func startBy(local *pb.JobDescription, attempt int) int64 {
	if attempt > 1 || local.StartedUnixNanos > local.Spec.StartByUnixNanos {
		return 0
	}
	return local.Spec.StartByUnixNanos
}

// await returns the partner's job once it has ended. It cancels that job if the task is cancelled, or
// if it has not started by the deadline.
func (f *Forwarder) await(callCtx, taskCtx context.Context, id string, deadline int64) (*pb.JobDescription, error) {
	stop := taskCtx.Done()
	var cancelled, late bool
	for pause := firstPoll; ; pause = min(2*pause, lastPoll) {
		j, err := retry(callCtx, f.Partner.Job.Show, &pb.ShowJobRequest{Id: id})
		if err != nil {
			return nil, err
		}
		if !late && deadline != 0 && j.StartedUnixNanos == 0 && j.Host == "" {
			late = time.Now().UnixNano() > deadline
		}
		if j.State == "ended" {
			if late && j.Outcome == "cancelled" {
				j.Reason = tooLate
			}
			return j, nil
		}
		if !cancelled && (late || context.Cause(taskCtx) == work.ErrCancelled) {
			if _, err := retry(callCtx, f.cancelAtPartner, &pb.CancelJobsRequest{Ids: []string{id}}); err != nil {
				return nil, err
			}
			cancelled, pause = true, firstPoll
		}
		select {
		case <-time.After(pause):
		case <-callCtx.Done():
			return nil, callCtx.Err()
		case <-stop:
			stop = nil // wake up only once, because a closed channel is always ready
		}
	}
}

// receipt returns the signed receipt of a job at the partner, or "" if nothing was paid.
func (f *Forwarder) receipt(ctx context.Context, j *pb.JobDescription) (string, error) {
	if j.Payer == "" {
		return "", nil
	}
	issued, err := retry(ctx, f.Partner.Job.Receipt, &pb.JobReceiptRequest{Id: j.Id})
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && refusal.Kind == fault.Conflict && refusal.Details["job"] == "" {
		return "", nil // the ledger has no payment: it cost less than a cent
	}
	if err != nil {
		return "", err
	}
	document, err := retry(ctx, f.Partner.Ledger.Document, &pb.DocumentRequest{Id: issued.Document})
	return document.GetNote(), err
}

// failureOf returns how the local run ended. A job that the partner did not run counts as refused, and is free.
func failureOf(t *work.Task, remote *pb.JobDescription) error {
	switch {
	case remote.Outcome == "succeeded":
		return nil
	case remote.Reason == "timeout":
		return &work.Failure{Status: work.StatusTime, Final: true}
	case remote.Reason == "exit":
		return &work.Failure{Status: remote.Exit}
	}
	t.Tail = strings.TrimPrefix(fmt.Sprintf("%s\nthe partner's job %s ended: %s (%s)\n", t.Tail, remote.Id, remote.Outcome, remote.Reason), "\n")
	// The partner's job has one try, so with a directory it does not outlast its worker. The local job has asked to.
	if remote.Reason == "lost" && t.Directory != "" && !t.FailWhenLost {
		return &work.Failure{Status: 1, NotStarted: true} // free, like any lost run
	}
	return &work.Failure{Status: 1, Final: true, Refused: remote.Milliseconds == 0 && remote.Exit == 0}
}

// cancelAtPartner cancels jobs whose local job is cancelled or has ended, so that nobody waits for their results. It
// confirms their loss only when asked, because a partner of the last release does not know that field.
func (f *Forwarder) cancelAtPartner(ctx context.Context, req *pb.CancelJobsRequest, options ...grpc.CallOption) (*pb.CancelJobsResponse, error) {
	res, err := f.Partner.Job.Cancel(ctx, req, options...)
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && refusal.Details["reason"] == "discards-results" {
		return f.Partner.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: req.Ids, DiscardResults: true}, options...)
	}
	return res, err
}
