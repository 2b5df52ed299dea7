package job

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/acl/past"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/money"
	"acquired/fsm/core/path"
	"acquired/fsm/core/selector"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file shows and lists jobs, queues and workers. A job consists of an order (what was submitted) and a record
// (its progress). Costs are counted in parts, which are billionths of a minor unit such as a cent.

// The queries about jobs, queues and workers.
var (
	Show    = command.DefineQuery(&Commands, "job.show", mayShow, show)
	List    = command.DefineQuery(&Commands, "job.list", mayList, list)
	Queues  = command.DefineQuery(&Commands, "job.queues", mayListQueues, listQueues)
	Workers = command.DefineQuery(&Commands, "job.workers", mayListWorkers, listWorkers)
)

// maxScannedPerPage limits the jobs scanned for one page, because few may match or be visible to the caller.
const maxScannedPerPage = 10_000

func mayShow(_ kv.Reader, req *pb.ShowJobRequest) ([]command.Need, error) {
	if _, err := parseJobRef(req.Id); err != nil {
		return nil, err
	}
	return command.Public(nil, req)
}

// show returns all details of a job that the caller may see.
func show(v *command.ReadView, req *pb.ShowJobRequest) (*pb.JobDescription, error) {
	j, o, access, err := visibleJobByRef(v, &v.Caller, v.Time, req.Id)
	if err != nil {
		return nil, err
	}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	described := describe(v, names, &j, &o, access, nil)
	if rsv, ok := reservations.Get(v, j.reservation); ok && access.costs {
		described.Payers = rsv.describePayers(v, names)
		described.Refunded = j.describeRefunded(v, rsv.scale)
	}
	if access.status {
		out := outputOf(v, j.id)
		described.Parts, described.OutputBytes = out.parts, out.written
		if out.parts > 0 {
			described.Runs = j.runs
		}
		described.Report = j.describeReport(v, access.full || access.worker)
	}
	if access.full || access.worker {
		if o.isTask() {
			o = mustOrder(v, o.array)
		}
		described.Spec = o.describe()
		described.Result, described.Log = j.result, j.log
		described.Tail, described.Output = j.stderrTail, j.stdoutTail
		described.WaitsFor = j.waitsFor(v)
	}
	if stuck, ok := j.findStuckRun(v); ok && access.status {
		described.DiscardUnixNanos = &stuck.discardAt
		if access.full {
			described.WaitsFor, described.Remedy = stuck.problem, &stuck.remedy
		}
	}
	if access.status && j.shownState(v) == ready {
		j.describeQuotaWait(v, described)
	}
	return described, nil
}

// describe returns a summary of a job, without large fields such as its spec and output. access selects
// the fields, and names hides the paths that the caller may not View.
func describe(r kv.Reader, names *acl.Names, j *record, o *order, access jobAccess, cache *pageCache) *pb.JobDescription {
	d := &pb.JobDescription{
		Id: j.id.String(), Number: o.number, Queue: names.Of(o.queue),
		SubmittedUnixNanos: j.submitted, StartedUnixNanos: j.started, EndedUnixNanos: j.ended,
	}
	cost, used, reserved := j.cost, j.usedMillis, j.maxRunCost
	switch {
	case j.isTask():
		d.Task = o.array.String() + ":" + strconv.FormatUint(o.task, 10)
	case j.isArray():
		a := mustArray(r, j.id)
		cost, used = a.cost, a.usedMillis
		d.StartedUnixNanos = a.started
		unfinished := a.pending + a.created - a.tasks[ended]
		reserved, _ = multiply(j.maxRunCost, unfinished)
		if access.status {
			d.Tasks = a.describe()
		}
	}
	if access.status {
		d.Name = o.name
		d.State = stateNames[j.shownState(r)]
		d.Outcome = outcomeNames[j.outcome]
		d.Reason, d.Exit = j.reason, j.exit
		d.Submitter = names.Of(o.submitter.currentPath(r))
		d.Project = names.Of(o.project)
		d.Worker = names.Of(j.worker.currentPath(r))
		d.SubmitterNow = past.IfRemoved(r, names, o.submitter.ref())
		d.Failures, d.Losses = j.failures, j.losses
		d.Size = o.size.describe()
		d.TimeLimitSeconds = o.limitMillis / 1000
		d.Host = j.host
	}
	if !access.costs || j.price.isFree() {
		return d
	}
	d.Payer = names.Of(j.payer)
	d.Asset = j.price.asset
	d.Milliseconds, d.Capped = used, j.capped
	scale := cache.scaleOf(r, j)
	d.Cost = formatParts(cost, scale)
	if j.state != ended && !j.unfunded {
		d.Held = formatParts(reserved, scale)
	}
	return d
}

// describeInList returns a job as lists and the feed show it.
func describeInList(v *command.ReadView, names *acl.Names, j *record, o *order, access jobAccess, cache *pageCache) *pb.JobDescription {
	described := describe(v, names, j, o, access, cache)
	if stuck, ok := j.findStuckRun(v); ok && access.status {
		described.DiscardUnixNanos = &stuck.discardAt
	}
	return described
}

// describePayers returns the accounts that pay for the reservation, or nil unless there are several.
func (rsv *reservation) describePayers(r kv.Reader, names *acl.Names) (payers []string) {
	if accounts := rsv.accounts(r); len(accounts) > 1 {
		for _, a := range accounts {
			payers = append(payers, names.Of(a.account))
		}
	}
	return payers
}

// describeRefunded returns the total refunded for the job, or "" if nothing was refunded.
func (j *record) describeRefunded(r kv.Reader, scale uint8) string {
	var sum money.Amount
	for _, c := range j.costs(r) {
		sum, _ = sum.Add(j.itemOn(c.reservation).Refunded(r))
	}
	if sum.IsZero() {
		return ""
	}
	return sum.Format(scale)
}

// formatParts formats an amount in parts without rounding. It trims trailing zeros, but keeps the
// asset's usual number of decimal places, which is scale.
func formatParts(a money.Amount, scale uint8) string {
	text := a.Format(scale + partDigits)
	minLength := len(text) - partDigits
	if scale == 0 {
		minLength-- // the decimal point
	}
	trimmed := strings.TrimRight(text, "0")
	return text[:max(minLength, len(trimmed))]
}

func describeTags(all []tag) (described []*pb.Metadatum) {
	for _, t := range all {
		described = append(described, &pb.Metadatum{Key: t.key, Value: t.value})
	}
	return described
}

// describe converts the order back to a spec. It omits the queue of a brokered job and the drives in
// uses, which the submitter did not specify.
func (o *order) describe() *pb.JobSpec {
	spec := &pb.JobSpec{
		Queue: string(o.queue), Name: o.name, Tags: describeTags(o.tags),
		Command: o.command, Script: o.script, Payload: o.payload,
		Environment: describeTags(o.environment), Directory: o.directory, Image: o.image,
		Size: o.size.describe(), TimeLimitSeconds: o.limitMillis / 1000, Levels: o.levels.String(),
		Priority: new(uint32(o.priority)), Tries: uint32(o.tries), FailWhenLost: o.failWhenLost,
		Project: string(o.project), Payer: string(o.payer),
		StartAfterUnixNanos: o.startAfter, StartByUnixNanos: o.startBy,
		Array: o.indexes, After: describeDependencies(o.after), Notify: o.notify,
		Inputs: o.inputs, Output: o.output, DiscardFiles: o.discardFiles,
	}
	if o.isBrokered() {
		spec.Queue = ""
		spec.MaxCost, spec.OfferSeconds = o.maxCost, o.offer
	}
	for _, data := range o.uses {
		if !inDrive(string(data)) {
			spec.Uses = append(spec.Uses, string(data))
		}
	}
	return spec
}

// mayList validates the filters, and requires View on the queue, project or payer that selects the jobs.
func mayList(_ kv.Reader, req *pb.JobsRequest) (needs []command.Need, err error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if req.Cursor != "" {
		if _, err := parseID(req.Cursor); err != nil {
			return nil, command.BadCursor(req.Cursor)
		}
	}
	if req.State != "" && !isStateList(req.State) {
		return nil, fault.Invalid.New("state %.20q is not valid: use one of %s", req.State, strings.Join(stateNames[:], ", "))
	}
	if !slices.Contains(outcomeNames[:], req.Outcome) {
		return nil, fault.Invalid.New("outcome %.20q is not valid: use one of %s", req.Outcome, strings.Join(outcomeNames[1:], ", "))
	}
	selectors := 0
	if req.Array != "" {
		if _, err := parseID(req.Array); err != nil {
			return nil, err
		}
		selectors++
	}
	pathFilters := []struct {
		root         path.Path
		field, value string
	}{
		{tree.Queues, "queue", req.Queue},
		{tree.Projects, "project", req.Project},
		{ledger.Accounts, "payer", req.Payer},
	}
	for _, filter := range pathFilters {
		if filter.value == "" {
			continue
		}
		p, err := path.ParseBelow(filter.root, filter.field, filter.value)
		if err != nil {
			return nil, err
		}
		selectors++
		needs = append(needs, command.Need{Operation: command.View, Path: p})
	}
	if req.Tag != "" {
		selectors++
	}
	if req.Name != "" {
		selectors++
	}
	if selectors > 1 {
		return nil, fault.Invalid.New("jobs can be filtered by only one of queue, project, payer, tag, name or array")
	}
	if len(needs) == 0 {
		return command.Public(nil, req)
	}
	return needs, nil
}

// isStateList reports whether a text is one state, or several different ones separated by commas.
func isStateList(text string) bool {
	var seen []string
	for name := range strings.SplitSeq(text, ",") {
		if !slices.Contains(stateNames[:], name) || slices.Contains(seen, name) {
			return false
		}
		seen = append(seen, name)
	}
	return true
}

// scanJobIDs yields job ids from the index that suits the request, newest first, starting after a
// job unless after is nil. By default, it yields the caller's own jobs.
func scanJobIDs(v *command.ReadView, req *pb.JobsRequest, after kv.Key) iter.Seq[command.ID] {
	me := personOf(v, &v.Caller)
	key, value, _ := strings.Cut(req.Tag, "=")
	switch {
	case req.Array != "":
		id, _ := parseID(req.Array)
		return idsOf(tasksByArray.Scan(v, id, after, true), (*order).key)
	case includesTasks(req):
		q, _ := queuesByPath.Find(v, validatedPath(req.Queue))
		wanted := state(slices.Index(stateNames[:], req.State))
		return idsOf(jobsByState.Scan(v, stateKey{q.number, wanted}, after, true), (*record).key)
	case req.Queue != "":
		return idsOf(ordersByQueue.Scan(v, validatedPath(req.Queue), after, true), (*order).key)
	case req.Project != "":
		return idsOf(ordersByProject.Scan(v, validatedPath(req.Project), after, true), (*order).key)
	case req.Payer != "":
		return idsOf(jobsByPayer.Scan(v, validatedPath(req.Payer), after, true), (*record).key)
	case req.Tag != "":
		return ordersTagged(v, me, tag{key, value}, after)
	case req.Name != "":
		return ordersNamed(v, me, req.Name, after)
	}
	return idsOf(ordersByPerson.Scan(v, numberKey(me.subject.NodeID), after, true), (*order).key)
}

func (o *order) key() command.ID  { return o.id }
func (j *record) key() command.ID { return j.id }

// idsOf maps a sequence of rows to their ids.
func idsOf[T any](rows iter.Seq[T], id func(*T) command.ID) iter.Seq[command.ID] {
	return func(yield func(command.ID) bool) {
		for row := range rows {
			if !yield(id(&row)) {
				return
			}
		}
	}
}

// matchesStatus reports whether the job passes the request's state and outcome filters.
func (j *record) matchesStatus(r kv.Reader, req *pb.JobsRequest) bool {
	if req.State != "" && !slices.Contains(strings.Split(req.State, ","), stateNames[j.shownState(r)]) {
		return false
	}
	return req.Outcome == "" || outcomeNames[j.outcome] == req.Outcome
}

// list returns a page of the matching jobs that the caller may see. A page can be short, or even empty,
// and still have a cursor: see maxScannedPerPage.
func list(v *command.ReadView, req *pb.JobsRequest) (*pb.JobsResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	tagSelector, err := selector.Parse(req.Selector)
	if err != nil {
		return nil, err
	}
	res := &pb.JobsResponse{Selected: req.Selector != ""}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	if limits := identity.LimitsOf(v, &v.Caller); req.Payer != "" && !limits.Covers(v, validatedPath(req.Payer)) {
		return nil, limits.Refusal(v, validatedPath(req.Payer))
	}
	onlyOwn := req.Queue == "" && req.Project == "" && req.Payer == "" && req.Array == ""
	if req.Array != "" {
		if _, _, _, err := visibleJobByRef(v, &v.Caller, v.Time, req.Array); err != nil {
			return nil, err
		}
	}
	cache := newPageCache()
	filtersByStatus := req.State != "" || req.Outcome != ""
	scanned, maxScanned := 0, maxScannedPerPage
	hasEquality := tagSelector.HasEquality()
	if hasEquality {
		maxScanned = maxScannedPerSelection
	}
	for id := range candidateJobIDs(v, req, tagSelector) {
		selected, readable := matchTags(v, id, tagSelector)
		if hasEquality && !readable {
			continue
		}
		scanned++
		// The state is compared first, because that is cheaper than checking permissions.
		if j, ok := jobs.Get(v, id); ok && selected && j.matchesStatus(v, req) {
			o := mustOrder(v, id)
			access := accessTo(v, &v.Caller, v.Time, &j, &o, cache)
			// A filter must not reveal the status to a caller who may see only the costs.
			visible := access.status || (access != jobAccess{} && !filtersByStatus)
			if visible && j.isListedUnder(v, &o, req.Project, req.Payer) && (!onlyOwn || o.submitter.isCaller(v, &v.Caller)) {
				res.Jobs = append(res.Jobs, describeInList(v, names, &j, &o, access, cache))
			}
		}
		if len(res.Jobs) == limit || scanned == maxScanned {
			// With an equality, only jobs that the caller may read come this far.
			if len(res.Jobs) < limit && skipsJobs(req) && !hasEquality {
				id = cursorAfterLongScan(v, req, res.Jobs)
			}
			res.Cursor = id.String()
			break
		}
	}
	return res, nil
}

func mayListQueues(_ kv.Reader, req *pb.QueuesRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if req.Under == "" {
		return command.Public(nil, req)
	}
	p, err := path.Parse(req.Under)
	if err == nil && !tree.Queues.Covers(p) {
		err = fault.Invalid.New("a queue's path must be below %s, but %s is not", tree.Queues, p)
	}
	return []command.Need{{Operation: command.View, Path: p}}, err
}

// listQueues returns a page of the queues that the caller may View. Their job counts also require Read,
// Admin or Submit.
func listQueues(v *command.ReadView, req *pb.QueuesRequest) (*pb.QueuesResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	under := validatedPath(cmp.Or(req.Under, string(tree.Queues)))
	mayView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	maySeeCounts := acl.MayOne(v, &v.Caller, v.Time, command.Read, command.Admin, command.Submit)
	var all []queue
	for q := range queues.All(v) {
		if under.Covers(q.path) && string(q.path) > req.Cursor && mayView(q.path) {
			all = append(all, q)
		}
	}
	slices.SortFunc(all, func(a, b queue) int { return cmp.Compare(a.path, b.path) })
	res := &pb.QueuesResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	for _, q := range all[:min(limit, len(all))] {
		d := &pb.QueueDescription{
			Path: string(q.path), Plan: q.plan, MaxTimeSeconds: uint64(q.maxTime / second),
			FreeFailures: q.freeFailures, KeepSeconds: uint64(q.keep / second),
			Paused: q.paused || system.InDrill(v), Audit: q.audit,
			Brokered: q.brokered.describe(), Resource: names.Of(q.resource),
			CountCores: names.Of(q.counting[dimensionCores]), CountMemory: names.Of(q.counting[dimensionMemory]),
			CountGpus: names.Of(q.counting[dimensionGPUs]), CountJobs: names.Of(q.counting[dimensionJobs]),
		}
		d.CountsHidden = !maySeeCounts(q.path)
		if !d.CountsHidden {
			d.Waiting, d.Ready, d.Running, d.Ended = q.jobs[waiting], q.jobs[ready], q.jobs[running], q.jobs[ended]
			d.OverQuota = q.countOverQuota(v)
		}
		res.Queues = append(res.Queues, d)
	}
	if len(all) > limit {
		res.Cursor = string(all[limit-1].path)
	}
	return res, nil
}

// Count returns the number of stored jobs in each state, across all queues.
func Count(r kv.Reader) map[string]uint64 {
	var sum [states]uint64
	for q := range queues.All(r) {
		for i, n := range q.jobs {
			sum[i] += n
		}
	}
	counts := make(map[string]uint64)
	for i, n := range sum {
		counts[stateNames[i]] = n
	}
	return counts
}

func mayListWorkers(_ kv.Reader, req *pb.WorkersRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	p, err := parseQueue(req.Queue)
	return []command.Need{{Operation: command.View, Path: p}}, err
}

// sizeOfRuns returns the capacity that the runs occupy. A run that is only storing its results occupies none.
func sizeOfRuns(r kv.Reader, all []run) (sum size) {
	for _, one := range all {
		if !one.storing {
			sum = sum.plus(mustOrder(r, one.job).size)
		}
	}
	return sum
}

// listWorkers returns a page of a queue's workers. Submit on the queue is enough to see how busy they
// are. Their principals, queues and fault messages require Read or Admin.
func listWorkers(v *command.ReadView, req *pb.WorkersRequest) (*pb.WorkersResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	queuePath := validatedPath(req.Queue)
	seesDetails := acl.MayOne(v, &v.Caller, v.Time, command.Read, command.Admin)(queuePath)
	if !seesDetails && !acl.MayOne(v, &v.Caller, v.Time, command.Submit)(queuePath) {
		if err := acl.Allow(v, &v.Caller, v.Time, []command.Need{{Operation: command.Read, Path: queuePath}}); err != nil {
			return nil, err
		}
	}
	q, err := findQueue(v, req.Queue)
	if err != nil {
		return nil, err
	}
	var after kv.Key
	if req.Cursor != "" {
		n, err := strconv.ParseUint(req.Cursor, 10, 64)
		if err != nil {
			return nil, command.BadCursor(req.Cursor)
		}
		after = numberKey(n)
	}
	res := &pb.WorkersResponse{}
	names := acl.NamesFor(v, &v.Caller, v.Time)
	if req.Cursor == "" {
		for _, d := range drainsOf(v, &q) {
			res.DrainedHosts = append(res.DrainedHosts, d.host)
		}
	}
	for w := range workersByQueue.Scan(v, q.path, after, false) {
		if len(res.Workers) == limit {
			res.Cursor = strconv.FormatUint(res.Workers[limit-1].Worker, 10)
			break
		}
		running := w.runs(v)
		d := &pb.WorkerDescription{
			Worker: w.number, Host: w.hostName(), Size: w.size.describe(),
			Running: uint32(len(running)), InUse: sizeOfRuns(v, running).describe(),
			DrainUnixNanos: w.drainedAt(v, &q), UntilUnixNanos: w.until,
		}
		if seesDetails {
			d.Principal = names.Of(w.who.currentPath(v))
			d.Fault = w.fault
			for _, p := range w.queues {
				d.Queues = append(d.Queues, names.Of(p))
			}
		} else if w.fault != "" { // the reason can name a job's files
			d.Fault = "out of service"
		}
		res.Workers = append(res.Workers, d)
	}
	return res, nil
}
