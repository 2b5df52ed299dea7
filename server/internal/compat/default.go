package compat

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// An older `acl load --replace` edits a clause without a number by removing it and adding another. The
// state machine only keeps the default mark of a clause that is overwritten, so this file carries it over.

// ReplacesClauses reports whether a request removes a clause from a node, and writes one there that
// does not say whether it is a default.
func ReplacesClauses(req *pb.ChangeRequest) bool {
	removed := removedClauses(req)
	return slices.ContainsFunc(req.GetChanges(), func(change *pb.Change) bool {
		return leavesMarkOpen(change) && len(removed[change.GetAnnotate().Path]) > 0
	})
}

// removedClauses returns the numbers of the clauses that a request removes, by path.
func removedClauses(req *pb.ChangeRequest) map[string][]uint64 {
	removed := make(map[string][]uint64)
	for _, change := range req.GetChanges() {
		if removal := change.GetUnannotate(); removal.GetTag() == clauseTag {
			removed[removal.Path] = append(removed[removal.Path], removal.Unique)
		}
	}
	return removed
}

func leavesMarkOpen(change *pb.Change) bool {
	a := change.GetAnnotate().GetAnnotation()
	return a.GetTag() == clauseTag && a.GetClause() != nil && a.GetClause().IsDefault == nil
}

// KeepDefaults returns the request with a default mark on each clause that takes the place of a default
// clause of its operation. It refuses a request that also removes a strict one, as either could be meant.
func KeepDefaults(v *command.Reading, req *pb.ChangeRequest) (*pb.ChangeRequest, error) {
	removed := removedClauses(req)
	translated := &pb.ChangeRequest{Changes: slices.Clone(req.Changes), Force: req.Force, Demo: req.Demo}
	for i, change := range req.Changes {
		write := change.GetAnnotate()
		if !leavesMarkOpen(change) || len(removed[write.Path]) == 0 {
			continue
		}
		inherits, err := replacesDefault(v, write, removed[write.Path])
		if err != nil {
			return nil, err
		}
		if inherits {
			marked := proto.CloneOf(write.Annotation)
			marked.GetClause().IsDefault = new(true)
			translated.Changes[i] = annotate(write.Path, marked, write.IfVersion)
		}
	}
	return translated, nil
}

func replacesDefault(v *command.Reading, write *pb.Annotate, removed []uint64) (bool, error) {
	at, err := path.Parse(write.Path)
	if err != nil || acl.Allow(v, &v.Caller, v.Time, []command.Need{{Operation: command.View, Path: at}}) != nil {
		return false, nil // the state machine refuses it
	}
	written := write.Annotation.GetClause()
	var ofDefault, ofStrict bool
	for _, clause := range tree.Clauses(v, at) {
		switch {
		case clause.Operation.String() != written.Operation || clause.Ended(v.Time):
		case clause.Unique == write.Annotation.Unique && !slices.Contains(removed, clause.Unique):
			return clause.Default, nil
		case clause.Default && hasSameRoles(&clause, written):
			return true, nil // so that a retry of an applied request is the same command
		case slices.Contains(removed, clause.Unique):
			ofDefault, ofStrict = ofDefault || clause.Default, ofStrict || !clause.Default
		}
	}
	if ofDefault && ofStrict {
		const format = "this replaces both a default and a strict clause for %s on %s, and does not say which the new clause is: use a newer command line, or set is_default"
		return false, fault.Conflict.New(format, written.Operation, at).With("path", string(at))
	}
	return ofDefault, nil
}

func hasSameRoles(stored *tree.Clause, written *pb.Clause) bool {
	isSame := func(roles []path.Path, set *pb.RoleSet) bool {
		var names []path.Path
		for _, role := range set.GetRoles() {
			names = append(names, path.Path(role.GetPath()))
		}
		slices.Sort(names)
		return slices.Equal(roles, slices.Compact(names))
	}
	return stored.Local == written.Local && slices.EqualFunc(stored.Sets, written.Sets, isSame)
}
