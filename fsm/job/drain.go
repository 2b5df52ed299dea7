package job

import (
	"cmp"
	"slices"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Drain stops a queue from starting jobs on a host, or lets it start them again.
var Drain = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "job.drain", mayDrain, drainHost)),
	func(req *pb.DrainHostRequest) *command.Note {
		if req.Resume {
			return command.NoteOn("resume host "+fault.Quote(req.Host)+" in", req.Queue)
		}
		return command.NoteOn("drain host "+fault.Quote(req.Host)+" in", req.Queue)
	}))

const (
	// MaxDrained is how many hosts of one queue can be drained.
	MaxDrained = 10_000
	maxHost    = 255
)

// drain takes a host out of a queue, for example for maintenance. It is keyed by host name rather than by
// worker, so that it survives a restart of the machine.
type drain struct {
	drainKey
	// at is the log time from which the host should be idle. A job starts there only if its time limit ends by
	// then. Jobs that are already running are not stopped.
	at int64
}

func (d *drain) fields(f kv.Fields) kv.Fields { return f.Uint(&d.queue).Text(&d.host).Int(&d.at) }

type drainKey struct {
	queue uint64
	host  string
}

// AppendKey implements kv.Key.
func (k drainKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.host).AppendKey(kv.AppendUint64Key(b, k.queue))
}

var drains = kv.NewTable(&Schema, "job/drain", (*drain).fields, func(d drain) drainKey { return d.drainKey }, kv.Resident)

func checkHost(host string) error {
	for _, c := range []byte(host) {
		if c <= ' ' || c > '~' {
			return fault.Invalid.New("host name %s: use printable ASCII without spaces", fault.Quote(host))
		}
	}
	return checkLength("the host name", len(host), maxHost)
}

// hostName returns the worker's host name, or the worker's number if it joined without a host name.
func (w *worker) hostName() string { return cmp.Or(w.host, strconv.FormatUint(w.number, 10)) }

// drainedAt returns the time from which the worker's host is drained in the queue, or 0 if it has no
// drain.
func (w *worker) drainedAt(r kv.Reader, q *queue) int64 {
	d, _ := drains.Get(r, drainKey{q.number, w.hostName()})
	return d.at
}

// deadlineIn returns the time by which the worker's runs from the queue must end: the earlier of its drain
// time and its planned shutdown. It returns 0 if the worker has neither.
func (w *worker) deadlineIn(r kv.Reader, q *queue) int64 {
	drained := w.drainedAt(r, q)
	if drained == 0 || w.until != 0 && w.until < drained {
		return w.until
	}
	return drained
}

// endsBy reports whether a run that begins at start reaches its time limit by the deadline. A deadline of
// 0 means no deadline.
func (o *order) endsBy(start, deadline int64) bool {
	return deadline == 0 || start+int64(o.limitMillis)*1e6 <= deadline
}

func drainsOf(r kv.Reader, q *queue) []drain {
	return slices.Collect(drains.Between(r, drainKey{queue: q.number}, drainKey{queue: q.number + 1}))
}

func mayDrain(_ kv.Reader, req *pb.DrainHostRequest) ([]command.Need, error) {
	p, err := parseQueue(req.Queue)
	switch {
	case err != nil:
		return nil, err
	case req.Host == "":
		return nil, fault.Invalid.New("the host name is missing")
	case req.AtUnixNanos < 0 || req.Resume && req.AtUnixNanos != 0:
		return nil, fault.Invalid.New("a drain time must be after 1970, and cannot be combined with resume")
	}
	return []command.Need{{Operation: command.Admin, Path: p}}, checkHost(req.Host)
}

func drainHost(tx *command.Tx, req *pb.DrainHostRequest) (*pb.DrainHostResponse, error) {
	q, err := findQueue(tx, req.Queue)
	if err != nil {
		return nil, err
	}
	res, key := &pb.DrainHostResponse{Index: tx.Index}, drainKey{q.number, req.Host}
	for w := range workersByQueue.Scan(tx, q.path, nil, false) {
		if w.hostName() == req.Host {
			res.Workers++
			res.Running += uint32(len(w.runs(tx)))
		}
	}
	switch _, drained := drains.Get(tx, key); {
	case !drained && res.Workers == 0:
		return nil, fault.NotFound.New("%s has no worker on host %s", q.path, fault.Quote(req.Host)).With("path", string(q.path))
	case req.Resume:
		drains.Delete(tx.Tx, key)
	case !drained && len(drainsOf(tx, &q)) >= MaxDrained:
		return nil, fault.Exhausted.New("cannot drain another host: %s has reached the limit of %d drained hosts; resume those that are gone", q.path, MaxDrained)
	default:
		drains.Put(tx.Tx, drain{key, cmp.Or(req.AtUnixNanos, tx.Time)})
	}
	return res, nil
}
