package worker

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"acquired/client/work"
)

// workspacePrefix begins the name of a workspace. Earlier releases, which did not lock workspaces, used another prefix.
const workspacePrefix = "acquired-run-"

// The entries of a workspace.
const jobName, collectedName, stdoutName, stderrName = "job", "results", "stdout", "stderr"

// workspace is the private directory of a run. The job's user owns only the subdirectory "job", and so cannot open the
// files to others by changing the mode of the scratch directory. The workspace is locked while its worker lives.
type workspace struct {
	root string
	lock *os.File
	// copied is filled while the inputs are downloaded. The journal keeps it.
	copied inputHashes
}

func (w *workspace) job() string     { return filepath.Join(w.root, jobName) }
func (w *workspace) scratch() string { return filepath.Join(w.job(), "scratch") }
func (w *workspace) script() string  { return filepath.Join(w.job(), "script") }
func (w *workspace) image() string   { return filepath.Join(w.job(), "image") }
func (w *workspace) tmp() string     { return filepath.Join(w.job(), "tmp") }

// userHome is the HOME of a temporary user.
func (w *workspace) userHome() string { return filepath.Join(w.job(), "home") }

func (w *workspace) results(t *work.Task) string { return filepath.Join(w.scratch(), t.Results.Name) }

func (w *workspace) log() string       { return filepath.Join(w.root, "log") }
func (w *workspace) home() string      { return filepath.Join(w.root, "home.json") }
func (w *workspace) journal() string   { return filepath.Join(w.root, "journal.json") }
func (w *workspace) uploads() string   { return filepath.Join(w.root, "uploads") }
func (w *workspace) collected() string { return filepath.Join(w.root, collectedName) }

// parent returns the directory of the workspaces.
func (r *runner) parent() string { return cmp.Or(r.scratch, os.TempDir()) }

// newWorkspace creates the workspace of a job.
func newWorkspace(parent string, at home, id string, script []byte) (w *workspace, err error) {
	w = &workspace{copied: make(inputHashes)}
	if parent, err = filepath.Abs(parent); err != nil {
		return nil, err
	}
	if w.root, err = os.MkdirTemp(parent, workspacePrefix+id+"-"); err != nil {
		return nil, err
	}
	// On a file system without locks, no other worker gets the lock either.
	if err = w.takeLock(0); errors.Is(err, syscall.ENOLCK) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	if err == nil {
		err = saveJSON(w.home(), at)
	}
	if err == nil {
		err = os.MkdirAll(w.scratch(), 0o700)
	}
	if err == nil && len(script) > 0 {
		err = os.WriteFile(w.script(), script, 0o500)
	}
	if err != nil {
		_ = w.remove()
		return nil, err
	}
	return w, nil
}

func (w *workspace) takeLock(flags int) (err error) {
	if w.lock, err = os.OpenFile(filepath.Join(w.root, "lock"), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	if err = syscall.Flock(int(w.lock.Fd()), syscall.LOCK_EX|flags); err != nil {
		w.lock.Close()
	}
	return err
}

// handOver makes the job's user the owner of the job's files. The worker still owns the workspace's root, so that the
// job cannot replace the entries there with links. The root becomes accessible only after all owners are changed.
func (w *workspace) handOver(user *syscall.Credential) error {
	if user == nil {
		return nil
	}
	err := filepath.WalkDir(w.job(), func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(name, int(user.Uid), int(user.Gid))
	})
	if err != nil {
		return err
	}
	return os.Chmod(w.root, 0o711)
}

// remove deletes the workspace.
func (w *workspace) remove() error {
	// The journal goes first: results that are partly removed must not be stored.
	_ = os.Remove(w.journal())
	_ = os.Chmod(w.root, 0o700)
	_ = removeTree(w.job()) // under the lock, because it can take long; the last step reports what is left
	_ = removeTree(w.collected())
	w.lock.Close() // NFS keeps a file that is open
	return removeTree(w.root)
}

// removeTree is os.RemoveAll, but also removes directories that a job made read-only.
func removeTree(top string) error {
	if os.RemoveAll(top) == nil {
		return nil
	}
	_ = os.Chmod(top, 0o700)
	root, err := os.OpenRoot(top)
	if err != nil {
		return err
	}
	defer root.Close()
	_ = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = root.Chmod(name, 0o700) // RemoveAll reports what is left
		}
		return nil
	})
	return os.RemoveAll(top)
}

// directoryFor returns the directory in which a job starts, or "" for the worker's own directory. A plain command
// starts in the worker's directory, unless the worker has --scratch or gives jobs private temporary directories.
func (r *runner) directoryFor(t *work.Task, w *workspace) string {
	if t.Directory != "" || isPlainCommand(t) && r.scratch == "" && !r.hasPrivateTmp() {
		return t.Directory
	}
	return w.scratch()
}

// isPlainCommand reports whether a job has no script, image or files in drives.
func isPlainCommand(t *work.Task) bool {
	return len(t.Script) == 0 && t.Image == "" && len(t.Inputs) == 0 && t.Results == nil
}

// hasPrivateTmp reports whether each job has its own temporary directory.
func (r *runner) hasPrivateTmp() bool { return r.isolates() || r.scratchSize > 0 }

// containerRuntime runs the jobs that have an image.
const containerRuntime = "apptainer"

// commandFor returns the command line of a job that starts in a directory.
func (r *runner) commandFor(t *work.Task, w *workspace, directory string) []string {
	words := slices.Concat(r.command, t.Command)
	if len(t.Script) > 0 { // the job's command is the script's name and its arguments
		words = slices.Concat(interpreterOf(t.Script), []string{w.script()}, t.Command[min(1, len(t.Command)):])
	}
	if t.Image == "" {
		return words
	}
	// Without --workdir, /tmp and /var/tmp would share 64 MiB of memory.
	container := []string{containerRuntime, "--silent", "exec", "--contain", "--workdir", w.tmp(), "--ipc", "--no-home", "--bind", w.job(), "--pwd", directory}
	if t.Directory != "" {
		container = append(container, "--bind", t.Directory)
	}
	if t.Size.GetGpus() > 0 {
		container = append(container, "--nv")
	}
	if t.ImageFile != nil {
		return slices.Concat(container, []string{w.image()}, words)
	}
	return slices.Concat(container, []string{t.Image}, words)
}

// interpreterOf returns the command that runs a script file, as the kernel would choose it. Calling
// it directly also works where the temporary directory is mounted noexec.
func interpreterOf(script []byte) []string {
	firstLine, _, _ := bytes.Cut(script, []byte("\n"))
	line, ok := strings.CutPrefix(string(firstLine), "#!")
	if line = strings.TrimSpace(line); !ok || line == "" {
		return []string{"/bin/sh"}
	}
	if end := strings.IndexAny(line, " \t"); end >= 0 {
		return []string{line[:end], strings.TrimSpace(line[end:])}
	}
	return []string{line}
}
