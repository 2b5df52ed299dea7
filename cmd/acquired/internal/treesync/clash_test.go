package treesync

import (
	"errors"
	"testing"

	"acquired/proto/fault"
)

func TestRootsDoNotShareANameWithTheOtherKind(t *testing.T) {
	onSite(t, func(s *site) {
		top := s.directory("file", "folder/a")
		s.put(top, run7, Config{})
		before := s.list(run7)
		roots := []Root{{top + "/folder", run7 + "/file"}, {top + "/file", run7 + "/folder"}, {top + "/file", run7 + "/file/below/a"}}
		for _, root := range roots {
			if _, err := Run(s.t.Context(), s.api, Config{Roots: []Root{root}, Transfer: s.options}); !errors.Is(err, fault.Exists) {
				s.t.Errorf("%v: got %v, want the name to be taken", root, err)
			}
		}
		together := must(Run(s.t.Context(), s.api, Config{Roots: roots, Transfer: s.options}))
		equal(s.t, "skipped", len(together.Skipped), len(roots))
		equal(s.t, "the drive", s.list(run7), before)
	})
}
