package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/proto/fault"
)

// This file protects the nodes below /data whose own rules restrict the caller. Write on the directory would
// otherwise be enough to get rid of those rules, by removing or renaming the node and creating it again.

const (
	// protectedRemovalFormat is the first format that protects a node from removal by those who may not write it.
	protectedRemovalFormat = 8
	// fullProtectionFormat is the first format that also covers renames and moves, and rules for reading.
	fullProtectionFormat = 10
)

// An obstacle is a rule on a node that keeps a subject out. The zero value means that there is none.
type obstacle struct {
	// rule is "denial" or "clause", and access is "write" or "read".
	rule, access string
}

// checkProtected requires Admin on each protected node that is about to leave its path.
func (c *changer) checkProtected(who *subject, leaving ...*tree.Node) error {
	if c.tx.Format < protectedRemovalFormat || who.operator {
		return nil
	}
	for _, n := range leaving {
		if !tree.Data.Covers(n.Path.Parent()) {
			continue
		}
		found := c.findObstacle(who, n.Path)
		if found == (obstacle{}) {
			continue
		}
		if !who.administers(n.Path) {
			return c.errProtected(who, n.Path, found).With("operation", command.Admin.String()).With("path", string(n.Path))
		}
		if err := who.checkSecond(command.Admin, n.Path); err != nil {
			return err
		}
	}
	return nil
}

// findObstacle does not meter its reads, so that a large removal still fits its work budget. The charge for deleting
// or renaming the node covers them.
func (c *changer) findObstacle(who *subject, p path.Path) (found obstacle) {
	kv.MeterOf(c.tx).Uncounted(func() {
		found = who.obstacleToWriting(p)
		if found == (obstacle{}) && c.tx.Format >= fullProtectionFormat {
			found = who.obstacleToReading(p)
		}
	})
	return found
}

func (c *changer) errProtected(who *subject, p path.Path, found obstacle) *fault.Fault {
	if c.tx.Format < fullProtectionFormat {
		return fault.Denied.New("removing %s requires Admin on it, because its %s denies write access to %s", p, found.rule, who.principal)
	}
	return fault.Denied.New("removing or renaming %s requires Admin on it, because its %s denies %s access to %s", p, found.rule, found.access, who.principal)
}

// obstacleToWriting returns the rule on the path itself that would keep the subject from writing it, even with a grant.
func (s *subject) obstacleToWriting(p path.Path) obstacle {
	if s.hasDenialAt(command.Write, p) {
		return obstacle{"denial", "write"}
	}
	for _, clause := range tree.Clauses(s.r, p) {
		if clause.Operation == command.Write && !clause.Default && clause.InForce(s.now) && !s.meetsSets(clause.Sets) {
			return obstacle{"clause", "write"}
		}
	}
	return obstacle{}
}

// obstacleToReading returns the rule on the path itself that keeps the subject from reading it, if the subject may
// read its parent. Any other subject would gain nothing from a new node, so a service can purge what it may not read.
func (s *subject) obstacleToReading(p path.Path) obstacle {
	restrictsReading := func(clause tree.Clause) bool { return clause.Operation == command.Read && clause.InForce(s.now) }
	var found obstacle
	switch {
	case s.hasDenialAt(command.Read, p):
		found = obstacle{"denial", "read"}
	case slices.ContainsFunc(tree.Clauses(s.r, p), restrictsReading):
		found = obstacle{"clause", "read"}
	default:
		return obstacle{}
	}
	if s.rulesAllowReading(p) || !s.rulesAllowReading(p.Parent()) {
		return obstacle{}
	}
	return found
}

// rulesAllowReading ignores the limits of an access key. Otherwise a key without Read would avoid the protection.
func (s *subject) rulesAllowReading(p path.Path) bool {
	allowed, _ := s.decide(command.Read, p, rightsAt(s.r, p, s.now))
	return allowed
}

// hasDenialAt reports whether the path itself has a denial of the operation for the subject.
func (s *subject) hasDenialAt(o command.Operation, p path.Path) bool {
	return grants.Denials.MarkAt(s.r, p) != nil && grants.Denials.Find(s.r, p, s.self()).Has(s.now, o)
}
