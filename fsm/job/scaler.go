package job

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// AnnounceScaler registers a scaler: a program that starts workers when a queue has waiting jobs. The
// broker can then choose the queue even while it has no workers.
var AnnounceScaler = command.Since(4, command.Essential(command.Routine(command.Define(&Commands, "job.announce_scaler", mayAnnounceScaler, announceScaler))))

// maxScalers limits the scalers of one queue.
const maxScalers = 64

type scaler struct {
	scalerKey
	// until is the log time at which its announcement expires.
	until int64
}

func (s *scaler) fields(f kv.Fields) kv.Fields { return f.Uint(&s.queue).Text(&s.name).Int(&s.until) }

type scalerKey struct {
	queue uint64
	name  string
}

// AppendKey implements kv.Key.
func (k scalerKey) AppendKey(b []byte) []byte {
	return kv.StringKey(k.name).AppendKey(kv.AppendUint64Key(b, k.queue))
}

var scalers = kv.NewTable(&Schema, "job/scaler", (*scaler).fields, func(s scaler) scalerKey { return s.scalerKey }, kv.Resident)

// scalersOf returns a queue's scalers, including those whose announcements have expired.
func scalersOf(r kv.Reader, q *queue) []scaler {
	return slices.Collect(scalers.Between(r, scalerKey{queue: q.number}, scalerKey{queue: q.number + 1}))
}

func (q *queue) hasScaler(r kv.Reader, now int64) bool {
	return slices.ContainsFunc(scalersOf(r, q), func(s scaler) bool { return s.until > now })
}

func (q *queue) forgetScalers(tx *command.Tx) {
	if tx.Format < 4 {
		return
	}
	for _, s := range scalersOf(tx, q) {
		scalers.Delete(tx.Tx, s.scalerKey)
	}
}

func mayAnnounceScaler(_ kv.Reader, req *pb.AnnounceScalerRequest) ([]command.Need, error) {
	p, err := parseQueue(req.Queue)
	return []command.Need{{Operation: command.Admin, Path: p}}, cmp.Or(
		err,
		checkRange("the length of the scaler's name", uint64(len(req.Name)), 1, maxHost),
		checkRange("the lease in seconds", req.LeaseSeconds, 0, day/second),
	)
}

// announceScaler adds or renews an announcement, or withdraws it if the lease is 0. It also deletes the
// queue's expired announcements.
func announceScaler(tx *command.Tx, req *pb.AnnounceScalerRequest) (*pb.AnnounceScalerResponse, error) {
	q, err := findQueue(tx, req.Queue)
	if err != nil {
		return nil, err
	}
	others := 0
	for _, s := range scalersOf(tx, &q) {
		if s.name == req.Name || s.until <= tx.Time {
			scalers.Delete(tx.Tx, s.scalerKey)
		} else {
			others++
		}
	}
	switch {
	case req.LeaseSeconds == 0:
	case others >= maxScalers:
		return nil, fault.Exhausted.New("cannot add a scaler: %s has reached the limit of %d scalers", q.path, maxScalers)
	default:
		scalers.Insert(tx.Tx, scaler{scalerKey{q.number, req.Name}, tx.Time + int64(req.LeaseSeconds)*second})
	}
	return &pb.AnnounceScalerResponse{Index: tx.Index}, nil
}
