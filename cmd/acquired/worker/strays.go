package worker

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"acquired/client/work"
	"acquired/fsm/project"
)

// strays are the files that a run created or changed in its scratch directory, outside "out". They may be
// temporary, large or confidential, so they are stored only if "out" links to them or has no file.
type strays struct {
	// origin is the directory as the worker created it, and scratch is where that name leads.
	origin, scratch string
	// shownAs precedes the names in the job's log.
	shownAs string
	files   fileSet
	// names are those of all regular ones, and of the regular files in "out", sorted.
	names []string
}

// findStrays lists the files in a directory that differ from those that were staged. Call it as the job's user.
func findStrays(directory string, staged fileSet) *strays {
	s := &strays{origin: directory, files: make(fileSet)}
	resolved, err := filepath.EvalSymlinks(directory)
	if err != nil {
		return s // the job removed it
	}
	s.scratch = resolved
	s.files, _ = survey(s.scratch) // what cannot be read is listed too
	s.files.take(func(name string, stamp fileStamp) bool {
		return stamp.kind != fs.ModeIrregular && stamp.hasSameContent(staged[name])
	})
	return s
}

// findHomeStrays lists the files in a temporary user's HOME, except for those of tools and of results. Call it as that
// user.
func (w *workspace) findHomeStrays(t *work.Task) *strays {
	if _, err := os.Readlink(w.userHome()); err == nil {
		return &strays{origin: w.userHome()} // the job replaced it, and the files behind the link are not deleted
	}
	s := findStrays(w.userHome(), nil)
	s.shownAs = "~/"
	s.listNames()
	var results string
	if t.Results != nil {
		results, _ = filepath.EvalSymlinks(w.results(t)) // the job may have removed it, or linked it to HOME
	}
	s.files.take(func(name string, stamp fileStamp) bool {
		isResult := results != "" && strings.HasPrefix(filepath.Join(s.scratch, name), results+"/")
		return isResult || !mayHaveData(name, stamp) || s.isToolFile(name)
	})
	return s
}

// settle adds the strays that count as results to "out", and leaves the others in s.files. It returns notes on the
// strays that are stored or skipped, and notes on losses. An error means that results are lost. Call it as the job's user.
func (s *strays) settle(t *work.Task, staged fileSet) (notes, losses []string, lost error) {
	if s.scratch == "" {
		return nil, nil, nil
	}
	delete(s.files, t.Results.GetName())
	s.listNames()
	if t.Results == nil {
		s.dropWithoutData()
		return nil, nil, nil
	}
	out := s.resolve(t.Results.Name)
	if info, err := os.Lstat(filepath.Join(s.scratch, out)); err == nil && info.IsDir() {
		_ = os.Chmod(filepath.Join(s.scratch, out), 0o700) // the job may have made it read-only
	}
	results := s.takeResults(out)
	hasLinked := s.keepLinked(out, results)
	hasResults := hasLinked || len(results.take(mayHaveData)) > 0
	var kept fileSet
	// If "out" has no results, store the strays instead, unless the output folder lacks the security levels of the inputs.
	switch barred := checkLevels(t); {
	case hasResults:
	case barred == nil:
		kept, lost = s.keepChanged(out)
		lost = cmp.Or(lost, s.checkRemovedInputs(t, staged))
	case len(s.files) > 0:
		losses = append(losses, "nothing outside out/ is stored, because "+barred.Error())
	}
	empty := results.take(func(_ string, stamp fileStamp) bool { return stamp.kind.IsDir() })
	notes = empty.notes("skipped empty directories", t.Results.Name) // they have no data, so this is no loss
	return append(notes, kept.notes("counted as results, because the job left no file in out/", "")...), losses, lost
}

// describeDeleted returns a note on the strays that were neither stored nor kept.
func describeDeleted(t *work.Task, left []*strays) []string {
	deleted := make(fileSet)
	for _, s := range left {
		for name, stamp := range s.files {
			deleted[s.shownAs+name] = stamp
		}
	}
	if t.Results == nil {
		return deleted.notes("deleted with the scratch directory, because the job has no --out", "")
	}
	return deleted.notes("deleted with the scratch directory (to keep them, move them to out/)", "")
}

// isWorthKeeping reports whether a stray may be a result.
func (s *strays) isWorthKeeping(name string) bool {
	return s.files[name].kind.IsRegular() && !s.isToolFile(name)
}

func (s *strays) hasWorthKeeping() bool {
	for name := range s.files {
		if s.isWorthKeeping(name) {
			return true
		}
	}
	return false
}

// errRemovedInputs fails a run that would otherwise succeed.
var errRemovedInputs = errors.New("use --chdir, or write the results to out/ and remove the inputs with acquired drive rm")

// checkRemovedInputs returns errRemovedInputs if the run has removed or renamed a file of an input folder that lies
// directly in its output folder. The run's changes to that folder are stored in place, but a run never deletes from a
// drive, so the next job would find the file again.
func (s *strays) checkRemovedInputs(t *work.Task, staged fileSet) error {
	inPlace := make(map[string]bool)
	for _, input := range t.Inputs {
		inPlace[input.Name] = nameInFolder(t, input, input.Share) == storedName(input.Name)
	}
	removed := make(fileSet)
	for name, stamp := range staged {
		top, _, isInFolder := strings.Cut(name, "/")
		if !isInFolder || !inPlace[top] || stamp.kind.IsDir() {
			continue
		}
		_, err := os.Lstat(filepath.Join(s.scratch, name))
		isGone := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
		if isGone && !s.isToolFile(name) {
			removed[name] = stamp
		}
	}
	if len(removed) == 0 {
		return nil
	}
	return fmt.Errorf("%s; %w", removed.notes("the drive keeps the inputs that the job removed or renamed", "")[0], errRemovedInputs)
}

// checkLevels returns an error unless the output folder is known to have the security levels of all inputs.
func checkLevels(t *work.Task) error {
	folder, folderErr := project.ParseLevels(t.Results.Levels)
	for _, input := range t.Inputs {
		levels, err := project.ParseLevels(input.Levels)
		if err != nil || folderErr != nil || input.Levels == "" || t.Results.Levels == "" {
			return fmt.Errorf("the cluster did not report the security levels of %s and the output folder", input.Path)
		}
		if !folder.Reaches(levels) {
			return fmt.Errorf("the input %s has higher security levels (%s) than the output folder (%s)", input.Path, levels, folder)
		}
	}
	return nil
}

// mayHaveData matches regular files and unreadable directories.
func mayHaveData(_ string, stamp fileStamp) bool {
	return stamp.kind.IsRegular() || stamp.kind == fs.ModeIrregular
}

// dropWithoutData forgets the strays whose deletion loses nothing, such as empty directories.
func (s *strays) dropWithoutData() {
	s.files.take(func(name string, stamp fileStamp) bool {
		linksToScratch := stamp.kind == fs.ModeSymlink && s.resolve(name) != name
		return !mayHaveData(name, stamp) && !linksToScratch
	})
}

// listNames fills s.names.
func (s *strays) listNames() {
	for name, stamp := range s.files {
		if stamp.kind.IsRegular() {
			s.names = append(s.names, name)
		}
	}
	slices.Sort(s.names)
}

// takeResults removes the files in "out" from s.files, and returns them by their names relative to "out".
func (s *strays) takeResults(out string) fileSet {
	results := make(fileSet)
	for name, stamp := range s.files {
		switch below, isResult := strings.CutPrefix(name, out+"/"); {
		case isResult:
			results[below] = stamp
			delete(s.files, name)
		case stamp.kind.IsDir():
			delete(s.files, name)
		}
	}
	return results
}

// resolve returns the name in the scratch directory to which a link leads, or else the name itself.
func (s *strays) resolve(name string) string {
	target, _ := filepath.EvalSymlinks(filepath.Join(s.scratch, name))
	if below, ok := strings.CutPrefix(target, s.scratch+"/"); ok {
		return below
	}
	return name
}

// keepChanged adds the new and changed files to "out", and returns them.
func (s *strays) keepChanged(out string) (kept fileSet, lost error) {
	kept = make(fileSet)
	for _, name := range s.names {
		stamp, remains := s.files[name]
		switch {
		case !remains || s.isToolFile(name):
		case s.keep(name, filepath.Join(out, name)):
			kept[name] = stamp
		default:
			lost = fmt.Errorf("cannot add %q to out/", name)
		}
	}
	return kept, lost
}

// toolPatterns match the names of files and directories that are not results. The manual has the same list.
var toolPatterns = []string{
	// Caches.
	"__pycache__", ".*cache*", ".git", ".hg", ".svn", ".apptainer", ".singularity", ".nextflow", ".snakemake",
	".keras", ".matplotlib", ".nv", ".triton",
	// Environments.
	"node_modules", ".*env", ".local", ".*conda*", ".*mamba", ".pixi", ".npm", ".cargo", ".rustup", ".m2", ".gradle", ".julia",
	// Settings and credentials.
	".*rc", ".*cfg", ".*config", ".env.*", ".Renviron", ".*token*", ".*secret*", ".*credential*", ".*pass", ".*passw*", ".*key",
	".*cookie*", ".my.cnf", ".boto", ".ssh", ".gnupg", ".aws", ".azure", ".docker", ".kube", ".globus", ".irods", ".kaggle", ".huggingface",
	".ipython", ".jupyter",
}

func isToolName(base string) bool {
	return slices.ContainsFunc(toolPatterns, func(pattern string) bool {
		matches, _ := filepath.Match(pattern, base) // the patterns are valid
		return matches
	})
}

// isToolFile reports whether a file belongs to a cache, an environment or the settings of a tool.
func (s *strays) isToolFile(name string) bool {
	if slices.ContainsFunc(strings.Split(name, "/"), isToolName) {
		return true
	}
	for above := filepath.Dir(name); above != "."; above = filepath.Dir(above) {
		for _, tag := range []string{"pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"} {
			if len(s.atOrBelow(filepath.Join(above, tag))) > 0 {
				return true
			}
		}
	}
	return false
}

// keepLinked replaces the links in "out" that lead to strays or to other results with those files, and reports whether
// there were any. The collector names the other links.
func (s *strays) keepLinked(out string, results fileSet) (hasKept bool) {
	// One link can lead through another, so resolve all of them before any is replaced.
	targets := make(map[string]string)
	for name, stamp := range results {
		if link := filepath.Join(out, name); stamp.kind == fs.ModeSymlink {
			targets[link] = s.resolve(link)
		}
	}
	for link, target := range targets {
		linked := s.atOrBelow(target)
		if len(linked) == 0 || os.Remove(filepath.Join(s.scratch, link)) != nil {
			continue
		}
		for _, file := range linked {
			hasKept = s.keep(file, link+strings.TrimPrefix(file, target)) || hasKept
		}
	}
	return hasKept
}

// atOrBelow returns the regular file with this name, or else all those in the directory with this name.
func (s *strays) atOrBelow(name string) []string {
	if _, found := slices.BinarySearch(s.names, name); found {
		return []string{name}
	}
	first, _ := slices.BinarySearch(s.names, name+"/")
	end, _ := slices.BinarySearch(s.names, name+string('/'+1))
	return s.names[first:end]
}

// keep hard-links a stray under the name as. It avoids a move where it can, because several symbolic links may point to
// one stray. It replaces nothing, and reports whether it succeeded.
func (s *strays) keep(name, as string) bool {
	from, to := filepath.Join(s.scratch, name), filepath.Join(s.scratch, as)
	if s.isBelowLink(as) || exists(to) || os.MkdirAll(filepath.Dir(to), 0o700) != nil {
		return false
	}
	if os.Link(from, to) != nil { // not all file systems have hard links
		if _, isStray := s.files[name]; !isStray || os.Rename(from, to) != nil {
			return false
		}
	}
	delete(s.files, name)
	return true
}

// isBelowLink reports whether a name leads through a symbolic link, which the collector would not follow.
func (s *strays) isBelowLink(name string) bool {
	for above := filepath.Dir(name); above != "."; above = filepath.Dir(above) {
		if _, err := os.Readlink(filepath.Join(s.scratch, above)); err == nil {
			return true
		}
	}
	return false
}
