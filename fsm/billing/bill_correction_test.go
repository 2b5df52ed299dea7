package billing_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/report"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func monthStart(month string) int64 { return instant(month + "-01T00:00:00Z").UnixNano() }

func (e *estate) void(resource string, ids ...string) *pb.VoidUsageResponse {
	e.t.Helper()
	return fsmtest.Must(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: resource, Ids: ids, Reason: "a mistake"})
}

func (e *estate) load(charge bool, texts ...string) string {
	e.t.Helper()
	req := &pb.ImportUsageRequest{Charge: charge}
	for _, text := range texts {
		req.Records = append(req.Records, e.record(text))
	}
	return resultsOf(fsmtest.Must(e.Operator, billing.Import, req).Results)
}

func (e *estate) bills(month string) []*pb.UsageBill {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: physics, MonthUnixNanos: monthStart(month)})
	if err != nil {
		e.t.Fatalf("bills of %s: %v", month, err)
	}
	return res.Bills
}

// wantLines compares the lines that are not zero: "calls 2 at 0.05: 0.10 for 2026-03".
func (e *estate) wantLines(month, want string) {
	e.t.Helper()
	var got []string
	for _, b := range e.bills(month) {
		for _, l := range b.Lines {
			if l.Amount != "0.00" {
				got = append(got, strings.TrimSuffix(fmt.Sprintf("%s %s at %s: %s for %s", l.Metric, l.Quantity, l.Price, l.Amount, l.CorrectedMonth), " for "))
			}
		}
	}
	wantText(e.t, "the lines of "+month, strings.Join(got, ", "), want)
}

func (e *estate) running() string {
	e.t.Helper()
	var got []string
	for req := (&pb.RunningUsageRequest{Resource: vm, Limit: 1}); ; {
		res, err := fsmtest.Ask(e.Operator, report.Running, req)
		if err != nil {
			e.t.Fatalf("running: %v", err)
		}
		for _, one := range res.Instances {
			got = append(got, one.Instance+" "+one.Plan+" "+one.PerHour)
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			return strings.Join(got, ", ")
		}
	}
}

func (e *estate) findings() string {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Verify, &pb.VerifyUsageRequest{})
	if err != nil {
		e.t.Fatalf("verify: %v", err)
	}
	return strings.Join(res.Findings, "\n")
}

func wantText(t fsmtest.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %q, want %q", what, got, want)
	}
}

func TestRepeatedVoidSparesTheCorrectedRecord(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z gib=100 id=wrong")
	e.void(store, "wrong")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z gib=1 id=wrong")
	for _, source := range []string{"", "/workload/cloud"} {
		_, err := fsmtest.Do(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Source: source, Ids: []string{"wrong"}, Reason: "a mistake"})
		wantFault(t, err, fault.Conflict, "has been corrected since")
	}
	again := fsmtest.Must(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: []string{"wrong"}, Reason: "another mistake"})
	if again.Voided != 1 {
		t.Errorf("voiding the corrected record for another reason: got %v, want it voided", again)
	}
}

func TestVoidInAClosedMonth(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.keepRecords(100)
	wrong := "store 2026-03-01T10:00:00Z gib=100 id=wrong"
	e.wantSubmit("counted, counted", wrong, "store 2026-03-01T11:00:00Z gib=2")
	e.settle()
	e.at("2026-04-10T00:00:00Z")
	e.account("/account/new", "10.00")
	e.pays(physics, "", "/account/new")
	_, err := fsmtest.Do(e.cloud, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: []string{"wrong"}, Reason: "mine"})
	wantFault(t, err, fault.Denied, "Admin")
	_, err = fsmtest.Do(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: []string{"wrong", "none"}, Reason: "typo"})
	wantFault(t, err, fault.NotFound, `counted record "none" not found`)

	c := e.void(store, "wrong").Changes[0]
	wantText(t, "the change", fmt.Sprintln(c.Month, c.Before, c.After, c.Difference, c.BilledIn), "2026-03 120.00 2.40 -117.60 2026-04\n")
	e.wantLines("2026-03", "gib 100 at 1.2: 120.00")
	e.wantLines("2026-04", "gib -98 at 1.2: -117.60 for 2026-03")
	e.wantBill("2026-03", "120.00", "120.00")
	e.wantBill("2026-04", "-117.60", "-117.60")
	e.wantBalance("/account/physics", "997.60") // the account that paid, not the new payer
	e.wantUsed("2026-03", "calls=0 0, gib=2 2.4")

	if res := e.void(store, "wrong"); res.Voided != 0 || res.AlreadyVoided != 1 {
		t.Errorf("voided twice: %v", res)
	}
	if got := e.submit(wrong); !strings.HasPrefix(got, "duplicate this record was voided") {
		t.Errorf("the voided record, sent again, is %s", got)
	}
	e.wantSubmit("counted", "store 2026-04-01T10:00:00Z gib=1 id=wrong")
	trail, err := fsmtest.Ask(e.Operator, billing.Records, &pb.UsageRecordsRequest{Resource: store, Voided: true})
	if err != nil || len(trail.Records) != 1 || trail.Records[0].VoidedBy != "/user/operator" || trail.Records[0].VoidReason != "a mistake" {
		t.Errorf("the voided records are %v, %v", trail, err)
	}
	e.verify()
	e.at("2026-08-01T00:00:00Z")
	if trail, err = fsmtest.Ask(e.Operator, billing.Records, &pb.UsageRecordsRequest{Resource: store, Voided: true}); err != nil || len(trail.Records) != 0 {
		t.Errorf("after their retention, the voided records are %v, %v", trail, err)
	}
}

func TestVoidAnInterval(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(&pb.UsagePlan{Resource: vm, Name: "old", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{
		Name: "memory", Function: "interval", Per: 3_600_000, Terms: product("now"), Before: product("before"),
	}}})
	e.wantSubmit("counted, counted", "vm 2026-03-01T00:00:00Z plan=old now=1 id=start", "vm 2026-03-01T10:00:00Z plan=old before=1 id=stop")
	e.at("2026-04-10T00:00:00Z")
	e.wantUsed("2026-03", "memory=10 0")
	e.void(vm, "stop")
	e.wantUsed("2026-03", "memory=744 0")
	e.verify()
	e.void(vm, "start")
	e.wantUsed("2026-03", "memory=0 0")
	e.verify()
}

func TestVoidRefundsARemovedProject(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z gib=100 id=wrong")
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
	e.wantBalance("/account/physics", "880.00")
	e.at("2026-04-10T00:00:00Z")
	e.void(store, "wrong")
	e.wantBalance("/account/physics", "1000.00")
}

func TestLateCreditIsPaidBack(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=100000")
	e.at("2026-04-10T00:00:00Z")
	e.wantSubmit("failed late", "store 2026-03-01T10:00:00Z calls=-140000")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.settle()
	e.wantBalance("/account/physics", "1000.00") // no more than was paid
	wantText(t, "the unused credit", e.bills("2026-03")[0].RefundDue, "2.00")
}

func TestWriteOff(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/poor", "2.00")
	e.pays(physics, "", "/account/poor")
	e.wantSubmit("counted, counted", "store 2026-03-01T10:00:00Z calls=100000", "store 2026-03-01T10:00:00Z calls=20000 id=wrong")
	req := &pb.WriteOffRequest{Project: physics, Resource: store, MonthUnixNanos: monthStart("2026-03"), Reason: "the grant has ended"}
	want := func(want string) {
		t.Helper()
		b := e.bills("2026-03")[0]
		wantText(t, "amount, paid, written off and due", fmt.Sprint(b.Amount, " ", b.Paid, " ", b.WrittenOff, " ", b.Due), want)
	}
	_, err := fsmtest.Do(e.cloud, billing.WriteOff, req)
	wantFault(t, err, fault.Denied, "Admin")
	fsmtest.Must(e.Operator, billing.WriteOff, req)
	want("6.00 2.00 4.00 0.00")
	_, err = fsmtest.Do(e.Operator, billing.WriteOff, req)
	wantFault(t, err, fault.NotFound, "has no bill")
	req.Undo = true
	fsmtest.Must(e.Operator, billing.WriteOff, req)
	want("6.00 2.00  4.00")
	req.Undo = false
	fsmtest.Must(e.Operator, billing.WriteOff, req)

	e.at("2026-04-10T00:00:00Z")
	e.void(store, "wrong") // reduces the write-off instead of refunding what was never paid
	want("6.00 3.00 3.00 0.00")
	e.wantBalance("/account/cloud", "2.00")
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
}

func TestANewPayerPaysOldDebtsOnlyIfAskedTo(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=100000") // March has no payer and stays free
	e.at("2026-04-10T00:00:00Z")
	e.account("/account/old", "1.00")
	e.pays(physics, "", "/account/old")
	e.wantSubmit("counted", "store 2026-04-01T10:00:00Z calls=100000 id=april")
	e.settle()
	fsmtest.Must(e.Operator, ledger.CloseAccount, &pb.CloseAccountRequest{Path: "/account/old"})
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: physics})
	e.at("2026-07-10T00:00:00Z")
	e.pays(physics, "", "/account/physics")
	e.settle()
	wantText(t, "due", e.bills("2026-04")[0].Due, "4.00")
	for _, step := range [][2]string{{"3.00", "998.00"}, {"1.00", "998.00"}, {"unlimited", "996.00"}} {
		fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{
			Project: physics, Accounts: []string{"/account/physics"}, Resources: []string{"/resource"}, Most: step[0], StartUnixNanos: midnight("04-01"),
		})
		e.settle()
		e.wantBalance("/account/physics", step[1])
	}
	void := &pb.VoidUsageRequest{Resource: store, Ids: []string{"april"}, Reason: "a mistake"}
	_, err := fsmtest.Do(e.Operator, billing.Void, void)
	wantFault(t, err, fault.Conflict, "/account/old is closed")
	e.wantBalance("/account/physics", "996.00")
	void.RefundTo = "/account/physics"
	fsmtest.Must(e.Operator, billing.Void, void)
	e.wantBalance("/account/physics", "1001.00") // with the share of the closed account
}

func TestAnInstanceRunsOnce(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for _, order := range permutations([]string{
		"vm 2026-03-01T00:00:00Z gib=1 space=web", "vm 2026-03-01T02:00:00Z gib=0 space=web", "vm 2026-03-01T02:00:00Z gib=2 plan=large", "vm 2026-03-01T05:00:00Z gib=0",
	}) {
		e := funded(t)
		large := vmPlan("1")
		large.Name = "large"
		e.put(large)
		e.at("2026-04-10T00:00:00Z")
		for _, text := range order {
			e.wantSubmit("counted", text)
			e.settle()
		}
		e.wantUsed("2026-03", "gib-hours=8 6.02")
		e.wantBalance("/account/cloud", "6.02")
		wantText(t, "running", e.running(), "")
		e.verify()
	}
}

func TestStopARunningInstance(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.project("/project/optics")
	e.submit("vm 2026-03-01T00:00:00Z gib=1", "vm 2026-03-01T01:00:00Z gib=2 project=/project/optics", "vm 2026-03-01T00:00:00Z gib=0 instance=b")
	e.at("2026-04-10T00:00:00Z")
	wantText(t, "running", e.running(), "a basic 2, a basic 1")
	req := &pb.StopUsageRequest{Resource: vm, Instance: "a", AtUnixNanos: instant("2026-03-01T10:00:00Z").UnixNano(), Reason: "the stop was lost"}
	_, err := fsmtest.Do(e.Operator, billing.Stop, req)
	wantFault(t, err, fault.Conflict, "specify the project")
	req.Project = physics
	res := fsmtest.Must(e.Operator, billing.Stop, req)
	wantText(t, "running", e.running(), "a basic 2")
	e.wantBalance("/account/cloud", "0.10")
	e.verify()
	_, err = fsmtest.Do(e.Operator, billing.Stop, req)
	wantFault(t, err, fault.NotFound, "no instance")
	e.void(vm, res.Ids...)
	e.wantBalance("/account/cloud", "9.60")
	e.verify()
}

func TestVerifyFindsAPlantedGauge(t *testing.T) {
	t.Parallel()
	for at, want := range map[string]string{"2026-03-01T10:00:00Z": "but its record says 0", "2026-03-01T11:00:00Z": "but there is no record for that"} {
		e := funded(t)
		e.submit("vm 2026-03-01T08:00:00Z gib=1", "vm 2026-03-01T10:00:00Z gib=0")
		e.verify()
		fsmtest.Must(e.Operator, plantLevel, &pb.StopUsageRequest{Instance: "a", AtUnixNanos: instant(at).UnixNano()})
		if got := e.findings(); !strings.Contains(got, want) {
			t.Errorf("with a level planted at %s, verify finds %q, want %q", at, got, want)
		}
	}
}

func TestSuspiciousRecords(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(&pb.UsagePlan{Resource: vm, Name: "cpu", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "cpu", Function: "sum", Terms: product("cores", "seconds")}}})
	for _, test := range [][2]string{
		{"store 2026-03-01T10:00:00Z Calls=1 id=typo", "failed no-metric"},
		{"store 2026-03-01T10:00:00Z calls=1 id=typo", "counted "},
		{"vm 2026-03-01T10:00:00Z plan=cpu cores=-1 seconds=-1", "failed negative"},
		{"vm 2026-03-01T10:00:00Z plan=cpu cores=1 seconds=-1", "counted the negative cpu is a credit: to take back a record, use acquired usage void"},
		{"vm 2026-03-01T10:00:00Z plan=cpu cores=4 secnds=60", "counted the measure seconds is missing and counts as 0, and the plan does not know secnds"},
		{"store 2026-03-01T10:00:00Z gib=-1", "counted a negative max (gib) does not take back an earlier record: use acquired usage void"},
		{"vm 2026-03-01T10:00:00Z gib=0", "counted this record stopped nothing: the project has no earlier record of the instance"},
		{"vm 2026-03-01T11:00:00Z gib=0", "counted "},
	} {
		got := fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.record(test[0])}}).Results[0]
		wantText(t, test[0], got.State+" "+got.Reason, test[1])
	}
}

func TestSameRecordFromTwoCallers(t *testing.T) {
	t.Parallel()
	e := funded(t)
	colleague := e.Principal("/user/colleague", "/role/provider")
	file := []*pb.UsageRecord{e.record("store 2026-03-01T10:00:00Z calls=1000 id=1 source=")}
	wantText(t, "first", resultsOf(fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: file}).Results), "counted")
	wantText(t, "second", resultsOf(fsmtest.Must(colleague, billing.Submit, &pb.SubmitUsageRequest{Records: file}).Results), "duplicate")
	file[0].Instance = "other"
	wantText(t, "another record with the id", resultsOf(fsmtest.Must(colleague, billing.Submit, &pb.SubmitUsageRequest{Records: file}).Results), "counted")
	_, err := fsmtest.Do(e.Operator, billing.Void, &pb.VoidUsageRequest{Resource: store, Ids: []string{"1"}, Reason: "which?"})
	wantFault(t, err, fault.Conflict, "specify the source")
}

func TestProviderSeesProjectNames(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.Clause(store, command.Read, "/role/provider")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=1000")
	rows, err := e.report(e.cloud, &pb.UsageReportRequest{Resource: store, By: []string{"project"}})
	if err != nil || len(rows) != 1 || rows[0].Project != physics {
		t.Errorf("the provider's report is %v, %v", rows, err)
	}
}

func TestCorrectPrice(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(storePlan("5", "1.20")) // from 3 March, instead of 0.50
	e.at("2026-03-10T00:00:00Z")
	e.submit("store 2026-03-01T10:00:00Z calls=2000", "store 2026-03-09T10:00:00Z calls=10000")
	e.at("2026-04-10T00:00:00Z")
	req := &pb.CorrectPriceRequest{Resource: store, Name: "basic", Metric: "calls", Price: "0.5", Version: 2, FromUnixNanos: monthStart("2026-03"), Reason: "typo"}
	preview, err := fsmtest.Ask(e.Operator, billing.PreviewPrice, req)
	if err != nil || len(preview.Changes) != 1 || preview.Changes[0].Difference != "-45.00" {
		t.Fatalf("the preview is %v, %v", preview, err)
	}
	e.wantBalance("/account/cloud", "50.10")
	for _, changes := range []int{1, 0} {
		if res := fsmtest.Must(e.Operator, billing.CorrectPrice, req); len(res.Changes) != changes {
			t.Errorf("the correction changes %v, want %d bills", res.Changes, changes)
		}
		e.wantBalance("/account/cloud", "5.10")
	}
	e.wantLines("2026-03", "calls 10 at 5: 50.00, calls 2 at 0.05: 0.10")
	e.wantLines("2026-04", "calls 0 at 0.5: -45.00 for 2026-03")
	e.wantUsed("2026-03", "calls=12 5.1, gib=0 0")
	shown, err := fsmtest.Ask(e.Operator, billing.Plans, &pb.PlansRequest{Resource: store})
	if err != nil || len(shown.Plans[1].Metrics[1].CorrectedPrices) != 1 {
		t.Errorf("the plans are %v, %v", shown, err)
	}
	req.FromUnixNanos = monthStart("2026-05")
	_, err = fsmtest.Do(e.Operator, billing.CorrectPrice, req)
	wantFault(t, err, fault.Conflict, "2026-05 has not begun")
}

func TestPendingVersions(t *testing.T) {
	t.Parallel()
	e := funded(t)
	want := func(want string) {
		t.Helper()
		res, err := fsmtest.Ask(e.Operator, billing.Plans, &pb.PlansRequest{Resource: vm})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range res.Plans {
			got = append(got, fmt.Sprint(p.Version, ":", p.Metrics[0].Prices[0].Amount))
		}
		wantText(t, "the versions", strings.Join(got, " "), want)
	}
	for _, version := range [][2]string{{"2072-01", "3"}, {"2026-05", "2"}, {"2026-04", "1"}, {"2026-05", "2"}} {
		p := vmPlan(version[1])
		p.FromUnixNanos = monthStart(version[0])
		e.put(p)
	}
	want("1:0.01 4:1 3:2 2:3")
	fsmtest.Must(e.Operator, billing.WithdrawPlan, &pb.WithdrawPlanRequest{Resource: vm, Name: "basic", Version: 4})
	want("1:0.01 3:2 2:3")
	e.at("2026-05-01T05:00:00Z")
	e.submit("vm 2026-05-01T00:00:00Z gib=1", "vm 2026-05-01T02:00:00Z gib=0")
	e.wantUsed("2026-05", "gib-hours=2 4")
	_, err := fsmtest.Do(e.Operator, billing.WithdrawPlan, &pb.WithdrawPlanRequest{Resource: vm, Name: "basic", Version: 3})
	wantFault(t, err, fault.Conflict, "has started")
}

func TestHoldAMonth(t *testing.T) {
	t.Parallel()
	e := funded(t)
	hold := func(until int64) error {
		_, err := fsmtest.Do(e.Operator, billing.HoldMonth, &pb.HoldMonthRequest{MonthUnixNanos: monthStart("2026-03"), UntilUnixNanos: until})
		return err
	}
	wantFault(t, hold(0), fault.NotFound, "not held")
	wantFault(t, hold(monthStart("2027-05")), fault.Invalid, "at most 366 days")
	if err := hold(monthStart("2026-10")); err != nil {
		t.Fatal(err)
	}
	e.submit("store 2026-03-01T10:00:00Z calls=1000 id=a")
	e.at("2026-09-10T00:00:00Z")
	e.wantSubmit("duplicate, counted", "store 2026-03-01T10:00:00Z calls=1000 id=a", "store 2026-03-02T10:00:00Z calls=1000")
	if err := hold(0); err != nil {
		t.Fatal(err)
	}
	e.wantSubmit("failed late", "store 2026-03-02T10:00:00Z calls=1000")
	wantFault(t, hold(monthStart("2026-10")), fault.Conflict, "is closed")
	e.settle()
	e.wantBill("2026-03", "0.10", "0.10")
	e.verify()
}

func TestImportHistory(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.keepRecords(100)
	free := []string{"vm 2023-01-31T00:00:00Z gib=1 id=a", "vm 2023-02-02T00:00:00Z gib=0 id=b", "store 2023-01-05T00:00:00Z gib=5 id=c"}
	charged := "store 2023-02-05T00:00:00Z calls=20000 id=d"
	wantText(t, "without charging", e.load(false, free...), "counted, counted, counted")
	wantText(t, "with charging", e.load(true, charged, "store 2023-02-05T00:00:00Z calls=1 plan=none"), "counted, refused no-plan")
	e.wait(2)
	wantText(t, "again", e.load(false, free[0], charged), "duplicate, duplicate")
	e.wantUsed("2023-01", "calls=0 0, gib=5 6, gib-hours=24 0.24")
	e.wantBill("2023-02", "1.00", "1.00")
	e.void(store, "c")
	e.wantBalance("/account/cloud", "1.00")
	e.verify()
	e.at("2026-07-01T00:00:00Z")
	if got := e.load(true, charged); !strings.Contains(got, "a duplicate could not be detected") {
		t.Errorf("after its record was deleted, a copy is %s", got)
	}
}

// TestUpgradeFromFormat2 carries an unpaid bill, a credit, gauges and a scheduled payer over.
func TestUpgradeFromFormat2(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 2)
	e.account("/account/next", "100.00")
	e.pays(physics, "5.00", "/account/physics")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=200000 id=calls")
	e.at("2026-04-10T00:00:00Z")
	e.pays(physics, "50.00", "/account/next")
	e.wantSubmit("failed late, failed late, failed late, counted, counted, counted",
		"store 2026-03-01T10:00:00Z calls=-20000", "vm 2026-03-20T00:00:00Z gib=1 instance=late", "vm 2026-03-21T00:00:00Z gib=0 instance=late",
		"vm 2026-04-09T00:00:00Z gib=1 instance=label space=web", "vm 2026-04-09T10:00:00Z gib=0 instance=label", "vm 2026-04-09T00:00:00Z gib=1 instance=good space=web")
	fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true})
	e.settle()
	e.wantBalance("/account/cloud", "7.64")

	e.Upgrade()
	e.wantBill("2026-03", "10.00", "5.00")
	wantText(t, "running", e.running(), "good basic 1, label basic 1, late basic 1")
	if got := e.findings(); strings.Count(got, "is still running") != 2 || strings.Contains(got, "good") {
		t.Errorf("verify finds %q, want the two instances that were stopped", got)
	}
	for instance, at := range map[string]string{"late": "2026-04-01T00:00:00Z", "label": "2026-04-09T10:00:00Z"} {
		fsmtest.Must(e.Operator, billing.Stop, &pb.StopUsageRequest{Resource: vm, Instance: instance, AtUnixNanos: instant(at).UnixNano(), Reason: "verify"})
	}
	e.wantSubmit("counted", "vm 2026-04-09T20:00:00Z gib=0 instance=good")
	wantText(t, "running", e.running(), "")
	e.settle()
	e.wantBalance("/account/physics", "994.70")
	e.verify()

	e.at("2026-05-02T00:00:00Z") // the scheduled payer takes over the debt, less the credit of 1.00
	e.settle()
	e.wantBalance("/account/next", "96.00")
	e.void(store, "calls")
	e.wantBalance("/account/next", "100.00")
	e.wantBalance("/account/physics", "999.70")
	e.verify()
}

func TestFractionalFactors(t *testing.T) {
	t.Parallel()
	e := funded(t)
	terms := []*pb.UsageTerm{{Factor: 1, Measures: []string{"cores"}}, {DecimalFactor: "0.25", Measures: []string{"gib"}}, {DecimalFactor: "0", Measures: []string{"disk"}}}
	plan := &pb.UsagePlan{Resource: vm, Name: "weighted", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
		Name: "units", Function: "sum", Per: 2, Terms: terms, Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}},
	}}}
	e.put(plan)
	e.submit("vm 2026-03-01T10:00:00Z plan=weighted cores=4 gib=100 disk=7")
	e.wantUsed("2026-03", "units=14.5 14.5")
	shown, err := fsmtest.Ask(e.Operator, billing.Plans, &pb.PlansRequest{Resource: vm, Name: "weighted"})
	if err != nil || !proto.Equal(shown.Plans[0].Metrics[0], plan.Metrics[0]) {
		t.Errorf("the plan is shown as %v, %v, want %v", shown, err, plan)
	}
	for _, factor := range []string{"0.0000000001", "1e3", "9223372036854775807.5"} {
		terms[1].DecimalFactor = factor
		_, err := fsmtest.Do(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan})
		wantFault(t, err, fault.Invalid, factor)
	}
}

func TestLateRecordOfARemovedProject(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-05T00:00:01Z")
	fsmtest.Must(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
	e.project(physics)
	e.pays(physics, "", "/account/physics")
	old := "store 2026-03-04T10:00:00Z calls=20000 id=old"
	e.wantSubmit("failed old-project, counted", old, "store 2026-03-05T10:00:00Z calls=1000")
	e.settle()
	e.wantBalance("/account/cloud", "0.05")
	wantText(t, "imported on purpose", e.load(true, old), "counted")
}

func TestRenamedProviderResends(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 2) // whose records have no fingerprints
	first := "store 2026-03-01T10:00:00Z calls=1000 source= id=1"
	e.wantSubmit("counted", first)
	e.Upgrade()
	fsmtest.Must(e.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/workload/cloud", Name: "meter"}}}}})
	e.cloud = e.Principal("/workload/cloud", "/role/provider")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=5 source= id=2")
	e.cloud = e.Principal("/workload/meter")
	e.wantSubmit("duplicate, duplicate differs, counted", first, first+" gib=1", "store 2026-03-01T10:00:00Z calls=7 source= id=2")
}
