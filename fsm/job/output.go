package job

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Workers upload a running job's output in numbered parts. For an ordinary job, they do so only while a
// user follows the output, and the oldest parts are dropped to make room.
//
// An audit scan is a job in an audit queue, and its output is called its answers. All of its parts are
// kept, and every read is recorded in the audit log.
var (
	Follow = command.Since(3, command.Routine(command.Define(&Commands, "job.follow", mayNameJob[*pb.FollowJobRequest], follow)))
	Append = command.Since(3, command.Essential(command.Routine(command.Define(&Commands, "job.append", mayAppend, appendPart))))
	Output = command.DefineQuery(&Commands, "job.output", mayNameJob[*pb.JobOutputRequest], readOutput)
	// Answers is a command only because it writes an audit line.
	Answers = command.Since(3, command.AuditedRead(command.WhenRefused(command.Essential(command.Routine(command.Define(&Commands, "job.answers", mayNameJob[*pb.JobAnswersRequest], readAnswers))), noteRefusedRead)))
)

const (
	// MaxPart limits the bytes in one part.
	MaxPart = 64 << 10
	// MaxAnswers limits the total bytes of an audit scan's output. maxFollowedBytes limits the bytes kept for
	// an ordinary job.
	MaxAnswers       = 64 << 20
	maxFollowedBytes = 1 << 20
	pageBytes        = 256 << 10
	// MaxAnswerParts and maxFollowedParts are the corresponding limits on the number of parts.
	MaxAnswerParts   = 100_000
	maxFollowedParts = 256
	// followDuration is how long output is uploaded after a Follow command.
	followDuration = 120 * second
)

// output tracks the stored parts of one job's output.
type output struct {
	job command.ID
	// The stored parts have the numbers dropped+1 to parts, and bytes is their total size.
	dropped, parts, bytes uint64
	// run and end are the newest part's run number and end offset. They detect duplicate uploads.
	run           uint32
	end           uint64
	followedUntil int64
	// written is the size of the output of the last finished run.
	written uint64
}

func (o *output) fields(f kv.Fields) kv.Fields {
	return f.With(o.job.Fields).Uint(&o.dropped, &o.parts, &o.bytes, &o.end, &o.written).Uint32(&o.run).Int(&o.followedUntil)
}

// part is a chunk of output, at a byte offset in the output of one run.
type part struct {
	numberedKey // the job, and the part's number from 1
	run         uint32
	offset      uint64
	data        []byte
}

func (p *part) fields(f kv.Fields) kv.Fields {
	return f.With(p.job.Fields).Uint(&p.n, &p.offset).Uint32(&p.run).Bytes(&p.data)
}

var (
	outputs     = kv.NewTable(&Schema, "job/output", (*output).fields, func(o output) command.ID { return o.job }, 0)
	outputParts = kv.NewTable(&Schema, "job/output_part", (*part).fields, func(p part) numberedKey { return p.numberedKey }, 0)

	// runsToFollow indexes, by worker, the runs that have a new follower and have not uploaded output since.
	runsToFollow = kv.NewIndex(&Schema, runs, "job/run_to_follow", func(r run, add func(numberKey)) {
		if r.followed {
			add(numberKey(r.worker))
		}
	})
)

func outputOf(r kv.Reader, id command.ID) output {
	o, _ := outputs.Get(r, id)
	o.job = id
	return o
}

// mayNameJob only validates the job id in a request. The handler checks the caller's access to the job.
func mayNameJob[Req interface {
	proto.Message
	GetId() string
}](_ kv.Reader, req Req) ([]command.Need, error) {
	if _, err := parseJobRef(req.GetId()); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// jobForOutput returns a job whose output the caller may read.
func jobForOutput(r kv.Reader, caller *command.Caller, now int64, id string) (record, error) {
	j, _, access, err := visibleJobByRef(r, caller, now, id)
	switch {
	case err != nil:
		return j, err
	case !access.full:
		return j, fault.Denied.New("the output of job %s is visible only to its submitter and the admins of its queue or project", id).With("job", id)
	case j.isArray():
		return j, fault.Conflict.New("job %s is an array: name one of its tasks, as in %s:1", id, id).With("job", id)
	case mustQueue(r, j.queue).audit:
		return j, fault.Conflict.New("job %s is an audit scan: read its answers instead", id).With("job", id)
	}
	return j, nil
}

func follow(tx *command.Tx, req *pb.FollowJobRequest) (*pb.FollowJobResponse, error) {
	j, err := jobForOutput(tx, &tx.Caller, tx.Time, req.Id)
	if err != nil {
		return nil, err
	}
	o := outputOf(tx, j.id)
	if j.state != ended {
		if err := checkOutputRoom(tx, j.id); err != nil {
			return nil, err
		}
	}
	if r, ok := runs.Get(tx, j.id); ok && o.followedUntil <= tx.Time {
		r.followed = true
		runs.Put(tx.Tx, r)
	}
	o.followedUntil = tx.Time + followDuration
	outputs.Put(tx.Tx, o)
	return &pb.FollowJobResponse{Index: tx.Index}, nil
}

func mayAppend(_ kv.Reader, req *pb.AppendOutputRequest) ([]command.Need, error) {
	if err := checkLength("a part of the output", len(req.Data), MaxPart); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// appendPart stores a part of a run's output. The response tells the worker whether to keep uploading.
func appendPart(tx *command.Tx, req *pb.AppendOutputRequest) (*pb.AppendOutputResponse, error) {
	j, q, err := findRun(tx, req.Id, req.Token)
	if err != nil {
		return nil, err
	}
	if j.state == ended {
		return nil, fault.Conflict.New("job %s has ended", req.Id).With("job", req.Id)
	}
	if r, ok := runs.Get(tx, j.id); ok && r.followed {
		r.followed = false
		runs.Put(tx.Tx, r)
	}
	o, size := outputOf(tx, j.id), uint64(len(req.Data))
	res := &pb.AppendOutputResponse{Index: tx.Index, Followed: q.audit || o.followedUntil > tx.Time}
	if res.Followed && tx.Format >= personal.Format && orders.Ref(tx, j.id).submitter.wasErased(tx) {
		res.Followed = false
	}
	isDuplicate := o.run == j.runs && req.Offset < o.end
	switch {
	case size == 0, isDuplicate, !res.Followed:
		return res, nil
	case q.audit && (o.bytes+size > MaxAnswers || o.parts >= MaxAnswerParts):
		return nil, fault.Invalid.New("the answers of an audit scan are limited to %d bytes in %d parts", MaxAnswers, MaxAnswerParts)
	}
	if err := checkOutputRoom(tx, j.id); err != nil {
		if q.audit {
			return nil, err
		}
		// Stop the upload without failing the job. The follower gets the error from its next Follow command.
		res.Followed = false
		return res, nil
	}
	o.parts++
	o.bytes += size
	o.run = j.runs
	o.end = req.Offset + size
	outputParts.Insert(tx.Tx, part{numberedKey{j.id, o.parts}, j.runs, req.Offset, req.Data})
	for !q.audit && (o.bytes > maxFollowedBytes || o.parts-o.dropped > maxFollowedParts) {
		o.dropOldest(tx)
	}
	outputs.Put(tx.Tx, o)
	return res, nil
}

func (o *output) dropOldest(tx *command.Tx) {
	o.dropped++
	p, _ := outputParts.Get(tx, numberedKey{o.job, o.dropped})
	o.bytes -= uint64(len(p.data))
	outputParts.Delete(tx.Tx, p.numberedKey)
}

// forgetOutput deletes a batch of a job's parts, and reports whether none is left.
func forgetOutput(tx *command.Tx, id command.ID) bool {
	o, ok := outputs.Get(tx, id)
	if !ok {
		return true
	}
	for range min(o.parts-o.dropped, maxFollowedParts) {
		o.dropOldest(tx)
	}
	if o.dropped < o.parts {
		outputs.Put(tx.Tx, o)
		return false
	}
	outputs.Delete(tx.Tx, id)
	return true
}

// partsAfter returns a page of the parts whose numbers are greater than after.
func partsAfter(r kv.Reader, id command.ID, after uint64) (page []*pb.JobOutputPart) {
	o, bytes := outputOf(r, id), 0
	if after >= o.parts {
		return nil
	}
	for p := range outputParts.Between(r, numberedKey{id, max(after, o.dropped) + 1}, numberedKey{id, o.parts + 1}) {
		page = append(page, &pb.JobOutputPart{Number: p.n, Run: p.run, Offset: p.offset, Data: p.data})
		if bytes += len(p.data); bytes >= pageBytes || len(page) == command.MaxLines {
			break
		}
	}
	return page
}

func readOutput(v *command.ReadView, req *pb.JobOutputRequest) (*pb.JobOutputResponse, error) {
	j, err := jobForOutput(v, &v.Caller, v.Time, req.Id)
	if err != nil {
		return nil, err
	}
	return &pb.JobOutputResponse{Parts: partsAfter(v, j.id, req.After)}, nil
}

func readAnswers(tx *command.Tx, req *pb.JobAnswersRequest) (*pb.JobAnswersResponse, error) {
	j, o, _, err := visibleJobByRef(tx, &tx.Caller, tx.Time, req.Id)
	if err != nil {
		return nil, err
	}
	q := mustQueue(tx, j.queue)
	if !q.audit {
		return nil, fault.Conflict.New("job %s is not an audit scan", req.Id).With("job", req.Id)
	}
	// A scan's findings can show how to break in. Even its submitter therefore needs a current permission on
	// the queue: Read or Submit.
	needs := []command.Need{{Operation: command.Read, Path: q.path}}
	if o.submitter.isCaller(tx, &tx.Caller) {
		needs = append(needs, command.Need{Operation: command.Submit, Path: q.path})
	}
	if err := acl.Any(tx, &tx.Caller, tx.Time, needs...); err != nil {
		return nil, err
	}
	tx.Note(command.NoteOn("read the answers of audit scan "+j.id.String()+" in", string(q.path)))
	return &pb.JobAnswersResponse{Index: tx.Index, Parts: partsAfter(tx, j.id, req.After)}, nil
}

// noteRefusedRead records a refused read in the audit log, visible to readers of the scan's queue.
func noteRefusedRead(tx *command.Tx, req *pb.JobAnswersRequest, refusal *fault.Fault) *fault.Fault {
	note := &command.Note{What: "read the answers of audit scan " + fault.Quote(req.Id)}
	ref, _ := parseJobRef(req.Id)
	if o, ok := orders.Get(tx, ref.id); ok {
		note.Accounts = []path.Path{o.queue}
	}
	tx.Note(note)
	return refusal
}

// tokensToFollow returns the tokens of the runs whose output the worker should start uploading. It omits
// the tokens that the worker already knows.
func (w *worker) tokensToFollow(r kv.Reader, known []uint64) (tokens []uint64) {
	for followedRun := range runsToFollow.Scan(r, numberKey(w.number), nil, false) {
		if !slices.Contains(known, followedRun.token) {
			tokens = append(tokens, followedRun.token)
		}
	}
	return tokens
}
