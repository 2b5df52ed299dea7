package people

import (
	"iter"
	"strings"
	"sync/atomic"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// searchTexts caches each user's path, names and addresses in folded form, whoever may see them and whenever they are
// in force. It only narrows a search, which must still check each candidate.
type searchTexts struct {
	stamp tree.UsersStamp
	// users are sorted by path.
	users []searchText
}

type searchText struct {
	path   path.Path
	folded string
}

var lastSearchTexts atomic.Pointer[searchTexts]

func searchTextsOf(v *kv.View) *searchTexts {
	stamp := tree.StampUsers(v)
	if last := lastSearchTexts.Load(); last != nil && last.stamp == stamp {
		return last
	}
	texts := &searchTexts{stamp: stamp}
	for n := range tree.Subtree(v, tree.Users, "") {
		parts := []string{string(n.Path)}
		for _, text := range tree.Texts(v, n.Path) {
			if text.Tag == personal.TagName || text.Tag == personal.TagAddress {
				parts = append(parts, text.Text)
			}
		}
		texts.users = append(texts.users, searchText{n.Path, fold(strings.Join(parts, " "))})
	}
	lastSearchTexts.Store(texts)
	return texts
}

// forgetSearchTexts keeps an erased person's names from staying in memory until the next search.
func forgetSearchTexts(*command.Tx, *personal.Person) { lastSearchTexts.Store(nil) }

// candidates is like tree.Subtree, but leaves out users who cannot contain all words.
func candidates(v *kv.View, words []string, under, after path.Path) iter.Seq[*tree.Node] {
	if len(words) == 0 {
		return tree.Subtree(v, under, after)
	}
	return func(yield func(*tree.Node) bool) {
		start := after
		if after != "" {
			start = max(after, under) // a scan with any cursor leaves out the directory itself
		}
		meter := kv.MeterOf(v)
		for _, u := range searchTextsOf(v).users {
			meter.Charge(1) // so that a long scan waits for a lane
			isCandidate := containsAll(u.folded, words) && u.path > start && under.Covers(u.path)
			if isCandidate && !yield(tree.Find(v, u.path)) {
				return
			}
		}
	}
}
