package tree

import (
	"fmt"
	"slices"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
)

func (s *state) reading(t *testing.T) *command.ReadView {
	view := s.store.View()
	t.Cleanup(view.Close)
	return &command.ReadView{View: view, Time: s.now}
}

// ruledFiles returns a tree in which each file has a rule that names the same roles.
func ruledFiles(t *testing.T, files, roles int) *command.ReadView {
	var set []path.Path
	for i := range roles {
		set = append(set, path.Path(fmt.Sprint("/role/", i)))
	}
	s := newState(t)
	s.create("/data/")
	for i := range files {
		name := fmt.Sprint("/data/", i)
		s.create(name)
		s.restrictView(path.Path(name), set)
	}
	return s.reading(t)
}

func (s *state) restrictView(p path.Path, roles []path.Path) {
	s.must(func(tx *command.Tx) error {
		clause := Clause{Operation: command.View, Local: true, Sets: [][]path.Path{roles}}
		clauseTable.Put(tx.Tx, nodeClauses{p, []Clause{clause}})
		return nil
	})
}

func TestIndexMemoryIsBounded(t *testing.T) {
	for _, c := range []struct {
		files, roles int
		fits         bool
	}{{100, 1, true}, {1000, 1, false}, {100, MaxSetRoles, false}} {
		index := newSpanIndex(ruledFiles(t, c.files, c.roles), command.View, 1000, 100_000)
		if got := index != nil; got != c.fits {
			t.Errorf("%d files with %d roles: got an index: %t, want %t", c.files, c.roles, got, c.fits)
		}
	}
}

func TestIndexIsBuiltOneAtATimeAndCanBeCancelled(t *testing.T) {
	v := ruledFiles(t, 2000, MaxSetRoles)
	build := func(v *command.ReadView) (isBuilt bool) {
		var cache spanCache
		cache.wasted.Store(1 << 30)
		cache.buildIfWorthwhile(v, command.View)
		return cache.index.Load() != nil
	}
	leaving := *v
	leaving.Cancelled = func() bool {
		if build(v) {
			t.Error("a second index was built during the first build")
		}
		return true
	}
	if build(&leaving) {
		t.Error("the build continued after its caller left")
	}
	if !build(v) {
		t.Error("no index was built after a cancelled build")
	}
}

func TestIndexCoversFutureProjectRoles(t *testing.T) {
	s, roles := newState(t), []path.Path{"/role/a"}
	s.restrictView("/role/in/lab", roles)
	index := newSpanIndex(s.reading(t), command.View, 10, maxIndexBytes)
	s.create("/data/")
	cursor := index.candidates(s.reading(t), roles)
	got := slices.DeleteFunc([]path.Path{"/role/in/lab", "/role/in/lab-b", "/role/in/lab/+new", "/role/in/lab/sub"}, func(p path.Path) bool {
		next := cursor.seek(p)
		return next == nil || next.start > p
	})
	if want := []path.Path{"/role/in/lab", "/role/in/lab/+new"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
