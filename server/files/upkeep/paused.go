package upkeep

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/notify"
	pb "acquired/proto/acquired/v1"
)

// This file reports that deletions from stores are paused. They pause when all voters have new addresses, because the
// cluster may then be a clone that shares its stores with the original. The report also names the other work that
// waits for the same reason.

const (
	// pauseReminder is how often the leader logs that deletions are paused.
	pauseReminder = time.Hour
	// maxCounted bounds the work of describing the pause.
	maxCounted = 10_000

	pauseProblem = "deletions from the stores are paused because all voters have new addresses"
	alsoPaused   = "so are mail, webhooks, project certificates and write access to datasets"
	pauseAdvice  = "a clone must stay paused, or it mails real users and deletes the original's files; if this is the original: acquired cluster resume"
)

// reportsPause reports whether deletions are paused and that matters. A cluster without a store for drives or
// a destination for notifications has no work that could wait unnoticed.
func (k *Keeper) reportsPause() bool {
	if !k.stores.DeletionsPaused() {
		return false
	}
	v := k.backend.View(command.Caller{})
	defer v.Close()
	storesDrives := slices.ContainsFunc(bucket.Stores(v), func(s bucket.Store) bool { return len(s.Tiers) > 0 })
	return storesDrives || len(notify.AllDestinations(v)) > 0
}

func (k *Keeper) describePause(context.Context) []*pb.PausedPart {
	if !k.reportsPause() {
		return nil
	}
	return k.pausedPart()
}

// DescribeIdlePause describes the pause of a cluster in which no work can wait, which describePause omits.
func (k *Keeper) DescribeIdlePause() []*pb.PausedPart {
	if !k.stores.DeletionsPaused() || k.reportsPause() {
		return nil
	}
	return k.pausedPart()
}

func (k *Keeper) pausedPart() []*pb.PausedPart {
	problem := fmt.Sprintf("%s (%s waiting), and %s", pauseProblem, k.countDueDeletions(), alsoPaused)
	return []*pb.PausedPart{{Kind: "deletions", Problem: problem, Advice: pauseAdvice}}
}

func (k *Keeper) logPause(ctx context.Context) {
	k.log.LogAttrs(ctx, slog.LevelWarn, pauseProblem+", and "+alsoPaused, slog.String("waiting", k.countDueDeletions()), slog.String("advice", pauseAdvice))
}

// countDueDeletions returns the number of objects that the cluster would delete now, as text.
func (k *Keeper) countDueDeletions() string {
	v := k.backend.View(command.Caller{})
	defer v.Close()
	objects := make(map[uint64]bool)
	for g := range drive.DueGarbage(v, k.backend.Clock().Now().UnixNano()) {
		objects[g.Object] = true
		if len(objects) > maxCounted {
			return "more than " + strconv.Itoa(maxCounted)
		}
	}
	return strconv.Itoa(len(objects))
}

func (k *Keeper) pauseGauge() prometheus.Collector {
	options := prometheus.GaugeOpts{Name: "acquired_store_deletions_paused", Help: "1 while " + pauseProblem + "."}
	return prometheus.NewGaugeFunc(options, func() float64 {
		if k.reportsPause() {
			return 1
		}
		return 0
	})
}
