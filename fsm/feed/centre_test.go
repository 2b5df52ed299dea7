package feed_test

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	hpc     = "/resource/hpc"
	revenue = "/account/revenue"
	batch   = "/queue/batch"
	// brief is a queue that deletes a job an hour after its end.
	brief = "/queue/brief"
)

// Each lab has a project and an account.
var labs = []string{"physics", "biology"}

// centre is a machine with two labs, a priced resource and two queues.
type centre struct {
	*fsmtest.Machine
	t testing.TB
	// partial manages physics and reads its account, accountant only reads that account, and outsider nothing.
	partial, accountant, outsider *fsmtest.Client
	// provider sends usage, and may read nothing else.
	provider *fsmtest.Client
	worker   uint64
	ids      int
}

func newCentre(t testing.TB) *centre {
	c := &centre{Machine: fsmtest.New(t), t: t}
	c.Upgrade()
	op := c.Operator
	fsmtest.Must(c.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(c.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{1}, RootKey: "root"})
	c.Leaf("/user/pat")
	c.partial, c.accountant = c.Principal("/user/partial"), c.Principal("/user/accountant")
	c.outsider, c.provider = c.Principal("/user/outsider"), c.Principal("/workload/provider")
	fsmtest.Must(op, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(op, ledger.OpenAccount, &pb.OpenAccountRequest{Path: revenue, Asset: "USD", Overdraft: ledger.Unlimited})
	fsmtest.Must(op, claim.PutResource, &pb.PutResourceRequest{Path: hpc})
	fsmtest.Must(op, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: hpc, Name: "basic", WithoutPrice: "free", Revenue: []string{revenue},
		Metrics: []*pb.UsageMetric{{Name: "start", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}},
	}})
	for _, lab := range labs {
		fsmtest.Must(op, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/" + lab, Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
		fsmtest.Must(op, project.Create, &pb.CreateProjectRequest{Path: "/project/" + lab, Manager: "/user/pat"})
		fsmtest.Must(op, project.SetPayer, &pb.SetPayerRequest{Project: "/project/" + lab, Accounts: []string{"/account/" + lab}, Resources: []string{"/resource"}})
	}
	fsmtest.Must(op, job.CreateQueue, &pb.CreateQueueRequest{Path: batch, Resource: hpc, Plan: "basic"})
	fsmtest.Must(op, job.CreateQueue, &pb.CreateQueueRequest{Path: brief, Resource: hpc, Plan: "basic", KeepSeconds: 3600})
	c.worker = fsmtest.Must(op, job.Join, &pb.JoinWorkersRequest{Queues: []string{batch, brief}, Host: "node1", LeaseSeconds: 7 * 24 * 3600}).Worker

	c.grant("/user/partial", "/account/physics", "View", "Read")
	c.grant("/user/accountant", "/account/physics", "View", "Read")
	c.makeManager("/user/partial", "physics")
	c.grant("/workload/provider", hpc, "View", "Meter")
	return c
}

func (c *centre) makeManager(user, lab string) {
	fsmtest.Must(c.Operator, project.Change, &pb.ChangeProjectRequest{Path: "/project/" + lab, Manager: user})
}

func (c *centre) grant(to, at string, operations ...string) {
	fsmtest.Must(c.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: at, Operations: operations, To: []string{to}})
}

func (c *centre) newID() string {
	c.ids++
	return fmt.Sprint("id", c.ids)
}

// tick applies a log entry without commands.
func (c *centre) tick() { c.Apply() }

func (c *centre) payment(from, to string) *pb.TransferRequest {
	return &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: c.newID(), Debit: from, Credit: to, Amount: "1"}}}
}

func (c *centre) pay(lab string) {
	fsmtest.Must(c.Operator, ledger.Transfer, c.payment("/account/"+lab, revenue))
}

// record returns a usage record that ends now.
func (c *centre) record(lab string) *pb.UsageRecord {
	at := c.Position().Time / 1e6 * 1e6
	return &pb.UsageRecord{
		Id: c.newID(), Project: "/project/" + lab, Resource: hpc, Plan: "basic", Instance: "cpu",
		StartUnixNanos: at, EndUnixNanos: at, Measures: []*pb.UsageMeasure{{Name: "start", Quantity: "3"}},
	}
}

func (c *centre) count(records ...*pb.UsageRecord) {
	c.t.Helper()
	for _, result := range fsmtest.Must(c.provider, billing.Submit, &pb.SubmitUsageRequest{Records: records}).Results {
		if result.State != "counted" {
			c.t.Fatalf("got %v, want the record counted", result)
		}
	}
}

func voiding(id string) *pb.VoidUsageRequest {
	return &pb.VoidUsageRequest{Resource: hpc, Source: "/workload/provider", Ids: []string{id}, Reason: "wrong"}
}

func jobOf(lab, queue string) *pb.JobSpec {
	return &pb.JobSpec{Queue: queue, Project: "/project/" + lab, Command: []string{"run"}, TimeLimitSeconds: 3600}
}

func (c *centre) submit(spec *pb.JobSpec) string {
	return fsmtest.Must(c.Operator, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}).Jobs[0].Id
}

// take starts up to count jobs, and returns the requests that complete them.
func (c *centre) take(count uint32) (completions []*pb.CompleteJobRequest) {
	request := &pb.TakeJobsRequest{Worker: c.worker, Free: &pb.JobSize{CoreThousandths: 1000 * uint64(count)}, Max: count}
	for _, taken := range fsmtest.Must(c.Operator, job.Take, request).Jobs {
		completions = append(completions, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: 1})
	}
	return completions
}

// erase erases a user, to the end, and returns the user's id.
func (c *centre) erase(user path.Path) (id uint64) {
	c.View(func(v *command.ReadView) { id = tree.RefTo(v, user).NodeID })
	fsmtest.Must(c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
	for mustAsk(c, c.Operator, erasure.List, &pb.ErasuresRequest{Id: id}).Erasures[0].FinishedUnixNanos == 0 {
		c.tick()
	}
	return id
}

func mustAsk[Req, Res proto.Message](c *centre, as *fsmtest.Client, query command.Query[Req, Res], req Req) Res {
	c.t.Helper()
	res, err := fsmtest.Ask(as, query, req)
	if err != nil {
		c.t.Fatalf("%s of %v: %v", query.Name, req, err)
	}
	return res
}

// now returns the cursor of the newest state.
func (c *centre) now() string {
	return mustAsk(c, c.Operator, feed.Changes, &pb.FeedChangesRequest{}).Cursor
}

// readAll returns the changes of all pages, and the last cursor.
func (c *centre) readAll(as *fsmtest.Client, req *pb.FeedChangesRequest) (changes []*pb.FeedChange, cursor string) {
	c.t.Helper()
	req = proto.CloneOf(req)
	for {
		page := mustAsk(c, as, feed.Changes, req)
		changes = append(changes, page.Changes...)
		req.Cursor = page.Cursor
		if page.Done {
			return changes, page.Cursor
		}
	}
}
