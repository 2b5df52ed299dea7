package acl

import (
	"fmt"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
)

// This file warns of the surprising effects of a changed clause or annotation. For example, a principal must
// satisfy every clause, so adding a Read clause for one role can take Read away from other roles. The
// warnings compare rules rather than principals, so they also apply to future holders of a role.

const (
	// maxWarnedRoles is the maximum number of roles in one list of a warning.
	maxWarnedRoles = 5
	// maxWarnedSets is the number of role sets above which a policy only gets a generic warning.
	maxWarnedSets = 64
)

// warnOfClause sets the warnings for a clause that has been written or removed, given the path's previous
// clauses.
func (c *changer) warnOfClause(p path.Path, before []tree.Clause, unique uint64) {
	if !c.warnsAboutRules {
		return
	}
	oldRules, newRules := rulesAt(c.tx, p, before), rulesAt(c.tx, p, tree.Clauses(c.tx, p))
	isChanged := func(r rule) bool { return r.at == p && r.Unique == unique }
	var warnings []string
	for _, r := range slices.Concat(oldRules, newRules).where(isChanged) {
		at := max(c.tx.Time, r.Start)
		warnings = append(warnings, c.lossWarning(p, r.Operation, at, oldRules, newRules))
	}
	for _, r := range newRules.where(isChanged) {
		unmet := newRules.unmetBy(r.Sets, r.Operation, max(c.tx.Time, r.Start))
		if c.isGrantedToGroup(r.Operation, p) { // holders of that grant need not satisfy default clauses
			unmet = unmet.where(func(other rule) bool { return !other.Default })
		}
		if len(unmet) > 0 {
			warnings = append(warnings, fmt.Sprintf("this clause alone does not give %s, which also requires %s", r.Operation, c.describeRule(unmet[0])))
		}
	}
	warnings = slices.DeleteFunc(warnings, func(w string) bool { return w == "" })
	c.warnings = slices.Compact(warnings)
}

// isGrantedToGroup reports whether a grant to a role or to everyone covers an operation on a path.
func (c *changer) isGrantedToGroup(o command.Operation, p path.Path) bool {
	for grant := range grants.Grants.GroupsAbove(c.tx, p) {
		if grant.Has(c.tx.Time, o) {
			return true
		}
	}
	return false
}

// lossWarning describes the first place at or below a path where somebody loses an operation, or returns "". It
// compares the rules in force at the log time at. Access is lost unless everybody whom the old rules allow also
// satisfies the new rules.
func (c *changer) lossWarning(p path.Path, o command.Operation, at int64, oldRules, newRules ruleList) string {
	oldRules, newRules = oldRules.forOperation(o).inForce(at), newRules.forOperation(o).inForce(at)
	genericWarning := fmt.Sprintf("this may take %s at or below %s away from some roles: acl simulate shows from whom", o, p)
	if len(oldRules.allowed()) > maxWarnedSets {
		return genericWarning
	}
	if !oldRules.allowed().meets(newRules.allowed()) {
		return c.describeLoss(o, "on "+string(p), oldRules.allowed(), newRules.allowed()) + c.furtherLossBelow(p, o, oldRules, newRules)
	}
	if tree.Find(c.tx, p).Kind == tree.Leaf {
		return ""
	}
	oldRules, newRules = oldRules.inherited(), newRules.inherited()
	if !oldRules.allowed().meets(newRules.allowed()) {
		return c.describeLoss(o, "below "+string(p), oldRules.allowed(), newRules.allowed())
	}
	if len(oldRules) > 0 || len(newRules) == 0 {
		return ""
	}
	// The descendants inherited no clause until now, so only their own clauses applied. The new clause could
	// restrict the access that those give.
	below, isComplete := rulesBelow(c.tx, p, o)
	required := newRules.allowed()
	for _, r := range below {
		chargeComparison(c.tx, 1, required)
		if roleSets(r.Sets).meets(required) {
			continue
		}
		if !c.caller().mayView(r.at) {
			return genericWarning
		}
		return c.describeLoss(o, "on "+string(r.at), r.Sets, required)
	}
	if !isComplete {
		return genericWarning
	}
	return ""
}

// furtherLossFormat is the first format whose warnings include furtherLossBelow and furtherConditions.
const furtherLossFormat = 6

// furtherLossBelow returns an addition to a warning if the path's descendants no longer inherit any clause
// for the operation, as when a clause becomes local. Otherwise it returns "".
func (c *changer) furtherLossBelow(p path.Path, o command.Operation, oldRules, newRules ruleList) string {
	if c.tx.Format < furtherLossFormat || tree.Find(c.tx, p).Kind == tree.Leaf {
		return ""
	}
	becameLocal := len(newRules) > 0 && len(newRules.inherited()) == 0
	allowedBelow := oldRules.inherited().allowed()
	if !becameLocal || allowedBelow.meets(nobody) {
		return ""
	}
	return "; " + c.describeLoss(o, "below "+string(p), allowedBelow, nobody)
}

// describeLoss names the roles that lose an operation when the required role sets change. At least one of the
// new sets must be a requirement that the old sets do not imply.
func (c *changer) describeLoss(o command.Operation, where string, oldSets, newSets roleSets) string {
	missing := newSets[slices.IndexFunc(newSets, func(set []path.Path) bool { return !oldSets.meetsSet(set) })]
	// The losers are the roles of the last old set, which is the nearest to the path, that the new set leaves out.
	losers := "everybody"
	if len(oldSets) > 0 {
		nearest := slices.Clone(oldSets[len(oldSets)-1])
		losers = c.listRoles(slices.DeleteFunc(nearest, func(role path.Path) bool { return slices.Contains(missing, role) }), " and ")
	}
	text := fmt.Sprintf("this takes %s %s away from %s", o, where, losers)
	if len(missing) > 0 {
		text += " (except holders of " + c.listRoles(missing, " or ") + c.furtherConditions(oldSets, newSets) + ")"
	}
	return text
}

// furtherConditions continues the text of describeLoss, which only names the first newly required role set.
// It names the second, and mentions whether there are more.
func (c *changer) furtherConditions(oldSets, newSets roleSets) (text string) {
	if c.tx.Format < furtherLossFormat {
		return ""
	}
	added := slices.DeleteFunc(slices.Clone(newSets), oldSets.meetsSet)
	if len(added) > 1 && len(added[1]) > 0 {
		text = " who also hold " + c.listRoles(added[1], " or ")
	}
	if len(added) > 2 {
		text += ", and meet further conditions"
	}
	return text
}

// describeRule describes a clause as a requirement, without details if the caller may not View its path.
func (c *changer) describeRule(r rule) string {
	if !c.caller().mayView(r.at) {
		return "meeting a clause for " + r.Operation.String() + " that is hidden from you"
	}
	text := fmt.Sprintf("meeting clause %d for %s on %s", r.Unique, r.Operation, r.at)
	if len(r.Sets) == 1 && len(r.Sets[0]) > 0 {
		text += " (" + c.listRoles(r.Sets[0], " or ") + ")"
	}
	return text
}

// listRoles joins up to maxWarnedRoles roles that the caller may View. The rest appear as "other roles".
func (c *changer) listRoles(roles []path.Path, conjunction string) string {
	var names []string
	who := c.caller()
	for _, role := range roles {
		if len(names) < maxWarnedRoles && who.mayKnowName(role) {
			names = append(names, string(role))
		}
	}
	if len(names) < len(roles) {
		names = append(names, "other roles")
	}
	return strings.Join(names, conjunction)
}

// tagWarningFormat is the first format in which warnOfTag applies.
const tagWarningFormat = 5

// warnOfTag warns that the tag "ssh-public-key", which Access Manager also uses for SSH keys, allows no login
// here. If it were an alias of tree.TagSSHKey, loading an export would turn old notes into login keys.
func (c *changer) warnOfTag(tag string) {
	if c.tx.Format >= tagWarningFormat && tag == "ssh-public-key" {
		c.warn("an ssh-public-key annotation allows no login: use the tag " + tree.TagSSHKey)
	}
}

// warnOfHolder warns if a role is applied outside /user and /workload, where it has no effect. This is not an
// error, because exports from earlier releases and from Access Manager contain such roles.
func (c *changer) warnOfHolder(p path.Path) {
	if c.tx.Format >= grants.Format && !canHoldRoles(p) {
		c.warn(fmt.Sprintf("nobody holds a role that is applied to %s: give access with `acquired permission grant`", p))
	}
}
