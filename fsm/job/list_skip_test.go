package job_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

const (
	oceanProject = "/project/ocean"
	cloudProject = "/project/cloud"
)

// newListCentre returns a centre with two projects. Tomas can see only the costs of the jobs that physics pays for.
func newListCentre(t *testing.T, format uint32) *centre {
	c := newCentreAt(t, format)
	c.fund(physics, "100000.00")
	c.project(oceanProject, "/user/physics/paul", "/user/biology/tomas")
	c.project(cloudProject, "/user/physics/paul", "/user/biology/tomas")
	c.Clause(physics, command.Read, "/role/people")
	return c
}

func tagged(s *pb.JobSpec) { s.Tags = []*pb.Metadatum{{Key: "team", Value: "sea"}} }

// submitCopies submits a job many times.
func (c *centre) submitCopies(by *fsmtest.Client, count int, s *pb.JobSpec) []string {
	c.t.Helper()
	ids, err := submit(by, slices.Repeat([]*pb.JobSpec{s}, count)...)
	if err != nil {
		c.t.Fatalf("submit: %v", err)
	}
	return ids
}

// listPage returns a page for a user, and its units of work.
func (c *centre) listPage(user string, req *pb.JobsRequest) (res *pb.JobsResponse, work int64) {
	c.t.Helper()
	c.View(func(v *command.ReadView) {
		counted := *v
		counted.View = v.CountingWork()
		counted.Caller = command.Caller{Principal: path.Path(user), Method: command.ByCertificate, Issued: v.Time}
		answer, err := job.List.Ask(&counted, req)
		if err != nil {
			c.t.Fatalf("list %v: %v", req, err)
		}
		res = answer.(*pb.JobsResponse)
		work = kv.MeterOf(counted.View).Used()
	})
	return res, work
}

func withStatus(list *pb.JobsRequest, state, outcome string) *pb.JobsRequest {
	req := proto.CloneOf(list)
	req.State, req.Outcome = state, outcome
	return req
}

func TestTheWorkOfAFilteredListDoesNotGrowWithOtherJobs(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	t.Parallel()
	for _, format := range []uint32{system.Format, 9} {
		c := newListCentre(t, format)
		if format == 9 {
			c.cancel(c.submit(c.paul, spec(free)))
			c.Upgrade()
		}
		usual := spec(short, tiny, tagged, forProject(oceanProject))
		c.one.mustComplete(c.one.run(c.submit(c.paul, usual)), 1, 1)
		c.one.run(c.submit(c.paul, usual))
		arrayID := c.submit(c.paul, spec(short, tiny, tagged, forProject(oceanProject), array("1-100000")))
		c.one.mustComplete(c.one.take(2)[0], 1, 1)

		// Each round adds jobs that match no filter below, and others that match but are in other lists.
		grow := func(rounds int) {
			for range rounds {
				for _, task := range c.one.take(20) {
					c.one.mustComplete(task, 1, 0)
				}
				c.cancel(c.submitCopies(c.paul, 20, usual)...)
				c.submit(c.tomas, spec(free, tiny, forProject(cloudProject), func(s *pb.JobSpec) { s.StartByUnixNanos = c.now() + minute/2 }))
			}
			c.tick(minute / 2)
		}
		lists := []*pb.JobsRequest{
			{}, {Project: oceanProject}, {Queue: short}, {Payer: physics}, {Tag: "team=sea"}, {Array: arrayID}, {Selector: "team!=land"},
		}
		measure := func() map[string]int64 {
			work := make(map[string]int64)
			for _, list := range lists {
				requests := []*pb.JobsRequest{
					withStatus(list, "running", ""), withStatus(list, "waiting,running", ""),
					withStatus(list, "", "failed"), withStatus(list, "ended", "failed"),
				}
				if list.Payer == "" {
					requests = append(requests, withStatus(list, "", "expired"))
				}
				for _, req := range requests {
					res, units := c.listPage("/user/physics/paul", req)
					work[fmt.Sprintf("%v with %d rows", req, len(res.Jobs))] = units
				}
			}
			return work
		}
		grow(2)
		few := measure()
		grow(20)
		for list, many := range measure() {
			if many > few[list]*5/4 {
				t.Errorf("from format %d: {%s} takes %d units of work, and took %d with a tenth of the jobs", format, list, many, few[list])
			}
		}
	}
}

// A page that ends after too many hidden jobs must not tell the status of one through its cursor.
func TestTheCursorOfALongScanRevealsNoStatus(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	c := newListCentre(t, system.Format)
	own := c.submit(c.tomas, spec(free, forProject(oceanProject)))
	hidden := spec(free, forProject(oceanProject))
	for range 11 {
		c.submitCopies(c.paul, 1000, hidden)
	}
	c.cancel(c.submitCopies(c.paul, 100, hidden)...)

	plain, _ := c.listPage("/user/biology/tomas", &pb.JobsRequest{Project: oceanProject})
	first, _ := c.listPage("/user/biology/tomas", &pb.JobsRequest{Project: oceanProject, State: "ready"})
	if len(first.Jobs) != 0 || first.Cursor == "" || first.Cursor != plain.Cursor {
		t.Fatalf("the first page is %v, want only the cursor %q", first, plain.Cursor)
	}
	last, _ := c.listPage("/user/biology/tomas", &pb.JobsRequest{Project: oceanProject, State: "ready", Cursor: first.Cursor})
	if len(last.Jobs) != 1 || last.Jobs[0].Id != own || last.Cursor != "" {
		t.Fatalf("the second page is %v, want only job %s", last, own)
	}

	// A row beyond the jobs that a plain page reads must not come again on the next page.
	c.submitCopies(c.paul, 100, hidden)
	recent := c.submit(c.tomas, spec(free, forProject(oceanProject)))
	for range 11 {
		c.cancel(c.submitCopies(c.paul, 1000, hidden)...)
	}
	first, _ = c.listPage("/user/biology/tomas", &pb.JobsRequest{Project: oceanProject, State: "ready"})
	if len(first.Jobs) != 1 || first.Cursor != recent {
		t.Fatalf("the first page is %v, want job %s as its row and its cursor", first, recent)
	}
}

// listHistory is a random history of jobs.
type listHistory struct {
	*centre
	random      *rand.Rand
	ids, arrays []string
	runs        []*pb.TakenJob
	// matched counts the rows that were compared, by state and outcome.
	matched map[string]int
}

func pickFrom[T any](random *rand.Rand, all []T) T { return all[random.IntN(len(all))] }

// step makes one change. Refusals, such as that of retrying a running job, are part of the history.
func (h *listHistory) step() {
	switch choice := h.random.IntN(20); {
	case choice < 5 || len(h.ids) == 0:
		h.submitSome()
	case choice < 9:
		res, _ := fsmtest.Do(h.one.Client, job.Take, &pb.TakeJobsRequest{
			Worker: h.one.number, Free: &pb.JobSize{CoreThousandths: 8000}, Max: uint32(1 + h.random.IntN(40)),
		})
		h.runs = append(h.runs, res.GetJobs()...)
	case choice < 14:
		h.runs = slices.DeleteFunc(h.runs, func(run *pb.TakenJob) bool {
			if h.random.IntN(8) == 0 {
				return false
			}
			_, _ = h.one.complete(run, 1, pickFrom(h.random, []int32{0, 0, 0, 0, 0, 0, 0, 1}))
			h.ids = append(h.ids, run.Id)
			return true
		})
	case choice < 16:
		from := h.random.IntN(len(h.ids))
		for _, id := range h.ids[from:min(from+15, len(h.ids))] {
			_, _ = fsmtest.Do(h.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
		}
	case choice < 19:
		for _, user := range []*fsmtest.Client{h.paul, h.marie, h.tomas} {
			_, _ = fsmtest.Do(user, job.Retry, &pb.RetryJobsRequest{Ids: []string{pickFrom(h.random, h.ids)}})
		}
	default:
		h.tick(pickFrom(h.random, []int64{hour, hour, 2 * day, 20 * day}))
	}
}

func (h *listHistory) submitSome() {
	s := spec(pickFrom(h.random, []string{free, short}), tiny, forProject(pickFrom(h.random, []string{"", oceanProject, cloudProject})))
	count := pickFrom(h.random, []int{1, 2, 12, 25})
	if h.random.IntN(2) == 0 {
		tagged(s)
	}
	switch h.random.IntN(8) {
	case 0, 1:
		s.Array, count = pickFrom(h.random, []string{"1-3", "1-40%12"}), 1
	case 2:
		s.StartAfterUnixNanos = h.now() + day
	case 3:
		s.StartByUnixNanos = h.now() + hour/2
	}
	ids, _ := submit(pickFrom(h.random, []*fsmtest.Client{h.paul, h.paul, h.marie, h.tomas}), slices.Repeat([]*pb.JobSpec{s}, count)...)
	h.ids = append(h.ids, ids...)
	if s.Array != "" {
		h.arrays = append(h.arrays, ids...)
	}
}

// rowsOf returns all rows of a list, and checks that each page but the last is full and ends at its cursor.
func (h *listHistory) rowsOf(user *fsmtest.Client, list *pb.JobsRequest, limit uint32) (rows []*pb.JobDescription, err error) {
	req := proto.CloneOf(list)
	req.Limit = limit
	for {
		res, err := fsmtest.Ask(user, job.List, req)
		if err != nil {
			return nil, err
		}
		rows = append(rows, res.Jobs...)
		wantCursor := ""
		if len(res.Jobs) == int(limit) {
			wantCursor = res.Jobs[limit-1].Id
		}
		if res.Cursor != wantCursor {
			h.t.Fatalf("{%v} has %d rows and the cursor %q, want %q", req, len(res.Jobs), res.Cursor, wantCursor)
		}
		if res.Cursor == "" {
			return rows, nil
		}
		req.Cursor = res.Cursor
	}
}

// withTasks returns the rows from which a queue's list of one state is chosen. It has tasks, and no array that is ready
// or running.
func (h *listHistory) withTasks(user *fsmtest.Client, rows []*pb.JobDescription) (all []*pb.JobDescription) {
	for _, row := range rows {
		if row.Tasks == nil || row.State == "waiting" || row.State == "ended" {
			all = append(all, row)
		}
		if row.Tasks != nil {
			tasks, _ := h.rowsOf(user, &pb.JobsRequest{Array: row.Id}, 1000)
			all = append(all, tasks...)
		}
	}
	slices.SortFunc(all, func(a, b *pb.JobDescription) int {
		x, _ := command.ParseID(a.Id)
		y, _ := command.ParseID(b.Id)
		return cmp.Or(cmp.Compare(y.Index, x.Index), cmp.Compare(y.Counter, x.Counter))
	})
	return all
}

// compareLists compares each filter with the matching rows of the same list without a filter.
func (h *listHistory) compareLists() {
	h.check()
	lists := []*pb.JobsRequest{
		{}, {Project: oceanProject}, {Project: cloudProject}, {Queue: free}, {Queue: short}, {Payer: physics},
		{Tag: "team=sea"}, {Project: oceanProject, Selector: "team!=sea"},
	}
	for _, id := range h.arrays[max(0, len(h.arrays)-3):] {
		lists = append(lists, &pb.JobsRequest{Array: id})
	}
	filters := [][2]string{
		{"waiting", ""}, {"ready", ""}, {"running", ""}, {"ended", ""}, {"waiting,ready", ""}, {"running,ended", ""},
		{"", "succeeded"}, {"", "failed"}, {"", "cancelled"}, {"", "expired"}, {"ended", "failed"}, {"ready,ended", "cancelled"},
	}
	for _, list := range lists {
		user := pickFrom(h.random, []*fsmtest.Client{h.Operator, h.paul, h.paul, h.marie, h.tomas})
		unfiltered, err := h.rowsOf(user, list, 1000)
		if err != nil { // the array is hidden or deleted
			continue
		}
		for _, filter := range filters {
			req := withStatus(list, filter[0], filter[1])
			states := strings.Split(req.State, ",")
			want := slices.Clone(unfiltered)
			if req.Queue != "" && req.State != "" && len(states) == 1 {
				want = h.withTasks(user, want)
			}
			want = slices.DeleteFunc(want, func(j *pb.JobDescription) bool {
				return req.State != "" && !slices.Contains(states, j.State) || req.Outcome != "" && j.Outcome != req.Outcome
			})
			got, err := h.rowsOf(user, req, pickFrom(h.random, []uint32{3, 20, 1000}))
			if err != nil || !slices.EqualFunc(got, want, func(a, b *pb.JobDescription) bool { return proto.Equal(a, b) }) {
				h.t.Fatalf("{%v} gives %v and\n%v\nwant\n%v", req, err, got, want)
			}
			h.matched[req.State+" "+req.Outcome] += len(got)
		}
	}
}

func (h *listHistory) advance() {
	for range 30 {
		h.step()
	}
	h.compareLists()
}

// restore returns to a backup, and lets the jobs run again.
func (h *listHistory) restore(saved fsmtest.Backup) {
	h.Restore(saved)
	h.compareLists()
	fsmtest.Must(h.Operator, system.Resume, &pb.ResumeRequest{})
	h.one = h.join(h.one.Client, 8)
}

func TestFilteredListsAgreeWithANaiveFilter(t *testing.T) {
	t.Parallel()
	seeds := uint64(12)
	if testing.Short() {
		seeds = 2
	}
	matched := make(map[string]int)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := &listHistory{centre: newListCentre(t, 9), random: rand.New(rand.NewPCG(seed, 0)), matched: matched}
			h.advance()
			backups := []fsmtest.Backup{h.Save()}
			h.Upgrade()
			h.compareLists()
			h.advance()
			backups = append(backups, h.Save())
			h.advance()
			h.restore(backups[seed%2])
			h.advance()
			h.Upgrade()
			h.advance()
			h.tick(400 * day)
			h.advance()
		})
	}
	for filter, rows := range matched {
		if rows == 0 {
			t.Errorf("no history has a job that matches %q", filter)
		}
	}
}

func TestAShortFilteredListReadsNoOtherQueue(t *testing.T) {
	t.Parallel()
	c := newListCentre(t, system.Format)
	c.submitCopies(c.paul, 3, spec(free))
	req := &pb.JobsRequest{State: "running"}
	_, before := c.listPage("/user/physics/paul", req)
	for i := range 50 {
		fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: fmt.Sprint("/queue/other", i)})
	}
	if _, after := c.listPage("/user/physics/paul", req); after != before {
		t.Errorf("the list takes %d units of work, and took %d with 50 queues fewer", after, before)
	}
}

func TestAListReadsOneReservationForEachAsset(t *testing.T) {
	t.Parallel()
	c := newListCentre(t, system.Format)
	for range 50 {
		c.submit(c.paul, spec(short, tiny))
	}
	c.submitCopies(c.marie, 50, spec(free, tiny))
	paid, paidWork := c.listPage("/user/physics/paul", &pb.JobsRequest{})
	_, freeWork := c.listPage("/user/physics/marie", &pb.JobsRequest{})
	if paidWork > freeWork*6/5 {
		t.Errorf("50 paid jobs take %d units of work, and 50 free ones %d", paidWork, freeWork)
	}
	for _, row := range paid.Jobs {
		if row.Cost != "0.00" || row.Held != paid.Jobs[0].Held {
			t.Errorf("job %s costs %q and holds %q, want 0.00 and %q", row.Id, row.Cost, row.Held, paid.Jobs[0].Held)
		}
	}
}
