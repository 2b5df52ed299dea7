package billing_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const chemistry = "/project/chemistry"

// withSlurm adds a cluster, and a second project with 1000.00 of its own.
func withSlurm(e *estate) *estate {
	withCluster(e).pays(physics, "1000", "/account/physics")
	e.project(chemistry)
	e.account("/account/chemistry", "1000.00")
	e.pays(chemistry, "1000", "/account/chemistry")
	return e
}

// run returns the record of a run that was submitted a minute ago, and has just ended.
func (e *estate) run(job int, user, project string, billing int) *pb.UsageRecord {
	e.Wait(int64(time.Second))
	end := time.Unix(0, e.Position().Time).Truncate(time.Second)
	return &pb.UsageRecord{
		Source: "slurm/hpc", Id: fmt.Sprint(job, "-", end.Unix()-60), Project: project, Resource: hpc, Plan: "basic", Instance: "batch", Consumer: user,
		EndUnixNanos: end.UnixNano(), Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: fmt.Sprint(billing)}},
	}
}

// changed returns the record as it is sent after a usage factor or an account's project has changed.
func changed(r *pb.UsageRecord, project string, billing int) *pb.UsageRecord {
	return &pb.UsageRecord{
		Source: r.Source, Id: r.Id, Project: project, Resource: r.Resource, Plan: r.Plan, Instance: r.Instance, Consumer: r.Consumer,
		EndUnixNanos: r.EndUnixNanos, Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: fmt.Sprint(billing)}},
	}
}

func (e *estate) connect(records ...*pb.UsageRecord) string {
	e.t.Helper()
	return resultsOf(fsmtest.Must(e.cloud, billing.Allow, allowRequest(records...)).Results)
}

func (e *estate) refund(jobs ...string) (*pb.CorrectSlurmJobsResponse, error) {
	return fsmtest.Do(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: jobs, Reason: "a hang"})
}

func (e *estate) move(job, to string) *pb.CorrectSlurmJobsResponse {
	e.t.Helper()
	return fsmtest.Must(e.Operator, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Jobs: []string{job}, To: to})
}

// jobs returns all pages as "id state cost".
func (e *estate) jobs(c *fsmtest.Client, queue *billing.Queue, req *pb.SlurmJobsRequest) string {
	e.t.Helper()
	var listed []string
	for {
		res, err := fsmtest.Ask(c, billing.SlurmJobs(func(uint64) *billing.Queue { return queue }), req)
		if err != nil {
			e.t.Fatalf("%v: %v", req, err)
		}
		for _, j := range res.Jobs {
			listed = append(listed, cmp.Or(j.Task, j.Id)+" "+j.State+" "+j.Cost)
		}
		if res.Cursor == "" {
			return strings.Join(listed, ", ")
		}
		req = proto.CloneOf(req)
		req.Cursor = res.Cursor
	}
}

func TestSlurmJobsListsOnlyWhatTheCallerMayRead(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	bo := e.Principal("/user/bo")
	fsmtest.Must(e.Operator, project.AddMember, &pb.AddMemberRequest{Project: physics, Principal: "/user/bo"})
	ended := e.run(3, "bo", physics, 3)
	e.connect(e.run(1, "bo", chemistry, 1), e.run(2, "cy", physics, 2), ended)
	queue := &billing.Queue{Index: e.Position().Index, Jobs: []*pb.QueuedJob{
		{Id: "3", Record: ended.Id, User: "bo", Project: physics, SubmitUnixNanos: 1, StartUnixNanos: 1},
		{Id: "4", User: "bo", Project: physics, SubmitUnixNanos: 2, StartUnixNanos: 2, Quantity: 40},
		{Id: "5_[1-9]", User: "bo", Project: physics, SubmitUnixNanos: 3, Quantity: 5000, ShortOf: "project"},
		{Id: "6", User: "bo", Project: chemistry, SubmitUnixNanos: 3, Quantity: 60},
		{Id: "7", User: "bo", SubmitUnixNanos: 3},
		{Id: "8", User: "cy", Project: physics, SubmitUnixNanos: 3, Quantity: 80},
	}}
	slices.SortFunc(queue.Jobs, billing.CompareQueued)
	for limit := range uint32(5) {
		wantText(t, "her own", e.jobs(bo, queue, &pb.SlurmJobsRequest{Limit: limit}), "5_[1-9] waiting 5000.00, 4 running 40.00, 3 finished 3.00")
		wantText(t, "all", e.jobs(bo, queue, &pb.SlurmJobsRequest{All: true, Limit: limit}),
			"8 waiting 80.00, 5_[1-9] waiting 5000.00, 4 running 40.00, 3 finished 3.00, 2 finished 2.00")
	}
	wantText(t, "an array", e.jobs(bo, queue, &pb.SlurmJobsRequest{Job: "5"}), "5_[1-9] waiting 5000.00")
	wantText(t, "another project's job", e.jobs(bo, queue, &pb.SlurmJobsRequest{Job: "1"}), "")
	wantText(t, "the operator's", e.jobs(e.Operator, queue, &pb.SlurmJobsRequest{User: "bo", State: "waiting"}), "7 waiting , 6 waiting 60.00, 5_[1-9] waiting 5000.00")
	wantText(t, "a project's", e.jobs(e.Operator, queue, &pb.SlurmJobsRequest{Project: chemistry}), "6 waiting 60.00, 1 finished 1.00")
}

func TestSlurmJobsFindsAMemberAmongMoreRecordsThanAPageReads(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	e := withSlurm(estateAt(t, 3))
	e.connect(e.run(1, "bo", physics, 1))
	var unindexed string
	for batch := range 11 {
		var others []*pb.UsageRecord
		for i := range 1000 {
			others = append(others, e.run(100+batch*1000+i, "cy", physics, 0))
		}
		e.connect(others...)
		if batch == 4 {
			unindexed = others[900].Id
		}
	}
	e.Upgrade()
	e.connect(e.run(2, "bo", physics, 2))
	first, err := fsmtest.Ask(e.Operator, billing.SlurmJobs(func(uint64) *billing.Queue { return nil }), &pb.SlurmJobsRequest{User: "bo"})
	if err != nil || len(first.Jobs) != 1 || first.Cursor == "" || first.Queues[0].State != "unknown" {
		t.Fatalf("got %v, %v, want a short page with a cursor, and an unknown queue", first, err)
	}
	wantText(t, "her jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{User: "bo"}), "2 finished 2.00, 1 finished 1.00")
	_, err = e.refund("5000") // neither indexed yet nor among the newest
	wantFault(t, err, fault.NotFound, "name its cluster and its run")
	run := fmt.Sprint("1-", instant("2026-03-02T00:00:00Z").Unix()-60)
	fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{run, unindexed, "11099"}, Cluster: "HPC", Reason: "a hang"})
	wantText(t, "the refunded jobs", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{State: "refunded"}), "11099 refunded 0.00, 5000 refunded 0.00, 1 refunded 1.00")

	e.finishInShortSteps()
	e.wantOnePage(e.Operator, &pb.SlurmJobsRequest{User: "bo"}, "2 1")
	e.wantOnePage(e.Operator, &pb.SlurmJobsRequest{All: true, Partition: "big"}, "")
	e.wantOnePage(e.Operator, &pb.SlurmJobsRequest{Job: "5001"}, "5001")
}

func TestRefundTakesAllRunsOfOneJob(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	e.connect(e.run(1, "bo", physics, 10))
	e.wait(1)
	e.connect(e.run(1, "bo", physics, 20), e.run(2, "bo", physics, 5))
	_, err := e.refund("1", "3")
	wantFault(t, err, fault.NotFound, `"3"`)
	_, err = e.refund("2_7")
	wantFault(t, err, fault.NotFound, "JobIDRaw")
	e.wantBalance("/account/physics", "965.00")
	res, _ := e.refund("1")
	wantText(t, "runs and difference", fmt.Sprint(len(res.Runs), res.Changes[0].Difference), "2-30.00")
	res, _ = e.refund("1")
	wantText(t, "runs, unchanged runs and changes", fmt.Sprint(len(res.Runs), len(res.Unchanged), len(res.Changes)), "0 2 0")
	e.wantBalance("/account/physics", "995.00")

	e.wait(48)
	reused := e.run(2, "cy", physics, 7)
	e.connect(reused)
	_, err = e.refund("2")
	wantFault(t, err, fault.Conflict, reused.Id)
	elsewhere := changed(reused, physics, 9)
	elsewhere.Source = "slurm/gpu"
	e.connect(elsewhere)
	_, err = e.refund(reused.Id)
	wantFault(t, err, fault.Conflict, "name the cluster")
	fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{reused.Id}, Cluster: "gpu", Reason: "a hang"})
	e.wantBalance("/account/physics", "988.00")

	other := hpcPlan("1")
	other.Resource = "/resource/other"
	fsmtest.Must(e.Operator, claim.PutResource, &pb.PutResourceRequest{Path: other.Resource})
	e.put(other)
	fsmtest.Must(e.cloud, billing.Allow, &pb.AllowRequest{Resource: other.Resource, Plan: "basic", Measure: "billing", Connector: "b"})
	_, err = e.refund("1")
	wantFault(t, err, fault.Conflict, "resource is required")
	e.verify()
}

func TestOnlyAnAdministratorCorrectsARefundedJob(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	job := e.run(1, "bo", physics, 10)
	e.connect(job)
	fsmtest.Must(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: hpc, Ids: []string{job.Id}, Reason: "a hang"})
	const stays = "duplicate this job was refunded, and is not charged again"
	again := []*pb.UsageRecord{changed(job, chemistry, 9)}
	wantText(t, "the connector", resultsOf(fsmtest.Must(e.Operator, billing.Allow, allowRequest(again...)).Results), stays)
	wantText(t, "a provider", resultsOf(fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: again}).Results), stays)
	wantText(t, "an import", e.importAs("a", again...), stays)
	_, err := fsmtest.Do(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: again, Label: &pb.ImportLabel{Name: "b", ReplaceVoided: true}})
	wantFault(t, err, fault.Denied, "Admin")
	wantText(t, "an administrator", resultsOf(fsmtest.Must(e.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: again}).Results), "counted")
	_, err = e.refund("1")
	wantFault(t, err, fault.Conflict, "has been corrected since")
	e.verify()
}

func TestMoveOutOfAClosedMonth(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	job := e.run(1, "bo", physics, 10)
	e.connect(job)
	e.at("2026-04-10T00:00:00Z")
	var changes []string
	for _, c := range e.move("1", chemistry).Changes {
		changes = append(changes, c.Project+" "+c.Difference+" "+c.BilledIn)
	}
	wantText(t, "the changes", strings.Join(changes, ", "), physics+" -10.00 2026-04, "+chemistry+" 10.00 2026-04")
	wantText(t, "the daily search", e.connect(job), "duplicate")
	e.wantBalance("/account/physics", "1000.00")
	e.wantBalance("/account/chemistry", "990.00")
	wantText(t, "the list", e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{Project: chemistry}), "1 finished 10.00")
	e.verify()
}

func TestAMoveDoesNotMakeAJobFree(t *testing.T) {
	t.Parallel()
	const unfunded, alsoUnfunded = "/project/art", "/project/music"
	e := withSlurm(newEstate(t))
	e.project(unfunded)
	e.project(alsoUnfunded)
	e.connect(e.run(1, "bo", physics, 10), e.run(2, "bo", alsoUnfunded, 20))
	_, err := fsmtest.Do(e.Operator, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Jobs: []string{"1"}, To: unfunded})
	wantFault(t, err, fault.Conflict, "/project/art had no funds for "+hpc)
	e.wantBalance("/account/physics", "990.00")
	wantText(t, "the moved runs of a job that was free", fmt.Sprint(len(e.move("2", unfunded).Runs)), "1")
	e.verify()
}

func TestSlurmJobsIgnoresTheCaseOfTheUser(t *testing.T) {
	t.Parallel()
	e := withSlurm(newEstate(t))
	bo := e.Principal("/user/bo")
	fsmtest.Must(e.Operator, project.AddMember, &pb.AddMemberRequest{Project: physics, Principal: "/user/bo"})
	fsmtest.Must(e.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/bo", Name: "Bo"})
	e.connect(e.run(1, "bo", physics, 1), e.run(2, "BO", physics, 2), e.run(3, "cy", physics, 3))
	queue := &billing.Queue{Index: e.Position().Index, Jobs: []*pb.QueuedJob{{Id: "4", User: "bo", Project: physics, SubmitUnixNanos: 2, Quantity: 40}}}
	wantText(t, "her jobs", e.jobs(bo, queue, &pb.SlurmJobsRequest{}), "4 waiting 40.00, 2 finished 2.00, 1 finished 1.00")
}

// modelJob is what a job should be charged. It is not counted if its project is empty.
type modelJob struct {
	record             *pb.UsageRecord
	project, broughtBy string
	cost               int
	refunded           bool
}

// TestEveryJobIsChargedAtMostOnce reports and imports jobs again and again with other contents, between
// refunds, moves and undone imports.
func TestEveryJobIsChargedAtMostOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		random, e := rand.New(rand.NewPCG(seed, 41)), withSlurm(newEstate(t))
		var jobs []*modelJob
		for id := range 12 {
			jobs = append(jobs, &modelJob{record: e.run(id, "bo", physics, 1)})
			e.connect()
		}
		imports := 0
		for step := range 80 {
			id, project, cost := random.IntN(len(jobs)), []string{physics, chemistry}[random.IntN(2)], 1+random.IntN(3)
			job, name := jobs[id], fmt.Sprint("import-", imports)
			switch action := random.IntN(10); {
			case action < 6:
				if action < 2 {
					name = ""
					e.connect(changed(job.record, project, cost))
				} else {
					e.importAs(name, changed(job.record, project, cost))
				}
				if job.project == "" {
					job.project, job.cost, job.broughtBy = project, cost, name
				}
			case action == 6 && job.project != "":
				fsmtest.Must(e.Operator, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: []string{fmt.Sprint(id)}, Reason: "a hang"})
				job.refunded, job.broughtBy = true, ""
			case action < 9 && job.project != "" && !job.refunded:
				if e.move(fmt.Sprint(id), project); project != job.project {
					job.project, job.broughtBy = project, ""
				}
			case slices.ContainsFunc(jobs, func(j *modelJob) bool { return j.broughtBy == name }):
				e.undo(name, 2)
				imports++
				for _, j := range jobs {
					if j.broughtBy == name {
						*j = modelJob{record: j.record}
					}
				}
			}
			if step%8 == 7 {
				e.compareJobs(jobs)
			}
		}
		e.verify()
	}
}

func (e *estate) compareJobs(jobs []*modelJob) {
	e.t.Helper()
	e.wait(2)
	for _, project := range []string{physics, chemistry} {
		var want []string
		left := 1000
		for id, j := range slices.Backward(jobs) {
			switch {
			case j.project != project:
			case j.refunded:
				want = append(want, fmt.Sprintf("%d refunded %d.00", id, j.cost))
			default:
				want, left = append(want, fmt.Sprintf("%d finished %d.00", id, j.cost)), left-j.cost
			}
		}
		wantText(e.t, "the jobs of "+project, e.jobs(e.Operator, nil, &pb.SlurmJobsRequest{Project: project, User: "bo", Limit: 3}), strings.Join(want, ", "))
		e.wantBalance(strings.Replace(project, "project", "account", 1), fmt.Sprint(left, ".00"))
	}
}
