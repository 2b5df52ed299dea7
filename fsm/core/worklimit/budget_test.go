package worklimit_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/worklimit"
	"acquired/fsm/drive"
	"acquired/fsm/ledger"
	"acquired/fsm/request"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// tooMuchText rewrites a growing record, which takes little time for its units of work.
func tooMuchText() *pb.ChangeRequest {
	return changes(times(120, func(int) *pb.Change {
		return annotate("/data", &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{Text: strings.Repeat("t", tree.MaxText)}})
	})...)
}

func TestACommandOverBudgetIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kv.NewMemory())
	before := w.machine.Position().Hash
	c := w.command(member, acl.Change.Name, tooMuchText())
	result := w.entry(c)()[0]
	want := fmt.Sprintf("acl.change is too expensive: it exceeds the limit of %d units of work for one request; "+
		"nothing was changed: split its 120 changes into several requests", worklimit.Command)
	if !isOverBudget(result.Err) || result.Err.Error() != want {
		t.Fatalf("got %v, want %q", result.Err, want)
	}
	if w.machine.Position().Hash != before {
		t.Error("the refused command changed the state")
	}
	if again := w.entry(c)()[0]; !isOverBudget(again.Err) || again.Work != 0 {
		t.Errorf("sent again: got %v after %d units, want the stored refusal", again.Err, again.Work)
	}
	v := w.machine.View(command.Caller{})
	defer v.Close()
	if lines := slices.Collect(audit.ByPrincipal.Scan(v, mia, nil, false)); len(lines) != 1 || lines[0].Message != want {
		t.Errorf("got the audit lines %+v, want one with the refusal", lines)
	}
}

func TestWhoHasALargerBudget(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		caller *statev1.Caller
		format uint32
	}{{administrator, 4}, {operator, 4}, {cluster, 4}, {member, 3}} {
		w := newWorldAt(t, kv.NewMemory(), test.format)
		res := prepare(w, test.caller, acl.Change, tooMuchText())
		if got := res.Changed[len(res.Changed)-1].Unique; got != 120 {
			t.Errorf("%s at format %d: the last annotation has the number %d, want 120", test.caller.Principal, test.format, got)
		}
	}
}

func TestAnEntryDefersCommandsOnceItsBudgetIsUsed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kv.NewMemory())
	late := w.command(colleague, acl.Change.Name, changes(create("/data/late")))
	results := w.entry(
		w.command(colleague, acl.Change.Name, changes(create("/data/early"))),
		w.command(member, acl.Change.Name, tooMuchText()),
		late,
		w.command(cluster, system.Tick.Name, &statev1.TickRequest{}),
	)()
	if results[0].Err != nil || !isOverBudget(results[1].Err) || results[3].Err != nil {
		t.Fatalf("got %+v, want only the expensive command refused", results)
	}
	if r := results[2]; !r.Deferred || !errors.Is(r.Err, fault.Unavailable) || fault.OutcomeOf(r.Err) != fault.Definite {
		t.Fatalf("the command after it: got %+v, want it deferred", r)
	}
	if r := w.entry(late)()[0]; r.Err != nil || r.Response == nil {
		t.Errorf("proposed again: got %+v, want it applied", r)
	}
}

// TestEveryCommandCanBeInterrupted stops each request at points all through its work, and then runs it
// in the same transaction. That must give the state of a run that was never interrupted.
func TestEveryCommandCanBeInterrupted(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	const points = 5
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			w := newWorld(t, kv.NewMemory())
			w.before = func(caller *statev1.Caller, name string, req proto.Message) {
				v := w.machine.View(fsm.CallerOf(caller))
				defer v.Close()
				d, _ := w.machine.Command(name)
				begin := func() *command.Tx {
					tx := v.Trial(system.Format)
					tx.CountWork()
					return tx
				}
				run := func(tx *command.Tx, limit int64) bool {
					return tx.Within(limit, func() { _, _ = acl.Perform(tx, d, req) })
				}
				whole, interrupted := begin(), begin()
				run(whole, worklimit.AdminCommand)
				work := kv.MeterOf(whole).Used()
				for i := int64(0); i < points && work > 0; i++ {
					if limit := (work - 1) * i / (points - 1); run(interrupted, limit) {
						t.Fatalf("%s finished within %d of its %d units", name, limit, work)
					}
				}
				if !run(interrupted, worklimit.AdminCommand) || interrupted.Hash() != whole.Hash() || interrupted.NewID() != whole.NewID() {
					t.Errorf("%s does something else after it was interrupted", name)
				}
			}
			s.run(w)
		})
	}
}

func TestNestedFoldersTakeLinearWork(t *testing.T) {
	t.Parallel()
	apply := func(steps ...*pb.FileStep) (kv.Hash, int64) {
		w := newWorld(t, kv.NewMemory())
		w.createDrive()
		prepare(w, member, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{mkdir(run7 + "/old/one")}})
		fits(w, "", member, drive.Op, &pb.DriveOpRequest{Steps: steps})
		return w.machine.Position().Hash, w.records[len(w.records)-1].work
	}
	nested := func(depth int) *pb.FileStep { return mkdir(run7 + "/old" + strings.Repeat("/name", depth)) }
	oneByOne, _ := apply(times(60, func(i int) *pb.FileStep { return nested(i + 1) })...)
	atOnce, work := apply(nested(60))
	if atOnce != oneByOne {
		t.Error("folders that are created at once differ from those that are created one by one")
	}
	if _, half := apply(nested(30)); work > 2*half {
		t.Errorf("60 folders take %d units, and 30 take %d", work, half)
	}
}

func TestExpiryContinuesInSteps(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kv.NewMemory())
	deep := w.createDeepProject()
	var items []*pb.ClaimItem
	for _, p := range numbered("/resource/r", claim.MaxItems) {
		prepare(w, operator, claim.PutResource, &pb.PutResourceRequest{Path: p})
		items = append(items, &pb.ClaimItem{Resource: p, Amount: 1})
	}
	prepare(w, operator, claim.Place, &pb.PlaceClaimsRequest{Project: deep, Ids: numbered("c", 1000), Items: items, LifetimeSeconds: 1})
	if entries := w.wait("", calendar.Second); entries < 2 {
		t.Errorf("the claims ended with %d entry, want several", entries)
	}
	if left := mustAsk(w, claim.Claims, &pb.ClaimsRequest{Project: deep}).Claims; len(left) > 0 {
		t.Errorf("%d claims are left", len(left))
	}
}

// TestAPriceCorrectionContinuesInSteps compares it with format 3, where it is one step.
func TestAPriceCorrectionContinuesInSteps(t *testing.T) {
	if testing.Short() {
		t.Skip("it reprices enough records to need several steps")
	}
	t.Parallel()
	for _, format := range []uint32{3, system.Format} {
		w := newWorldAt(t, kv.NewMemory(), format)
		w.full = true
		w.putPlans()
		projects := w.createProjects(2 * billing.MaxRecords)
		prepare(w, operator, billing.Submit, &pb.SubmitUsageRequest{Records: w.usageRecords("a", "basic", projects, "calls")})
		prepare(w, operator, billing.Submit, &pb.SubmitUsageRequest{Records: w.usageRecords("b", "basic", projects[billing.MaxRecords:], "calls")})
		month, over := calendar.Month(w.now)
		w.wait("", 40*calendar.Day)
		checkIncome := func(want string) {
			t.Helper()
			if got := mustAsk(w, ledger.Balance, &pb.BalanceRequest{Path: "/account/income"}).Balance; got != want {
				t.Errorf("format %d: the income is %s, want %s", format, got, want)
			}
		}
		checkIncome("3000.00")

		correction := &pb.CorrectPriceRequest{Resource: vm, Name: "basic", Metric: "calls", Price: "0.25", Reason: "typo", FromUnixNanos: month, UntilUnixNanos: over}
		res := prepare(w, member, billing.CorrectPrice, correction)
		if res.Continues != (format >= 4) || res.Continues == (len(res.Changes) == len(projects)) {
			t.Fatalf("format %d: got %d changes, and continues=%v", format, len(res.Changes), res.Continues)
		}
		if _, err := ask(w, member, billing.PreviewPrice, correction); errors.Is(err, fault.Conflict) != res.Continues {
			t.Errorf("format %d: another correction at once: got %v", format, err)
		}
		verify := func() {
			t.Helper()
			if findings := mustAsk(w, billing.Verify, &pb.VerifyUsageRequest{}).Findings; len(findings) > 0 {
				t.Errorf("format %d: %s", format, findings[0])
			}
		}
		verify()
		w.reopen = true
		prepare(w, cluster, system.Tick, &statev1.TickRequest{})
		w.reopen = false
		w.wait("", 0)
		w.wait("", 3600*calendar.Second)
		verify()
		checkIncome("1500.00")
		if left := mustAsk(w, billing.PreviewPrice, correction).Changes; len(left) > 0 {
			t.Errorf("format %d: %d bills still have the old price", format, len(left))
		}
	}
}

func TestAQueryOverBudgetIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kv.NewMemory())
	roles := w.createAll("/role/r", tree.MaxSetRoles)
	w.change(clause("/data", "Read", slices.Repeat([][]string{roles}, tree.MaxSets)...))
	define := func() command.Query[*pb.CheckRequest, *pb.CheckResponse] {
		return command.DefineQuery(new(command.Set), "test.read", command.Public, func(v *command.ReadView, _ *pb.CheckRequest) (*pb.CheckResponse, error) {
			for range worklimit.Query / 1000 { // each is about 2000 units
				tree.Clauses(v, "/data")
			}
			return &pb.CheckResponse{}, nil
		})
	}
	if _, err := ask(w, member, define(), &pb.CheckRequest{}); !isOverBudget(err) {
		t.Errorf("a member: got %v, want a refusal", err)
	}
	if _, err := ask(w, administrator, define(), &pb.CheckRequest{}); err != nil {
		t.Errorf("an administrator: %v", err)
	}
	if _, err := ask(w, member, command.Exhaustive(define()), &pb.CheckRequest{}); err != nil {
		t.Errorf("an exhaustive query: %v", err)
	}
}

func TestWhoseExhaustiveQueriesHaveNoLimit(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kv.NewMemory())
	endless := command.Exhaustive(command.DefineQuery(new(command.Set), "test.verify", command.Public,
		func(v *command.ReadView, _ *pb.CheckRequest) (*pb.CheckResponse, error) {
			kv.MeterOf(v).Charge(worklimit.Verification + 1)
			return &pb.CheckResponse{}, nil
		}))
	if _, err := ask(w, member, endless, &pb.CheckRequest{}); !isOverBudget(err) {
		t.Errorf("a member: got %v, want a refusal", err)
	}
	mustAskAs(w, administrator, endless, &pb.CheckRequest{})
	mustAskAs(w, operator, endless, &pb.CheckRequest{})
}

func TestWhoSeesARequestOverBudget(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{3, system.Format} {
		w := newWorldAt(t, kv.NewMemory(), format)
		w.change(tooMuchText().Changes[:40]...)
		rewrite := annotate("/data", &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{Text: "t"}})
		prepare(w, colleague, request.Make, w.askFor(changes(slices.Repeat([]*pb.Change{rewrite}, 80)...)))
		for _, caller := range []*statev1.Caller{member, administrator, operator} {
			sees := len(mustAskAs(w, caller, request.Requests, &pb.RequestsRequest{}).Requests) == 1
			if want := caller != member || format == 3; sees != want {
				t.Errorf("format %d: %s sees the request: got %v, want %v", format, caller.Principal, sees, want)
			}
		}
	}
}

func TestTheCheckForALargerBudgetIsNotCounted(t *testing.T) {
	t.Parallel()
	workWithClauseOn := func(p string) int64 {
		w := newWorld(t, kv.NewMemory())
		roles := w.createAll("/role/r", tree.MaxSetRoles)
		w.change(clause(p, "Read", slices.Repeat([][]string{roles}, tree.MaxSets)...))
		result := w.send("", member, acl.Change.Name, tooMuchText())
		if !isOverBudget(result.Err) {
			t.Fatalf("got %v, want a refusal", result.Err)
		}
		return result.Work
	}
	if onRoot, elsewhere := workWithClauseOn("/"), workWithClauseOn("/queue"); onRoot != elsewhere {
		t.Errorf("a refusal takes %d units with a large clause on the root, and %d without", onRoot, elsewhere)
	}
}
