package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/prometheus/client_golang/prometheus"

	pb "acquired/proto/acquired/v1"
	"acquired/server/files/blob"
	"acquired/server/store/snapshotfile"
)

const (
	timeInName = "20060102T150405Z"
	// retryAfter is the pause after a failure, unless backups are more frequent.
	retryAfter = time.Minute
	// stallTimeout ends a snapshot whose node has stopped sending.
	stallTimeout = 10 * time.Minute
)

// errSnapshot wraps the errors with which the cluster fails to provide a backup's content.
var errSnapshot = errors.New("cannot save a snapshot")

// Schedule says how to back up one cluster.
type Schedule struct {
	Cluster string
	API     pb.ClusterClient
	To      Destination
	// Recipients can decrypt the backups. Without any, they are not encrypted.
	Recipients []age.Recipient
	Every      time.Duration
	// Retention keeps the newest Keep backups, and also the last backup of each of the newest KeepDaily days.
	Keep, KeepDaily int
	Log             *slog.Logger
	// LastSuccess is set to the time of the newest backup.
	LastSuccess prometheus.Gauge
}

// Run makes backups until ctx ends. The first is due one interval after the newest that exists.
func (s *Schedule) Run(ctx context.Context) {
	for {
		pause, err := s.backUpIfDue(ctx)
		if err != nil && ctx.Err() == nil {
			pause = min(retryAfter, s.Every)
			s.Log.ErrorContext(ctx, "the backup failed", "error", err, "retry_in", pause)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// backUpIfDue makes a backup if one is due, and returns how long to wait before the next check.
func (s *Schedule) backUpIfDue(ctx context.Context) (time.Duration, error) {
	all, err := s.stored(ctx)
	if err != nil {
		return 0, err
	}
	if len(all) > 0 {
		s.LastSuccess.Set(float64(all[0].at.Unix()))
		if pause := time.Until(all[0].at.Add(s.Every)); pause > 0 {
			return pause, nil
		}
	}
	_, err = s.Once(ctx)
	return 0, err
}

// Once makes one backup and returns its name. Older ones are deleted only after it is stored.
func (s *Schedule) Once(ctx context.Context) (string, error) {
	name := s.namePrefix() + time.Now().UTC().Format(timeInName) + ".tar"
	if len(s.Recipients) > 0 {
		name += ".age"
	}
	saving, cancel := context.WithCancel(ctx)
	defer cancel()
	content, pipeWriter := io.Pipe()
	defer content.Close()
	savedIndex := make(chan uint64, 1)
	go func() {
		index, err := s.write(saving, pipeWriter)
		savedIndex <- index
		// Wrap the error, because a destination would mistake a bare io.EOF or io.ErrUnexpectedEOF for the end of the backup.
		if err != nil {
			err = fmt.Errorf("%w: %w", errSnapshot, err)
		}
		pipeWriter.CloseWithError(err)
	}()
	if err := s.To.put(ctx, name, content); err != nil {
		return "", err
	}
	s.Log.InfoContext(ctx, "saved a backup", "name", name)
	if err := Confirm(ctx, s.API, <-savedIndex); err != nil {
		s.Log.WarnContext(ctx, "the backup was not confirmed", "error", err)
	}
	if err := s.deleteOutdated(ctx, name); err != nil {
		return name, fmt.Errorf("saved %s, but could not delete older backups: %w", name, err)
	}
	return name, nil
}

// deleteOutdated deletes the backups that retention does not keep, except the one just saved. It only warns of those
// that a bucket refuses to delete: a site may lock its backups on purpose, and the next run finds them again.
func (s *Schedule) deleteOutdated(ctx context.Context, saved string) error {
	visible, err := s.stored(ctx)
	if err != nil {
		return err
	}
	var result removal
	old := slices.DeleteFunc(outdated(visible, s.Keep, s.KeepDaily), func(b stored) bool { return b.name == saved })
	result.removeAll(ctx, s.To, old)

	hiddenNames, err := s.To.listHidden(ctx, s.namePrefix())
	if blob.IsKept(err) {
		result.refusal, err = cmp.Or(result.refusal, err), nil
	}
	hidden := outdatedHidden(visible, s.parseNames(hiddenNames), s.Keep, s.KeepDaily)
	result.removeAll(ctx, s.To, hidden)

	if result.refusal != nil {
		s.Log.WarnContext(ctx, "the bucket keeps outdated backups", "at_least", result.left, "reason", result.refusal)
	}
	return errors.Join(result.failure, err)
}

// outdatedHidden returns the hidden backups that retention would not keep if they were visible, newest first. A recent
// one may have been deleted by mistake or by an attacker, and its version is then the way to get it back.
func outdatedHidden(visible, hidden []stored, keep, keepDaily int) []stored {
	isVisible := make(map[string]bool)
	for _, b := range visible {
		isVisible[b.name] = true
	}
	hidden = slices.DeleteFunc(hidden, func(b stored) bool { return isVisible[b.name] }) // this run has just hidden it
	all := slices.Concat(visible, hidden)
	sortNewestFirst(all)
	return slices.DeleteFunc(outdated(all, keep, keepDaily), func(b stored) bool { return isVisible[b.name] })
}

// maxRefusals is how many refused deletions end an attempt to delete a list of backups. A bucket that locks hourly
// backups for a year would otherwise get thousands of useless requests after each backup.
const maxRefusals = 20

// removal is the outcome of deleting backups.
type removal struct {
	// left counts the backups that were refused, or not tried after too many refusals.
	left int
	// refusal is the first reason why a bucket keeps a backup, and failure joins all other errors.
	refusal, failure error
}

// removeAll deletes backups that are sorted newest first. It starts with the oldest, whose locks end first. After half
// of maxRefusals it continues in random order, so that a few long locks cannot keep the other backups from being deleted.
func (r *removal) removeAll(ctx context.Context, from Destination, backups []stored) {
	refusals := 0
	for len(backups) > 0 && refusals < maxRefusals {
		next := len(backups) - 1
		if refusals >= maxRefusals/2 {
			next = rand.IntN(len(backups))
		}
		err := from.remove(ctx, backups[next].name)
		backups = slices.Delete(backups, next, next+1)
		if blob.IsKept(err) {
			refusals++
			r.refusal = cmp.Or(r.refusal, err)
		} else {
			r.failure = errors.Join(r.failure, err)
		}
	}
	r.left += refusals + len(backups)
}

func (s *Schedule) write(ctx context.Context, to io.Writer) (index uint64, err error) {
	if len(s.Recipients) == 0 {
		return CopyUnconfirmed(ctx, s.API, to)
	}
	encrypted, err := age.Encrypt(to, s.Recipients...)
	if err == nil {
		index, err = CopyUnconfirmed(ctx, s.API, encrypted)
	}
	if err != nil {
		return 0, err
	}
	return index, encrypted.Close()
}

// Copy writes a snapshot of the cluster, and verifies it on the way. After an error, discard what was written.
func Copy(ctx context.Context, api pb.ClusterClient, to io.Writer) error {
	_, err := copySnapshot(ctx, api, &pb.SaveSnapshotRequest{}, to)
	return err
}

func copySnapshot(ctx context.Context, api pb.ClusterClient, req *pb.SaveSnapshotRequest, to io.Writer) (index uint64, err error) {
	err = TryEachNode(func() error {
		index, err = copyFromOneNode(ctx, api, req, to)
		return err
	})
	return index, err
}

func copyFromOneNode(ctx context.Context, api pb.ClusterClient, req *pb.SaveSnapshotRequest, to io.Writer) (index uint64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := api.SaveSnapshot(ctx, req)
	if err != nil {
		return 0, err
	}
	from := &chunkReader{stream: stream, cancel: cancel}
	manifest, err := snapshotfile.Inspect(bufio.NewReaderSize(io.TeeReader(from, to), 256<<10))
	if from.err != nil && from.err != io.EOF {
		return 0, from.err
	}
	return manifest.Index, err
}

// chunkReader is an io.Reader over a snapshot stream. It cancels the stream if no chunk arrives for stallTimeout.
type chunkReader struct {
	stream pb.Cluster_SaveSnapshotClient
	cancel func()
	rest   []byte
	err    error
}

func (c *chunkReader) Read(p []byte) (int, error) {
	for len(c.rest) == 0 && c.err == nil {
		stalled := time.AfterFunc(stallTimeout, c.cancel)
		chunk, err := c.stream.Recv()
		stalled.Stop()
		c.rest, c.err = chunk.GetData(), err
	}
	if len(c.rest) == 0 {
		return 0, c.err
	}
	n := copy(p, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}

type stored struct {
	name string
	at   time.Time
}

func (s *Schedule) namePrefix() string { return "acquired-" + s.Cluster + "-" }

// stored returns the cluster's backups at the destination, newest first.
func (s *Schedule) stored(ctx context.Context) ([]stored, error) {
	names, err := s.To.list(ctx, s.namePrefix())
	return s.parseNames(names), err
}

// parseNames returns the cluster's backups among some files, newest first. It ignores other files, so they are never
// deleted. It also ignores backups that a wrong clock has dated in the future, so that they neither delay the next
// backup nor displace real ones.
func (s *Schedule) parseNames(names []string) (all []stored) {
	for _, name := range names {
		rest := strings.TrimSuffix(strings.TrimPrefix(name, s.namePrefix()), ".age")
		stamp, ok := strings.CutSuffix(rest, ".tar")
		if at, err := time.Parse(timeInName, stamp); ok && err == nil && !at.After(time.Now()) {
			all = append(all, stored{name, at})
		}
	}
	sortNewestFirst(all)
	return all
}

func sortNewestFirst(all []stored) {
	slices.SortFunc(all, func(a, b stored) int { return b.at.Compare(a.at) })
}

// outdated returns the backups that retention does not keep. all is sorted newest first.
func outdated(all []stored, keep, keepDaily int) (old []stored) {
	days, day := 0, ""
	for i, b := range all {
		lastOfDay := b.at.Format(time.DateOnly) != day
		if lastOfDay {
			days++
			day = b.at.Format(time.DateOnly)
		}
		if i >= keep && (!lastOfDay || days > keepDaily) {
			old = append(old, b)
		}
	}
	return old
}
