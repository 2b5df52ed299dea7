package usage

import (
	"cmp"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
)

var (
	// Roster lists projects with their members and funds, for a connector.
	Roster = command.DefineQuery(&Commands, "usage.roster", maySeeRoster, listRoster)
	// Allowances lists allowances in money, for people.
	Allowances = command.DefineQuery(&Commands, "usage.allowances", maySeeAllowances, listAllowances)
)

const (
	// rosterMembers is the number of members after which a page of the roster ends.
	rosterMembers = 20_000
	// maxSubprojects is how many subprojects an allowance lists.
	maxSubprojects = 1000
)

func maySeeRoster(_ kv.Reader, req *pb.RosterRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := schema.ParseProject(req.Cursor); err != nil && req.Cursor != "" {
		return nil, command.BadCursor(req.Cursor)
	}
	if err := schema.CheckLabel("cluster", req.Cluster, 0); err != nil {
		return nil, err
	}
	return mayConnect(req.Resource, req.Plan, req.Measure)
}

func listRoster(v *command.Reading, req *pb.RosterRequest) (*pb.RosterResponse, error) {
	resource, err := findConnected(v, req.Resource, req.Plan)
	if err != nil {
		return nil, err
	}
	if err := checkCluster(v, resource, req.Cluster); err != nil {
		return nil, err
	}
	c, _ := connectors.Get(v, schema.NodeID(resource.Born))
	res := &pb.RosterResponse{
		Connector: c.name,
		Position:  &pb.ConnectorPosition{SinceUnixNanos: c.since, UntilUnixNanos: c.until, RescannedUnixNanos: c.rescanned},
	}
	if system.CurrentFormat(v) >= 4 {
		last, _ := system.LastRestore(v)
		res.Restored = &last.Index
	}
	most, _ := command.Lines(req.Limit)
	reads, sees, members := acl.MayOne(v, &v.Caller, v.Time, command.Read), acl.MayOne(v, &v.Caller, v.Time, command.View), 0
	for n := range tree.Descendants(v, tree.Projects, path.Path(req.Cursor)) {
		if n.Kind != tree.Kept || !reads(n.Path) {
			continue
		}
		if len(res.Projects) == most || members >= rosterMembers {
			res.Cursor = res.Projects[len(res.Projects)-1].Path
			break
		}
		key := allowanceKey{n.Born, resource.Born}
		names, _ := allAliases.Get(v, key)
		p := &pb.RosterProject{Path: string(n.Path), Serial: n.Born, Aliases: slices.Clone(names.names)}
		for member := range project.MembersOf(v, n.Path) {
			members++
			if !sees(member) {
				p.HiddenMembers++
			} else if !identity.Disabled(v, member) {
				p.Members = append(p.Members, string(member))
			}
		}
		if system.CurrentFormat(v) >= 4 {
			p.Details = memberDetails(v, n, resource, req, p.Members)
		}
		for _, text := range tree.Texts(v, n.Path) {
			if text.Tag == req.Tag && text.InForce(v.Time) {
				p.Annotation = text.Text
			}
		}
		if funds, ok := FundsOf(v, n.Path, resource.Path, req.Plan, v.Time); ok && reads(funds.Of) {
			p.Payer = string(funds.Of)
		}
		if p.Payer == p.Path || allowances.Ref(v, key) != nil {
			p.Allowance = fundingOf(v, n, resource, req.Plan, req.Measure, v.Time).state(v)
		}
		if res.Restored != nil {
			describeAccess(v, p, n, resource, req.Cluster)
		}
		res.Projects = append(res.Projects, p)
	}
	return res, nil
}

func maySeeAllowances(_ kv.Reader, req *pb.AllowancesRequest) ([]command.Need, error) {
	needs, _ := command.Public(nil, req)
	_, err := command.Lines(req.Limit)
	_, badCursor := schema.DecodeCursor(req.Cursor, (*allowanceKey).fields)
	if req.Project != "" {
		p, invalid := schema.ParseProject(req.Project)
		needs, err = append(needs, command.Need{Operation: command.View, Path: p}), cmp.Or(err, invalid)
	}
	if req.Resource != "" {
		p, invalid := schema.ParseResource(req.Resource)
		needs, err = append(needs, command.Need{Operation: command.View, Path: p}), cmp.Or(err, invalid)
	}
	return needs, cmp.Or(err, badCursor)
}

func listAllowances(v *command.Reading, req *pb.AllowancesRequest) (*pb.AllowancesResponse, error) {
	in, _ := scopeOf(req.Project, req.Resource)
	if err := in.find(v); err != nil {
		return nil, err
	}
	most, _ := command.Lines(req.Limit)
	after, _ := schema.DecodeCursor(req.Cursor, (*allowanceKey).fields)
	res, last := &pb.AllowancesResponse{}, after
	reads, told := acl.MayOne(v, &v.Caller, v.Time, command.Read), acl.NamesFor(v, &v.Caller, v.Time)
	for a := range allowances.From(v, allowanceKey{after.project, after.resource + 1}) {
		if in.project != "" && !in.project.Covers(a.ProjectPath) && !a.ProjectPath.Covers(in.project) || in.resource != "" && !in.resource.Covers(a.ResourcePath) {
			continue
		}
		whole := reads(a.ProjectPath) || reads(a.ResourcePath)
		subprojects, more := a.subprojects(v, func(p path.Path) bool { return reads(p) && (in.project == "" || in.project.Covers(p)) })
		if !whole {
			a.jobs = slices.DeleteFunc(slices.Clone(a.jobs), func(j waitingJob) bool { return j.project.Find(v) == nil || !reads(j.project.Path) })
			if len(a.jobs) == 0 && len(subprojects) == 0 {
				continue
			}
		}
		if len(res.Allowances) == most {
			res.Cursor = schema.EncodeCursor(last.fields)
			break
		}
		shown := a.describe(v, told, whole)
		shown.Subprojects, shown.MoreSubprojects = subprojects, more
		last, res.Allowances = a.key, append(res.Allowances, shown)
	}
	return res, nil
}

// currentAlias returns a project's account in the scheduler of a resource, or "".
func currentAlias(r kv.Reader, key allowanceKey) string {
	if known, _ := allAliases.Get(r, key); len(known.names) > 0 {
		return known.names[0]
	}
	return ""
}

// subprojects returns the accounts of the wanted projects below the allowance's that it pays for.
func (a *allowance) subprojects(v *command.Reading, wanted func(path.Path) bool) (found []*pb.SubprojectAccount, more bool) {
	for n := range tree.Descendants(v, a.ProjectPath, "") {
		if n.Kind != tree.Kept || !wanted(n.Path) {
			continue
		}
		account := currentAlias(v, allowanceKey{n.Born, a.key.resource})
		if account == "" {
			continue
		}
		c, _ := connectors.Get(v, schema.NodeID(a.key.resource))
		if funds, _ := FundsOf(v, n.Path, a.ResourcePath, c.plan, v.Time); funds.Of != a.ProjectPath {
			continue
		}
		if len(found) == maxSubprojects {
			return found, true
		}
		found = append(found, &pb.SubprojectAccount{Project: string(n.Path), Account: account})
	}
	return found, false
}

func (a *allowance) describe(v *command.Reading, told *acl.Names, withAmounts bool) *pb.Allowance {
	c, _ := connectors.Get(v, schema.NodeID(a.key.resource))
	f := fundingOf(v, tree.Find(v, a.ProjectPath), tree.Find(v, a.ResourcePath), c.plan, c.measure, v.Time)
	shown := &pb.Allowance{
		Project: told.Of(a.ProjectPath), Resource: told.Of(a.ResourcePath), Asset: f.asset, WaitingJobs: uint64(len(a.jobs)), UpdatedUnixNanos: c.seen,
	}
	for _, j := range a.jobs {
		job := &pb.UnfundedJob{Id: j.id, User: j.user, Project: told.Of(j.project.Path)}
		if f.price != nil {
			job.Needs = f.cost(j.quantity).Format(f.scale)
		}
		shown.Jobs = append(shown.Jobs, job)
	}
	if withAmounts {
		shown.Reason, shown.WaitingJobs = f.reason(v), a.waitingJobs
		shown.Account = currentAlias(v, a.key)
	}
	if running := f.cost(a.running); withAmounts && f.asset != "" {
		shown.Paid, shown.Running = f.paid.Format(f.scale), running.Format(f.scale)
		shown.Left, shown.Held = f.left(v).Format(f.scale), a.reservation.Held().Format(f.scale)
	}
	return shown
}
