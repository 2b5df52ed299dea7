package upkeep

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
)

const (
	scrubInterval = 7 * 24 * time.Hour
	// readInterval is how often a scrub also reads every object. Only folders are read, because reading a bucket may
	// cost money.
	readInterval = 28 * 24 * time.Hour
	// schedulePoll is how often the leader looks whether a scrub is due.
	schedulePoll = 10 * time.Minute
	// scheduleKey is the object that holds a store's schedule, so that the next leader can continue a scrub.
	scheduleKey = "scrub.json"
)

// schedule has the times at which the latest scrub and the latest reading scrub started.
type schedule struct {
	Scrubbed, Read time.Time
	// Cursor is set while the latest scrub is in progress.
	Cursor string
}

// A scrubScheduler runs the scrubs that are due, during one term as leader.
type scrubScheduler struct {
	*Keeper
	polled time.Time
	// unsaved keeps the schedules in memory, by store, while the cluster may be a clone that shares its stores.
	// Saving them in the store would make the original cluster skip its scrubs.
	unsaved map[string]schedule
}

func (s *scrubScheduler) due() bool { return time.Since(s.polled) >= schedulePoll }

func (s *scrubScheduler) round(ctx context.Context) (more bool, err error) {
	s.polled = time.Now()
	v := s.backend.View(command.Caller{})
	all := bucket.Stores(v)
	v.Close()
	for _, store := range all {
		if len(store.Tiers) > 0 {
			unfinished, failure := s.continueScrub(ctx, store)
			more, err = more || unfinished, cmp.Or(err, failure)
		}
	}
	return more, err
}

// continueScrub does the next part of a store's scrub, if one is due.
func (s *scrubScheduler) continueScrub(ctx context.Context, store bucket.Store) (unfinished bool, err error) {
	tier, err := s.writableTier(ctx, store.Tiers[0].Name)
	if err != nil {
		return false, err
	}
	for _, t := range store.Tiers {
		// Finish the retrieval test of an archive tier that is not in use yet. The error is ignored here, because
		// anyone who tries to use the tier is told about a failure.
		_ = tier.CheckRetrieval(ctx, t)
	}
	var plan schedule
	content, err := blob.ReadRange(ctx, tier, scheduleKey, 0, -1)
	if err != nil && !errors.Is(err, fault.NotFound) && !blob.IsDamaged(err) {
		return false, err
	}
	_ = json.Unmarshal(content, &plan) // without a schedule, everything is due
	mayBeClone := s.stores.DeletionsPaused()
	if own, ok := s.unsaved[store.Name]; ok && mayBeClone {
		plan = own
	}
	if now := s.backend.Clock().Now(); plan.Cursor == "" {
		if now.Sub(plan.Scrubbed) < scrubInterval {
			return false, nil
		}
		plan.Scrubbed = now
		if store.Folder && now.Sub(plan.Read) >= readInterval {
			plan.Read = now
		}
	}
	res, err := s.Scrub(ctx, command.Caller{}, &pb.ScrubStoreRequest{Store: store.Name, Read: plan.Read.Equal(plan.Scrubbed), Cursor: plan.Cursor})
	if err != nil {
		return false, err
	}
	if len(res.Findings) > 0 {
		s.log.LogAttrs(ctx, slog.LevelWarn, "a store has damaged or unknown objects: run `acquired drive scrub`",
			slog.String("store", store.Name), slog.Int("objects", len(res.Findings)))
	}
	plan.Cursor = res.Cursor
	if mayBeClone {
		s.unsaved[store.Name] = plan
		return plan.Cursor != "", nil
	}
	content, _ = json.Marshal(plan) // cannot fail
	err = tier.Put(ctx, scheduleKey, bytes.NewReader(content), blob.ContentOf(content), blob.Options{})
	return err == nil && plan.Cursor != "", err
}
