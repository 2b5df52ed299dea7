package slurm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/internal/slurmtag"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	pb "acquired/proto/acquired/v1"
)

// everybody stands for all members in an annotation.
const everybody = "*"

// restrictions are what the annotations of package slurmtag mean for a project on one cluster.
type restrictions struct {
	v        *command.Reading
	of       *tree.Node
	cluster  string
	resource path.Path

	// barred says why no member may submit, and keptOff has single principals who may not.
	barred  string
	keptOff map[string]bool
	// notAdded has the annotation for each principal, or everybody, who gains no access. It also has the
	// last part of each path, which stays the Unix name after a rename.
	notAdded map[string]string
	// end is when the project's access ends, or 0.
	end int64
}

// readRestrictions also reads those of the projects above, up to the first one with a bound account.
func readRestrictions(v *command.Reading, of *tree.Node, cluster string, resource path.Path) *restrictions {
	x := &restrictions{v: v, of: of, cluster: cluster, resource: resource, keptOff: make(map[string]bool), notAdded: make(map[string]string)}
	var lineage []*tree.Node
	for p := of.Path; tree.IsProject(p); p = p.Parent() {
		n := tree.Find(v, p)
		lineage = append(lineage, n)
		for _, text := range tree.Texts(v, p) {
			if slurmtag.Restricts(text.Tag) && text.InForce(v.Time) {
				x.add(text, lineage)
			}
		}
		if x.isBound(n) {
			break
		}
	}
	return x
}

// add reads an annotation of the last project of a lineage.
func (x *restrictions) add(text tree.Text, lineage []*tree.Node) {
	words := strings.Fields(text.Text)
	if len(words) == 0 {
		return
	}
	isHere := words[0] == allClusters || strings.EqualFold(words[0], x.cluster) || strings.EqualFold(words[0], x.resource.Base())
	switch {
	case text.Tag == slurmtag.NoJobs && isHere && len(lineage) == 1:
		x.keepOff(words[1:])
	case text.Tag == slurmtag.NoJobs && isHere, text.Tag == slurmtag.Only && !isHere:
		x.addNobodyOf(words[1:], text, lineage)
	case text.Tag == slurmtag.LastDay && isHere:
		x.endAfter(strings.Join(words[1:], " "), lineage)
	}
}

func (x *restrictions) keepOff(principals []string) {
	for _, principal := range principals {
		x.keptOff[principal] = true
	}
	if x.keptOff[everybody] && !isGrantedHere(x.v, x.of.Born, x.resource) {
		x.barred = "it has the annotation " + slurmtag.NoJobs
	}
}

func (x *restrictions) addNobodyOf(principals []string, text tree.Text, lineage []*tree.Node) {
	at := lineage[len(lineage)-1]
	name := acl.NamesFor(x.v, &x.v.Caller, x.v.Time).Of(at.Path) + "#" + text.Tag + "-" + strconv.FormatUint(text.Unique, 10)
	for _, principal := range principals {
		if principal != everybody || !x.isOpened(text.Tag, lineage) {
			x.notAdded[principal] = name
			x.notAdded[principal[strings.LastIndex(principal, "/")+1:]] = name
		}
	}
}

// isOpened reports whether an administrator has admitted a project whose members an annotation all excludes.
func (x *restrictions) isOpened(tag string, lineage []*tree.Node) bool {
	return slices.ContainsFunc(lineage, func(n *tree.Node) bool {
		if tag == slurmtag.NoJobs && n == lineage[len(lineage)-1] {
			return isGrantedHere(x.v, n.Born, x.resource)
		}
		return x.isBound(n) || x.fundedUntil(n) != 0
	})
}

// endAfter ends the access after a day, or with the last allocation for the cluster if that is later.
func (x *restrictions) endAfter(day string, lineage []*tree.Node) {
	start, ok := slurmtag.ParseDay(day)
	if !ok {
		x.barred = "its annotation " + slurmtag.LastDay + " has no day such as 2027-12-31"
		return
	}
	end := start + calendar.Day
	for _, n := range lineage {
		end = max(end, x.fundedUntil(n))
	}
	x.end = earlier(x.end, end)
	if end <= x.v.Time {
		x.barred = "its access has ended, by the annotation " + slurmtag.LastDay
	}
}

// earlier returns the earlier of two ends, where 0 is never.
func earlier(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

func (x *restrictions) isBound(n *tree.Node) bool {
	b, _ := Bindings.Get(x.v, bindingKey{n.Born, strings.ToLower(x.cluster)})
	return b.Account != ""
}

// fundedUntil returns the last end of a project's allocations that have started and name the resource, or 0.
func (x *restrictions) fundedUntil(n *tree.Node) (end int64) {
	for a := range funds.AllocationsOfProject(x.v, n.Born) {
		if !a.Cancelled && a.Start <= x.v.Time && len(a.Resources) > 0 && a.Covers(x.v, x.resource) {
			end = max(end, a.End)
		}
	}
	return end
}

// leaveOut removes the members whom the connector must block.
func (x *restrictions) leaveOut(p *pb.RosterProject) {
	if x.barred != "" {
		p.Members, p.HiddenMembers, p.Barred = nil, 0, x.barred
	}
	p.Members = slices.DeleteFunc(p.Members, func(member string) bool { return x.keptOff[member] })
	p.NotAddedBy = x.notAdded[everybody]
}

// addDetails adds the members' restrictions and ends to the details, which are in the order of the members.
func (x *restrictions) addDetails(p *pb.RosterProject) {
	rest := p.Details
	p.Details = nil
	for _, member := range p.Members {
		m := &pb.RosterMember{Principal: member}
		hasDetails := len(rest) > 0 && rest[0].Principal == member
		if hasDetails {
			m, rest = rest[0], rest[1:]
		}
		m.NotAddedBy = cmp.Or(x.notAdded[everybody], x.notAdded[member], x.notAdded[cmp.Or(m.UnixName, member)])
		m.EndUnixNanos = earlier(x.end, project.EndOfMember(x.v, path.Path(member), x.of.Path))
		if hasDetails || m.NotAddedBy != "" || m.EndUnixNanos != 0 {
			p.Details = append(p.Details, m)
		}
	}
}

// isGrantedHere reports whether an active allocation of a project names a resource for which none was imported.
func isGrantedHere(v *command.Reading, project uint64, resource path.Path) (isGranted bool) {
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
