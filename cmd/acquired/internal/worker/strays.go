package worker

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"acquired/client/work"
)

// besideFolder gets the strays whose names are taken in "out".
const besideFolder = "beside-out"

// strays are the files that a run created or changed in its scratch directory, outside "out". Nothing tells a
// result from a temporary file, so all of them are stored.
type strays struct {
	scratch string
	files   fileSet
	// names are those of all regular ones, sorted.
	names []string
	// staged are the files that were there before the run.
	staged fileSet
}

// settleStrays adds the strays to "out", and returns notes on what is not going to be stored. An error means
// that results are lost. Call it as the job's user.
func (w *workspace) settleStrays(t *work.Task, staged fileSet) (notes []string, lost error) {
	scratch, err := filepath.EvalSymlinks(w.scratch())
	if err != nil {
		return nil, nil // the job removed it
	}
	s := &strays{scratch: scratch, staged: staged}
	s.files, _ = survey(s.scratch) // what cannot be read is listed too
	s.files.take(func(name string, stamp fileStamp) bool {
		return name == t.Results.GetName() || stamp.kind != fs.ModeIrregular && stamp.hasSameContent(staged[name])
	})
	if t.Results == nil {
		return s.reportDeleted(t)
	}
	out := s.resolve(t.Results.Name)
	_ = os.Chmod(filepath.Join(scratch, out), 0o700) // the job may have made it read-only
	results := s.takeResults(out)
	s.keepLinked(out, results)
	s.dropRenamedInputs()
	renamed := s.keepRest(out)
	failed := s.files.take(func(_ string, stamp fileStamp) bool { return stamp.kind.IsRegular() || stamp.kind == fs.ModeIrregular })
	if len(failed) > 0 {
		lost = errors.New(failed.notes("cannot add these to "+t.Results.Name+"/", "")[0])
	}
	empty := results.take(func(_ string, stamp fileStamp) bool { return stamp.kind.IsDir() })
	return slices.Concat(
		renamed.notes("stored in "+besideFolder+"/, because "+t.Results.Name+"/ has the same names", ""),
		s.files.notes("links and special files were not stored", ""),
		empty.notes("empty directories were not stored", t.Results.Name),
	), lost
}

// reportDeleted is settleStrays for a job without an output folder. It fails the job if nothing else remains
// of its work.
func (s *strays) reportDeleted(t *work.Task) (notes []string, lost error) {
	s.files.take(isNotRegular)
	s.dropRenamedInputs()
	notes = s.files.notes("deleted with the scratch directory, because the job has no --out", "")
	if t.Output != "" {
		return notes, nil
	}
	for name, stamp := range s.files {
		_, isInput := s.staged[name]
		if stamp.size > 0 && (t.Directory == "" || isInput) { // with --chdir, new results are in that directory
			return notes, errors.New("the job printed nothing, and its files were deleted: submit it with --out FOLDER, or let it remove its temporary files")
		}
	}
	return notes, nil
}

// takeResults returns the files in "out" by their names there, and fills names with the others.
func (s *strays) takeResults(out string) fileSet {
	results := make(fileSet)
	for name, stamp := range s.files {
		switch below, isResult := strings.CutPrefix(name, out+"/"); {
		case isResult:
			results[below] = stamp
			delete(s.files, name)
		case stamp.kind.IsDir():
			delete(s.files, name)
		case stamp.kind.IsRegular():
			s.names = append(s.names, name)
		}
	}
	slices.Sort(s.names)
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

// dropRenamedInputs forgets the inputs that only have a new name: other people may read the output folder.
func (s *strays) dropRenamedInputs() {
	inputs := make(map[uint64]fileStamp)
	for _, stamp := range s.staged {
		inputs[stamp.inode] = stamp
	}
	s.files.take(func(_ string, stamp fileStamp) bool {
		return stamp.kind.IsRegular() && stamp.hasSameContent(inputs[stamp.inode])
	})
}

// keepRest adds the remaining regular files to "out", and returns those that went to besideFolder.
func (s *strays) keepRest(out string) (renamed fileSet) {
	renamed = make(fileSet)
	for _, name := range s.names {
		stamp, remains := s.files[name]
		switch {
		case !remains, s.keep(name, filepath.Join(out, name)):
		case isCopy(filepath.Join(s.scratch, out, name), filepath.Join(s.scratch, name), stamp.size):
			delete(s.files, name)
		case s.keep(name, filepath.Join(out, besideFolder, name)):
			renamed[name] = stamp
		}
	}
	return renamed
}

// isCopy reports whether a file has the content of an original of that size.
func isCopy(name, original string, size int64) bool {
	if info, err := os.Lstat(name); err != nil || info.Size() != size {
		return false
	}
	hash := hashPrefix(name, size)
	return hash != nil && bytes.Equal(hash, hashPrefix(original, size))
}

// keepLinked replaces the links in "out" that lead to strays with those files. The collector names the others.
func (s *strays) keepLinked(out string, results fileSet) {
	for name, stamp := range results {
		if stamp.kind != fs.ModeSymlink {
			continue
		}
		link := filepath.Join(out, name)
		target := s.resolve(link)
		linked := s.atOrBelow(target)
		if len(linked) == 0 || os.Remove(filepath.Join(s.scratch, link)) != nil {
			continue
		}
		for _, file := range linked {
			s.keep(file, link+strings.TrimPrefix(file, target))
		}
	}
}

func (s *strays) atOrBelow(name string) []string {
	if _, found := slices.BinarySearch(s.names, name); found {
		return []string{name}
	}
	first, _ := slices.BinarySearch(s.names, name+"/")
	end, _ := slices.BinarySearch(s.names, name+string('/'+1))
	return s.names[first:end]
}

// keep adds a second name for a stray, because several links may lead to it. It replaces nothing, and reports
// whether it succeeded.
func (s *strays) keep(name, as string) bool {
	from, to := filepath.Join(s.scratch, name), filepath.Join(s.scratch, as)
	if s.isBelowLink(as) || exists(to) || os.MkdirAll(filepath.Dir(to), 0o700) != nil {
		return false
	}
	if os.Link(from, to) != nil && os.Rename(from, to) != nil { // not all file systems have hard links
		return false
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
