// Package upkeep is the leader's background work on the objects of drives: it deletes garbage, moves files
// between tiers, and compares stores with the state.
//
// Every task changes the store first and records that afterwards, and can be repeated. So a crash or a new
// leader leaves work to do, never garbage or a file without its bytes.
package upkeep

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	pb "acquired/proto/acquired/v1"
	"acquired/server/files/filestore"
	"acquired/server/rpc"
)

// retryDelay is the pause after a failure.
const retryDelay = 5 * time.Second

// Keeper does the work on one node.
type Keeper struct {
	backend rpc.Backend
	stores  *filestore.Registry
	log     *slog.Logger
	objects *prometheus.CounterVec

	sweeps, moves, scrubs *rpc.Tasks
	// deleting is held while objects are deleted, so that no object is salvaged (turned back into a file) or
	// rewritten at the same time.
	deleting sync.Mutex
	// isRetryWanted is set when an admin frees garbage, which also retries the garbage that stores have kept.
	isRetryWanted atomic.Bool
}

// New returns the keeper of a node, which also records the damage that the registry's reads find.
func New(server *rpc.Server, registry *filestore.Registry) *Keeper {
	k := &Keeper{
		backend: server, stores: registry, log: server.Log,
		objects: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "acquired_store_objects_total", Help: "Objects that this node deleted, moved or found damaged, was not allowed to delete, or failed to process.",
		}, []string{"result"}),
		sweeps: server.NewTasks("garbage-collection", retryDelay),
		moves:  server.NewTasks("tier-move", retryDelay),
		scrubs: server.NewTasks("scrub", retryDelay),
	}
	registry.Damaged = k.recordReadDamage
	return k
}

// Service returns the tasks of the leader.
func (k *Keeper) Service() rpc.Service {
	for _, result := range []string{"deleted", "moved", "damaged", "kept", "failed"} {
		k.objects.WithLabelValues(result)
	}
	return rpc.Service{
		Lead: k.lead, Paused: k.describePause, SystemCommands: []string{drive.Checked.Name},
		Collectors: []prometheus.Collector{k.objects, k.pauseGauge()}, Applied: k.noteFreedGarbage,
	}
}

func (k *Keeper) noteFreedGarbage(result fsm.Result) {
	if _, isFreed := result.Response.(*pb.FreeGarbageResponse); isFreed {
		k.isRetryWanted.Store(true)
	}
}

func (k *Keeper) lead() func(context.Context) {
	mover, scrubs := k.newMover(), &scrubScheduler{Keeper: k, polled: time.Now(), unsaved: make(map[string]schedule)}
	sweeper := &sweeper{Keeper: k}
	reminder := rate.Sometimes{Interval: pauseReminder}
	return func(ctx context.Context) {
		if k.reportsPause() {
			reminder.Do(func() { k.logPause(ctx) })
		}
		v := k.backend.View(command.Caller{})
		defer v.Close()
		now := k.backend.Clock().Now().UnixNano()
		k.sweeps.Start(ctx, "", func() bool { return !k.stores.DeletionsPaused() && sweeper.isDue(v, now) }, k.countFailures(sweeper.round))
		k.moves.Start(ctx, "", func() bool { return hasMoves(v) }, k.countFailures(mover.round))
		k.scrubs.Start(ctx, "", scrubs.due, k.countFailures(scrubs.round))
	}
}

func (k *Keeper) countFailures(round rpc.Round) rpc.Round {
	return func(ctx context.Context) (more bool, err error) {
		if more, err = round(ctx); err != nil && ctx.Err() == nil {
			k.objects.WithLabelValues("failed").Inc()
		}
		return more, err
	}
}

// latest calls read with a state that a majority has confirmed. read must not contact a store, because an open view
// delays a restore.
func (k *Keeper) latest(ctx context.Context, caller command.Caller, read func(v *command.ReadView) error) error {
	v, err := k.backend.LatestView(ctx, caller)
	if err != nil {
		return err
	}
	defer v.Close()
	return read(v)
}

// writableTier opens a tier that this cluster may change.
func (k *Keeper) writableTier(ctx context.Context, name string) (*filestore.Tier, error) {
	tier, err := k.tier(name)
	if err == nil {
		err = tier.Writable(ctx)
	}
	return tier, err
}

func (k *Keeper) tier(name string) (*filestore.Tier, error) {
	v := k.backend.View(command.Caller{})
	defer v.Close()
	return k.stores.Tier(v, name)
}
