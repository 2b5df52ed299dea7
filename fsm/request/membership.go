package request

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file connects requests for approval to projects. Leaving a project revokes the member's open requests about
// it. A project's leaders (its manager, and the deputies who share the manager's role) can read its requests.

// answerMembership says why a request was revoked. It is stored: never change it.
const answerMembership = "its asker has left the project, or no longer leads it"

// onEndMembership revokes a principal's open requests about the projects that the principal has left or stopped
// leading.
func onEndMembership(tx *command.Tx, principal, _ path.Path, lost func(path.Path) bool, effects *pb.MembershipEffects) {
	asker := tree.RefTo(tx, principal)
	var ending []request
	for _, p := range asker.Paths(tx) {
		for r := range byAsker.Scan(tx, p, nil, false) {
			if r.current(tx) != open || !samePerson(r.asker, asker) || r.isBeingApproved(tx) {
				continue
			}
			if slices.ContainsFunc(r.projects(tx), lost) {
				ending = append(ending, r)
			}
		}
	}
	for _, r := range ending {
		r.decider, r.answer = tree.Ref{}, answerMembership
		r.end(tx, revoked)
		// The note has only the id, because readers of this audit line may not be allowed to see the request.
		tx.Note(&command.Note{Details: "revoke request " + r.id()})
		effects.RevokedRequests = append(effects.RevokedRequests, r.id())
	}
}

// isBeingApproved reports whether the running command is the request's own command.
func (r *request) isBeingApproved(tx *command.Tx) bool {
	cause := tx.SetCause(nil)
	tx.SetCause(cause)
	return cause != nil && cause.Request == r.id()
}

// projects returns the projects that a request names or is about. For a new subproject, that is its parent.
func (r *request) projects(tx *command.Tx) (all []path.Path) {
	if about := r.findProject(tx); about.Path != "" {
		all = append(all, tree.Nearest(tx, about.Path).Path)
	}
	for _, named := range r.targets.nodes {
		if tree.IsProject(named.Path) {
			all = append(all, named.Path)
		}
	}
	return all
}

// ledProjects returns the projects of which the caller is the manager or a deputy.
func ledProjects(v *command.ReadView) (led []path.Path) {
	for _, role := range identity.CallerRoles(v, &v.Caller, v.Time) {
		if role.Under(tree.ProjectRoles) && role.Base() == tree.ManagerRole {
			led = append(led, tree.ProjectOf(role))
		}
	}
	return led
}

// leads reports whether the reader may read a request as the manager or a deputy of its project, or of one above.
func (v *reader) leads(r *request) bool {
	if len(v.led) == 0 {
		return false
	}
	about := r.findProject(v.tx).Path
	return slices.ContainsFunc(v.led, func(led path.Path) bool { return led.Covers(about) }) && v.oversees(r)
}
