package usage

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// RefundSlurmJobs voids the records of Slurm jobs.
	RefundSlurmJobs = command.Since(4, command.Audited(command.Define(&Commands, "usage.refund_slurm_jobs", mayRefundSlurmJobs, refundSlurmJobs),
		func(req *pb.RefundSlurmJobsRequest) *command.Note {
			return schema.NoteAbout("refund "+describeSlurmJobs(req.Jobs)+": "+req.Reason, req.Resource)
		}))
	// MoveSlurmJobs charges Slurm jobs to another project.
	MoveSlurmJobs = command.Since(4, command.Audited(command.Define(&Commands, "usage.move_slurm_jobs", mayMoveSlurmJobs, moveSlurmJobs),
		func(req *pb.MoveSlurmJobsRequest) *command.Note {
			what := "move " + describeSlurmJobs(req.Jobs) + " to " + req.To
			if req.Reason != "" {
				what += ": " + req.Reason
			}
			return schema.NoteAbout(what, req.Resource, req.To)
		}))
)

func describeSlurmJobs(jobs []string) string {
	if len(jobs) == 1 {
		return "Slurm job " + jobs[0]
	}
	return strconv.Itoa(len(jobs)) + " Slurm jobs"
}

// requeueGap is the longest time between the end of a run and the submission of the job's next run.
// After a longer one, Slurm has given the id to another job.
const requeueGap = calendar.Day

func mayRefundSlurmJobs(r kv.Reader, req *pb.RefundSlurmJobsRequest) ([]command.Need, error) {
	if err := cmp.Or(checkSlurmJobs(req.Cluster, req.Jobs), schema.CheckLabel("reason", req.Reason, 1)); err != nil {
		return nil, err
	}
	return adminOfSlurm(r, req.Resource)
}

func mayMoveSlurmJobs(r kv.Reader, req *pb.MoveSlurmJobsRequest) ([]command.Need, error) {
	to, err := schema.ParseProject(req.To)
	if err = cmp.Or(err, checkSlurmJobs(req.Cluster, req.Jobs), schema.CheckLabel("reason", req.Reason, 0)); err != nil {
		return nil, err
	}
	needs, err := adminOfSlurm(r, req.Resource)
	return append(needs, command.Need{Operation: command.View, Path: to}), err
}

func checkSlurmJobs(cluster string, jobs []string) error {
	if len(jobs) == 0 || len(jobs) > schema.MaxRecords {
		return fault.Invalid.New("%d jobs: a call names 1 to %d", len(jobs), schema.MaxRecords)
	}
	for _, job := range jobs {
		if err := schema.CheckLabel("job id", job, 1); err != nil {
			return err
		}
	}
	return schema.CheckLabel("cluster", cluster, 0)
}

func adminOfSlurm(r kv.Reader, resource string) ([]command.Need, error) {
	resource, err := namedOrOnlySlurmResource(r, resource)
	if err != nil {
		return nil, err
	}
	return schema.NeedAdmin(resource)
}

func namedOrOnlySlurmResource(r kv.Reader, resource string) (string, error) {
	if resource != "" {
		return resource, nil
	}
	if all := resourcesWithSlurm(r); len(all) == 1 {
		return string(all[0].Path), nil
	}
	return "", fault.Conflict.New("name the resource of the job: there is not exactly one with Slurm jobs")
}

func refundSlurmJobs(tx *command.Tx, req *pb.RefundSlurmJobsRequest) (*pb.CorrectSlurmJobsResponse, error) {
	runs, err := findSlurmRuns(tx, req.Resource, req.Cluster, req.Jobs)
	if err != nil {
		return nil, err
	}
	res := &pb.CorrectSlurmJobsResponse{Index: tx.Index}
	charged := selectRuns(tx, res, runs, func(r *record) bool { return r.void.when == 0 })
	if len(charged) > 0 {
		voiding, err := voidRecords(tx, charged, req.Reason)
		if err != nil {
			return nil, err
		}
		res.Changes = voiding.Changes
	}
	noteBillChanges(tx, res.Changes)
	return res, nil
}

func moveSlurmJobs(tx *command.Tx, req *pb.MoveSlurmJobsRequest) (*pb.CorrectSlurmJobsResponse, error) {
	target, _ := schema.ParseProject(req.To)
	to := tree.Find(tx, target)
	if to == nil {
		return nil, command.NotFound(target)
	}
	runs, err := findSlurmRuns(tx, req.Resource, req.Cluster, req.Jobs)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(runs, func(r record) bool { return r.void.when == 0 }) {
		return nil, fault.Conflict.New("job %s was refunded, so there is no charge to move", slurmJobOf(runs[0].id))
	}
	res, c := &pb.CorrectSlurmJobsResponse{Index: tx.Index}, newCounting(tx)
	c.listChanges = true
	moving := selectRuns(tx, res, runs, func(r *record) bool { return r.void.when == 0 && r.project != to.Born })
	for i := range moving {
		if err := c.checkMovable(&moving[i], to); err != nil {
			return nil, err
		}
		c.keepConsumer(&moving[i])
	}
	if err := c.remove(moving); err != nil {
		return nil, err
	}
	for _, r := range moving {
		// The record keeps its id and the hash of what was sent, so the connector's copy stays a duplicate.
		s := *allSeries.Ref(tx, r.series).movedTo(to)
		r.slurm.moved, r.origin, r.month = true, importOrigin{}, c.monthAfterMove(&s, &r)
		c.countAgain(s, r)
	}
	if err := c.recount(c.stale); err != nil {
		return nil, err
	}
	res.Changes = c.bookCorrections()
	c.settleChanged()
	noteBillChanges(tx, res.Changes)
	return res, nil
}

func (c *counting) checkMovable(r *record, to *tree.Node) error {
	s := allSeries.Ref(c.tx, r.series)
	versions := c.versions(s.resource, s.plan)
	version := &versions[r.version-1]
	there := &sent{project: to.Path, resource: s.ResourcePath, plan: s.plan, start: r.start, end: r.key.end}
	moved := *r
	moved.month = c.monthAfterMove(s, r)
	switch {
	case c.tx.Time >= recordKeptUntil(c.tx, s.resource, r.key.end):
		return fault.Conflict.New("run %s is too old to be moved: the records of %s are no longer kept", r.id, schema.MonthName(r.key.end))
	case slices.ContainsFunc(version.Metrics, func(m plan.Metric) bool { return m.IsContinuous() }):
		return fault.Conflict.New("run %s cannot be moved, because the plan %s has a gauge or an interval: void it, and submit a corrected record", r.id, s.plan)
	case version.FailWithoutPrice && !plan.IsUncharged(s.plan) && c.lacksPrice(to.Born, there, versions, version):
		return fault.Conflict.New("run %s cannot be moved: the plan %s has no price in the asset that %s pays in", r.id, s.plan, to.Path)
	case !plan.IsUncharged(s.plan) && !c.hasFundsFor(s.movedTo(to), &moved) && c.isCharged(s, r):
		return fault.Conflict.New("run %s cannot be moved: %s had no funds for %s when it ran, so it would be free. Give the project funds that start by %s, or refund the job",
			r.id, to.Path, s.ResourcePath, calendar.Format(r.key.end)[:10])
	}
	return nil
}

// monthAfterMove returns the month in which a moved record is billed, or 0 for its own.
func (c *counting) monthAfterMove(s *series, r *record) int64 {
	if month, _ := calendar.Month(r.key.end); month < c.open && !plan.IsUncharged(s.plan) {
		return c.open
	}
	return 0
}

// movedTo returns the series in another project, without its id.
func (s series) movedTo(to *tree.Node) *series {
	s.project, s.ProjectPath = to.Born, to.Path
	return &s
}

// hasFundsFor reports whether a record would cost money in a series, even if that stays due.
func (c *counting) hasFundsFor(s *series, r *record) bool {
	funds, _ := fundsOfRecord(c.timelineOf(s), r)
	return funds.IsCharged()
}

// isCharged reports whether a counted record costs money. It keeps its funds if they are changed later.
func (c *counting) isCharged(s *series, r *record) bool {
	stored, _ := sheets.Get(c.tx, schema.BillKey{Month: r.billMonth(), ProjectPlanKey: s.planOf()})
	return int(r.part) < len(stored.parts) && stored.parts[r.part].funds.IsCharged() || c.hasFundsFor(s, r)
}

// selectRuns returns the runs that are to change, and names all in the response and the audit log.
func selectRuns(tx *command.Tx, res *pb.CorrectSlurmJobsResponse, runs []record, changes func(*record) bool) (selected []record) {
	for i := range runs {
		if r := &runs[i]; changes(r) {
			selected, res.Runs = append(selected, *r), append(res.Runs, r.id)
		} else {
			res.Unchanged = append(res.Unchanged, r.id)
		}
	}
	note := schema.NoteAbout("runs changed: "+strconv.Itoa(len(selected)), string(allSeries.Ref(tx, runs[0].series).ResourcePath))
	note.Details = strings.Join(res.Runs, ", ")
	tx.Note(note)
	return selected
}

// noteBillChanges adds to the audit line how much each project's charges changed.
func noteBillChanges(tx *command.Tx, changes []*pb.BillChange) {
	for _, change := range changes {
		tx.Note(schema.NoteAbout(change.Project+" "+change.Difference+" "+change.Asset, change.Project))
	}
}

// findSlurmRuns returns one record for each run of the jobs: the counted one, or else a voided one.
func findSlurmRuns(tx *command.Tx, resourcePath, cluster string, jobs []string) (runs []record, err error) {
	resourcePath, _ = namedOrOnlySlurmResource(tx, resourcePath)
	resource, err := schema.FindResource(tx, resourcePath)
	if err != nil {
		return nil, err
	}
	search := &runSearch{tx: tx, resource: resource}
	if cluster != "" {
		search.source = slurmSourcePrefix + strings.ToLower(cluster)
	}
	search.readUnindexed()
	met := make(map[seenKey]bool)
	for _, job := range jobs {
		found, err := search.runsOf(job)
		if err != nil {
			return nil, err
		}
		for _, r := range found {
			if !met[r.seen] {
				met[r.seen], runs = true, append(runs, r)
			}
		}
	}
	return runs, nil
}

// runSearch finds the runs of jobs on a resource.
type runSearch struct {
	tx       *command.Tx
	resource *tree.Node
	// source is empty if no cluster is named.
	source string
	// unindexed has the newest records from before format 4 by job id, and truncated says that there are more.
	unindexed map[string][]record
	truncated bool
}

func (s *runSearch) readUnindexed() {
	s.unindexed = make(map[string][]record)
	border := recordKey{end: slurmIndexedFrom(s.tx, s.resource.Born)}
	for _, indexes := range []recordIndexes{countedIndexes, voidedIndexes} {
		looked := 0
		for r := range indexes.byResource.Scan(s.tx, schema.NodeID(s.resource.Born), border, true) {
			looked++
			if looked > schema.MaxReadPerPage/2 {
				s.truncated = true
				break
			}
			if job := slurmJobOf(r.id); isSlurmSource(r.source) && !r.slurm.indexed {
				s.unindexed[job] = append(s.unindexed[job], r)
			}
		}
	}
}

// runsOf returns the runs that a job id or the id of a run names. Counted records come first.
func (s *runSearch) runsOf(name string) ([]record, error) {
	job := slurmJobOf(name)
	runs := slices.Clone(s.unindexed[job])
	for _, indexes := range []recordIndexes{countedIndexes, voidedIndexes} {
		runs = slices.AppendSeq(runs, indexes.bySlurmTerm.Scan(s.tx, slurmTerm{s.resource.Born, false, job}, nil, false))
	}
	if key := seen(s.resource.Born, s.source, name); s.truncated && name != job {
		if r, ok := recordsSeen.Find(s.tx, key); ok {
			runs = append(runs, r)
		}
		runs = slices.AppendSeq(runs, voidedByContent.WithPrefix(s.tx, key))
	}
	runs = slices.DeleteFunc(runs, func(r record) bool {
		return r.paid || s.source != "" && r.source != s.source || name != job && r.id != name
	})
	if len(runs) == 0 {
		return nil, s.notFound(name)
	}
	slices.SortStableFunc(runs, func(a, b record) int { return a.key.compare(b.key) })
	if err := checkOneJob(name, runs); err != nil {
		return nil, err
	}
	slices.SortStableFunc(runs, func(a, b record) int { return schema.CompareBool(a.void.when != 0, b.void.when != 0) })
	return runs, nil
}

func (s *runSearch) notFound(name string) error {
	advice := "it has not ended, was not charged, or its record is no longer kept"
	switch {
	case strings.ContainsAny(name, "_+"):
		advice = "each task of an array has an id of its own, which sacct shows as JobIDRaw"
	case s.truncated:
		advice += ". For a job from before the upgrade to format 4, name its cluster and its run, which acquired slurm jobs lists"
	}
	return fault.NotFound.New("%s has no record of the Slurm job %s: %s", s.resource.Path, fault.Quote(name), advice).With("id", name)
}

// checkOneJob refuses runs, in the order of their ends, that belong to different jobs with the same id.
func checkOneJob(name string, runs []record) error {
	for i := 1; i < len(runs); i++ {
		earlier, later := &runs[i-1], &runs[i]
		if earlier.source != later.source {
			return fault.Conflict.New("the clusters %s and %s both have a job %s: name the cluster",
				strings.TrimPrefix(earlier.source, slurmSourcePrefix), strings.TrimPrefix(later.source, slurmSourcePrefix), name).With("id", name)
		}
		if earlier.id != later.id && cmp.Or(later.submitted(), later.start) > earlier.key.end+requeueGap {
			return fault.Conflict.New("Slurm has used the id %s for several jobs: name a run instead, such as %s, which ended on %s, or %s, which ended on %s",
				name, earlier.id, calendar.Format(earlier.key.end)[:10], later.id, calendar.Format(later.key.end)[:10]).With("id", name)
		}
	}
	return nil
}
