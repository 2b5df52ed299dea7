package job

import (
	"slices"
	"strconv"

	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// Idle workers long-poll a node for work. This file decides which of those workers to wake, either to take a job,
// to stop a run, or to upload the output that a user is following.

// Wait reports whether a worker has a job to take, a run to stop, or output to send. The query itself
// returns at once. The server turns it into a long poll, with Call.
var Wait = command.DefineQuery(&Commands, "job.wait", mayWait, wait)

// MaxWait is the longest wait that a worker can request, in seconds.
const MaxWait = 240

func mayWait(_ kv.Reader, req *pb.WaitForJobsRequest) ([]command.Need, error) {
	if _, err := parseSize(req.Free); err != nil {
		return nil, err
	}
	if err := checkRange("the number of seconds", uint64(req.Seconds), 0, MaxWait); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

func wait(v *command.ReadView, req *pb.WaitForJobsRequest) (*pb.WaitForJobsResponse, error) {
	if _, err := findWorker(v, &v.Caller, req.Worker); err != nil {
		return nil, err
	}
	if answer := Call(v, []Guest{{Request: req}})[0]; answer != nil {
		return answer, nil
	}
	return &pb.WaitForJobsResponse{}, nil
}

// A Guest is a worker that is long-polling a node for work.
type Guest struct {
	Request *pb.WaitForJobsRequest
	// Called is set if the worker was already woken for a job, and has not come back yet.
	Called bool
}

// Calm reports whether all workers can keep waiting: no job is ready, and no run needs to be stopped or
// followed.
func Calm(r kv.Reader) bool {
	return loadCounters(r).classes == 0 && runsToStop.Empty(r) && runsToFollow.Empty(r)
}

// Call decides which waiting workers to wake. It serves the guests in order, so those that have waited
// longest should come first. It returns a response for each worker to wake, and nil for the others. It
// wakes at most one worker per ready job, to avoid a thundering herd.
func Call(v *command.ReadView, guests []Guest) (answers []*pb.WaitForJobsResponse) {
	answers = make([]*pb.WaitForJobsResponse, len(guests))
	if Calm(v) {
		return answers
	}
	unassigned := unassignedJobs{
		v:         v,
		queues:    make(map[path.Path]*queue),
		jobs:      make(map[path.Path]uint64),
		fitting:   make(map[string]uint64),
		maxNeeded: uint64(len(guests)),
	}
	for i, g := range guests {
		w := workers.Ref(v, numberKey(g.Request.Worker))
		if w == nil {
			answers[i] = &pb.WaitForJobsResponse{} // the worker polls again, and learns that its lease has expired
			continue
		}
		if stop := w.tokensToStop(v, g.Request.Stopping); len(stop) > 0 && !g.Called {
			answers[i] = &pb.WaitForJobsResponse{Stop: stop}
			continue
		}
		if g.Request.Streams && !g.Called {
			if follow := w.tokensToFollow(v, g.Request.Following); len(follow) > 0 {
				answers[i] = &pb.WaitForJobsResponse{Follow: follow}
				continue
			}
		}
		free, _ := parseSize(g.Request.Free)
		if (free == size{}) || w.fault != "" || !unassigned.take(w, free) || g.Called {
			continue
		}
		answers[i] = &pb.WaitForJobsResponse{Ready: true}
	}
	return answers
}

// unassignedJobs counts the ready jobs for which no worker has been woken yet.
type unassignedJobs struct {
	v      *command.ReadView
	queues map[path.Path]*queue
	// jobs counts the unassigned jobs by queue. fitting counts them by the kind of worker that can run them.
	// Counting stops at maxNeeded, the number of waiting workers.
	jobs      map[path.Path]uint64
	fitting   map[string]uint64
	maxNeeded uint64
}

// take reports whether a job is left for the worker, and if so subtracts it from the counts.
func (u *unassignedJobs) take(w *worker, free size) bool {
	for _, p := range w.queues {
		if _, known := u.jobs[p]; !known {
			q, _ := queuesByPath.Find(u.v, p)
			u.queues[p], u.jobs[p] = &q, q.jobs[ready]
		}
		if u.jobs[p] == 0 {
			continue
		}
		// Workers that can run the same jobs have the same kind, and share one search.
		offer := requirements{size: free, levels: w.certifiedLevels(u.v, u.v.Time)}
		kind := string(kv.AppendString(kv.Append(nil, offer.fields), p))
		if w.host == "" {
			kind += "old" // a worker without a host name is from before format 3, and cannot run all jobs
		}
		if w.forwards {
			kind += string(kv.AppendString([]byte("forwards"), w.partner))
		}
		if w.promised != (command.ID{}) || w.deadlineIn(u.v, u.queues[p]) != 0 {
			kind += strconv.FormatUint(w.number, 10) // a worker with a deadline needs its own search
		}
		if _, known := u.fitting[kind]; !known {
			u.fitting[kind] = u.count(w, free, p)
		}
		if u.fitting[kind] > 0 {
			u.fitting[kind]--
			u.jobs[p]--
			return true
		}
	}
	return false
}

// count returns the number of jobs in a queue that the worker could start.
func (u *unassignedJobs) count(w *worker, free size, p path.Path) (n uint64) {
	// Apply the work limits of Take, or the worker would be woken repeatedly for a job that Take cannot find.
	search := newChooser(u.v.CountingWork(), u.v.Time, w, free)
	q := u.queues[p]
	var forecast claim.Forecast
	for next := range search.candidates(q) {
		n += search.addToForecast(&forecast, q, &next.submitterQueue, &next.class)
		if n >= u.maxNeeded {
			break
		}
	}
	return n
}

// tokensToStop returns the tokens of the worker's cancelled runs. It omits the tokens that the worker
// already knows.
func (w *worker) tokensToStop(r kv.Reader, known []uint64) (tokens []uint64) {
	if runsToStop.Empty(r) {
		return nil
	}
	for activeRun := range runsByWorker.Scan(r, numberKey(w.number), nil, false) {
		if activeRun.stopping && !slices.Contains(known, activeRun.token) {
			tokens = append(tokens, activeRun.token)
		}
	}
	return tokens
}
