package erasure

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
	"acquired/proto/fault"
)

// This file collects all names that a person has had, and finds out which of them could also mean another user.
// Paths can be renamed and reused, so users are identified by NodeID, the unique id of their node. A tenure is a
// period in which one user had a path, and an alias, such as person-4711, replaces an erased user's names.

// census lists every present and former user, once for each path below /user that the user has had.
type census struct {
	tx      *command.Tx
	holders []holder
}

// holder is a user at one path.
type holder struct {
	tree.Ref
	isPresent bool
	// version is the user's node as stored in the history of permissions. Its Record is nil if the history lacks
	// it.
	version kv.PastRow
	// These are the log times and indexes of a former holder, as far as they are known without the version.
	since, until           int64
	sinceIndex, untilIndex uint64
}

func readCensus(tx *command.Tx) *census {
	c := &census{tx: tx}
	inHistory := make(map[tree.Ref]bool)
	for n, version := range tree.FormerNodes(tx.Tx, string(tree.Users)+"/") {
		if identity.IsPrincipal(n) {
			ref := tree.Ref{Path: n.Path, NodeID: n.NodeID}
			c.holders = append(c.holders, holder{Ref: ref, version: version, until: version.Until.Time})
			inHistory[ref] = true
		}
	}
	for period := range tenure.All(tx) { // these outlast the retention of the history
		ref := period.Holder
		isPath := period.Name == string(ref.Path) || period.Name == "" // an erasure leaves only the alias
		if isPath && tree.Users.Covers(ref.Path) && !inHistory[ref] {
			c.holders = append(c.holders, holder{Ref: ref, since: period.Since, until: period.Until, sinceIndex: period.SinceIndex, untilIndex: period.UntilIndex})
		}
	}
	for n := range tree.Subtree(tx, tree.Users, "") {
		if identity.IsPrincipal(n) {
			c.holders = append(c.holders, holder{Ref: tree.Ref{Path: n.Path, NodeID: n.NodeID}, isPresent: true})
		}
	}
	return c
}

func plainAlias(id uint64) string { return personal.AliasPrefix + strconv.FormatUint(id, 10) }

// identify collects the names of a present or former user.
func (c *census) identify(id uint64) (*personal.Person, error) {
	p := &personal.Person{ID: id, Alias: c.aliasFor(id), Tenures: c.tenuresOf(id)}
	if len(p.Tenures) == 0 {
		return nil, fault.NotFound.New("no present or former user has the id %d", id)
	}
	for _, at := range p.Paths() {
		p.AddLogin(at.Base())
	}
	for period := range tenure.OfHolder(c.tx, id) {
		if !tenure.IsPath(period.Name) {
			p.AddLogin(period.Name)
		}
	}
	if n := nodeOf(c.tx, p); n != nil {
		p.AddLogin(identity.UnixName(c.tx, n.Path))
	}
	for _, text := range tree.ContactTexts(c.tx, tree.Ref{Path: p.Path(), NodeID: id}) {
		p.AddAnnotation(text.Tag, text.Text)
	}
	for _, hook := range hooks() {
		if hook.Identify != nil {
			hook.Identify(c.tx, p)
		}
	}
	noteSuccessors(c.tx, p)
	// Mark the names that other users have or had as shared, so that the erasure leaves those users' data alone.
	words := p.Words()
	for _, h := range c.holders {
		if h.NodeID != id {
			noteShared(c.tx, p, words, h.Ref)
		}
	}
	for _, login := range p.Logins {
		if other := identity.ByUnixName(c.tx, login); other != "" && tree.RefTo(c.tx, other).NodeID != id {
			share(p, login)
		}
		for period := range tenure.OfName(c.tx, login) {
			if period.Name != "" && period.Holder.NodeID != 0 && period.Holder.NodeID != id {
				share(p, login)
			}
		}
	}
	return p, nil
}

// aliasFor returns a name that no other user has had.
func (c *census) aliasFor(id uint64) string {
	alias := plainAlias(id)
	for slices.ContainsFunc(c.holders, func(h holder) bool { return h.NodeID != id && h.Path.Base() == alias }) {
		alias += "~"
	}
	return alias
}

// tenuresOf returns the periods in which a user had each path, ordered by their end.
func (c *census) tenuresOf(id uint64) (tenures []personal.Tenure) {
	for _, h := range c.holders {
		if h.NodeID == id {
			tenures = append(tenures, c.tenureOf(h))
		}
	}
	if len(tenures) == 0 {
		return nil
	}
	// Renames from before the history have no times.
	for _, at := range (tree.Ref{Path: tenures[0].Path, NodeID: id}).Paths(c.tx) {
		if !slices.ContainsFunc(tenures, func(t personal.Tenure) bool { return t.Path == at }) {
			tenures = append(tenures, personal.Tenure{Path: at})
		}
	}
	slices.SortStableFunc(tenures, func(a, b personal.Tenure) int {
		return cmp.Or(cmp.Compare(a.UntilIndex, b.UntilIndex), cmp.Compare(a.Until, b.Until))
	})
	return tenures
}

func (c *census) tenureOf(h holder) personal.Tenure {
	t := personal.Tenure{Path: h.Path, From: h.since, Until: h.until, UntilIndex: h.untilIndex}
	t.FromIndex = max(h.sinceIndex, tree.IndexOfBirth(h.NodeID))
	var since kv.Moment
	switch {
	case h.isPresent:
		t.Until, t.UntilIndex = c.tx.Time, c.tx.Index
		t.From = tenure.At(c.tx, string(h.Path), math.MaxInt64).Since
		since = tree.LastChange(c.tx.Tx, h.Path)
	case h.version.Record != nil:
		end, _ := kv.CauseAt(c.tx, h.version.Until)
		t.UntilIndex = end.Index
		since = h.version.Since(c.tx.Tx)
	}
	if start, ok := kv.CauseAt(c.tx, since); ok {
		t.From, t.FromIndex = since.Time, start.Index
	}
	return t
}

// noteShared records which of the person's paths and words could also mean another user.
func noteShared(r kv.Reader, p *personal.Person, words []string, other tree.Ref) {
	if p.Held(other.Path) {
		share(p, string(other.Path))
	}
	names := other.Path.Base()
	for _, text := range tree.ContactTexts(r, other) {
		names += "\n" + text.Text
	}
	kv.MeterOf(r).Charge(len(words))
	for _, word := range words {
		if len(personal.FindWord(names, word)) > 0 {
			share(p, word)
		}
	}
}

func share(p *personal.Person, name string) {
	if !slices.Contains(p.Shared, name) {
		p.Shared = append(slices.Clip(p.Shared), name) // other views, and the preview of a restore, share the list
	}
}

// noteSuccessors marks the person's paths as shared if another node has had them, so that the erasure leaves that
// node alone. This includes nodes that were created after the erasure began.
func noteSuccessors(tx *command.Tx, p *personal.Person) {
	note := func(n *tree.Node) {
		if n != nil && n.NodeID != p.ID {
			noteShared(tx, p, p.Words(), tree.Ref{Path: n.Path, NodeID: n.NodeID})
		}
	}
	for _, at := range p.Paths() {
		note(tree.Find(tx, at))
		for n := range tree.FormerNodes(tx.Tx, string(keyOf(at))) {
			note(n)
		}
	}
}
