package upkeep

import (
	"cmp"
	"context"
	"crypto/sha256"
	"iter"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
)

// This file is the garbage collector of stores. The state lists garbage (objects, or the parts of unfinished uploads)
// with the time at which each becomes due. A sweep deletes the due garbage from the store, and then records that.
// Garbage that the store refuses to delete stays listed: see kept.go.

const (
	sweepBatch      = 1000
	parallelDeletes = 16
)

// sweeper collects garbage during one leadership.
type sweeper struct {
	*Keeper
	kept keptGarbage
}

func (s *sweeper) hasFreshGarbage(v *command.ReadView, now int64) bool {
	for range s.kept.fresh(v, now) {
		return true
	}
	return false
}

// isDue reports whether a round has work.
func (s *sweeper) isDue(v *command.ReadView, now int64) bool {
	if s.isRetryWanted.Swap(false) {
		s.kept = keptGarbage{}
	}
	return s.hasFreshGarbage(v, now) || s.kept.isPassDue(time.Now())
}

// deletion is due garbage in a store that this cluster may change.
type deletion struct {
	drive.Garbage
	tier *filestore.Tier
	// unfinished is set if the object never became a file, so the store may have parts of it.
	unfinished bool
	// salvaged is set if the object has since been recovered as a file. Only its garbage record is then removed.
	salvaged bool
}

// round deletes one batch of fresh garbage, and one of kept garbage if a pass is due. It judges what is due by log time
// (the timestamp of the latest log entry), because the state machine uses that time to decide whether an object can
// still be salvaged.
func (s *sweeper) round(ctx context.Context) (more bool, err error) {
	var names []string
	behind, now := false, s.backend.Clock().Now().UnixNano()
	if err := s.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		for _, store := range bucket.Stores(v) {
			names = append(names, store.TierNames()...)
		}
		behind = s.hasFreshGarbage(v, now) && (v.Time < now-int64(retryDelay) || !s.hasFreshGarbage(v, v.Time))
		return nil
	}); err != nil {
		return false, err
	}
	// Log time advances only with new entries. If it lags behind the clock, propose an empty command.
	if behind {
		if err := s.backend.ProposeSystem(drive.Swept.Name, &statev1.ObjectsSweptRequest{}); err != nil {
			return false, err
		}
	}
	tiers := make(map[string]openedTier)
	for _, name := range names {
		tier, refusal := s.writableTier(ctx, name)
		tiers[name] = openedTier{tier, refusal}
	}

	fresh, err := s.sweep(ctx, tiers, s.kept.fresh)
	more = fresh.tried == sweepBatch && fresh.deleted+fresh.kept > 0
	if !s.kept.isPassDue(time.Now()) {
		return more, err
	}
	morePass, passErr := s.continuePass(ctx, tiers)
	return more || morePass, cmp.Or(err, passErr)
}

// continuePass retries one batch of kept garbage.
func (s *sweeper) continuePass(ctx context.Context, tiers map[string]openedTier) (more bool, err error) {
	retried, err := s.sweep(ctx, tiers, s.kept.restOfPass)
	if err != nil && retried.seen == 0 { // the state could not be read
		return false, err
	}
	s.kept.passed = retried.last
	s.kept.left += retried.seen - retried.deleted
	if retried.tried == sweepBatch {
		return true, err
	}
	s.kept.endPass(time.Now())
	return false, err
}

// openedTier is a tier, or the reason why it cannot be changed now.
type openedTier struct {
	tier    *filestore.Tier
	refusal error
}

// sweepResult counts the garbage of one batch.
type sweepResult struct {
	// seen includes the garbage of stores that cannot be changed now, and tried does not.
	seen, tried   int
	deleted, kept int
	// last is the position of the last garbage that was seen.
	last queuePosition
}

// sweep deletes the first batch of a queue.
func (s *sweeper) sweep(ctx context.Context, tiers map[string]openedTier, queue func(kv.Reader, int64) iter.Seq[drive.Garbage]) (result sweepResult, err error) {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	var batch []deletion
	var skipped error // a store that is down must not hold up the others
	if err := s.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		for g := range queue(v, v.Time) {
			result.seen++
			result.last = positionOf(g)
			opened := tiers[g.Tier]
			if opened.tier == nil || opened.refusal != nil {
				skipped = cmp.Or(skipped, opened.refusal)
				continue
			}
			o, _ := drive.FindObject(v, g.Object)
			batch = append(batch, deletion{g, opened.tier, o.SHA256 == [sha256.Size]byte{}, o.State == drive.Live})
			if len(batch) == sweepBatch {
				break
			}
		}
		return nil
	}); err != nil {
		return result, err
	}
	result.tried = len(batch)
	result.deleted, result.kept, err = s.delete(ctx, batch)
	return result, cmp.Or(err, skipped)
}

// delete records the deletions that succeed, even if others fail. Garbage that its store keeps is no failure.
func (s *sweeper) delete(ctx context.Context, batch []deletion) (deleted, kept int, err error) {
	var group errgroup.Group
	group.SetLimit(parallelDeletes)
	outcomes := make([]error, len(batch))
	for i, d := range batch {
		group.Go(func() error {
			outcomes[i] = d.run(ctx)
			return nil
		})
	}
	_ = group.Wait() // the errors are in outcomes
	req := &statev1.ObjectsSweptRequest{}
	var firstRefusal error
	for i, d := range batch {
		switch outcome := outcomes[i]; {
		case outcome == nil:
			req.Objects = append(req.Objects, &statev1.SweptObject{DueUnixNanos: d.Due, Object: d.Object})
			if !d.Parts && !d.Early {
				s.objects.WithLabelValues("deleted").Inc()
			}
		case blob.IsKept(outcome):
			kept++
			firstRefusal = cmp.Or(firstRefusal, outcome)
			s.kept.add(d.Garbage, time.Now())
			s.objects.WithLabelValues("kept").Inc()
		default:
			err = cmp.Or(err, outcome)
		}
	}
	if kept > 0 {
		s.log.LogAttrs(ctx, slog.LevelWarn, "a store refuses to delete garbage, which stays listed and will be retried",
			slog.Int("objects", kept), slog.Any("first_reason", firstRefusal))
	}
	if len(req.Objects) == 0 {
		return 0, kept, err
	}
	if err := s.backend.ProposeSystem(drive.Swept.Name, req); err != nil {
		return 0, kept, err
	}
	return len(req.Objects), kept, err
}

func (d deletion) run(ctx context.Context) error {
	key := drive.ObjectKey(d.Object)
	if d.salvaged {
		return nil
	}
	if err := d.tier.Writable(ctx); err != nil {
		return err
	}
	// In a folder, a crash can leave a second link to a finished object among the uploads.
	if d.Parts || d.unfinished || d.tier.Folder != nil {
		if err := d.tier.Abort(ctx, key); err != nil || d.Parts {
			return err
		}
	}
	err := d.tier.Delete(ctx, key)
	if d.Early && blob.IsKept(err) {
		return nil // the object stays listed until its final deletion, which is due within an hour
	}
	return err
}
