package slurm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/meter"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// RefundSlurmJobs voids the records of Slurm jobs.
	RefundSlurmJobs = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.refund_slurm_jobs", mayRefundSlurmJobs, refundSlurmJobs),
		func(req *pb.RefundSlurmJobsRequest) *command.Note {
			return schema.NoteAbout("refund "+describeSlurmJobs(req.Jobs)+": "+req.Reason, req.Resource)
		}))
	// MoveSlurmJobs charges Slurm jobs to another project.
	MoveSlurmJobs = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.move_slurm_jobs", mayMoveSlurmJobs, moveSlurmJobs),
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
	charged := selectRuns(tx, res, runs, func(r *bill.Record) bool { return r.Void.When == 0 })
	if len(charged) > 0 {
		voiding, err := meter.VoidRecords(tx, charged, req.Reason, req.RefundTo)
		if err != nil {
			return nil, err
		}
		res.Changes, res.Postings = voiding.Changes, voiding.Postings
	}
	meter.NoteBillChanges(tx, res.Changes)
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
	if !slices.ContainsFunc(runs, func(r bill.Record) bool { return r.Void.When == 0 }) {
		return nil, fault.Conflict.New("job %s was refunded, so there is no charge to move", meter.SlurmJobOf(runs[0].ID))
	}
	cause, err := posting.NewCause(tx, cmp.Or(req.Reason, "the job was moved to another project"), req.RefundTo)
	if err != nil {
		return nil, err
	}
	res, batch := &pb.CorrectSlurmJobsResponse{Index: tx.Index}, meter.NewCorrection(tx, cause)
	moving := selectRuns(tx, res, runs, func(r *bill.Record) bool { return r.Void.When == 0 && r.Project != to.Born })
	for i := range moving {
		if err := batch.CheckMovable(&moving[i], to); err != nil {
			return nil, err
		}
		batch.KeepConsumer(&moving[i])
	}
	if err := batch.Remove(moving); err != nil {
		return nil, err
	}
	for _, r := range moving {
		// The record keeps its id and the hash of what was sent, so the connector's copy stays a duplicate.
		s := *bill.AllSeries.Ref(tx, r.Series).MovedTo(to)
		r.Slurm.Moved, r.Origin, r.Month = true, bill.ImportOrigin{}, batch.MonthAfterMove(&s, &r)
		batch.CountAgain(s, r)
	}
	if err := batch.Recount(batch.Stale); err != nil {
		return nil, err
	}
	res.Changes = batch.BookCorrections()
	if err := batch.SettleChanged(); err != nil {
		return nil, err
	}
	res.Postings = cause.Describe(tx)
	meter.NoteBillChanges(tx, res.Changes)
	return res, nil
}

// selectRuns returns the runs that are to change, and names all in the response and the audit log.
func selectRuns(tx *command.Tx, res *pb.CorrectSlurmJobsResponse, runs []bill.Record, changes func(*bill.Record) bool) (selected []bill.Record) {
	for i := range runs {
		if r := &runs[i]; changes(r) {
			selected, res.Runs = append(selected, *r), append(res.Runs, r.ID)
		} else {
			res.Unchanged = append(res.Unchanged, r.ID)
		}
	}
	note := schema.NoteAbout("runs changed: "+strconv.Itoa(len(selected)), string(bill.AllSeries.Ref(tx, runs[0].Series).ResourcePath))
	note.Details = strings.Join(res.Runs, ", ")
	tx.Note(note)
	return selected
}

// findSlurmRuns returns one record for each run of the jobs: the counted one, or else a voided one.
func findSlurmRuns(tx *command.Tx, resourcePath, cluster string, jobs []string) (runs []bill.Record, err error) {
	resourcePath, _ = namedOrOnlySlurmResource(tx, resourcePath)
	resource, err := schema.FindResource(tx, resourcePath)
	if err != nil {
		return nil, err
	}
	search := &runSearch{tx: tx, resource: resource}
	if cluster != "" {
		search.source = meter.SlurmSourcePrefix + strings.ToLower(cluster)
	}
	search.readUnindexed()
	met := make(map[bill.SeenKey]bool)
	for _, job := range jobs {
		found, err := search.runsOf(job)
		if err != nil {
			return nil, err
		}
		for _, r := range found {
			if !met[r.Seen] {
				met[r.Seen], runs = true, append(runs, r)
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
	unindexed map[string][]bill.Record
	truncated bool
}

func (s *runSearch) readUnindexed() {
	s.unindexed = make(map[string][]bill.Record)
	border := bill.RecordKey{End: slurmIndexedFrom(s.tx, s.resource.Born)}
	for _, indexes := range []meter.RecordIndexes{meter.CountedIndexes, meter.VoidedIndexes} {
		looked := 0
		for r := range indexes.ByResource.Scan(s.tx, schema.NodeID(s.resource.Born), border, true) {
			looked++
			if looked > schema.MaxReadPerPage/2 {
				s.truncated = true
				break
			}
			if job := meter.SlurmJobOf(r.ID); meter.IsSlurmSource(r.Source) && !r.Slurm.Indexed {
				s.unindexed[job] = append(s.unindexed[job], r)
			}
		}
	}
}

// runsOf returns the runs that a job id or the id of a run names. Counted records come first.
func (s *runSearch) runsOf(name string) ([]bill.Record, error) {
	job := meter.SlurmJobOf(name)
	runs := slices.Clone(s.unindexed[job])
	for _, indexes := range []meter.RecordIndexes{meter.CountedIndexes, meter.VoidedIndexes} {
		runs = slices.AppendSeq(runs, indexes.BySlurmTerm.Scan(s.tx, meter.SlurmTerm{Resource: s.resource.Born, IsUser: false, Name: job}, nil, false))
	}
	if key := meter.SeenKeyOf(s.resource.Born, s.source, name); s.truncated && name != job {
		if r, ok := bill.RecordsSeen.Find(s.tx, key); ok {
			runs = append(runs, r)
		}
		runs = slices.AppendSeq(runs, meter.VoidedByContent.WithPrefix(s.tx, key))
	}
	runs = slices.DeleteFunc(runs, func(r bill.Record) bool {
		return r.Paid || s.source != "" && r.Source != s.source || name != job && r.ID != name
	})
	if len(runs) == 0 {
		return nil, s.notFound(name)
	}
	slices.SortStableFunc(runs, func(a, b bill.Record) int { return a.Key.Compare(b.Key) })
	if err := checkOneJob(name, runs); err != nil {
		return nil, err
	}
	slices.SortStableFunc(runs, func(a, b bill.Record) int { return schema.CompareBool(a.Void.When != 0, b.Void.When != 0) })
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
func checkOneJob(name string, runs []bill.Record) error {
	for i := 1; i < len(runs); i++ {
		earlier, later := &runs[i-1], &runs[i]
		if earlier.Source != later.Source {
			return fault.Conflict.New("the clusters %s and %s both have a job %s: name the cluster",
				strings.TrimPrefix(earlier.Source, meter.SlurmSourcePrefix), strings.TrimPrefix(later.Source, meter.SlurmSourcePrefix), name).With("id", name)
		}
		if earlier.ID != later.ID && cmp.Or(submitTime(later), later.Start) > earlier.Key.End+requeueGap {
			return fault.Conflict.New("Slurm has used the id %s for several jobs: name a run instead, such as %s, which ended on %s, or %s, which ended on %s",
				name, earlier.ID, calendar.Format(earlier.Key.End)[:10], later.ID, calendar.Format(later.Key.End)[:10]).With("id", name)
		}
	}
	return nil
}
