package worker

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"acquired/client/work"
)

// This file recovers after a worker has crashed or stopped. Each run has a private directory, its workspace, and a
// finished run has a journal there that describes its results. A new worker adopts the workspaces of dead workers on
// the same machine, stores their results, and removes the rest.

// leftover is the workspace of a finished run that an earlier worker could not store.
type leftover struct {
	workspace *workspace
	journal   *journal
	home      home
	// accepted is set once the cluster has confirmed that the run is this worker's.
	accepted *atomic.Bool
}

// home says which worker a workspace belongs to.
type home struct {
	// Host is the name under which the worker joins, and Machine is the system's host name. Locks alone cannot show
	// that a worker is dead, because on many shared file systems other machines do not see them.
	Host, Machine string
	// State is its --state file, if it has one.
	State string
}

// isNear reports whether two workers are on one machine. A scaler gives each a new Host.
func (h home) isNear(other home) bool {
	return h.Host == other.Host || h.Machine == other.Machine && h.Machine != "" && h.Machine != "localhost"
}

// longestRun is the cluster's longest time limit plus the time for storing results. No machine can need an older
// workspace.
const longestRun = 30*24*time.Hour + keepFor

func homeOf(config Config) (h home, err error) {
	h.Machine, _ = os.Hostname()
	if h.Host = cmp.Or(config.Host, h.Machine); config.State != "" {
		h.State, err = filepath.Abs(config.State)
	}
	return h, err
}

// sweep removes the workspaces of dead workers, except those with results, which it returns.
func (r *runner) sweep() (left []leftover) {
	entries, _ := os.ReadDir(r.parent()) // the health check reports a missing directory
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), workspacePrefix) {
			continue
		}
		w, from := r.adopt(filepath.Join(r.parent(), entry.Name()))
		if w == nil {
			continue
		}
		if j, err := loadJSON[*journal](w.journal()); err == nil && j != nil && time.Since(j.Ended) < keepFor {
			if j.Collected {
				// The worker may have been killed before collect removed these files. They include the inputs.
				_ = removeTree(w.job()) // discard reports what is left
			}
			left = append(left, leftover{w, j, from, new(atomic.Bool)})
			continue
		}
		r.log.Info("removing what an earlier worker left behind", "directory", w.root)
		r.discard(w)
	}
	return left
}

// adopt locks a workspace of this Unix user and machine whose worker has gone, or returns nil.
func (r *runner) adopt(root string) (*workspace, home) {
	info, err := os.Lstat(root)
	if err != nil || !info.IsDir() || int(ownerOf(info)) != os.Geteuid() {
		return nil, home{}
	}
	w, age := &workspace{root: root}, time.Since(info.ModTime())
	from, err := loadJSON[home](w.home())
	switch {
	case err != nil && age < time.Minute: // it is being created or removed
		return nil, from
	case err == nil && !from.isNear(r.home) && age < longestRun:
		return nil, from
	case from.State != r.home.State && exists(from.State) && exists(w.journal()) && age < keepFor:
		return nil, from // if its own worker joined without these results, the job would run again
	case w.takeLock(syscall.LOCK_NB) != nil:
		return nil, from
	}
	return w, from
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

func ownerOf(info fs.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }

// resumable returns the tasks of the leftovers that belong to this worker, and records them in r.kept for runner.run.
func (r *runner) resumable(ctx context.Context, left []leftover) (tasks []*work.Task) {
	r.kept = make(map[uint64]leftover)
	for _, l := range left {
		t, err := l.journal.task()
		hasSameState := l.home.State != "" && l.home.State == r.home.State // its principal may have been renamed
		switch {
		case l.journal.Cluster != r.options.Cluster || l.journal.Principal != r.principal && !hasSameState:
			l.workspace.lock.Close()
		case err != nil:
			r.log.WarnContext(ctx, "the kept results of a run are damaged, and are removed", "directory", l.workspace.root)
			r.discardResults(ctx, l.workspace)
		default:
			t.Settled = func() { r.settle(ctx, l) }
			r.kept[t.Token], tasks = l, append(tasks, t)
		}
	}
	return tasks
}

// settle removes a leftover once the cluster has said that its run is over. The cluster says that about every run if
// the worker has the wrong login, so the results of another principal are removed only if the cluster has accepted this
// worker for the run.
func (r *runner) settle(ctx context.Context, l leftover) {
	if l.journal.Principal != r.principal && !l.accepted.Load() {
		l.workspace.lock.Close()
		return
	}
	r.discardResults(ctx, l.workspace)
}

// discardResults is discard for a workspace that may have unfinished uploads, which use up a quota.
func (r *runner) discardResults(ctx context.Context, w *workspace) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonFor)
	defer cancel()
	if err := abandonUploads(ctx, r.api, w); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.log.WarnContext(ctx, "cannot cancel the unfinished uploads of a run: they expire in seven days", "error", err)
	}
	r.discard(w)
}

func (r *runner) discard(w *workspace) {
	if err := errors.Join(w.removeFormat9Links(), w.remove()); err != nil {
		r.log.Warn("cannot remove the scratch directory of a run", "error", err)
	}
}
