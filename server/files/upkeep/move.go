package upkeep

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/sync/errgroup"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/files/blob"
	"acquired/server/files/filestore"
)

// This file moves file versions between tiers (classes of storage). A move is stored as an upload whose source is an
// existing object. The leader copies the object and reports that it has "arrived". A move that cannot proceed is
// reported as "stalled", with the reason.

const (
	moveBatch     = 1000
	parallelMoves = 4
	// archivePoll is how often a move checks whether its source has been retrieved from archive storage.
	// restoreDays is how long the retrieved source stays readable.
	archivePoll = 10 * time.Minute
	restoreDays = 2
	// refusedDelay is the pause before retrying a move whose finished copy the state machine has refused.
	refusedDelay = 6 * time.Hour
)

// mover copies objects to another tier. The version points at the old object until the copy is complete.
type mover struct {
	*Keeper
	mu sync.Mutex
	// waiting has the moves that recently failed to proceed, with the time of their next attempt.
	waiting map[command.ID]postponement
}

type postponement struct {
	until time.Time
	delay time.Duration
}

func (k *Keeper) newMover() *mover {
	return &mover{Keeper: k, waiting: make(map[command.ID]postponement)}
}

func hasMoves(v *command.ReadView) bool {
	for range drive.Moves(v) {
		return true
	}
	return false
}

// round processes one batch of moves. more is set if the batch was full, so that further moves may be waiting.
func (m *mover) round(ctx context.Context) (more bool, err error) {
	maps.DeleteFunc(m.waiting, func(_ command.ID, p postponement) bool { return time.Since(p.until) > archivePoll })
	var batch []drive.Upload
	obsolete := &statev1.UploadsArrivedRequest{}
	if err := m.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		for u := range drive.Moves(v) {
			if time.Now().Before(m.waiting[u.ID].until) {
				continue
			}
			if source, ok := drive.FindObject(v, u.Source); !ok || source.State != drive.Live {
				obsolete.Stalled = append(obsolete.Stalled, &statev1.StalledMove{Upload: u.ID.String()})
			} else if source.Damage == "" {
				batch = append(batch, u)
			}
			more = len(batch)+len(obsolete.Stalled) == moveBatch
			if more {
				break
			}
		}
		return nil
	}); err != nil {
		return false, err
	}
	// A move is obsolete if its version was deleted. The state machine discards such a move when it is reported, so
	// nothing needs to be copied. It is reported as stalled: if a restore has meanwhile brought the version back,
	// "arrived" would complete the move although no copy exists.
	if len(obsolete.Stalled) > 0 {
		if err := m.backend.ProposeSystem(drive.Arrived.Name, obsolete); err != nil {
			return false, err
		}
	}
	var group errgroup.Group
	group.SetLimit(parallelMoves)
	for _, u := range batch {
		group.Go(func() error {
			err := m.move(ctx, u)
			if err == nil || ctx.Err() != nil {
				return err
			}
			m.backOff(u)
			if filestore.IsRetrieving(err) {
				return m.recordProblem(u, err.Error())
			}
			return errors.Join(err, m.recordProblem(u, err.Error()))
		})
	}
	err = group.Wait()
	return more && err == nil, err
}

func (m *mover) postpone(u drive.Upload, delay time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting[u.ID] = postponement{time.Now().Add(delay), delay}
}

// backOff doubles the delay of a move with each failure, so that moves that keep failing leave room for later ones.
func (m *mover) backOff(u drive.Upload) {
	m.mu.Lock()
	last := m.waiting[u.ID].delay
	m.mu.Unlock()
	m.postpone(u, min(max(2*last, retryDelay), archivePoll))
}

// maxProblemBytes bounds what the state keeps of an error.
const maxProblemBytes = 300

// recordProblem stores why a move has not finished, for the users who wait for it.
func (m *mover) recordProblem(u drive.Upload, problem string) error {
	problem = strings.ToValidUTF8(problem[:min(len(problem), maxProblemBytes)], "")
	// Errors that differ only in numbers, such as the port of a connection, are one problem.
	if withoutDigits(u.Problem) == withoutDigits(problem) {
		return nil
	}
	stalled := []*statev1.StalledMove{{Upload: u.ID.String(), Problem: problem}}
	return m.backend.ProposeSystem(drive.Arrived.Name, &statev1.UploadsArrivedRequest{Stalled: stalled})
}

func withoutDigits(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "")
}

// pending reports whether a move is still wanted. A batch can take hours, during which a move may be discarded.
func (m *mover) pending(u drive.Upload) bool {
	v := m.backend.View(command.Caller{})
	defer v.Close()
	now, ok := drive.FindUpload(v, u.ID.String())
	return ok && now.Object == u.Object && now.Source == u.Source
}

// move copies one object to its new tier, checks the copy's size, and reports its arrival. If the source is in archive
// storage, move only starts the retrieval, and postpones the copy.
func (m *mover) move(ctx context.Context, u drive.Upload) error {
	if ctx.Err() != nil || !m.pending(u) {
		return nil
	}
	to, err := m.tier(u.Tier)
	if err == nil {
		err = to.Accepts(ctx)
	}
	if err != nil {
		return err
	}
	from, err := m.tier(u.SourceTier)
	if err != nil {
		return err
	}
	if err := from.Ready(ctx); err != nil {
		return err
	}
	fromKey, toKey := drive.ObjectKey(u.Source), drive.ObjectKey(u.Object)
	source, err := from.Stat(ctx, fromKey)
	switch {
	case errors.Is(err, fault.NotFound):
		if err := from.CheckPresent(ctx); err != nil {
			return err
		}
		return m.recordDamage(ctx, u.Source, filestore.Missing)
	case err != nil:
		return err
	case source.Archived:
		if err := from.Restore(ctx, fromKey, restoreDays); err != nil {
			return err
		}
		m.postpone(u, archivePoll)
		return m.recordProblem(u, "the file is being retrieved from tier "+u.SourceTier)
	}
	switch err := m.copyOnce(ctx, u, from, to, labelOfCopy(u, source.Label)); {
	case blob.IsDamaged(err):
		return m.recordDamage(ctx, u.Source, filestore.WrongChecksum)
	case err != nil:
		return err
	}
	switch copied, err := to.Stat(ctx, toKey); {
	case err != nil:
		return err
	case copied.Size != int64(u.Size):
		return fault.Conflict.New("the copy %s in tier %s has %d bytes instead of %d", toKey, u.Tier, copied.Size, u.Size)
	case !m.pending(u):
		return m.deleteIfDiscarded(ctx, to, u.Object)
	}
	arrived := &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: u.ID.String()}}}
	if err := m.backend.ProposeSystem(drive.Arrived.Name, arrived); err != nil {
		return err
	}
	if m.pending(u) { // the state machine refused the copy, and has stored the reason
		m.postpone(u, refusedDelay)
		return nil
	}
	m.objects.WithLabelValues("moved").Inc()
	return nil
}

// copyOnce copies the object of a move, unless an earlier attempt has done so.
func (m *mover) copyOnce(ctx context.Context, u drive.Upload, from, to *filestore.Tier, label string) error {
	key, content := drive.ObjectKey(u.Object), blob.Content{Size: int64(u.Size), SHA256: u.SHA256}
	// Remove the parts that an earlier attempt may have left. Skip that while deletions are paused, because this
	// cluster may be a clone, and the original may be uploading those parts.
	if !m.stores.DeletionsPaused() {
		if err := to.Abort(ctx, key); err != nil {
			return err
		}
	}
	switch occupant, err := to.OccupantOf(ctx, key, filestore.ParseLabel(label).Path, content); {
	case err != nil, occupant == filestore.SameContent:
		return err
	case occupant == filestore.OtherContent:
		if err := deleteBadCopy(ctx, to, key, label); err != nil {
			return err
		}
	}
	return blob.Copy(ctx, from, drive.ObjectKey(u.Source), to, key, blob.Options{Label: label, Class: to.Class, Exclusive: true}, content)
}

// deleteBadCopy deletes an object with the wrong content, if its label shows that this move has written it.
func deleteBadCopy(ctx context.Context, tier *filestore.Tier, key, label string) error {
	object, err := tier.Stat(ctx, key)
	if err != nil {
		return err
	}
	if object.Label != label {
		return fault.Conflict.New("tier %s has another file at %s, which a clone of the cluster may have written: abandon the move, and start it again", tier.Name, key)
	}
	// A hidden version frees the key, and is deleted with the garbage of the good copy.
	if err := tier.Delete(ctx, key); !blob.IsHidden(err) {
		return err
	}
	return nil
}

// labelOfCopy returns the metadata to store with the copy. It names the moved version, so that a
// salvage can tell the copy from a newer version of the file.
func labelOfCopy(u drive.Upload, sourceLabel string) string {
	origin := cmp.Or(filestore.ParseLabel(sourceLabel).Origin, u.Source)
	return filestore.Label{Path: u.Path, SHA256: u.SHA256, Version: u.MovedVersion().String(), Origin: origin}.String()
}

// deleteIfDiscarded deletes the copy if its move was discarded during the copying, because the file may have been
// destroyed. It keeps a copy that the state has no record of, as happens after a backup is restored.
func (m *mover) deleteIfDiscarded(ctx context.Context, tier *filestore.Tier, object uint64) error {
	if m.stores.DeletionsPaused() { // garbage collection deletes a discarded copy later
		return nil
	}
	m.deleting.Lock()
	defer m.deleting.Unlock()
	var discarded bool
	if err := m.latest(ctx, command.Caller{}, func(v *command.ReadView) error {
		o, _ := drive.FindObject(v, object)
		discarded = neverFinished(o)
		return nil
	}); err != nil || !discarded {
		return err
	}
	if err := tier.Delete(ctx, drive.ObjectKey(object)); !blob.IsKept(err) {
		return err
	}
	return nil // the copy is garbage, so a sweep tries again
}
