package usage

import (
	"cmp"
	"errors"
	"slices"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/notify"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// Allow counts and pays a connector's records, and resizes allowances.
	Allow = command.Since(3, command.Routine(command.Define(&Commands, "usage.allow", mayAllow, allow)))
	// DropAllowances releases the allowances of a resource.
	DropAllowances = command.Since(3, command.Audited(command.Essential(command.Define(&Commands, "usage.drop_allowances", mayDropAllowances, dropAllowances)),
		func(req *pb.DropAllowancesRequest) *command.Note {
			return schema.NoteAbout("release the allowances of "+cmp.Or(req.Project, "all projects")+" for "+req.Resource, req.Resource)
		}))
)

// connectorLease is how long a silent connector keeps others out.
const connectorLease = 120 * calendar.Second

// mayConnect is the rule of a connector's calls.
func mayConnect(resource, plan, measure string) ([]command.Need, error) {
	p, err := schema.ParseResource(resource)
	return []command.Need{{Operation: command.Meter, Path: p}}, cmp.Or(err, schema.CheckName("plan", plan), schema.CheckName("measure", measure))
}

func mayAllow(_ kv.Reader, req *pb.AllowRequest) ([]command.Need, error) {
	needs, err := mayConnect(req.Resource, req.Plan, req.Measure)
	if err = cmp.Or(err, schema.CheckLabel("connector", req.Connector, 1)); err != nil {
		return nil, err
	}
	if max(len(req.Records), len(req.Sizes), len(req.Aliases)) > schema.MaxRecords {
		return nil, fault.Invalid.New("%d records, %d sizes and %d aliases: a call has at most %d of each", len(req.Records), len(req.Sizes), len(req.Aliases), schema.MaxRecords)
	}
	for _, r := range req.Records {
		if r.GetResource() != req.Resource {
			return nil, fault.Invalid.New("record %s is of %s: all must be of %s", fault.Quote(r.GetId()), fault.Quote(r.GetResource()), req.Resource)
		}
	}
	for _, size := range req.Sizes {
		err = cmp.Or(err, checkSize(size))
	}
	for _, a := range req.Aliases {
		_, invalid := schema.ParseProject(a.GetProject())
		err = cmp.Or(err, invalid)
		if len(a.GetNames()) > maxAliases {
			return nil, fault.Invalid.New("%d aliases: a project has at most %d", len(a.Names), maxAliases)
		}
		for _, name := range a.GetNames() {
			err = cmp.Or(err, schema.CheckName("alias", name))
		}
	}
	return needs, cmp.Or(err, checkMembersRunning(req.Members))
}

func checkSize(size *pb.AllowanceSize) error {
	if _, err := schema.ParseProject(size.GetProject()); err != nil {
		return err
	}
	if len(size.Jobs) > maxWaiting {
		return fault.Invalid.New("%d waiting jobs of %s: list at most %d", len(size.Jobs), size.Project, maxWaiting)
	}
	largest := max(size.Want, size.Keep, size.Running, size.Waiting)
	for _, j := range size.Jobs {
		_, err := schema.ParseProject(j.GetProject())
		if err = cmp.Or(err, schema.CheckLabel("job id", j.GetId(), 1), schema.CheckLabel("user", j.GetUser(), 0)); err != nil {
			return err
		}
		largest = max(largest, j.Quantity)
	}
	if largest > maxAllowed {
		return fault.Invalid.New("the allowance of %s has the quantity %d: at most 2^53 is allowed", size.Project, largest)
	}
	return nil
}

// findConnected returns the node of a resource that has the plan.
func findConnected(r kv.Reader, resource, planName string) (*tree.Node, error) {
	p, _ := schema.ParseResource(resource)
	n := tree.Find(r, p)
	if n == nil {
		return nil, command.NotFound(p)
	}
	if len(plan.VersionsOf(r, n.Born, planName)) == 0 {
		return nil, fault.NotFound.New("%s has no plan %s", p, fault.Quote(planName)).With("plan", planName)
	}
	return n, nil
}

func allow(tx *command.Tx, req *pb.AllowRequest) (*pb.AllowResponse, error) {
	resource, err := findConnected(tx, req.Resource, req.Plan)
	if err != nil {
		return nil, err
	}
	// The connector's position would skip the jobs whose charges the restore has undone.
	if last, _ := system.LastRestore(tx); req.Restored != nil && *req.Restored != last.Index {
		return nil, fault.Conflict.New("a backup was restored since the connector read its roster: it starts its round again")
	}
	if err := bindCluster(tx, resource, req.Cluster); err != nil {
		return nil, err
	}
	if err := takeLease(tx, resource, req); err != nil {
		return nil, err
	}
	res := &pb.AllowResponse{Index: tx.Index, Results: countAndPay(tx, req.Records)}
	reads := acl.MayOne(tx, &tx.Caller, tx.Time, command.Read)
	readable := func(project string) *tree.Node {
		if p, _ := schema.ParseProject(project); reads(p) {
			return tree.Find(tx, p)
		}
		return nil
	}
	for _, a := range req.Aliases {
		if n := readable(a.Project); n != nil {
			allAliases.Put(tx.Tx, aliases{allowanceKey{n.Born, resource.Born}, slices.Clone(a.Names)})
		}
	}
	setMembersRunning(tx, resource, req, readable)
	for _, size := range req.Sizes {
		state := &pb.AllowanceState{}
		if n := readable(size.Project); n != nil {
			state = applySize(tx, n, resource, req, size)
		}
		res.Allowances = append(res.Allowances, state)
	}
	return res, nil
}

func takeLease(tx *command.Tx, resource *tree.Node, req *pb.AllowRequest) error {
	c, ok := connectors.Get(tx, schema.NodeID(resource.Born))
	if ok && c.name != req.Connector && c.name != req.Replaces && tx.Time < c.seen+connectorLease {
		return fault.Conflict.New("%s already has the connector %s: another can take over after it has been silent for 2 minutes", resource.Path, fault.Quote(c.name)).
			With("path", string(resource.Path)).With("connector", c.name)
	}
	c.resource, c.name, c.plan, c.measure, c.seen = resource.Born, req.Connector, req.Plan, req.Measure, tx.Time
	if p := req.Position; p != nil {
		c.since, c.until, c.rescanned = p.SinceUnixNanos, p.UntilUnixNanos, p.RescannedUnixNanos
	}
	connectors.Put(tx.Tx, c)
	return nil
}

// countAndPay counts records and settles their bills. No record stops the others: one of a closed
// month goes into the open one, and one that cannot be kept as failed is refused.
func countAndPay(tx *command.Tx, records []*pb.UsageRecord) (results []*pb.UsageResult) {
	c := newCounting(tx)
	for _, r := range records {
		var result *pb.UsageResult
		s, err := parseRecord(r, tx.Caller.Principal)
		if err == nil {
			err = tx.Step(func() (err error) {
				result, err = c.take(&s, how{intoOpen: true, derived: true})
				return err
			})
		}
		if f, ok := errors.AsType[*fault.Fault](err); ok {
			result = &pb.UsageResult{State: refused, Reason: f.Message}
		}
		results = append(results, result)
	}
	c.bookCorrections()
	settleEach(tx, c.bills)
	return results
}

func applySize(tx *command.Tx, of, resource *tree.Node, req *pb.AllowRequest, size *pb.AllowanceSize) *pb.AllowanceState {
	f := fundingOf(tx, of, resource, req.Plan, req.Measure, tx.Time)
	if len(f.unpaid) > 0 { // later, they would be paid from money that is meant for jobs
		settleEach(tx, f.unpaid)
		f = fundingOf(tx, of, resource, req.Plan, req.Measure, tx.Time)
	}
	if !f.stored {
		f.reservation.Name = "allowance#" + tx.NewID().String()
	}
	f.resize(tx, size.Want, size.Keep)
	beganToWait := f.waitingJobs == 0 && size.WaitingJobs > 0
	f.running, f.waitingJobs, f.waiting, f.jobs = size.Running, size.WaitingJobs, size.Waiting, nil
	for _, j := range size.Jobs {
		if p, _ := schema.ParseProject(j.Project); of.Path.Covers(p) && tree.Find(tx, p) != nil {
			f.jobs = append(f.jobs, waitingJob{j.Id, j.User, tree.RefTo(tx, p), j.Quantity})
		}
	}
	if f.pays || !f.reservation.Held().IsZero() || f.running > 0 || f.waitingJobs > 0 {
		f.stored = true
		allowances.Put(tx.Tx, f.allowance)
	} else if f.stored {
		allowances.Delete(tx.Tx, f.key)
	}
	if beganToWait {
		f.notifyWaiting(tx)
	}
	return f.state(tx)
}

func (f *funding) state(r kv.Reader) *pb.AllowanceState {
	return &pb.AllowanceState{
		Held: f.quantity(f.reservation.Held()), Usable: f.quantity(f.usable(r)), Funds: f.quantity(f.total(r)),
		Running: f.running, WaitingJobs: f.waitingJobs, Waiting: f.waiting,
		Outdated: f.pays && !f.stored || slices.ContainsFunc(f.reservation.holds, func(p reservedPart) bool { return f.isFromEarlierMonth(r, &p) }),
	}
}

func (f *funding) notifyWaiting(tx *command.Tx) {
	details := []notify.Detail{
		{Key: "project", Value: string(f.ProjectPath)}, {Key: "resource", Value: string(f.ResourcePath)},
		{Key: "waiting_jobs", Value: strconv.FormatUint(f.waitingJobs, 10)}, {Key: "reason", Value: f.reason(tx)},
	}
	if f.price != nil {
		details = append(details,
			notify.Detail{Key: "needed", Value: f.cost(f.waiting).Format(f.scale) + " " + f.asset},
			notify.Detail{Key: "left", Value: f.left(tx).Format(f.scale) + " " + f.asset})
	}
	advice := "Add funds, raise the budget or ask for an allocation."
	if last := len(f.funds.allocations) - 1; last >= 0 {
		advice = "Ask for more with: acquired request make -- allocation change " + f.funds.allocations[last].name() + " --add AMOUNT"
	}
	notify.Emit(tx, notify.Event{
		Type: notify.JobsWaiting, About: f.ProjectPath, To: notify.Manager(tx, f.ProjectPath),
		Subject: "Jobs of " + string(f.ProjectPath) + " are waiting for money", Details: details,
		Hint: "See the jobs with: acquired slurm balance. " + advice,
		Once: string(f.ProjectPath + " " + f.ResourcePath),
	})
}

func mayDropAllowances(_ kv.Reader, req *pb.DropAllowancesRequest) ([]command.Need, error) {
	p, err := schema.ParseResource(req.Resource)
	if err == nil && req.Project != "" {
		_, err = schema.ParseProject(req.Project)
	}
	return []command.Need{{Operation: command.Admin, Path: p}}, err
}

func dropAllowances(tx *command.Tx, req *pb.DropAllowancesRequest) (*pb.DropAllowancesResponse, error) {
	resource, _ := schema.ParseResource(req.Resource)
	if tree.Find(tx, resource) == nil {
		return nil, command.NotFound(resource)
	}
	all := allowancesAt(tx, resource)
	if req.Project != "" {
		p, _ := schema.ParseProject(req.Project)
		all = slices.DeleteFunc(all, func(a allowance) bool { return a.ProjectPath != p })
		if len(all) == 0 || !acl.MayOne(tx, &tx.Caller, tx.Time, command.View)(p) {
			return nil, fault.NotFound.New("%s has no allowance for %s", p, resource).With("path", string(p))
		}
	}
	top, _ := schema.ParseProject(req.Project) // empty for all projects
	forgetRunning(tx, tree.RefTo(tx, resource).Born, top)
	dropped := min(len(all), schema.MaxRecords)
	for _, a := range all[:dropped] {
		a.drop(tx)
	}
	return &pb.DropAllowancesResponse{Index: tx.Index, Dropped: uint32(dropped), More: dropped < len(all)}, nil
}
