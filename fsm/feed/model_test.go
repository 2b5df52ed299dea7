package feed_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var histories = flag.Int("histories", 6, "how many random histories TestCopyEqualsTheLists runs")

// A snapshot has the journal, the usage records and the jobs by kind and key, and the changes of settings in order.
type snapshot struct {
	Records  map[string]proto.Message
	Settings []*pb.AuditChange
}

// A replica keeps a snapshot from the feed, as the manual says.
type replica struct {
	snapshot
	name   string
	as     *fsmtest.Client
	cursor string
	// began is the index after which it has the changes of settings, and last that of its latest change.
	began, last uint64
	// added has the journal entries that the feed has reported as new.
	added map[string]bool
}

// read applies one page, and reports whether it was the last.
func (r *replica) read(c *centre, limit uint32, actions map[string]bool) (done bool) {
	page := mustAsk(c, r.as, feed.Changes, &pb.FeedChangesRequest{Cursor: r.cursor, Limit: limit})
	if len(page.Changes) > int(limit) {
		c.t.Fatalf("%s: got %d changes, want at most %d", r.name, len(page.Changes), limit)
	}
	for _, change := range page.Changes {
		key := change.Kind + " " + change.Key
		if change.Index < r.last || change.Action == "added" && r.added[key] {
			c.t.Fatalf("%s: got %v after index %d, want no repeat and no step back", r.name, change, r.last)
		}
		r.last = change.Index
		actions[change.Kind+" "+change.Action] = true
		switch {
		case change.Setting != nil:
			r.Settings = append(r.Settings, change.Setting)
		case change.Journal != nil:
			r.Records[key], r.added[key] = change.Journal, true
		case change.Usage != nil:
			r.Records[key] = change.Usage
		case change.Job != nil:
			r.Records[key] = change.Job
		default:
			delete(r.Records, key)
		}
	}
	r.cursor = page.Cursor
	return page.Done
}

// isRefused reports whether a list is hidden from its caller altogether.
func (c *centre) isRefused(err error) bool {
	if err != nil && !errors.Is(err, fault.Denied) && !errors.Is(err, fault.NotFound) {
		c.t.Fatal(err)
	}
	return err != nil
}

// list returns all that the ordinary reads show a caller, with the changes of settings after an index.
func (c *centre) list(as *fsmtest.Client, after uint64) snapshot {
	all := snapshot{Records: make(map[string]proto.Message)}
	for _, lab := range labs {
		journal, err := fsmtest.Ask(as, ledger.Journal, &pb.JournalRequest{Under: "/account/" + lab, Limit: ledger.MaxJournal})
		c.isRefused(err)
		for _, e := range journal.GetEntries() {
			all.Records[fmt.Sprintf("journal %d.%d", e.Index, e.Counter)] = e
		}
		for _, voided := range []bool{false, true} {
			records, err := fsmtest.Ask(as, billing.Records, &pb.UsageRecordsRequest{Project: "/project/" + lab, Voided: voided, Limit: 1000})
			c.isRefused(err)
			for _, r := range records.GetRecords() {
				all.Records["usage "+r.Key] = r
			}
		}
		c.listJobs(as, &pb.JobsRequest{Project: "/project/" + lab}, all.Records)
		c.listJobs(as, &pb.JobsRequest{Payer: "/account/" + lab}, all.Records)
	}
	audit := &pb.AuditRequest{All: true, Limit: 1000, Cursor: fmt.Sprint(after+1, ".0")}
	for audit.Cursor != "" {
		page := mustAsk(c, as, ledger.Audit, audit)
		for _, line := range page.Lines {
			all.Settings = append(all.Settings, line.Changes...)
		}
		audit.Cursor = page.Cursor
	}
	return all
}

func (c *centre) listJobs(as *fsmtest.Client, req *pb.JobsRequest, into map[string]proto.Message) {
	req.Limit = 1000
	page, err := fsmtest.Ask(as, job.List, req)
	if c.isRefused(err) {
		return
	}
	for _, j := range page.Jobs {
		into["job "+j.Id] = j
		if req.Array == "" {
			c.listJobs(as, &pb.JobsRequest{Array: j.Id}, into)
		}
	}
}

// A simulation makes random changes.
type simulation struct {
	*centre
	random                 *rand.Rand
	records, imports, jobs []string
	running                []*pb.CompleteJobRequest
}

func pick[T any](h *simulation, from []T) T { return from[h.random.IntN(len(from))] }

// step applies one log entry with a few commands, some of which may be refused.
func (h *simulation) step() {
	switch h.random.IntN(12) {
	case 0:
		h.Wait(int64(h.random.IntN(1500)) * calendar.Second) // holds expire, and brief jobs are deleted
	case 1, 2:
		h.running = append(h.running, h.take(uint32(1+h.random.IntN(3)))...)
	case 3, 4:
		spec := jobOf(pick(h, labs), pick(h, []string{batch, brief}))
		spec.Array = pick(h, []string{"", "", "1-4%2"})
		h.jobs = append(h.jobs, h.submit(spec))
	}
	var commands []*statev1.Command
	for range h.random.IntN(4) {
		commands = append(commands, h.command())
	}
	h.Apply(commands...)
}

func (h *simulation) command() *statev1.Command {
	op, lab := h.Operator, pick(h, labs)
	account, projectPath := "/account/"+lab, "/project/"+lab
	switch n := h.random.IntN(17); {
	case n == 0:
		hold := &pb.PlaceHold{Id: h.newID(), Debit: account, Credit: revenue, Amount: "2", LifetimeSeconds: 30}
		return fsmtest.Command(op, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Hold{Hold: hold}}}})
	case n <= 2:
		r := h.record(lab)
		h.records = append(h.records, r.Id)
		return fsmtest.Command(h.provider, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{r, h.record(pick(h, labs))}})
	case n == 3 && len(h.records) > 0:
		return fsmtest.Command(op, billing.Void, voiding(pick(h, h.records)))
	case n == 4:
		label := &pb.ImportLabel{Name: h.newID()}
		h.imports = append(h.imports, label.Name)
		return fsmtest.Command(h.provider, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{h.record(lab)}, Label: label})
	case n == 5 && len(h.imports) > 0:
		return fsmtest.Command(op, billing.UndoImport, &pb.UndoImportRequest{Resource: hpc, Name: pick(h, h.imports), Reason: "wrong"})
	case n == 6:
		return fsmtest.Command(op, billing.Settle, &pb.SettleUsageRequest{Project: projectPath})
	case n == 7:
		month, end := calendar.Month(h.Position().Time)
		return fsmtest.Command(op, billing.CorrectPrice, &pb.CorrectPriceRequest{
			Resource: hpc, Name: "basic", Metric: "start", Asset: "USD", Price: fmt.Sprint(1 + h.random.IntN(5)),
			FromUnixNanos: month, UntilUnixNanos: end, Reason: h.newID(),
		})
	case n == 8:
		return fsmtest.Command(op, project.Change, &pb.ChangeProjectRequest{Path: projectPath, Title: new(h.newID())})
	case n == 9 && len(h.jobs) > 0:
		return fsmtest.Command(op, job.Cancel, &pb.CancelJobsRequest{Ids: []string{pick(h, h.jobs)}})
	case n == 10 && len(h.jobs) > 0:
		return fsmtest.Command(op, job.Retry, &pb.RetryJobsRequest{Ids: []string{pick(h, h.jobs)}})
	case n == 11 && len(h.jobs) > 0:
		return fsmtest.Command(op, job.Refund, &pb.RefundJobRequest{Id: pick(h, h.jobs), Reason: "outage"})
	case n >= 12 && n <= 14 && len(h.running) > 0:
		completion := h.running[0]
		h.running = h.running[1:]
		completion.Exit = pick(h, []int32{0, 0, 1})
		return fsmtest.Command(op, job.Complete, completion)
	}
	return fsmtest.Command(op, ledger.Transfer, h.payment(account, pick(h, []string{revenue, "/account/physics", "/account/biology"})))
}

// Each reader starts in the middle of a history, reads at random moments in pages of random sizes, and must end with
// what its lists show.
func TestCopyEqualsTheLists(t *testing.T) {
	t.Parallel()
	actions := make(map[string]bool)
	for seed := range *histories {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := &simulation{centre: newCentre(t), random: rand.New(rand.NewPCG(uint64(seed), 1))}
			for _, lab := range labs { // so that the provider can list what it has sent
				h.grant("/workload/provider", "/project/"+lab, "View")
			}
			replicas := h.run(actions)
			for _, r := range replicas {
				for !r.read(h.centre, uint32(1+h.random.IntN(50)), actions) {
				}
				if diff := cmp.Diff(h.list(r.as, r.began), r.snapshot, protocmp.Transform()); diff != "" {
					t.Errorf("%s (-lists +copy):\n%s", r.name, diff)
				}
			}
			checkSizes(t, replicas)
		})
	}
	for _, want := range []string{
		"setting change", "journal added", "usage counted", "usage voided", "usage removed",
		"job ready", "job running", "job succeeded", "job cancelled", "job changed", "job purged",
	} {
		if !actions[want] {
			t.Errorf("no history had %q, only %q", want, slices.Sorted(maps.Keys(actions)))
		}
	}
}

// run makes the changes of a history, and returns its readers, from the one who sees most to the outsider.
func (h *simulation) run(actions map[string]bool) []*replica {
	replicas := []*replica{
		{name: "insider", as: h.Operator}, {name: "partial reader", as: h.partial}, {name: "accountant", as: h.accountant},
		{name: "provider", as: h.provider}, {name: "outsider", as: h.outsider},
	}
	for _, r := range replicas {
		h.step()
		r.cursor, r.began, r.added = h.now(), h.Position().Index, make(map[string]bool)
		h.step() // the lists may be newer than the cursor
		r.Records = h.list(r.as, r.began).Records
	}
	for i := range 200 {
		h.step()
		if i == 100 {
			h.Restart()
		}
		if h.random.IntN(3) == 0 {
			pick(h, replicas).read(h.centre, pick(h, []uint32{1, 2, 7, 1000}), actions)
		}
	}
	return replicas
}

// checkSizes makes sure that the readers differ, so that equal copies prove something about visibility.
func checkSizes(t *testing.T, replicas []*replica) {
	insider, outsider := replicas[0], replicas[len(replicas)-1]
	if len(outsider.Records)+len(outsider.Settings) > 0 {
		t.Errorf("the outsider has %v, want nothing", outsider.snapshot)
	}
	for _, r := range replicas[1 : len(replicas)-1] {
		if len(r.Records) == 0 || len(r.Records) >= len(insider.Records) {
			t.Errorf("the %s has %d records, want some of the insider's %d", r.name, len(r.Records), len(insider.Records))
		}
	}
}
