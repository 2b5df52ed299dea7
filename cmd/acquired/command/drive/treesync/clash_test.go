package treesync

import "testing"

func TestRootsDoNotShareANameWithTheOtherKind(t *testing.T) {
	onSite(t, func(s *site) {
		top := s.directory("above", "file", "file.old1/a", "folder/a")
		rootsIn := func(at string) []Root {
			s.put(top, at, Config{})
			return []Root{{top + "/folder", at + "/file"}, {top + "/file", at + "/folder"}, {top + "/file", at + "/above/below/a"}}
		}
		put := func(roots ...Root) {
			for _, dry := range []bool{true, false} {
				result := must(Run(s.t.Context(), s.api, Config{Roots: roots, DryRun: dry, Transfer: s.options}))
				equal(s.t, "skipped", result.Skipped, nil)
				equal(s.t, "warnings", len(result.Warnings), len(roots))
			}
		}
		for _, root := range rootsIn(run7 + "/single") {
			put(root)
		}
		put(rootsIn(run7 + "/together")...)
		want := []string{
			"above.old1", "above/", "above/below/", "above/below/a",
			"file.old1/", "file.old1/a", "file.old2", "file/", "file/a",
			"folder", "folder.old1/", "folder.old1/a",
		}
		equal(s.t, "one by one", s.list(run7+"/single").paths(), want)
		equal(s.t, "together", s.list(run7+"/together").paths(), want)
	})
}
