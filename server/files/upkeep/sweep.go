package upkeep

import (
	"cmp"
	"context"
	"crypto/sha256"

	"golang.org/x/sync/errgroup"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/server/files/filestore"
)

// This file is the garbage collector of stores. The state lists garbage (objects, or the parts of unfinished uploads)
// with the time at which each becomes due. A sweep deletes the due garbage from the store, and then records that.

const (
	sweepBatch      = 1000
	parallelDeletes = 16
)

func hasGarbage(v *command.ReadView, now int64) bool {
	for range drive.DueGarbage(v, now) {
		return true
	}
	return false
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

// sweep deletes one batch of garbage. It judges what is due by log time (the timestamp of the latest log entry),
// because the state machine uses that time to decide whether an object can still be salvaged.
func (k *Keeper) sweep(ctx context.Context) (more bool, err error) {
	var names []string
	behind, now := false, k.backend.Clock().Now().UnixNano()
	if err := k.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		for _, s := range bucket.Stores(v) {
			for _, tier := range s.Tiers {
				names = append(names, tier.Name)
			}
		}
		behind = v.Time < now-int64(retryDelay) || !hasGarbage(v, v.Time)
		return nil
	}); err != nil {
		return false, err
	}
	// Log time advances only with new entries. If it lags behind the clock, propose an empty command.
	if behind {
		if err := k.backend.ProposeSystem(drive.Swept.Name, &statev1.ObjectsSweptRequest{}); err != nil {
			return false, err
		}
	}
	tiers, refusals := make(map[string]*filestore.Tier), make(map[string]error)
	for _, name := range names {
		tiers[name], refusals[name] = k.writableTier(ctx, name)
	}

	k.deleting.Lock()
	defer k.deleting.Unlock()
	var batch []deletion
	var skipped error // a store that is down must not hold up the others
	if err := k.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		for g := range drive.DueGarbage(v, v.Time) {
			if tiers[g.Tier] == nil || refusals[g.Tier] != nil {
				skipped = cmp.Or(skipped, refusals[g.Tier])
				continue
			}
			o, _ := drive.FindObject(v, g.Object)
			if batch = append(batch, deletion{g, tiers[g.Tier], o.SHA256 == [sha256.Size]byte{}, o.State == drive.Live}); len(batch) == sweepBatch {
				break
			}
		}
		return nil
	}); err != nil {
		return false, err
	}
	deleted, err := k.delete(ctx, batch)
	return len(batch) == sweepBatch && deleted > 0, cmp.Or(err, skipped)
}

// delete records the deletions that succeed, even if others fail.
func (k *Keeper) delete(ctx context.Context, batch []deletion) (deleted int, err error) {
	var group errgroup.Group
	group.SetLimit(parallelDeletes)
	done := make([]bool, len(batch))
	for i, d := range batch {
		group.Go(func() error {
			err := d.run(ctx)
			done[i] = err == nil
			return err
		})
	}
	err = group.Wait()
	req := &statev1.ObjectsSweptRequest{}
	for i, d := range batch {
		if done[i] {
			req.Objects = append(req.Objects, &statev1.SweptObject{DueUnixNanos: d.Due, Object: d.Object})
			if !d.Parts && !d.Early {
				k.objects.WithLabelValues("deleted").Inc()
			}
		}
	}
	if len(req.Objects) == 0 {
		return 0, err
	}
	if err := k.backend.ProposeSystem(drive.Swept.Name, req); err != nil {
		return 0, err
	}
	return len(req.Objects), err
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
	return d.tier.Delete(ctx, key)
}
