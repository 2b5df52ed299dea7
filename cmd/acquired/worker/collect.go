package worker

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"acquired/client/work"
)

const (
	// The limits of a drive, less room for the output folder.
	maxNameLength, maxPathLength, maxDepth = 255, 768, 48
	// maxNotes is how many files the job's log names.
	maxNotes = 3
)

// collector moves a run's results out of the job's directory, so that no job can replace them with links to the
// worker's own files before the upload. It gives the files the names that they will have in the drive.
type collector struct {
	root        *os.Root
	journal     *journal
	journalFile string
	// top is the job's name for the directory of its results.
	top   string
	noted int
}

// collect gathers the results and the output of a finished run, and removes its other files. If it is
// interrupted, it can be called again.
func (w *workspace) collect(t *work.Task, j *journal) error {
	if j.Collected {
		return nil
	}
	root, err := os.OpenRoot(w.root)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := errors.Join(os.Chmod(w.root, 0o700), root.MkdirAll(collectedName, 0o700)); err != nil {
		return err
	}
	c := &collector{root: root, journal: j, journalFile: w.journal(), top: t.Results.Name}
	if stored, err := root.Readlink(heldRecord); err == nil { // the worker was killed in moveFile
		if err := c.checkHeld(stored); err != nil {
			return err
		}
	}
	if err := c.moveResults(path.Join("scratch", t.Results.Name)); isDiskFault(err) {
		return err
	} else if err != nil {
		j.noteLoss("the results are incomplete: " + err.Error())
		j.failForGood()
	}
	if j.Log, err = c.moveStream(stdoutName, t.Id+".out"); err != nil {
		return err
	}
	if _, err := c.moveStream(stderrName, t.Id+".err"); err != nil {
		return err
	}
	files, err := w.collectedFiles()
	if err != nil {
		return err
	}
	j.Files = len(files)
	if c.noted > maxNotes {
		j.noteLoss(fmt.Sprintf("%d more files were left out or renamed", c.noted-maxNotes))
	}
	j.Collected = true
	// Inputs may be confidential or large, and the results may have to wait for days. Whatever cannot be
	// removed now goes with the workspace. Without the journal, a restart would count the files again.
	if saveJSON(w.journal(), j) == nil {
		_ = removeTree(w.job())
	}
	return nil
}

// collectedFiles returns the names of the results, as they are stored.
func (w *workspace) collectedFiles() (names []string, err error) {
	err = fs.WalkDir(os.DirFS(w.collected()), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

func (c *collector) moveResults(top string) error {
	job, err := c.root.OpenRoot(jobName)
	if err != nil {
		return err
	}
	defer job.Close()
	_ = job.Chmod(path.Dir(top), 0o700) // the walk reports what the job made unreadable
	if info, err := job.Stat(top); errors.Is(err, fs.ErrNotExist) {
		return nil // the job removed it
	} else if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path.Base(top))
	}
	return c.moveDirectory(job, top, "")
}

// moveDirectory does without fs.WalkDir, which refuses names that are not UTF-8.
func (c *collector) moveDirectory(job *os.Root, top, below string) error {
	_ = job.Chmod(path.Join(top, below), 0o700) // the job may have made it read-only
	directory, err := job.OpenFile(path.Join(top, below), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	entries, err := directory.ReadDir(-1)
	if directory.Close(); err != nil {
		return err
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	for _, entry := range entries {
		name := path.Join(below, entry.Name())
		shown := strconv.Quote(path.Join(path.Base(top), name))
		switch stored := storedName(name); {
		case !fitsDrive(stored):
			c.noteLoss(fmt.Sprintf("%s was not stored: a path is limited to %d bytes and %d levels, and a name to %d bytes", shown, maxPathLength, maxDepth, maxNameLength))
			c.journal.failForGood()
		case entry.IsDir():
			err = c.moveDirectory(job, top, name)
		default:
			err = c.moveFile(path.Join(jobName, top, name), stored, shown)
			if err == nil && stored != norm.NFC.String(name) {
				c.noteRenamed(shown + " was stored as " + strconv.Quote(stored))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Each file is first moved to heldFile, outside both the job's directory and the results, and is checked there. Before
// that move, another job of the same user could swap it for a link or a directory. heldRecord is a symbolic link whose
// target is the file's future name, so that a restarted worker can finish the move.
const heldFile, heldRecord = "held", "held-as"

func (c *collector) moveFile(from, stored, shown string) error {
	if _, err := c.root.Lstat(path.Join(collectedName, stored)); err == nil {
		c.noteLoss(shown + " was not stored: another file has the same name in a drive")
		c.journal.failForGood()
		return nil
	}
	if err := c.root.Symlink(stored, heldRecord); err != nil {
		return err
	}
	return errors.Join(c.root.Rename(from, heldFile), c.checkHeld(stored))
}

// checkHeld moves the held file on to the results, if it is a regular file of the job's user.
func (c *collector) checkHeld(stored string) error {
	info, err := c.root.Lstat(heldFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = nil
	case err != nil:
	case !info.Mode().IsRegular() || c.journal.UID != nil && ownerOf(info) != *c.journal.UID:
		c.noteLoss(strconv.Quote(path.Join(c.top, stored)) + " was not stored: it is not a regular file of the job's user")
		err = c.root.Rename(heldFile, "rejected-"+rand.Text())
	default:
		if info.Mode().Perm()&0o400 == 0 {
			_ = c.root.Chmod(heldFile, info.Mode().Perm()|0o400) // the upload reports what it cannot read
		}
		to := path.Join(collectedName, stored)
		err = errors.Join(c.root.MkdirAll(path.Dir(to), 0o700), c.root.Rename(heldFile, to))
	}
	if err != nil {
		return err
	}
	return c.root.Remove(heldRecord)
}

// moveStream moves the captured standard output or error to the results, and returns its name there. If the job has a
// file of that name, the stream gets the suffix ".log".
func (c *collector) moveStream(from, name string) (string, error) {
	has := func(name string) bool {
		_, err := c.root.Lstat(name)
		return err == nil
	}
	if !has(from) && has(path.Join(collectedName, name)) { // it was moved before a restart
		return name, nil
	}
	for has(path.Join(collectedName, name)) {
		name += ".log"
	}
	err := c.root.Rename(from, path.Join(collectedName, name))
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", errDamaged, err)
	}
	return name, err
}

func (c *collector) noteLoss(text string) { c.note(text, c.journal.noteLoss) }

func (c *collector) noteRenamed(text string) {
	c.note(text, func(text string) { c.journal.Tail = withNotes(c.journal.Tail, text) })
}

// note adds one of the first maxNotes notes to the job's log. It saves the journal at once, because a restarted worker
// would not see the file again.
func (c *collector) note(text string, add func(string)) {
	if c.noted++; c.noted <= maxNotes && !strings.Contains(c.journal.Tail, text) {
		add(text)
		_ = saveJSON(c.journalFile, c.journal) // collect saves it again
	}
}

// storedName returns a name in NFC, with %XX for the bytes that a drive does not allow.
func storedName(name string) string {
	var stored strings.Builder
	for len(name) > 0 {
		r, size := utf8.DecodeRuneInString(name)
		if r == utf8.RuneError && size == 1 || unicode.IsControl(r) {
			for _, b := range []byte(name[:size]) {
				fmt.Fprintf(&stored, "%%%02X", b)
			}
		} else {
			stored.WriteString(name[:size])
		}
		name = name[size:]
	}
	return norm.NFC.String(stored.String())
}

func fitsDrive(name string) bool {
	return len(name) <= maxPathLength && strings.Count(name, "/") < maxDepth && len(path.Base(name)) <= maxNameLength
}
