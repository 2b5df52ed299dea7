package worker

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"acquired/client/work"
	"acquired/cmd/acquired/internal/sbatch"
	pb "acquired/proto/acquired/v1"
)

// strays are the files that a run created or changed in its scratch directory, outside "out". They are
// usually temporary, and may be large or confidential, so they are stored only if they are clearly results.
type strays struct {
	scratch string
	files   fileSet
	// names are those of all regular ones, sorted.
	names []string
}

// settleStrays adds the strays that are results to "out", and returns notes on what is not going to be
// stored. Call it as the job's user, with the files that were there before the run.
func (w *workspace) settleStrays(t *work.Task, staged fileSet) (notes []string) {
	scratch, err := filepath.EvalSymlinks(w.scratch())
	if err != nil {
		return nil // the job removed it
	}
	s := &strays{scratch: scratch}
	s.files, _ = survey(s.scratch) // what cannot be read is listed too
	s.files.take(func(name string, stamp fileStamp) bool {
		return name == t.Results.GetName() || stamp.hasSameContent(staged[name])
	})
	if t.Results == nil { // through their links, the inputs seem to be in the shared directory
		inInputs := s.files.take(func(name string, _ fileStamp) bool {
			top, _, _ := strings.Cut(name, "/")
			return slices.ContainsFunc(t.Inputs, func(input *pb.JobFile) bool { return input.Name == top })
		})
		return inInputs.notes("deleted, because inputs are temporary copies", "")
	}
	out := s.resolve(t.Results.Name)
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

	if len(results) == 0 && t.Directory == "" && sbatch.HasDirectives(t.Script) { // it expects its directory to last
		s.keepAllNew(out, staged)
	} else {
		s.keepLinked(out, results)
	}
	empty := results.take(func(_ string, stamp fileStamp) bool { return stamp.kind.IsDir() })
	return slices.Concat(
		s.files.notes("deleted with the scratch directory (to keep them, move them to "+t.Results.Name+"/)", ""),
		empty.notes("empty directories were not stored", t.Results.Name),
	)
}

// resolve returns the name in the scratch directory to which a link leads, or else the name itself.
func (s *strays) resolve(name string) string {
	target, _ := filepath.EvalSymlinks(filepath.Join(s.scratch, name))
	if below, ok := strings.CutPrefix(target, s.scratch+"/"); ok {
		return below
	}
	return name
}

// keepAllNew leaves out inputs that were changed or renamed: other people may read the output folder.
func (s *strays) keepAllNew(out string, staged fileSet) {
	inputs := make(map[uint64]fileStamp)
	for _, stamp := range staged {
		inputs[stamp.inode] = stamp
	}
	for _, name := range s.names {
		stamp := s.files[name]
		if _, isInput := staged[name]; isInput || stamp.hasSameContent(inputs[stamp.inode]) {
			continue
		}
		s.keep(name, filepath.Join(out, name))
	}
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

// keep adds a second name for a stray, because several links may lead to it. If that fails, the job's log
// names it with the others.
func (s *strays) keep(name, as string) {
	from, to := filepath.Join(s.scratch, name), filepath.Join(s.scratch, as)
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return
	}
	if os.Link(from, to) == nil || os.Rename(from, to) == nil { // not all file systems have hard links
		delete(s.files, name)
	}
}
