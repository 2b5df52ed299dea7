// Package pause holds back work with irreversible effects outside the cluster after a restore. The backup may ask
// for work that has been done since, or that was cancelled by a change that the restore dropped.
//
// Each domain defines its effects. The package holds, reports and releases all of them alike. See
// docs/adr/0034-restores.md.
package pause

import (
	"slices"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Format is the first format in which a restore holds anything.
const Format = 5

// Step is how many things an effect releases with one log entry.
const Step = 1000

// catchUp is how long the cluster and its connectors get to redo what happened since the backup.
const catchUp = 3600 * calendar.Second

// Schema lists the tables of the package.
var Schema kv.Schema

// A Pause lasts from a restore until everything that it held is released.
type Pause struct {
	// Index and Time are those of the restore.
	Index uint64
	Time  int64
	// kinds are the effects that are not fully released, and discard those that the operator gave up.
	kinds, discard []string
	resuming       bool
}

const maxKinds = 64

func (p *Pause) fields(f kv.Fields) kv.Fields {
	return f.Uint(&p.Index).Int(&p.Time).Texts(&p.kinds, maxKinds).Texts(&p.discard, maxKinds).Bool(&p.resuming)
}

const thePause = kv.StringKey("pause")

// pauses is outside the state hash, so a restore that holds nothing can have the hash of its backup.
var pauses = kv.NewTable(&Schema, "pause/pause", (*Pause).fields,
	func(Pause) kv.StringKey { return thePause }, kv.Resident|kv.Bookkeeping)

var _ = facts.Ignore(facts.InLine, pauses)

// CaughtUp returns the log time until which the cluster's own work may repeat what the restore dropped.
func (p Pause) CaughtUp() int64 { return p.Time + catchUp }

// Holding returns the pause, and whether work of the given kind must wait. After the operator resumes, only the
// kinds that are being discarded still wait.
func Holding(r kv.Reader, kind string) (Pause, bool) {
	p, _ := pauses.Get(r, thePause)
	if !slices.Contains(p.kinds, kind) {
		return p, false
	}
	return p, !p.resuming || slices.Contains(p.discard, kind)
}

// KnowsSince reports whether the state that a restore replaces shows all that happened since the backup.
func KnowsSince(r *command.Restore) bool { return r.KnewAll() && !r.Record.Rebuild }

// Begin holds what a restore has made doubtful. It replaces a pause that the backup has.
func Begin(tx *command.Tx, r *command.Restore) {
	if tx.Format < Format {
		return
	}
	p := Pause{Index: tx.Index, Time: tx.Time}
	for _, e := range effects {
		if e.Hold(tx, r) {
			p.kinds = append(p.kinds, e.Kind)
		}
	}
	pauses.Put(tx.Tx, p)
}

// Resume ends the pause, if there is one, and says in res what has waited. Expire does the work.
func Resume(tx *command.Tx, discard []string, res *pb.ResumeResponse) error {
	if tx.Format < Format {
		return nil
	}
	if err := checkDiscard(discard); err != nil {
		return err
	}
	p, ok := pauses.Get(tx, thePause)
	if !ok || p.resuming {
		return nil
	}
	for _, kind := range WaitingKinds(tx) {
		if slices.Contains(discard, kind) {
			res.Discarded = append(res.Discarded, kind)
		} else {
			res.Released = append(res.Released, kind)
		}
	}
	p.resuming = true
	p.discard = slices.Compact(slices.Sorted(slices.Values(discard)))
	pauses.Put(tx.Tx, p)
	return nil
}

func checkDiscard(kinds []string) error {
	var valid []string
	for _, e := range effects {
		if e.CanDiscard {
			valid = append(valid, e.Kind)
		}
	}
	for _, kind := range kinds {
		if !slices.Contains(valid, kind) {
			return fault.Invalid.New("cannot discard %s: use %s", fault.Quote(kind), strings.Join(valid, " or "))
		}
	}
	return nil
}

// Due asks for log entries while there is something to release.
func Due(r kv.Reader, _ int64) (nanos int64, ok bool) {
	p, _ := pauses.Get(r, thePause)
	return p.Time, p.resuming
}

// Expire releases one batch of held work with each log entry. It always returns true, so that commands do not wait
// for the remaining batches.
func Expire(tx *command.Tx) (all bool) {
	if tx.Format < Format {
		return true
	}
	p, _ := pauses.Get(tx, thePause)
	if !p.resuming {
		return true
	}
	tx.Caller, tx.Command, tx.RequestID = command.Caller{Principal: command.System}, "cluster.resume", ""
	// One effect after the other, because cancelling jobs can hold further notifications.
	for _, e := range effects {
		if !slices.Contains(p.kinds, e.Kind) {
			continue
		}
		if !e.Release(tx, slices.Contains(p.discard, e.Kind)) {
			pauses.Put(tx.Tx, p)
			return true
		}
		p.kinds = p.kinds[1:]
	}
	pauses.Delete(tx.Tx, thePause)
	return true
}
