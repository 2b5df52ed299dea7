package acl

import (
	"fmt"
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
)

// This file warns when a grant, revocation or denial might not do what the caller expects: for example, when
// a denial blocks a new grant, or a user keeps access through a role after a revocation.

// maxWarnings limits the warnings for one change of grants or denials. If there are more, a final warning
// says that the rest are left out.
const maxWarnings = 10

// A warner returns a warning about one subject and operation of a change, or "". If the subject is a role,
// it is evaluated as a principal that holds only that role.
type warner func(who *subject, name string, o command.Operation, p path.Path) string

// warnOfEach runs a warner for each subject and operation of a change, and collects the distinct warnings.
func (c *changer) warnOfEach(change *permissionChange, warn warner) {
	if !c.warnsAboutRules || c.tx.Caller.Supposing != nil {
		return
	}
	for _, to := range change.subjects {
		who := c.subjectFor(to)
		for _, o := range change.operations {
			warning := warn(&who, subjectName(to), o, change.at.Path)
			if warning == "" || slices.Contains(c.warnings, warning) {
				continue
			}
			if len(c.warnings) >= maxWarnings {
				c.warnings = append(c.warnings[:maxWarnings], "further warnings are left out")
				return
			}
			c.warnings = append(c.warnings, warning)
		}
	}
}

// subjectFor returns a subject with which to evaluate the access of a principal, a role or everyone.
func (c *changer) subjectFor(to grants.Node) subject {
	who := subject{r: c.tx, now: c.tx.Time}
	switch {
	case to == grants.Everyone:
		who.closure = policy.NewClosure(nil)
	case to.IsGroup():
		who.closure = policy.NewClosure([]string{string(to.Path)})
	default:
		who.principal, who.closure = to.Path, identity.Held(c.tx, tree.Find(c.tx, to.Path), c.tx.Time)
	}
	return who
}

// ruleSubject is the inverse of subjectFor: it returns the node that the grant or denial names.
func (s *subject) ruleSubject() grants.Node {
	subjects := s.grantSubjects()
	return subjects[len(subjects)-1]
}

// subjectName returns a subject's name as requests spell it. A project's member role is shown as the
// project.
func subjectName(to grants.Node) string {
	switch {
	case to == grants.Everyone:
		return everyone
	case tree.ProjectRoles.Covers(to.Path) && to.Path.Base() == tree.MemberRole:
		return string(tree.ProjectOf(to.Path))
	}
	return string(to.Path)
}

// managerIsMemberFormat is the first format whose warnings about a grant take into account that a project's
// managers are also its members.
const managerIsMemberFormat = 9

// withImpliedRoles adds a project's member role to a subject that holds only that project's manager role. It
// returns any other subject unchanged.
func (s *subject) withImpliedRoles() *subject {
	roles := s.closure.Roles()
	if s.principal != "" || len(roles) != 1 {
		return s
	}
	role := path.Path(roles[0])
	if !tree.ProjectRoles.Covers(role) || role.Base() != tree.ManagerRole {
		return s
	}
	member := memberRoleOf(tree.ProjectOf(role))
	return &subject{r: s.r, now: s.now, closure: policy.NewClosure([]string{string(role), string(member)})}
}

// obstacleToGrant warns if a new grant is blocked by another rule, or needs another permission to be useful.
func (c *changer) obstacleToGrant(who *subject, name string, o command.Operation, p path.Path) string {
	if c.tx.Format >= managerIsMemberFormat {
		who = who.withImpliedRoles()
	}
	// If the operation is allowed on the children but not on the directory, a local clause is the obstacle.
	if tree.Find(c.tx, p).Kind != tree.Leaf && who.wouldAllow(o, anyChild(p)) && !who.wouldAllow(o, p) {
		return fmt.Sprintf("the grant gives %s to %s on the paths below %s, but a local clause blocks it on %s itself", o, name, p, p)
	}
	// A rule that blocks View blocks every operation. Its warning says "access", so that the copies for
	// different operations are deduplicated.
	for _, needed := range []command.Operation{command.View, o} {
		blocked := o.String()
		if needed == command.View {
			blocked = "access"
		}
		if at := who.denialOf(needed, p); at != "" {
			return fmt.Sprintf("the grant to %s does not give %s: a denial of %s on %s blocks it", name, blocked, needed, at)
		}
		for at, clause := range applicableClauses(c.tx, c.tx.Time, needed, p) {
			if !clause.Default && !who.meetsSets(clause.Sets) {
				return fmt.Sprintf("the grant to %s does not give %s by itself, which also requires %s: grants only pass clauses that are marked as defaults",
					name, blocked, c.describeRule(rule{at, *clause}))
			}
		}
	}
	if !who.mayView(p) {
		return fmt.Sprintf("the grant to %s does not give access by itself, which also requires View: grant that too", name)
	}
	if o == command.ApplyRole && tree.Roles.Covers(p) && !who.mayApplyRolesSomewhere() {
		return fmt.Sprintf("to give a role to others, %s also needs a grant of ApplyRole on them, such as on %s", name, tree.Users)
	}
	return ""
}

// takeoverByGrant warns of a grant that lets its subject impersonate other principals, and so reaches beyond
// its own path.
func takeoverByGrant(_ *subject, name string, o command.Operation, p path.Path) string {
	if o != command.Admin && o != command.VouchFor || !holdsPrincipals(p) {
		return ""
	}
	return fmt.Sprintf("%s on %s lets %s get credentials for the principals there, and use all their access", o, p, name)
}

// denialOf returns the path of a denial that applies to the subject, or "".
func (s *subject) denialOf(o command.Operation, p path.Path) (at path.Path) {
	s.eachRule(grants.Denials, p, func(rule *grants.Rule) {
		if rule.Has(s.now, o) {
			at = rule.At.Path
		}
	})
	return at
}

// mayApplyRolesSomewhere estimates whether the subject can change the roles of any principal. It does not
// evaluate every rule, so it is only suitable for warnings.
func (s *subject) mayApplyRolesSomewhere() bool {
	if s.wouldAllow(command.Admin, anyChild(tree.Users)) || s.grantedOn(tree.Users).has(command.ApplyRole) {
		return true
	}
	for _, to := range s.grantSubjects() {
		for grant := range grants.Grants.NamingFrom(s.r, to.NodeID, grants.Key(tree.Users)) {
			if grant.Has(s.now, command.ApplyRole, command.Admin) && canHoldRoles(grant.At.Path) {
				return true
			}
		}
	}
	return false
}

// remainingAccess warns if a subject can still perform an operation after its grant was revoked.
func (c *changer) remainingAccess(who *subject, name string, o command.Operation, p path.Path) string {
	if allowed, _ := who.check(o, p); !allowed {
		return c.remainingBelow(who, name, o, p)
	}
	caller, through := c.caller(), "the clauses"
	who.eachRule(grants.Grants, p, func(grant *grants.Rule) {
		if !grant.Has(c.tx.Time, o) {
			return
		}
		through = "a grant on " + string(grant.At.Path)
		// Naming the role would reveal that the principal holds it, which the caller must be allowed to know.
		isRoleOfPerson := who.principal != "" && tree.Roles.Covers(grant.Subject.Path)
		if !isRoleOfPerson || caller.mayAsk(who.principal) || caller.seesHoldersOf(grant.Subject.Path) {
			through += " to " + caller.nameOfSubject(grant.Subject)
		}
	})
	return fmt.Sprintf("%s keeps %s on %s through %s", name, o, p, through)
}

// remainingBelow warns if the subject has grants on descendants of the path, which a revocation does not
// remove. It only considers descendants that the caller administers, and names the first.
func (c *changer) remainingBelow(who *subject, name string, o command.Operation, p path.Path) string {
	start, end := grants.RangeBelow(p)
	caller := c.caller()
	for grant := range grants.Grants.NamingFrom(c.tx, who.ruleSubject().NodeID, grants.Key(start)) {
		if grant.At.Path >= end {
			break
		}
		if grant.Has(c.tx.Time, o) && caller.wouldAllow(command.Admin, grant.At.Path) {
			return fmt.Sprintf("%s still has grants of %s below %s, such as on %s", name, o, p, grant.At.Path)
		}
	}
	return ""
}

// expiryWarner returns a warner for a temporary grant that is about to become permanent, or the reverse.
func (c *changer) expiryWarner(end int64) warner {
	return func(who *subject, name string, o command.Operation, p path.Path) string {
		before, exists := grants.Grants.Find(c.tx, p, who.ruleSubject()).Entry(o, c.tx.Time)
		switch {
		case !exists || (before.End == 0) == (end == 0):
			return ""
		case end == 0:
			return fmt.Sprintf("the grant of %s to %s was to expire at %s, and now has no end", o, name, calendar.Format(before.End))
		}
		return fmt.Sprintf("the grant of %s to %s had no end, and now expires", o, name)
	}
}

// remainingDenial warns of a denial that still applies.
func (c *changer) remainingDenial(who *subject, name string, o command.Operation, p path.Path) string {
	if at := who.denialOf(o, p); at != "" {
		return fmt.Sprintf("%s is still denied %s by a denial on %s", name, o, at)
	}
	return ""
}

// remainingAsAuditor warns if the subject keeps a denied operation because it is an auditor.
func (c *changer) remainingAsAuditor(who *subject, name string, o command.Operation, p path.Path) string {
	who.querying = true
	switch {
	case !auditorMay(o, p) || !who.isAuditor():
		return ""
	case c.caller().mayAsk(who.principal):
		return fmt.Sprintf("%s keeps %s on %s as an auditor", name, o, p)
	}
	return fmt.Sprintf("%s keeps %s on %s despite the denial", name, o, p)
}

// remainingMembership warns that a denial on a project does not remove the subject from the project.
func remainingMembership(who *subject, name string, _ command.Operation, p path.Path) string {
	if !tree.IsProject(p) || !who.holds(memberRoleOf(p)) {
		return ""
	}
	return fmt.Sprintf("%s is still a member of %s, and can use its funds and quotas: end that with `acquired project member rm`", name, p)
}
