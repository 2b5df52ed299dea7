package feed_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// wantActions compares the kinds and actions of all changes that a request returns, and returns the changes.
func (c *centre) wantActions(as *fsmtest.Client, req *pb.FeedChangesRequest, want ...string) []*pb.FeedChange {
	c.t.Helper()
	changes, _ := c.readAll(as, req)
	var got []string
	for _, change := range changes {
		got = append(got, change.Kind+" "+change.Action)
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("%v: got %q, want %q", req, got, want)
	}
	return changes
}

func (c *centre) wantRefusal(req *pb.FeedChangesRequest, reason string) {
	c.t.Helper()
	_, err := fsmtest.Ask(c.Operator, feed.Changes, req)
	if f, _ := errors.AsType[*fault.Fault](err); !errors.Is(err, fault.Conflict) || f.Details["reason"] != reason {
		c.t.Errorf("%v: got %v, want a conflict with the reason %s", req, err, reason)
	}
}

func from(cursor string, kinds ...string) *pb.FeedChangesRequest {
	return &pb.FeedChangesRequest{Cursor: cursor, Kinds: kinds}
}

func (c *centre) index() string { return fmt.Sprint(c.Position().Index) }

func TestKindsAndUnderSelect(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	for _, lab := range labs {
		c.pay(lab)
		c.count(c.record(lab))
		c.submit(jobOf(lab, batch))
	}
	c.grant("/user/pat", "/account/biology", "View")
	c.wantActions(c.Operator, from(start, "usage", "job"), "usage counted", "job ready", "usage counted", "job ready")
	for under, want := range map[string][]string{
		"/project/physics": {"usage counted", "job ready"},
		"/account/biology": {"journal added", "journal added", "job ready", "setting add"},
		"/resource":        {"usage counted", "usage counted"},
		batch:              {"job ready", "job ready"},
		brief:              nil,
	} {
		c.wantActions(c.Operator, &pb.FeedChangesRequest{Cursor: start, Under: under}, want...)
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	cursor := c.now()
	for _, test := range []struct {
		req  *pb.FeedChangesRequest
		kind fault.Kind
		want string
	}{
		{from("", "jobs"), fault.Invalid, `invalid kind of change "jobs"`},
		{&pb.FeedChangesRequest{Limit: 1001}, fault.Invalid, "invalid limit 1001"},
		{&pb.FeedChangesRequest{Under: "physics"}, fault.Invalid, "under"},
		{&pb.FeedChangesRequest{Under: "/account/none"}, fault.NotFound, "nothing at /account/none"},
		{&pb.FeedChangesRequest{Under: "/account/biology"}, fault.NotFound, "nothing at /account/biology"},
		{from("12.3"), fault.Invalid, "invalid cursor"},
		{from(cursor[:len(cursor)-4]), fault.Invalid, "invalid cursor"},
		{from(cursor[:20] + strings.ToLower(cursor[20:])), fault.Invalid, "invalid cursor"},
		{from("99999"), fault.Invalid, "has only reached index"},
	} {
		if _, err := fsmtest.Ask(c.partial, feed.Changes, test.req); !errors.Is(err, test.kind) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v: got %v, want %v with %q", test.req, err, test.kind, test.want)
		}
	}
}

// One log entry has more items than a row of the index, and pages end at the borders of rows and between kinds.
func TestPagesOfALargeEntry(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	usage := &pb.SubmitUsageRequest{}
	for range 512 {
		usage.Records = append(usage.Records, c.record("physics"))
	}
	c.Apply(fsmtest.Command(c.provider, billing.Submit, usage), fsmtest.Command(c.Operator, ledger.Transfer, c.payment("/account/physics", revenue)))
	c.count(c.record("physics"))
	want := slices.Concat([]string{"journal added"}, slices.Repeat([]string{"usage counted"}, 513))
	for _, limit := range []uint32{1, 128, 257, 1000} {
		changes := c.wantActions(c.Operator, &pb.FeedChangesRequest{Cursor: start, Limit: limit}, want...)
		for i, r := range usage.Records {
			if got := changes[1+i].Usage.Id; got != r.Id {
				t.Fatalf("pages of %d: record %d is %s, want %s", limit, i, got, r.Id)
			}
		}
	}
}

func TestHiddenChangesEndPagesWithoutShowing(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	for range 3 {
		hidden := new(pb.TransferRequest)
		for range 4000 {
			hidden.Transfers = append(hidden.Transfers, c.payment("/account/biology", revenue).Transfers...)
		}
		fsmtest.Must(c.Operator, ledger.Transfer, hidden)
	}
	lastHidden := c.index()
	c.pay("physics")
	page := mustAsk(c, c.partial, feed.Changes, from(start))
	if page.Done || len(page.Changes) > 0 {
		t.Fatalf("got %v, want an empty page, and more to follow", page)
	}
	c.wantActions(c.partial, from(page.Cursor), "journal added")

	// The cursors of neighbouring positions share only the feed's id, so they give away no count.
	first := mustAsk(c, c.Operator, feed.Changes, &pb.FeedChangesRequest{Cursor: page.Cursor, Limit: 1}).Cursor
	second := mustAsk(c, c.Operator, feed.Changes, &pb.FeedChangesRequest{Cursor: first, Limit: 1}).Cursor
	same := 0
	for i := range first {
		if first[i] == second[i] {
			same++
		}
	}
	if same > len(first)/2 {
		t.Errorf("got the cursors %s and %s within entry %s, want them to differ throughout", first, second, lastHidden)
	}
}

func TestNodeBehindTheCursorNeitherSkipsNorRepeats(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start, startIndex := c.now(), c.Position().Index
	for range 2 {
		c.count(c.record("physics"), c.record("physics"))
	}
	cursor := mustAsk(c, c.Operator, feed.Changes, &pb.FeedChangesRequest{Cursor: start, Limit: 3}).Cursor
	want := c.wantActions(c.Operator, from(cursor), "usage counted")[0].Key

	behind := fsm.New(kv.NewMemory())
	var got []string
	for index, data := range c.Entries() {
		behind.Apply(index, 1, data)
		if index < startIndex {
			continue
		}
		v := behind.View(command.Caller{Principal: "/user/operator", Operator: true})
		page, err := feed.Page(v, from(cursor))
		v.Close()
		if err != nil {
			t.Fatal(err)
		}
		for _, change := range page.Changes {
			got = append(got, change.Key)
		}
		cursor = page.Cursor
	}
	if !slices.Equal(got, []string{want}) {
		t.Errorf("got %q, want only %s", got, want)
	}
}

func TestOldChangesExpire(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	old, oldIndex := c.now(), c.index()
	c.count(c.record("physics"))
	recent := c.now()
	c.Wait(7*calendar.Day - 3600*calendar.Second)
	c.tick()
	c.wantActions(c.Operator, from(old, "usage"), "usage counted")

	c.count(c.record("physics"))
	c.Wait(2 * 3600 * calendar.Second)
	c.tick()
	c.wantRefusal(from(old), "too-old")
	c.wantRefusal(from(oldIndex), "too-old")
	c.wantActions(c.Operator, from(recent, "usage"), "usage counted")
	c.wantActions(c.Operator, from("oldest", "usage"), "usage counted")
}

func TestRetentionCanBeSet(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	c.count(c.record("physics"))
	fsmtest.Must(c.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{FeedDays: 10})
	status := mustAsk(c, c.Operator, history.Status, &pb.HistoryStatusRequest{})
	if status.FeedRetentionDays != 10 || status.RetentionDays != 3660 {
		t.Errorf("got %v, want 10 days for the feed, and the history's unchanged", status)
	}
	c.Wait(9 * calendar.Day)
	c.tick()
	c.wantActions(c.Operator, from(start, "usage"), "usage counted")
	fsmtest.Must(c.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{FeedDays: 1})
	c.wantRefusal(from(start), "too-old")
	if _, err := fsmtest.Do(c.Operator, history.SetRetention, &pb.SetHistoryRetentionRequest{FeedDays: 367}); !errors.Is(err, fault.Invalid) {
		t.Errorf("367 days: got %v, want it refused", err)
	}
}

func TestArchiveRefusesOnlyReadersOfSettings(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	c.Leaf("/user/archived")
	afterSettings := c.now()
	c.pay("physics")
	caughtUp := c.now()
	lines := mustAsk(c, c.Operator, ledger.ExportAudit, &pb.ExportAuditRequest{UntilUnixNanos: math.MaxInt64}).Lines
	through := &pb.AuditPosition{Lines: uint64(len(lines)), Hash: lines[len(lines)-1].Line.Hash}
	fsmtest.Must(c.Operator, ledger.DropAudit, &pb.DropAuditRequest{Through: through})
	c.Leaf("/user/kept")
	c.wantRefusal(from(start), "archived")
	c.wantActions(c.Operator, from(start, "journal"), "journal added")
	c.wantActions(c.Operator, from(afterSettings), "journal added", "setting add")
	c.wantActions(c.Operator, from(caughtUp), "setting add")
	c.wantActions(c.Operator, from("oldest"), "setting add")
}

func TestRestoreRefusesEveryEarlierCursor(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	before, beforeIndex := c.now(), c.index()
	c.count(c.record("physics"))
	backup := c.Save()
	c.pay("physics")
	after := c.now()
	c.Restore(backup)
	between := c.now()
	c.pay("physics")
	c.wantActions(c.Operator, from(between), "journal added")
	c.wantActions(c.Operator, from("oldest"), "journal added")
	c.Restore(backup)
	for _, cursor := range []string{before, beforeIndex, after, between} {
		c.wantRefusal(from(cursor), "restored")
	}

	c.Lose()
	c.Upgrade()
	c.wantRefusal(from(before), "other-cluster")
	c.Restore(backup)
	c.wantRefusal(from(before), "restored")
}

func TestFeedBeginsAtTheUpgrade(t *testing.T) {
	t.Parallel()
	c := &centre{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: feed.Format - 1})
	before := c.index()
	c.Leaf("/user/before")
	backup := c.Save()
	if _, err := fsmtest.Ask(c.Operator, feed.Changes, from("")); !fault.IsUnsupported(err) {
		t.Errorf("before the upgrade: got %v, want it unsupported", err)
	}
	c.Upgrade()
	c.Leaf("/user/after")
	c.wantRefusal(from(before), "upgraded")
	c.wantActions(c.Operator, from("oldest"), "setting add")

	cursor := c.now()
	c.Restore(backup)
	c.wantRefusal(from(cursor), "restored")
	c.Leaf("/user/restored")
	c.wantActions(c.Operator, from("oldest"), "setting add")
}

func TestRecordThatIsVoidedBeforeItIsRead(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	r := c.record("physics")
	c.count(r)
	fsmtest.Must(c.Operator, billing.Void, voiding(r.Id))
	for _, change := range c.wantActions(c.partial, from(start, "usage"), "usage counted", "usage voided") {
		if change.Usage.GetId() != r.Id || change.Usage.VoidReason != "wrong" {
			t.Errorf("got %v, want the voided record", change)
		}
	}
}

func TestArrayReportsTheStateOfItsTasks(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	start := c.now()
	spec := jobOf("physics", batch)
	spec.Array = "1-2"
	id := c.submit(spec)
	for _, completion := range c.take(2) {
		fsmtest.Must(c.Operator, job.Complete, completion)
	}
	for _, reader := range []struct {
		as   *fsmtest.Client
		want []string
	}{
		{c.partial, []string{"ready", "running", "changed", "succeeded"}},
		{c.accountant, []string{"changed", "changed", "changed", "changed"}}, // may see only the costs
	} {
		changes, _ := c.readAll(reader.as, from(start, "job"))
		var got []string
		for _, change := range changes {
			if change.Key == id {
				got = append(got, change.Action)
			}
		}
		if !slices.Equal(got, reader.want) {
			t.Errorf("got %q, want %q", got, reader.want)
		}
	}
}

func TestDeletionByRetentionIsLeftOut(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.submit(jobOf("physics", batch))
	fsmtest.Must(c.Operator, job.Complete, c.take(1)[0])
	c.Wait(8 * calendar.Day)
	c.tick()
	start := c.now()
	c.Wait(20 * 366 * calendar.Day)
	for range 5 {
		c.tick()
	}
	for key := range c.list(c.Operator, 0).Records {
		if !strings.HasPrefix(key, "journal") {
			t.Fatalf("%s still exists", key)
		}
	}
	c.wantActions(c.Operator, from(start, "usage", "job"))
}

func TestErasureReachesCopies(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.Leaf("/user/zelda")
	c.Wait(calendar.Second)
	c.tick()
	start := c.now()
	r := c.record("physics")
	r.Consumer = "/user/zelda"
	c.count(r)
	payment := c.payment("/account/physics", revenue)
	payment.Transfers[0].Description = "for /user/zelda"
	fsmtest.Must(c.Operator, ledger.Transfer, payment)
	copied := c.now()
	id := c.erase("/user/zelda")

	if all, _ := c.readAll(c.Operator, from(start)); strings.Contains(fmt.Sprint(all), "zelda") {
		t.Errorf("the feed still has the name: %v", all)
	}
	c.wantActions(c.partial, from(copied, "journal"), "journal changed")
	if scope := c.wantActions(c.partial, from(copied, "erased"), "erased consumer")[0]; scope.Usage.Project != "/project/physics" {
		t.Errorf("got %v, want the project whose records have changed", scope)
	}
	if person := c.wantActions(c.Operator, from(copied, "erased"), "erased consumer", "erased person")[1]; person.Key != fmt.Sprint(id) {
		t.Errorf("got %v, want the id %d", person, id)
	}
	c.wantActions(c.outsider, from(start))
}

func TestKeyThatIsLimitedToPaths(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	c.makeManager("/user/partial", "biology")
	key := fsmtest.Must(c.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: "/user/partial", Under: []string{"/project/biology"}})
	limited := c.As(command.Caller{Principal: "/user/partial", Method: command.ByAccessKey, Key: key.Id})
	start := c.now()
	for _, lab := range labs {
		c.count(c.record(lab))
		c.submit(jobOf(lab, batch))
		fsmtest.Must(c.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: []string{c.submit(jobOf(lab, brief))}})
	}
	c.Wait(2 * 3600 * calendar.Second)
	c.tick()
	c.wantActions(c.partial, from(start, "usage", "job"), "usage counted", "job ready", "usage counted", "job ready", "job purged", "job purged")
	changes := c.wantActions(limited, from(start, "usage", "job"), "usage counted", "job ready", "job purged")
	if changes[0].Usage.Project != "/project/biology" || changes[1].Job.Project != "/project/biology" {
		t.Errorf("got %v, want only changes of /project/biology", changes)
	}
	for _, kinds := range [][]string{nil, {"setting"}, {"journal", "job"}} {
		if _, err := fsmtest.Ask(limited, feed.Changes, from(start, kinds...)); !errors.Is(err, fault.Denied) {
			t.Errorf("kinds %q: got %v, want it denied", kinds, err)
		}
	}
}

func TestTransfersAndDryRunsWriteNothingForTheFeed(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	stored := func() (rows []string) {
		c.View(func(v *command.ReadView) {
			for key, value := range v.Dump() {
				if strings.HasPrefix(string(key), "feed/") {
					rows = append(rows, string(key)+string(value))
				}
			}
		})
		return rows
	}
	before := stored()
	c.pay("physics")
	step, _ := anypb.New(&pb.OpenAccountRequest{Path: "/account/trial", Asset: "USD"})
	fsmtest.Must(c.Operator, fsm.Transact, &pb.TransactRequest{DryRun: true, Steps: []*anypb.Any{step}})
	if after := stored(); len(before) == 0 || !slices.Equal(after, before) {
		t.Errorf("got %d rows, want the same %d as before", len(after), len(before))
	}
}
