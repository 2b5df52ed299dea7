package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"acquired/client/work"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// A successful run may have written its result where nothing stores it. Such files do not go to a drive, because they
// may be temporary, or confidential to the job's submitter. The worker keeps them on its own disk for a while instead,
// where only its own Unix user can reach them.

const (
	// unstoredPrefix and the worker's user id name the directory, beside the workspaces, that has one entry for each run.
	unstoredPrefix = "acquired-unstored-"
	// unstoredFor is how long the files of a run are kept, and expireEvery how often that is checked.
	unstoredFor, expireEvery = 7 * 24 * time.Hour, time.Hour
	// All runs together get the disk's size divided by unstoredShare, and number at most maxUnstoredRuns.
	unstoredShare, maxUnstoredRuns = 10, 10_000
	// minFileBytes is the least that a file or directory counts. ext4 has one inode for that many bytes, so small files
	// cannot take more than their share of the inodes either.
	minFileBytes = 16 << 10
)

// mayKeepUnstored reports whether the files of a job may stay on the worker after its run.
func mayKeepUnstored(t *work.Task) bool {
	isConfidential := func(input *pb.JobFile) bool { return input.Levels == "" || exceedsLow(input.Levels) }
	return !discardsFiles(t) && !exceedsLow(t.Levels) && !slices.ContainsFunc(t.Inputs, isConfidential)
}

// discardsFiles reports whether a job was submitted with --out none. A job without a number is from before format 11,
// and cannot say so. But if it is more than a plain command, "job submit" has required --chdir or --out.
func discardsFiles(t *work.Task) bool {
	submittedNumber := t.Number
	if t.Array != "" { // a task gets its own number when it is created, which can be after the upgrade
		submittedNumber = t.ArrayNumber
	}
	if t.DiscardFiles || submittedNumber != 0 {
		return t.DiscardFiles
	}
	return !isPlainCommand(t) && t.Results == nil && t.Directory == ""
}

// exceedsLow reports whether any of the security levels is above low, or unknown.
func exceedsLow(text string) bool {
	low, _ := project.ParseLevels("low/low/low")
	levels, err := project.ParseLevels(text)
	return err != nil || !low.Reaches(levels)
}

// keepUnstored moves the strays of a successful run out of its workspace, and returns a note that says where they are.
// The files that it cannot keep remain among the strays.
func (r *runner) keepUnstored(t *work.Task, w *workspace, a account, left []*strays) (notes []string) {
	if !mayKeepUnstored(t) || !slices.ContainsFunc(left, (*strays).hasWorthKeeping) {
		return nil
	}
	moved, err := w.setAside(a, left, r.unstored.capacity())
	var directory string
	if err == nil && len(moved) > 0 {
		directory, err = r.unstored.add(w.setAsideDirectory(), strings.TrimPrefix(filepath.Base(w.root), workspacePrefix))
	}
	if err != nil {
		r.log.Warn("cannot keep the files that a run has not stored", "job", t.Id, "error", err)
		return moved.notes("deleted with the scratch directory, because the worker could not keep them", "")
	}
	return moved.notes(fmt.Sprintf("not stored, but the administrator of %s can fetch them from %s for up to 7 days", r.home.Host, directory), "")
}

func (w *workspace) setAsideDirectory() string { return filepath.Join(w.root, "unstored") }

// setAside moves the strays that are worth keeping to w.setAsideDirectory, as far as they fit in room bytes. It returns
// them by the names that the job's log uses.
//
// The job's user moves them, because its other jobs may still change the directories. The worker never opens them or
// changes their owner or mode, which would also affect their other hard links.
func (w *workspace) setAside(a account, left []*strays, room uint64) (moved fileSet, err error) {
	moved = make(fileSet)
	top := w.setAsideDirectory()
	if err := os.Mkdir(top, 0o700); err != nil {
		return moved, err
	}
	for _, s := range left {
		if err := mkdirFor(a.user, filepath.Join(top, filepath.Base(s.origin))); err != nil {
			return moved, err
		}
	}
	if err := os.Chmod(top, 0o711); err != nil {
		return moved, err
	}
	m := &mover{to: top, owner: uidOf(a.user), room: room, directories: make(map[string]bool)}
	if m.root, err = filepath.EvalSymlinks(w.job()); err != nil {
		return moved, err
	}
	err = asUser(a.user, func() error {
		for _, s := range left {
			m.moveAll(s, moved)
		}
		return nil
	})
	return moved, errors.Join(err, os.Chmod(top, 0o700))
}

// mkdirFor creates a directory of a user; nil is the worker's.
func mkdirFor(user *syscall.Credential, name string) error {
	if err := os.Mkdir(name, 0o700); err != nil || user == nil {
		return err
	}
	return os.Lchown(name, int(user.Uid), int(user.Gid))
}

// mover moves the strays of one run.
type mover struct {
	// root is the job's part of the workspace, without symbolic links.
	root, to string
	owner    uint32
	// room is how many bytes are left, and directories are those that it already pays for.
	room        uint64
	directories map[string]bool
}

// moveAll moves the smallest files first, so that one large file does not displace all others.
func (m *mover) moveAll(s *strays, moved fileSet) {
	top := filepath.Base(s.origin)
	if s.scratch != filepath.Join(m.root, top) {
		return // the job replaced it with a link, and the files there are not about to be deleted
	}
	bySize := func(a, b string) int { return cmp.Or(cmp.Compare(s.files[a].size, s.files[b].size), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(s.files), bySize) {
		if s.isWorthKeeping(name) && m.move(filepath.Join(top, name)) {
			moved[s.shownAs+name] = s.files[name]
			delete(s.files, name)
		}
	}
}

// move reports whether it has moved a file, whose name is relative to m.root.
func (m *mover) move(name string) bool {
	from, to := filepath.Join(m.root, name), filepath.Join(m.to, name)
	info, err := os.Lstat(from)
	if err != nil || !info.Mode().IsRegular() || ownerOf(info) != m.owner { // it may be a hard link to another user's file
		return false
	}
	var newDirectories []string
	for above := filepath.Dir(name); above != "." && !m.directories[above]; above = filepath.Dir(above) {
		newDirectories = append(newDirectories, above)
	}
	bytes := countedBytes(info) + minFileBytes*uint64(len(newDirectories))
	if bytes > m.room || os.MkdirAll(filepath.Dir(to), 0o700) != nil {
		return false
	}
	if os.Rename(from, to) != nil {
		_ = os.Chmod(filepath.Dir(from), 0o700) // the job may have made it read-only
		if os.Rename(from, to) != nil {
			return false
		}
	}
	m.room -= bytes
	for _, directory := range newDirectories {
		m.directories[directory] = true
	}
	return true
}

// countedBytes returns how much of the share a file or directory takes.
func countedBytes(info fs.FileInfo) uint64 {
	return max(uint64(info.Sys().(*syscall.Stat_t).Blocks)*blockSize, minFileBytes)
}

// unstoredRuns is the directory with the kept files. The workers of one Unix user share it if they have the same
// scratch directory. They need no lock, because a run appears atomically, and each worker trims after it has added one.
type unstoredRuns struct {
	directory string
	// diskBytes returns the size of the disk.
	diskBytes func() uint64
	log       *slog.Logger

	mu sync.Mutex
	// known caches the runs by name, because measuring one reads its whole tree.
	known map[string]unstoredRun
}

// unstoredRun is an entry of unstoredRuns.
type unstoredRun struct {
	name  string
	ended time.Time
	bytes uint64
}

func newUnstoredRuns(parent string, log *slog.Logger) (*unstoredRuns, error) {
	parent, err := filepath.Abs(parent)
	diskBytes := func() uint64 {
		_, total := space(parent)
		return total
	}
	return &unstoredRuns{directory: filepath.Join(parent, fmt.Sprint(unstoredPrefix, os.Geteuid())), diskBytes: diskBytes, log: log}, err
}

// capacity returns how many bytes all runs may have together.
func (u *unstoredRuns) capacity() uint64 { return u.diskBytes() / unstoredShare }

// checkPrivate refuses a link, or a directory that other users can enter. Anybody can create one in /tmp.
func (u *unstoredRuns) checkPrivate() error {
	info, err := os.Lstat(u.directory)
	if err != nil {
		return err
	}
	if !info.IsDir() || ownerOf(info) != uidOf(nil) || info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("%s is not a directory of the worker's user with mode 0700", u.directory)
	}
	return nil
}

// add moves a directory in under a name, deletes older runs to make room, and returns its new path.
func (u *unstoredRuns) add(from, name string) (string, error) {
	if err := os.Mkdir(u.directory, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	if err := u.checkPrivate(); err != nil {
		return "", err
	}
	now, to := time.Now(), filepath.Join(u.directory, name)
	if err := os.Chtimes(from, now, now); err != nil { // it expires by this time
		return "", err
	}
	if err := os.Rename(from, to); err != nil {
		return "", err
	}
	u.trim(name)
	return to, nil
}

// expireUntilDone trims at once and then regularly, so that files also expire on an idle worker.
func (u *unstoredRuns) expireUntilDone(ctx context.Context) {
	for {
		u.trim("")
		select {
		case <-time.After(expireEvery):
		case <-ctx.Done():
			return
		}
	}
}

// trim deletes the runs that have expired, and the oldest ones until the rest are within the limits. It spares the run
// with the given name.
func (u *unstoredRuns) trim(spared string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	runs, bytes := u.list()
	capacity, count := u.capacity(), len(runs)
	for _, run := range runs {
		isOverLimit := bytes > capacity || count > maxUnstoredRuns
		if run.name != spared && (isOverLimit || time.Since(run.ended) >= unstoredFor) {
			u.remove(run)
			bytes -= run.bytes
			count--
		}
	}
}

// release deletes the oldest runs to free some bytes for new work. It deletes nothing if they have too few.
func (u *unstoredRuns) release(wanted uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	runs, bytes := u.list()
	if bytes < wanted {
		return
	}
	var freed uint64
	for _, run := range runs {
		if freed >= wanted {
			return
		}
		u.remove(run)
		freed += run.bytes
	}
}

// list returns the runs, oldest first, and their total size. The caller must hold u.mu.
func (u *unstoredRuns) list() (runs []unstoredRun, bytes uint64) {
	if u.checkPrivate() != nil { // add reports it
		return nil, 0
	}
	entries, _ := os.ReadDir(u.directory) // the next call tries again
	known := make(map[string]unstoredRun, len(entries))
	for _, entry := range entries {
		run, isKnown := u.known[entry.Name()]
		if !isKnown {
			info, err := entry.Info()
			if err != nil { // another worker has deleted it
				continue
			}
			run = unstoredRun{name: entry.Name(), ended: info.ModTime(), bytes: countedBytesBelow(filepath.Join(u.directory, entry.Name()))}
		}
		known[run.name] = run
		runs = append(runs, run)
		bytes += run.bytes
	}
	u.known = known
	slices.SortStableFunc(runs, func(a, b unstoredRun) int { return a.ended.Compare(b.ended) })
	return runs, bytes
}

func (u *unstoredRuns) remove(run unstoredRun) {
	if err := removeTree(filepath.Join(u.directory, run.name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		u.log.Warn("cannot delete the files that were kept of a run", "error", err)
	}
}

// countedBytesBelow is countedBytes for a whole tree. It follows no links.
func countedBytesBelow(top string) (bytes uint64) {
	_ = filepath.WalkDir(top, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil { // another worker may be deleting it
			return nil
		}
		if info, err := entry.Info(); err == nil {
			bytes += countedBytes(info)
		}
		return nil
	})
	return bytes
}
