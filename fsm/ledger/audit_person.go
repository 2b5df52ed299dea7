package ledger

import (
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/past"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// searchedNode is what a path in a search of the audit log means.
type searchedNode struct {
	tree.Ref
	// excludesNamesakes is set if the lines of others who had the path are left out.
	excludesNamesakes bool
}

// resolveSearched returns the node at a path. For a principal, that is its holder at the end of the search.
func resolveSearched(v *command.Reading, p path.Path, until int64) searchedNode {
	holder := tree.RefTo(v, p)
	if p == "" || !identity.IsPrincipalPath(p) {
		return searchedNode{Ref: holder}
	}
	if holder.Born == 0 {
		for period := range tenure.OfName(v, string(p)) {
			if period.Holder.Born != 0 && period.Holder.Find(v) == nil {
				holder.Born = period.Holder.Born
			}
		}
		return searchedNode{Ref: holder}
	}
	if until != 0 && until <= v.Time {
		if earlier := past.At(v, p, until-1); earlier.Born != 0 {
			holder = earlier
		}
	}
	return searchedNode{holder, true}
}

// paths returns every path that the node has had, also if it was removed.
func (n searchedNode) paths(r kv.Reader) []path.Path {
	paths := append(n.Paths(r), n.Path)
	if n.Born != 0 {
		for period := range tenure.OfHolder(r, n.Born) {
			if tenure.IsPath(period.Name) {
				paths = append(paths, path.Path(period.Name))
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// looksOfHolder is what it counts to look up who had a path.
const looksOfHolder = 10

// holderAt completes a reference that was recorded without an id.
func (s *auditSeen) holderAt(ref tree.Ref, l *audit.Line) tree.Ref {
	if ref.Born != 0 || l.IsSalted() {
		return ref
	}
	s.looks += looksOfHolder
	return past.At(s.v, ref.Path, l.Time)
}

// means reports whether a reference of a line is to the node that is searched for.
func (s *auditSeen) means(ref tree.Ref, l *audit.Line, node searchedNode) bool {
	switch {
	case ref.Born != 0 && ref.Born == node.Born:
		return true
	case ref.Path != node.Path:
		return false
	case !node.excludesNamesakes:
		return true
	}
	holder := s.holderAt(ref, l)
	return holder.Born == node.Born || holder.Born == 0
}

// addPresentNames says what has become of a line's principal and actors.
func (s *auditSeen) addPresentNames(told *pb.AuditLine, l *audit.Line) {
	told.PrincipalNow = past.Now(s.v, s.told.Names, tree.Ref{Path: l.Principal, Born: l.Born})
	var actors []string
	for _, actor := range l.ActorRefs() {
		actors = append(actors, past.Show(s.v, s.told.Names, s.holderAt(actor, l)))
	}
	if !slices.Equal(actors, told.Actors) {
		told.ActorsNow = actors
	}
}
