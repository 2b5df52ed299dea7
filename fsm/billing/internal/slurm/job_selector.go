package slurm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A selector matches ended jobs by their usage records, and waiting or running jobs by their entries in the queue. A
// record describes one run (execution) of a job, and its series holds the labels, such as user and partition. Projects
// and resources are compared by node id (NodeID), which is higher for newer nodes and is never reused.

// filters are the fields by which requests to list, refund and move select jobs, besides their ids.
type filters interface {
	GetResource() string
	GetCluster() string
	GetProject() string
	GetUser() string
	GetPartition() string
	GetFromUnixNanos() int64
	GetUntilUnixNanos() int64
}

func checkFilters(req filters) error {
	from, until := req.GetFromUnixNanos(), req.GetUntilUnixNanos()
	switch {
	case from < 0 || until < 0:
		return fault.Invalid.New("from and until must be after 1970")
	case until != 0 && until <= from:
		return fault.Invalid.New("the period from %s until %s is empty: it must end after it starts", calendar.Format(from), calendar.Format(until))
	}
	_, badProject := meter.ParseScope(req.GetProject(), "")
	return cmp.Or(badProject, schema.CheckLabel("cluster", req.GetCluster(), 0),
		schema.CheckLabel("user", req.GetUser(), 0), schema.CheckLabel("partition", req.GetPartition(), 0))
}

// describeFilters returns the words that follow "jobs", with a leading space, or "".
func describeFilters(req filters) (text string) {
	if req.GetUser() != "" {
		text += " of the user " + req.GetUser()
	}
	if req.GetProject() != "" {
		text += " in " + req.GetProject()
	}
	if req.GetPartition() != "" {
		text += " on the partition " + req.GetPartition()
	}
	if req.GetFromUnixNanos() != 0 {
		text += " from " + calendar.Format(req.GetFromUnixNanos())
	}
	if req.GetUntilUnixNanos() != 0 {
		text += " until " + calendar.Format(req.GetUntilUnixNanos())
	}
	return text
}

// selector decides which jobs a list, a refund or a move is about. An empty field matches every job.
// Commands use it, so what it reads and matches can only change with a new format.
type selector struct {
	r                 kv.Reader
	resources         []*tree.Node
	project           path.Path
	source, partition string
	// users has several logins only for a list of one person's jobs.
	users []string
	// until is schema.MaxTime if the period has no end.
	from, until int64
	// jobs are sorted.
	jobs []string
	// wholeArrays says that the id of an array names all its ended tasks.
	wholeArrays bool
	// isVisible hides the jobs of some projects and resources, unless it is nil.
	isVisible func(project tree.Ref, resource *tree.Node) bool

	series   map[bill.SeriesID]*bill.Series
	projects map[uint64]tree.Ref
}

// newSelector requires filters that have passed checkFilters.
func newSelector(r kv.Reader, req filters, jobs []string) (*selector, error) {
	scope, _ := meter.ParseScope(req.GetProject(), req.GetResource())
	if err := scope.CheckExists(r); err != nil {
		return nil, err
	}
	s := &selector{
		r: r, project: scope.Project, partition: req.GetPartition(),
		from: req.GetFromUnixNanos(), until: cmp.Or(req.GetUntilUnixNanos(), schema.MaxTime),
		jobs:   slices.Compact(slices.Sorted(slices.Values(jobs))),
		series: make(map[bill.SeriesID]*bill.Series), projects: make(map[uint64]tree.Ref),
	}
	if req.GetUser() != "" {
		s.users = []string{req.GetUser()}
	}
	if req.GetCluster() != "" {
		s.source = meter.SlurmSourcePrefix + strings.ToLower(req.GetCluster())
	}
	if scope.Resource != "" {
		s.resources = []*tree.Node{tree.Find(r, scope.Resource)}
	} else {
		s.resources = resourcesWithSlurm(r)
	}
	return s, nil
}

// shownID returns the id by which its user knows the job of a record.
func shownID(r *bill.Record) string { return meter.ShownID(r) }

// idsOf returns all ids that name a run. Some may be empty or equal.
func (s *selector) idsOf(r *bill.Record) []string {
	var array string
	if s.wholeArrays {
		array = meter.SlurmArrayOf(r.Slurm.Task)
	}
	return []string{r.ID, meter.SlurmJobOf(r.ID), r.Slurm.Task, array}
}

// termsOf returns the terms under which the runs that an id names are indexed.
func (s *selector) termsOf(resource uint64, id string) []meter.SlurmTerm {
	terms := []meter.SlurmTerm{meter.JobTerm(resource, meter.SlurmJobOf(id))}
	if s.wholeArrays {
		terms = append(terms, meter.ArrayTerm(resource, id))
	}
	return terms
}

func (s *selector) hasID(id string) bool {
	_, found := slices.BinarySearch(s.jobs, id)
	return found
}

// matches reports whether a counted or voided record is selected.
func (s *selector) matches(r *bill.Record) bool {
	switch {
	case r.Key.End < s.from || r.Start >= s.until:
		return false
	case len(s.jobs) > 0 && !slices.ContainsFunc(s.idsOf(r), s.hasID):
		return false
	}
	return s.matchesLabels(r)
}

// matchesLabels is matches without the ids and the period.
func (s *selector) matchesLabels(r *bill.Record) bool {
	resource := s.resourceOf(r)
	if resource == nil || !s.matchesSource(r.Source) {
		return false
	}
	if r.Slurm.Grouped { // which saves reading its series
		return s.matchesUser(r.Slurm.User) && s.matchesPartition(r.Slurm.Partition) && s.matchesOwner(s.projectOf(r.Project), resource)
	}
	series := s.seriesOf(r)
	project := tree.Ref{Path: series.ProjectPath, NodeID: series.Project}
	return s.matchesUser(series.Consumer) && s.matchesPartition(series.Instance) && s.matchesOwner(project, resource)
}

func (s *selector) matchesSource(source string) bool {
	return meter.IsSlurmSource(source) && (s.source == "" || source == s.source)
}

func (s *selector) matchesOwner(project tree.Ref, resource *tree.Node) bool {
	return s.matchesProject(project) && (s.isVisible == nil || s.isVisible(project, resource))
}

// matchesQueued reports whether a job in the queue is selected, apart from its project.
func (s *selector) matchesQueued(j *pb.QueuedJob, now int64) bool {
	hasPeriod := s.from != 0 || s.until != schema.MaxTime
	switch {
	// A cluster filter excludes all queued jobs. A period, below, excludes those that did not run during it.
	case s.source != "" || !s.matchesUser(j.User) || !s.matchesPartition(j.Partition):
		return false
	case hasPeriod && (j.StartUnixNanos == 0 || j.StartUnixNanos >= s.until || now < s.from):
		return false
	}
	return len(s.jobs) == 0 || slices.ContainsFunc(s.jobs, func(id string) bool { return namesQueued(id, j) })
}

func (s *selector) matchesUser(user string) bool {
	return len(s.users) == 0 || slices.ContainsFunc(s.users, func(one string) bool { return strings.EqualFold(one, user) })
}

// matchesPartition reports whether the selected partition is in a comma-separated list. A job can wait in several.
func (s *selector) matchesPartition(partitions string) bool {
	return s.partition == "" || slices.Contains(strings.Split(partitions, ","), s.partition)
}

// matchesProject reports whether a job's project is the selected project or one of its subprojects. A removed project
// is not confused with a later project at the same path.
func (s *selector) matchesProject(project tree.Ref) bool {
	if s.project == "" {
		return true
	}
	if project.Path == "" || !s.project.Covers(project.Path) {
		return false
	}
	if schema.IsSameNode(s.r, project.Path, project.NodeID) {
		return true
	}
	// The job's project was removed. It matches only if it was created after the selected project, and so was its
	// subproject, and only in a search by user or id, because no other index leads to its jobs.
	isIndexed := len(s.users) > 0 || len(s.jobs) > 0
	return isIndexed && project.NodeID > tree.Find(s.r, s.project).NodeID
}

// resourceOf returns nil if the record's resource is not selected.
func (s *selector) resourceOf(r *bill.Record) *tree.Node {
	for _, resource := range s.resources {
		if resource.NodeID == r.Seen.Resource {
			return resource
		}
	}
	return nil
}

func (s *selector) seriesOf(r *bill.Record) *bill.Series {
	if s.series[r.Series] == nil {
		s.series[r.Series] = bill.AllSeries.Ref(s.r, r.Series)
	}
	return s.series[r.Series]
}

// namesQueued reports whether an id names a job in the queue, its array, or one of its waiting tasks.
func namesQueued(id string, j *pb.QueuedJob) bool {
	if id == j.Id || id == j.Record || id == meter.SlurmJobOf(j.Record) {
		return true
	}
	array, task, isTask := strings.Cut(id, "_")
	if !isTask {
		return strings.HasPrefix(j.Id, id+"_") || strings.HasPrefix(j.Id, id+"+")
	}
	waiting, isArray := strings.CutPrefix(j.Id, array+"_[")
	return isArray && rangesContain(strings.TrimSuffix(waiting, "]"), task)
}

// rangesContain reports whether a task is in a list as squeue prints it. For example, 1,4-20:2%5 means task 1 and every
// second task from 4 to 20. The %5 limits how many run at once, and is ignored.
func rangesContain(ranges, task string) bool {
	wanted, err := strconv.ParseUint(task, 10, 64)
	if err != nil {
		return false
	}
	ranges, _, _ = strings.Cut(ranges, "%")
	for part := range strings.SplitSeq(ranges, ",") {
		bounds, strideText, _ := strings.Cut(part, ":")
		firstText, lastText, _ := strings.Cut(bounds, "-")
		first, badFirst := strconv.ParseUint(firstText, 10, 64)
		last, badLast := strconv.ParseUint(cmp.Or(lastText, firstText), 10, 64)
		stride, badStride := strconv.ParseUint(cmp.Or(strideText, "1"), 10, 64)
		if cmp.Or(badFirst, badLast, badStride) != nil || stride == 0 { // a long list is abridged
			continue
		}
		if first <= wanted && wanted <= last && (wanted-first)%stride == 0 {
			return true
		}
	}
	return false
}
