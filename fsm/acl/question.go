package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file authorizes questions such as "may Bob write to /data/x?". A question involves two principals:
// the asker, who sends the query, and the target (Bob). An asker with Read on the target may always ask. Any
// other asker must have Admin on the paths, and may only ask about certain targets: see
// knowsAsAdministrator.
//
// In every method below, the receiver s is the asker.

// mayViewSubject is the first step in authorizing a question, and only requires View on the target. The
// query's handler must call newQuestion, which checks the rest.
func mayViewSubject(target string) ([]command.Need, error) {
	needs, err := mayAskAbout(target)
	if err == nil && target != "" {
		needs[0].Operation = command.View
	}
	return needs, err
}

// mayAskOnAll reports whether an asker without Read on the target may still ask about the given paths. There
// must be at least one path. On each, the asker must have Admin and pass knowsAsAdministrator.
func (s *subject) mayAskOnAll(target path.Path, paths []string) bool {
	for _, name := range paths {
		p, err := path.Parse(name)
		if err != nil || !s.administers(p) || !s.knowsAsAdministrator(target, p) {
			return false
		}
	}
	return len(paths) > 0
}

func (s *subject) administers(p path.Path) bool {
	allowed, _ := s.check(command.Admin, p)
	return allowed
}

// knowsAsAdministrator reports whether the asker, who administers p, is allowed to learn the target's access
// to p. The asker must have View on the target. In addition, the target must be named by a grant or denial
// that applies to p, or belong to a project that the asker may Read.
//
// Without the additional condition, the asker could test every visible user against p. The answers would
// reveal the administrators of the whole installation, because p inherits their access.
func (s *subject) knowsAsAdministrator(target, p path.Path) bool {
	n := tree.Find(s.r, target)
	if !identity.IsPrincipal(n) || !s.mayView(target) {
		return false
	}
	targetAccess := principalAt(s.r, s.now, n)
	return targetAccess.hasOwnRules(p) || s.seesAsMember(target)
}

// redactExplanation removes the clauses and grants that name a role whose holders the asker may not list.
func (s *subject) redactExplanation(res *pb.ExplainResponse) {
	res.Permissions = slices.DeleteFunc(res.Permissions, func(entry *pb.PermissionEntry) bool { return s.isConfidentialRole(entry.To) })
	res.Clauses = slices.DeleteFunc(res.Clauses, s.namesConfidentialRole)
	for _, clause := range res.Clauses {
		// A clause is waived by a grant, so the flag must not give away a grant that was just removed.
		waives := func(entry *pb.PermissionEntry) bool { return !entry.Denied && entry.Operation == clause.Operation }
		clause.Waived = clause.Waived && slices.ContainsFunc(res.Permissions, waives)
	}
	// For these two reasons, clients build their explanation from the listed rules, which might now be
	// incomplete. Replace the reason even if nothing was removed, or it would reveal that a hidden grant
	// exists.
	if res.Reason == reasonAllowed || res.Reason == reasonClause {
		res.Reason = reasonRedacted
	}
}

func (s *subject) namesConfidentialRole(clause *pb.ExplainedClause) bool {
	for _, set := range clause.Sets {
		for _, role := range set.Roles {
			if role.Redacted || s.isConfidentialRole(role.Path) {
				return true
			}
		}
	}
	return false
}

// isConfidentialRole reports whether the name refers to a role whose holders the asker may not list.
func (s *subject) isConfidentialRole(name string) bool {
	return tree.Roles.Covers(path.Path(name)) && !s.seesHoldersOf(path.Path(name))
}
