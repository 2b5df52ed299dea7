package pause

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// An Effect is a kind of work that has consequences outside the cluster, such as running jobs. After a restore,
// such work is held until the operator resumes or discards it, because it may already have been done.
type Effect struct {
	// Kind is stored, and is part of the API.
	Kind string
	// What names the things that wait, in the plural. Action says what resuming does, as in "run them".
	What, Action string
	// CanDiscard is set if the operator can give the work up instead.
	CanDiscard bool
	// Hold runs after the restore hooks, and marks the work that might be repeated or unwanted. Work that was held
	// in the backup or in the replaced state stays held. Hold returns false if no work needs holding, now or later.
	Hold func(tx *command.Tx, r *command.Restore) bool
	// Waiting describes each thing that is held, in one line.
	Waiting func(r kv.Reader) iter.Seq[string]
	// Release resumes up to Step held items, or drops them if discard is set. It reports whether none is left.
	Release func(tx *command.Tx, discard bool) (done bool)
}

// effects are in the order of their kinds.
var effects []Effect

// Define adds an effect. Call it while the package of its domain is initialized.
func Define(e Effect) {
	effects = append(effects, e)
	slices.SortFunc(effects, func(a, b Effect) int { return cmp.Compare(a.Kind, b.Kind) })
}

// Effects returns all effects.
func Effects() []Effect { return slices.Clone(effects) }

// Take returns up to n values.
func Take[T any](all iter.Seq[T], n int) (taken []T) {
	for one := range all {
		taken = append(taken, one)
		if len(taken) == n {
			break
		}
	}
	return taken
}

// firstWaiting returns up to n things that wait for the operator.
func (e *Effect) firstWaiting(r kv.Reader, n int) []string {
	p, holds := Holding(r, e.Kind)
	if !holds || p.resuming {
		return nil
	}
	return Take(e.Waiting(r), n)
}

// WaitingKinds returns the kinds of which something waits for the operator.
func WaitingKinds(r kv.Reader) (kinds []string) {
	for _, e := range effects {
		if len(e.firstWaiting(r, 1)) > 0 {
			kinds = append(kinds, e.Kind)
		}
	}
	return kinds
}

// maxListed is how many things of a kind Describe counts and lists.
const maxListed = 1000

// Describe says what waits for the operator.
func Describe(r kv.Reader, listItems bool) (parts []*pb.PausedPart) {
	p, _ := pauses.Get(r, thePause)
	for _, e := range effects {
		items := e.firstWaiting(r, maxListed+1)
		if len(items) == 0 {
			continue
		}
		count := strconv.Itoa(len(items))
		if len(items) > maxListed {
			items = items[:maxListed]
			count = "more than " + strconv.Itoa(maxListed)
		}
		part := &pb.PausedPart{
			Kind:    e.Kind,
			Problem: fmt.Sprintf("held since the restore of %s: %s (%s)", calendar.Format(p.Time), e.What, count),
			Advice:  "to " + e.Action + ": acquired cluster resume (--dry-run lists them",
		}
		if e.CanDiscard {
			part.Advice += ", and --discard " + e.Kind + " gives them up"
		}
		part.Advice += ")"
		if listItems {
			part.Items = items
		}
		parts = append(parts, part)
	}
	return parts
}
