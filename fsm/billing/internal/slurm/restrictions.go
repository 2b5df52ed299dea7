package slurm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file interprets the project annotations that restrict access to Slurm. Each starts with a cluster. NoJobs keeps
// the listed principals off that cluster, Only keeps them from being added to any other cluster, and LastDay ends all
// access after a day. A lineage is a project followed by its ancestors, up to the annotated one.

// everybody stands for all members in an annotation.
const everybody = "*"

// restrictions are what the Slurm annotations of package acl mean for a project on one cluster.
type restrictions struct {
	v        *command.ReadView
	project  *tree.Node
	cluster  string
	resource path.Path

	// barred is the reason why no member may submit jobs, and keptOff has the single principals who may not.
	barred  string
	keptOff map[string]bool
	// notAdded maps each principal who gains no access, or everybody, to the annotation that says so. It
	// also maps the last part of each path, which stays the Unix name after a rename.
	notAdded map[string]string
	// end is when the project's access ends, or 0.
	end int64
}

// readRestrictions reads the annotations of a project and its ancestors. It stops after the first project to which an
// administrator has bound a Slurm account.
func readRestrictions(v *command.ReadView, projectNode *tree.Node, cluster string, resource path.Path) *restrictions {
	rs := &restrictions{
		v: v, project: projectNode, cluster: cluster, resource: resource,
		keptOff: make(map[string]bool), notAdded: make(map[string]string),
	}
	var lineage []*tree.Node
	for p := projectNode.Path; tree.IsProject(p); p = p.Parent() {
		n := tree.Find(v, p)
		lineage = append(lineage, n)
		for _, text := range tree.Texts(v, p) {
			if acl.RestrictsSlurm(text.Tag) && text.InForce(v.Time) {
				rs.addAnnotation(text, lineage)
			}
		}
		if rs.isBound(n) {
			break
		}
	}
	return rs
}

// addAnnotation reads an annotation of the last project of a lineage.
func (rs *restrictions) addAnnotation(text tree.Text, lineage []*tree.Node) {
	words := strings.Fields(text.Text)
	if len(words) == 0 {
		return
	}
	isHere := words[0] == allClusters || strings.EqualFold(words[0], rs.cluster) || strings.EqualFold(words[0], rs.resource.Base())
	switch {
	case text.Tag == acl.SlurmNoJobs && isHere && len(lineage) == 1:
		// The project's own NoJobs blocks existing access. An inherited NoJobs only prevents new access.
		rs.blockPrincipals(words[1:])
	case text.Tag == acl.SlurmNoJobs && isHere, text.Tag == acl.SlurmOnly && !isHere:
		rs.denyNewAccess(words[1:], text, lineage)
	case text.Tag == acl.SlurmLastDay && isHere:
		rs.endAfter(strings.Join(words[1:], " "), lineage)
	}
}

func (rs *restrictions) blockPrincipals(principals []string) {
	for _, principal := range principals {
		rs.keptOff[principal] = true
	}
	if rs.keptOff[everybody] && !isGrantedHere(rs.v, rs.project.NodeID, rs.resource) {
		rs.barred = "it has the annotation " + acl.SlurmNoJobs
	}
}

// denyNewAccess records that the connector must not give the principals access, and which annotation says so.
func (rs *restrictions) denyNewAccess(principals []string, text tree.Text, lineage []*tree.Node) {
	at := lineage[len(lineage)-1]
	name := acl.NamesFor(rs.v, &rs.v.Caller, rs.v.Time).Of(at.Path) + "#" + text.Tag + "-" + strconv.FormatUint(text.Unique, 10)
	for _, principal := range principals {
		if principal != everybody || !rs.isOpened(text.Tag, lineage) {
			rs.notAdded[principal] = name
			rs.notAdded[principal[strings.LastIndex(principal, "/")+1:]] = name
		}
	}
}

// isOpened reports whether an administrator has admitted a project although an annotation excludes all its members.
func (rs *restrictions) isOpened(tag string, lineage []*tree.Node) bool {
	return slices.ContainsFunc(lineage, func(n *tree.Node) bool {
		if tag == acl.SlurmNoJobs && n == lineage[len(lineage)-1] {
			return isGrantedHere(rs.v, n.NodeID, rs.resource)
		}
		return rs.isBound(n) || rs.fundedUntil(n) != 0
	})
}

// endAfter ends the access after a day, or with the last allocation for the cluster if that is later.
func (rs *restrictions) endAfter(day string, lineage []*tree.Node) {
	start, ok := acl.ParseSlurmDay(day)
	if !ok {
		rs.barred = "its annotation " + acl.SlurmLastDay + " has no day such as 2027-12-31"
		return
	}
	end := start + calendar.Day
	for _, n := range lineage {
		end = max(end, rs.fundedUntil(n))
	}
	rs.end = earlierEnd(rs.end, end)
	if end <= rs.v.Time {
		rs.barred = "its access has ended, by the annotation " + acl.SlurmLastDay
	}
}

// earlierEnd returns the earlier of two ends, where 0 is never.
func earlierEnd(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

func (rs *restrictions) isBound(n *tree.Node) bool {
	b, _ := Bindings.Get(rs.v, bindingKey{n.NodeID, strings.ToLower(rs.cluster)})
	return b.Account != ""
}

// fundedUntil returns the last end of a project's allocations that have started and name the resource, or 0.
func (rs *restrictions) fundedUntil(n *tree.Node) (end int64) {
	for a := range funds.AllocationsOfProject(rs.v, n.NodeID) {
		if !a.Cancelled && a.Start <= rs.v.Time && len(a.Resources) > 0 && a.Covers(rs.v, rs.resource) {
			end = max(end, a.End)
		}
	}
	return end
}

// removeBlockedMembers removes the members whom the connector must block.
func (rs *restrictions) removeBlockedMembers(p *pb.RosterProject) {
	if rs.barred != "" {
		p.Members = nil
		p.HiddenMembers = 0
		p.Barred = rs.barred
	}
	p.Members = slices.DeleteFunc(p.Members, func(member string) bool { return rs.keptOff[member] })
	p.NotAddedBy = rs.notAdded[everybody]
}

// addDetails adds the members' restrictions and ends to the details, which are in the order of the members.
func (rs *restrictions) addDetails(p *pb.RosterProject) {
	rest := p.Details
	p.Details = nil
	for _, member := range p.Members {
		m := &pb.RosterMember{Principal: member}
		hasDetails := len(rest) > 0 && rest[0].Principal == member
		if hasDetails {
			m, rest = rest[0], rest[1:]
		}
		m.NotAddedBy = cmp.Or(rs.notAdded[everybody], rs.notAdded[member], rs.notAdded[cmp.Or(m.UnixName, member)])
		m.EndUnixNanos = earlierEnd(rs.end, project.EndOfMember(rs.v, path.Path(member), rs.project.Path))
		if hasDetails || m.NotAddedBy != "" || m.EndUnixNanos != 0 {
			p.Details = append(p.Details, m)
		}
	}
}

// isGrantedHere reports whether a project has an active allocation that explicitly covers the resource. It returns
// false if any uncancelled allocation that does so was imported.
func isGrantedHere(v *command.ReadView, project uint64, resource path.Path) (isGranted bool) {
	for a := range funds.AllocationsOfProject(v, project) {
		if a.Cancelled || len(a.Resources) == 0 || !a.Covers(v, resource) {
			continue
		}
		if a.IsImported() {
			return false
		}
		isGranted = isGranted || a.Start <= v.Time && v.Time < a.End
	}
	return isGranted
}
