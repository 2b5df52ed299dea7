package request

import (
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
)

// This file defines how a request for approval is stored. The asker is the user who made the request, and the
// decider is the user who approved or denied it. A closed request is retired after closedRetention: it is then
// archived or deleted (see record.go).

// Commands of the package.
var Commands command.Set

// The commands and queries of the package.
var (
	Make     = command.Since(2, command.WhenRefused(command.Define(&Commands, "request.make", mayMake, ask), makeRefused))
	Approve  = command.Since(2, command.Audited(command.WhenRefused(command.Define(&Commands, "request.approve", command.Public, approve), keepRefusal), noteApprove))
	Deny     = command.Since(2, command.WhenRefused(command.Essential(command.Define(&Commands, "request.deny", mayDeny, deny)), denyRefused))
	Withdraw = command.Since(2, command.Essential(command.Define(&Commands, "request.withdraw", command.Public, withdraw)))

	Describe = command.DefineQuery(&Commands, "request.describe", command.Public, describe)
	Requests = command.DefineQuery(&Commands, "request.requests", mayList, list)
)

// Limits of requests.
const (
	// MaxMessage limits the size of the requested command, in bytes.
	MaxMessage = 64 << 10
	// MaxReason limits a reason, in bytes. From format 4, the asker's reason is limited by maxJustification
	// instead.
	MaxReason        = 1024
	maxJustification = 8192
	// MaxOpen is the default limit on one principal's open requests. MaxRequests limits all requests outside the
	// archive, whether open or closed.
	MaxOpen     = 100
	MaxRequests = 100_000
	// MaxKept limits one principal's requests outside the archive. A new request displaces the principal's oldest
	// closed request, so that one user cannot use up MaxRequests.
	MaxKept = 1000

	day = 24 * 3600 * 1_000_000_000
	// A request stays open for defaultOpenTime, unless the asker chooses another time of up to maxOpenTime. It is
	// retired closedRetention after it was closed.
	defaultOpenTime = 30 * day
	maxOpenTime     = 366 * day
	closedRetention = 90 * day
)

// Schema lists the tables of the package.
var Schema kv.Schema

// state is a request's stage in its life cycle. The numbers are stored: never change one.
type state uint64

const (
	open state = iota
	approved
	denied
	withdrawn
	expired
	revoked
)

var stateNames = [...]string{"open", "approved", "denied", "withdrawn", "expired", "revoked"}

// request is a command that somebody asked for.
type request struct {
	number uint64
	state  state
	asker  tree.Ref
	// kind is the protobuf type name of the command, and message is its encoding.
	kind    string
	message []byte
	reason  string
	asked   int64
	// until is the log time at which an open request expires, or a closed request is retired.
	until   int64
	decider tree.Ref
	answer  string

	// Since format 3: who vouched for the asker, and what the command referred to.
	vouchers []tree.Ref
	targets  targets

	// Since format 4. twin is the number of the asker's earlier open request with the same command, or 0.
	twin     uint64
	comments []comment
	// amendment is what the approver changed.
	amendment amendment

	// Since format 5, retire sets these when it archives the request. project caches the result of findProject.
	project  tree.Ref
	archived bool
	// renewal is what an approved renewal granted, because its defaults change with the allocation.
	renewal amendment

	// Since format 6: the ids that the approved command returned.
	resultIDs []string

	// Since format 11: the file or folder that the command destroys or shares.
	file drive.Target
}

func (r *request) fields(f kv.Fields) kv.Fields {
	f = r.asker.Fields(f.Uint(&r.number, (*uint64)(&r.state))).Text(&r.kind).Bytes(&r.message)
	f = f.Text(&r.reason).Int(&r.asked, &r.until).Path(&r.decider.Path).Text(&r.answer)
	fitsFormat10 := r.file == drive.Target{}
	fitsFormat5 := len(r.resultIDs) == 0 && fitsFormat10
	fitsFormat4 := !r.archived && r.renewal == amendment{} && fitsFormat5
	if f.End(r.decider.NodeID == 0 && r.targets.index == 0 && fitsFormat4) {
		return f
	}
	f = kv.List(f.Uint(&r.decider.NodeID), &r.vouchers, identity.MaxActors, (*tree.Ref).Fields)
	f = r.targets.fields(f)
	if f.End(r.twin == 0 && len(r.comments) == 0 && r.amendment == amendment{} && fitsFormat4) {
		return f
	}
	f = kv.List(f.Uint(&r.twin), &r.comments, 2*maxComments, (*comment).fields)
	f = f.Text(&r.amendment.amount).Int(&r.amendment.end)
	if f.End(fitsFormat4) {
		return f
	}
	f = f.With(r.project.Fields).Bool(&r.archived).Text(&r.renewal.amount).Int(&r.renewal.end)
	if f.End(fitsFormat5) {
		return f
	}
	f = kv.List(f, &r.resultIDs, maxResultIDs, func(id *string, f kv.Fields) kv.Fields { return f.Text(id) })
	if f.End(fitsFormat10) {
		return f
	}
	return f.With(r.file.Fields)
}

var requests = kv.NewTable(&Schema, "request/request", (*request).fields, func(r request) number { return number(r.number) }, 0)

// number is the key of a request.
type number = kv.Uint64Key

var (
	byAsker = kv.NewIndex(&Schema, requests, "request/by_asker", func(r request, add func(path.Path)) {
		if !r.archived {
			add(r.asker.Path)
		}
	})

	// openRequests lists all open requests under the single key 0.
	openRequests = kv.NewIndex(&Schema, requests, "request/open", func(r request, add func(number)) {
		if r.state == open {
			add(0)
		}
	})
)

// lapse is a timer: the log time at which a request gets its reminder, expires or is retired.
type lapse struct {
	nanos  int64
	number uint64
}

func (l *lapse) fields(f kv.Fields) kv.Fields { return f.Int(&l.nanos).Uint(&l.number) }

type lapseKey lapse

// AppendKey implements kv.Key.
func (k lapseKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.AppendUint64Key(b, uint64(k.nanos)), k.number)
}

var lapses = kv.NewTable(&Schema, "request/lapse", (*lapse).fields, func(l lapse) lapseKey { return lapseKey(l) }, kv.Resident)

// count holds the last request number issued, and the numbers of requests outside (kept) and inside the archive.
type count struct{ last, kept, archived uint64 }

func (c *count) fields(f kv.Fields) kv.Fields {
	if f = f.Uint(&c.last, &c.kept); f.End(c.archived == 0) {
		return f
	}
	return f.Uint(&c.archived)
}

const theCount = kv.StringKey("count")

var counts = kv.NewTable(&Schema, "request/count", (*count).fields, func(count) kv.StringKey { return theCount }, kv.Resident)

var numbers = kv.NewCounter(&Schema, kv.Counter{
	Name: "requests", PerSecond: 10,
	Last: func(r kv.Reader) uint64 {
		c, _ := counts.Get(r, theCount)
		return c.last
	},
	Raise: func(tx *kv.Tx, last uint64) {
		c, _ := counts.Get(tx, theCount)
		c.last = last
		counts.Put(tx, c)
	},
})

func (r *request) id() string { return strconv.FormatUint(r.number, 10) }

// put stores the request, and moves its timer to until. From format 5, a new request also gets a timer for its
// reminder, and a closed request loses that timer.
func (r request) put(tx *command.Tx, until int64) {
	if r.until != 0 {
		lapses.Delete(tx.Tx, lapseKey{r.until, r.number})
	}
	if tx.Format >= recordFormat && r.state != open {
		lapses.Delete(tx.Tx, lapseKey(r.reminder()))
	}
	isNew := r.until == 0
	r.until = until
	if tx.Format >= recordFormat && isNew {
		lapses.Put(tx.Tx, r.reminder())
	}
	lapses.Put(tx.Tx, lapse{until, r.number})
	requests.Put(tx.Tx, r)
}

// end closes the request with the given state, and notifies the asker of a decision or an expiry.
func (r request) end(tx *command.Tx, as state) {
	r.state = as
	r.put(tx, tx.Time+closedRetention)
	r.notifyDecided(tx)
}

// forget deletes the request.
func (r *request) forget(tx *command.Tx) {
	if tx.Format >= recordFormat && r.state == open { // still stored as open, although its asker was revoked
		lapses.Delete(tx.Tx, lapseKey(r.reminder()))
	}
	lapses.Delete(tx.Tx, lapseKey{r.until, r.number})
	requests.Delete(tx.Tx, number(r.number))
	c, _ := counts.Get(tx, theCount)
	c.kept--
	counts.Put(tx.Tx, c)
}
