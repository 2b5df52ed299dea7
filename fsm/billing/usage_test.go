package billing_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/fsm/billing"
	"acquired/fsm/billing/internal/report"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	physics = "/project/physics"
	store   = "/resource/store"
	vm      = "/resource/vm"
	minute  = 60_000_000_000
	hour    = 60 * minute
)

// estate is a machine in spring 2026 with a project, whose account has 1000.00, and two resources.
type estate struct {
	*fsmtest.Machine
	t fsmtest.T
	// cloud provides both resources.
	cloud *fsmtest.Client
	sent  int
}

func newEstate(t fsmtest.T) *estate {
	t.Helper()
	return estateAt(t, system.Format)
}

func estateAt(t fsmtest.T, format uint32) *estate {
	t.Helper()
	e := &estate{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(e.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	e.at("2026-03-02T00:00:00Z")
	e.Principal("/user/ada")
	e.cloud = e.Principal("/workload/cloud", "/role/provider")
	e.Clause("/resource", command.View)
	e.Clause("/resource", command.Meter, "/role/provider")
	e.LocalClause("/project", command.View)
	e.project(physics)
	fsmtest.Must(e.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(e.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited})
	e.account("/account/cloud", "")
	e.account("/account/physics", "1000.00")
	for _, p := range []string{store, vm} {
		fsmtest.Must(e.Operator, claim.PutResource, &pb.PutResourceRequest{Path: p})
	}
	e.put(storePlan("0.05", "1.20"))
	e.put(vmPlan("0.010"))
	return e
}

func (e *estate) project(p string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/ada"})
}

func (e *estate) account(p, funds string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD"})
	if funds != "" {
		e.fund(p, funds)
	}
}

func (e *estate) fund(p, amount string) {
	e.t.Helper()
	e.sent++
	fsmtest.Must(e.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{
		Id: fmt.Sprint("fund", e.sent), Debit: "/account/bank", Credit: p, Amount: amount,
	}}})
}

func (e *estate) pays(p, most string, accounts ...string) {
	e.t.Helper()
	fsmtest.Must(e.Operator, project.SetPayer, &pb.SetPayerRequest{Project: p, Accounts: accounts, Resources: []string{"/resource"}, Most: most})
}

// funded is an estate in which the account of the project pays.
func funded(t fsmtest.T) *estate {
	t.Helper()
	e := newEstate(t)
	e.pays(physics, "1000", "/account/physics")
	return e
}

func storePlan(calls, gib string) *pb.UsagePlan {
	return &pb.UsagePlan{Resource: store, Name: "basic", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{
		{Name: "gib", Function: "max", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: gib}}},
		{Name: "calls", Function: "sum", Per: 1000, Unit: "thousand", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: calls}}},
	}}
}

func vmPlan(price string) *pb.UsagePlan {
	return &pb.UsagePlan{Resource: vm, Name: "basic", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
		Name: "gib-hours", Function: "gauge", Unit: "GiB-hour", Per: 3_600_000, Terms: []*pb.UsageTerm{{Measures: []string{"gib"}}},
		Prices: []*pb.UsagePrice{{Asset: "USD", Amount: price}},
	}}}
}

func (e *estate) put(p *pb.UsagePlan) {
	e.t.Helper()
	fsmtest.Must(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: p})
}

func instant(s string) time.Time {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		panic(err)
	}
	return t
}

// at lets log time go on: the next command has the time.
func (e *estate) at(s string) {
	e.t.Helper()
	e.Wait(instant(s).UnixNano() - e.Position().Time - 2*e.EntryNanos)
	fsmtest.Must(e.Cluster, system.Tick, &statev1.TickRequest{})
}

// wait lets log time go on, with an entry every hour.
func (e *estate) wait(hours int) {
	e.t.Helper()
	for range hours {
		e.Wait(hour)
		fsmtest.Must(e.Cluster, system.Tick, &statev1.TickRequest{})
	}
}

// record reads "store 2026-04-01T10:00:00Z gib=2 calls=100 id=a instance=b". Without an id it has
// a new one.
func (e *estate) record(text string) *pb.UsageRecord {
	words := strings.Fields(text)
	e.sent++
	r := &pb.UsageRecord{
		Source: "/workload/cloud", Id: fmt.Sprint("record-", e.sent), Project: physics, Resource: "/resource/" + words[0], Plan: "basic", Instance: "a",
		EndUnixNanos: instant(words[1]).UnixNano(),
	}
	for _, word := range words[2:] {
		name, value, _ := strings.Cut(word, "=")
		field, ok := map[string]*string{
			"id": &r.Id, "project": &r.Project, "instance": &r.Instance, "space": &r.Space, "plan": &r.Plan, "source": &r.Source,
		}[name]
		if ok {
			*field = value
			continue
		}
		r.Measures = append(r.Measures, &pb.UsageMeasure{Name: name, Quantity: value})
	}
	return r
}

// submit submits records and gives what became of them: "counted", "failed no-project".
func (e *estate) submit(texts ...string) string {
	e.t.Helper()
	req := &pb.SubmitUsageRequest{}
	for _, text := range texts {
		req.Records = append(req.Records, e.record(text))
	}
	return resultsOf(fsmtest.Must(e.cloud, billing.Submit, req).Results)
}

func resultsOf(results []*pb.UsageResult) string {
	var all []string
	for _, r := range results {
		text := strings.TrimSpace(r.State + " " + r.Reason)
		if r.State == "counted" { // without its warning
			text = r.State
		}
		if r.Differs {
			text += " differs"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (e *estate) wantSubmit(want string, texts ...string) {
	e.t.Helper()
	if got := e.submit(texts...); got != want {
		e.t.Fatalf("submit %q: %s, want %s", texts, got, want)
	}
}

// settle pays the bills of the project.
func (e *estate) settle() {
	e.t.Helper()
	fsmtest.Must(e.Operator, billing.Settle, &pb.SettleUsageRequest{Project: physics})
}

func (e *estate) report(c *fsmtest.Client, req *pb.UsageReportRequest) ([]*pb.UsageRow, error) {
	e.t.Helper()
	var rows []*pb.UsageRow
	for {
		res, err := fsmtest.Ask(c, billing.Report, req)
		if err != nil {
			return nil, err
		}
		if rows = append(rows, res.Rows...); res.Cursor == "" {
			return rows, nil
		}
		req.Cursor = res.Cursor
	}
}

// used gives what the project used in a month: "calls=2 0.1, gib=2 2.4".
func (e *estate) used(month string) string {
	e.t.Helper()
	rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: physics, By: []string{"metric"}, FromUnixNanos: instant(month + "-01T00:00:00Z").UnixNano()})
	if err != nil {
		e.t.Fatalf("report of %s: %v", month, err)
	}
	var all []string
	for _, r := range rows {
		text := r.Metric + "=" + r.Quantity + " " + r.Amount
		if r.Correction {
			text += " correction"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (e *estate) wantUsed(month, want string) {
	e.t.Helper()
	if got := e.used(month); got != want {
		e.t.Fatalf("in %s there was used %q, want %q", month, got, want)
	}
}

// wantBill compares what is owed for a month, and what was paid.
func (e *estate) wantBill(month, amount, paid string) {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: physics, MonthUnixNanos: instant(month + "-01T00:00:00Z").UnixNano()})
	if err != nil || len(res.Bills) != 1 {
		e.t.Fatalf("the bills of %s are %v, %v, want one", month, res, err)
	}
	if b := res.Bills[0]; b.Amount != amount || b.Paid != paid {
		e.t.Fatalf("the bill of %s is %s, %s paid; want %s, %s paid: %v", month, b.Amount, b.Paid, amount, paid, b)
	}
}

func (e *estate) wantBalance(account, want string) {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, ledger.Balance, &pb.BalanceRequest{Path: account})
	if err != nil || res.Balance != want {
		e.t.Fatalf("%s has %v, %v, want %s", account, res, err, want)
	}
}

func (e *estate) verify() {
	e.t.Helper()
	res, err := fsmtest.Ask(e.Operator, billing.Verify, &pb.VerifyUsageRequest{})
	if err != nil || len(res.Findings) > 0 {
		e.t.Fatalf("verify finds %v, %v", res.GetFindings(), err)
	}
}

func wantFault(t fsmtest.T, err error, kind fault.Kind, part string) {
	t.Helper()
	if fault.KindOf(err) != kind || !strings.Contains(fmt.Sprint(err), part) {
		t.Fatalf("%v (%s), want %s with %q", err, fault.KindOf(err), kind, part)
	}
}

// TestProvidersReportTheirOwn: case 1.
func TestProvidersReportTheirOwn(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.Clause(vm, command.Meter, "/role/usage/vm/write")
	e.Clause(store, command.Meter, "/role/usage/store/write")
	ofVM := e.Principal("/workload/vm", "/role/provider", "/role/usage/vm/write")
	mixed := &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.record("vm 2026-03-01T10:00:00Z gib=1"), e.record("store 2026-03-01T10:00:00Z calls=1000")}}
	_, err := fsmtest.Do(ofVM, billing.Submit, mixed)
	wantFault(t, err, fault.Denied, "Meter")
	e.wantUsed("2026-03", "")
	if got := resultsOf(fsmtest.Must(ofVM, billing.Submit, &pb.SubmitUsageRequest{Records: mixed.Records[:1]}).Results); got != "counted" {
		t.Errorf("its own: %s", got)
	}
}

// TestAScopeOfAbacusIsARole: case 2.
func TestAScopeOfAbacusIsARole(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.Clause(vm, command.Meter, "/role/usage/vm/write")
	fsmtest.Must(e.Operator, identity.RecordIssuer, &statev1.RecordIssuerRequest{Keys: []byte(`{"keys":[]}`), Issuer: &pb.Issuer{
		Issuer: "https://uaa", Audience: "acquired", Algorithm: "RS256", Subject: "/workload/{sub}",
		Scopes: []*pb.ScopeRoles{{Scope: "abacus.usage.vm.write", Roles: []string{"/role/usage/vm/write", "/role/provider"}}},
	}})
	caller := command.Caller{
		Principal: "/workload/cloud", Method: command.ByIssuer, Issued: e.Position().Time, Issuer: "https://uaa", Scopes: []string{"abacus.usage.vm.write"},
	}
	e.View(func(v *command.ReadView) {
		i, _ := identity.IssuerNamed(v, caller.Issuer)
		caller.IssuerIndex = i.Index
	})
	e.Clause(store, command.Meter, "/role/usage/store/write")
	for resource, want := range map[string]fault.Kind{"vm": "", "store": fault.Denied} {
		_, err := fsmtest.Do(e.As(caller), billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.record(resource + " 2026-03-01T10:00:00Z gib=1")}})
		if got := fault.KindOf(err); err != nil && got != want || err == nil && want != "" {
			t.Errorf("of %s: %v, want %q", resource, err, want)
		}
	}
}

// TestContainersOfAbacus: its example comes to 10 GB-hours.
func TestContainersOfAbacus(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.put(&pb.UsagePlan{Resource: vm, Name: "containers", WithoutPrice: "free", Revenue: []string{"/account/cloud"}, Metrics: []*pb.UsageMetric{{
		Name: "memory", Function: "gauge", Per: 1 << 30 * 3_600_000, Terms: []*pb.UsageTerm{{Measures: []string{"bytes", "instances"}}},
		Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.00014"}},
	}}})
	e.wantSubmit("counted, counted, counted",
		"vm 2026-03-01T08:00:00Z plan=containers bytes=1073741824 instances=1", "vm 2026-03-01T10:00:00Z plan=containers bytes=2147483648 instances=2",
		"vm 2026-03-01T12:00:00Z plan=containers bytes=2147483648 instances=0")
	e.wantUsed("2026-03", "memory=10 0.0014")
}

// TestCountedOnce: cases 3 to 7.
func TestCountedOnce(t *testing.T) {
	t.Parallel()
	e := funded(t)
	first := "store 2026-03-01T10:00:00Z calls=1000 id=one"
	e.wantSubmit("counted", first)
	e.settle()
	before := e.Hash()
	e.wantSubmit("duplicate", first)
	e.wantSubmit("duplicate differs", "store 2026-03-01T10:00:00Z calls=2000 id=one")
	if e.Hash() != before {
		t.Error("a duplicate changes the state")
	}
	other := e.Principal("/workload/other", "/role/provider")
	again := fsmtest.Command(other, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{e.record("store 2026-03-01T10:00:00Z calls=1000 id=two")}})
	for range 2 { // as after a leader that was killed before it answered
		if res, err := fsmtest.Answer(t, billing.Submit, e.Apply(again)[0]); err != nil || resultsOf(res.Results) != "counted" {
			t.Errorf("sent again: %v, %v", res, err)
		}
	}
	e.wantSubmit("duplicate", "store 2026-03-01T10:00:00Z calls=1000 id=two")
	e.wantSubmit("counted, refused measure calls is listed twice, counted",
		"store 2026-03-01T10:00:00Z calls=1000", "store 2026-03-01T10:00:00Z calls=1 calls=2", "store 2026-03-01T10:00:00Z calls=1000")
	e.wantUsed("2026-03", "calls=4 0.2, gib=0 0")
	e.verify()
}

// TestFailedRecordsAreTriedAgain: cases 8 to 11.
func TestFailedRecordsAreTriedAgain(t *testing.T) {
	t.Parallel()
	e := funded(t)
	lab := "store 2026-03-01T10:00:00Z calls=1000 project=/project/physics/lab id="
	e.wantSubmit("failed no-project, failed no-project", lab+"a", lab+"b")
	list, err := fsmtest.Ask(e.Operator, report.Failed, &pb.FailedUsageRequest{Resource: store})
	if err != nil || len(list.Failed) != 2 || list.Failed[1].Record.Id != "b" || list.Failed[0].Reason != "no-project" {
		t.Fatalf("failed are %v, %v", list, err)
	}
	e.project("/project/physics/lab")
	_, err = fsmtest.Do(e.cloud, billing.Retry, &pb.RetryUsageRequest{Resource: store})
	wantFault(t, err, fault.Denied, "Admin")
	e.put(storePlan("0.10", "1.20")) // from tomorrow on: the records keep their price
	e.at("2026-03-03T12:00:00Z")
	e.wantSubmit("counted", lab+"b")
	for _, want := range []string{"duplicate", "duplicate"} {
		res := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, Source: "/workload/cloud", Ids: []string{"b"}})
		if res.Results[0].State != want {
			t.Errorf("retry: %v, want %s", res.Results, want)
		}
	}
	if res := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store}); len(res.Results) != 1 || res.Results[0].State != "counted" {
		t.Errorf("retry of all: %v, want a counted", res)
	}
	if res := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store}); len(res.Results) != 0 {
		t.Errorf("retry again: %v, want none", res)
	}
	e.wantUsed("2026-03", "calls=2 0.1, gib=0 0")

	e.wantSubmit("failed no-plan", "store 2026-03-01T10:00:00Z calls=1 plan=none id=c")
	fsmtest.Must(e.Operator, billing.Discard, &pb.DiscardUsageRequest{Resource: store, Source: "/workload/cloud", Ids: []string{"c"}, Reason: "a test"})
	_, err = fsmtest.Do(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, Source: "/workload/cloud", Ids: []string{"c"}})
	wantFault(t, err, fault.NotFound, `failed record "c" not found`)
	e.verify()
}

// TestRecordsThatAreNot: cases 12 to 14.
func TestRecordsThatAreNot(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-03-10T14:00:00Z")
	for _, test := range []struct{ text, want string }{
		{"store 2026-03-01T10:00:00Z", "refused a record must have 1 to 32 measures, but has 0"},
		{"store 2026-03-10T23:59:59.999999999Z calls=0 id=exact", "counted"}, // not rounded into tomorrow
		{"store 2026-03-10T23:59:59.999Z calls=0 id=exact", "duplicate"},
		{"store 2026-03-01T10:00:00Z calls=1,5", `refused measure calls has the invalid quantity "1,5": it must be a decimal number of at most 50 characters`},
		{"store 2026-03-01T10:00:00Z calls=1.5", "failed digits"},
		{"store 2026-03-01T10:00:00Z calls=0.0 gib=-0", "counted"}, // as programs write whole numbers
		{"store 2026-03-01T10:00:00Z calls=1" + strings.Repeat("0", 30), "failed too-large"},
		{"store 2026-03-10T23:59:59.999Z calls=1000 unknown=7", "counted"},
		{"store 2026-03-11T00:00:00Z calls=1000", "failed future"},
	} {
		e.wantSubmit(test.want, test.text)
	}
	backward := e.record("store 2026-03-01T10:00:00Z calls=1")
	backward.StartUnixNanos = backward.EndUnixNanos + 1_000_000
	if got := resultsOf(fsmtest.Must(e.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{backward}}).Results); got != "refused the record's end must not be before its start" {
		t.Errorf("an end before the start: %s", got)
	}
	e.wantUsed("2026-03", "calls=1 0.05, gib=0 0")
}

// TestAMonthCloses: cases 15, 16 and 49.
func TestAMonthCloses(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.keepRecords(100)
	e.at("2026-04-03T00:00:00Z")
	e.wantSubmit("counted", "store 2026-03-31T10:00:00Z calls=1000 gib=1 id=a")
	late := "store 2026-03-31T10:00:00Z calls=2000 gib=3 id=b"
	e.wantSubmit("failed late", late)
	e.settle()
	e.at("2026-04-05T00:00:00Z")
	if res := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store}); res.Results[0].Reason != "late" {
		t.Errorf("retry: %v, want late", res)
	}
	if res := fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true}); res.Results[0].State != "counted" {
		t.Errorf("retry into the open month: %v", res)
	}
	e.wantSubmit("duplicate", late)
	e.settle()
	e.wantUsed("2026-03", "calls=3 0.15, gib=3 3.6")
	e.wantLines("2026-04", "calls 2 at 0.05: 0.10 for 2026-03, gib 2 at 1.2: 2.40 for 2026-03")
	e.wantBill("2026-03", "1.25", "1.25")
	e.wantBill("2026-04", "2.50", "2.50")
	e.verify()

	e.wantSubmit("failed late", "store 2026-03-31T10:00:00Z calls=1 id=c")
	e.at("2026-07-12T00:00:00Z") // 100 days after March closed
	e.wait(1)
	if res, err := fsmtest.Ask(e.Operator, billing.Records, &pb.UsageRecordsRequest{Resource: store, Source: "/workload/cloud", Id: "a"}); fault.KindOf(err) != fault.NotFound {
		t.Errorf("the record is %v, %v, want not found", res, err)
	}
	e.wantUsed("2026-03", "calls=3 0.15, gib=3 3.6")
	e.wantSubmit("failed late", "store 2026-03-31T10:00:00Z calls=1000 gib=1 id=a")
	for _, r := range fsmtest.Must(e.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: store, IntoOpen: true}).Results {
		if r.Reason != "late" {
			t.Errorf("retry of a deleted month: %v, want late", r)
		}
	}
	e.verify()
}

// permutations gives all orders of the texts.
func permutations(all []string) (orders [][]string) {
	if len(all) < 2 {
		return [][]string{all}
	}
	for i := range all {
		rest := slices.Delete(slices.Clone(all), i, i+1)
		for _, order := range permutations(rest) {
			orders = append(orders, append([]string{all[i]}, order...))
		}
	}
	return orders
}

// TestAGaugeInAnyOrder: case 18.
func TestAGaugeInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, order := range permutations([]string{"vm 2026-03-01T08:00:00Z gib=1", "vm 2026-03-01T10:00:00Z gib=2", "vm 2026-03-01T12:00:00Z gib=0"}) {
		e := funded(t)
		for _, text := range order {
			e.wantSubmit("counted", text)
		}
		e.settle()
		e.wantUsed("2026-03", "gib-hours=6 0.06")
		e.wantBill("2026-03", "0.06", "0.06")
		e.verify()
	}
}

// TestAGaugeRunsOn: cases 19 and 20.
func TestAGaugeRunsOn(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted", "vm 2026-03-01T00:00:00Z gib=1")
	for _, month := range []string{"2026-04", "2026-05", "2026-06", "2027-02", "2027-03", "2028-02", "2028-03"} {
		e.at(month + "-01T00:00:01Z")
	}
	for month, want := range map[string]string{
		"2026-03": "gib-hours=744 7.44", "2026-04": "gib-hours=720 7.2", "2027-02": "gib-hours=672 6.72", "2028-02": "gib-hours=696 6.96",
	} {
		e.wantUsed(month, want)
	}
	e.verify()
}

// TestAGaugeIsPaidAsItRuns: the bill of a month is the same whenever it is settled.
func TestAGaugeIsPaidAsItRuns(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted", "vm 2026-03-01T00:00:00Z gib=1")
	e.wait(31*24 + 48)
	e.wantBill("2026-03", "7.44", "7.44")
	e.at("2026-04-10T12:00:00Z")
	e.settle()
	e.wantBill("2026-04", "2.28", "2.28")
	e.wantBalance("/account/cloud", "9.72")
}

// TestAMonthEndsWhileCallersGoOn: case 48, with more bills than an entry settles. How long that
// takes with a million machines, BenchmarkAMonthEnds says.
func TestAMonthEndsWhileCallersGoOn(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	e := funded(t)
	var running []string
	for n := range 300 {
		of := fmt.Sprint(physics, "/", n)
		manager := fmt.Sprint("/user/m", n/100) // who has 256 roles at most, two for each
		if n%100 == 0 {
			e.Principal(path.Path(manager))
		}
		fsmtest.Must(e.Operator, project.Create, &pb.CreateProjectRequest{Path: of, Manager: manager})
		running = append(running, "vm 2026-03-01T00:00:00Z gib=1 project="+of)
	}
	e.submit(running...)
	e.at("2026-04-01T00:00:01Z")
	e.wantUsed("2026-03", "gib-hours=223200 2232")
	for range 8 {
		e.wantSubmit("counted", "store 2026-04-01T00:00:00Z calls=1")
		e.Wait(hour / 4)
	}
	e.wantUsed("2026-03", "gib-hours=223200 2232")
	res, err := fsmtest.Ask(e.Operator, billing.Bills, &pb.UsageBillsRequest{Project: physics, MonthUnixNanos: instant("2026-03-01T00:00:00Z").UnixNano(), Limit: 1000})
	if err != nil || len(res.Bills) != 300 {
		t.Fatalf("there are %d bills, %v, want 300", len(res.GetBills()), err)
	}
	for _, b := range res.Bills {
		if b.Amount != "7.44" {
			t.Errorf("%v: want 7.44", b)
		}
	}
}

// TestLateNewsOfAStop: cases 21 and 22.
func TestLateNewsOfAStop(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ at, march, april string }{
		{"2026-04-01T12:00:00Z", "0.30", "0.00"},
		{"2026-04-07T12:00:00Z", "0.36", "-0.06"},
	} {
		e := funded(t)
		e.at("2026-03-31T00:00:00Z")
		e.wantSubmit("counted", "vm 2026-03-30T12:00:00Z gib=1")
		e.wait(24)
		e.at(test.at)
		e.settle()
		e.wait(2)
		e.settle()
		e.wantSubmit("counted", "vm 2026-03-31T18:00:00Z gib=0")
		e.wantUsed("2026-03", "gib-hours=30 0.3")
		e.wantUsed("2026-04", "")
		e.wait(2)
		e.wantBill("2026-03", test.march, test.march)
		e.wantBill("2026-04", test.april, test.april)
		e.wantBalance("/account/cloud", "0.30")
		e.verify()
	}
}

// TestFunctions: cases 26 and 27.
func TestFunctions(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.wantSubmit("counted, counted, counted",
		"store 2026-03-01T10:00:00Z gib=2", "store 2026-03-01T11:00:00Z gib=1", "store 2026-03-01T10:00:00Z gib=3 instance=b")
	e.wantUsed("2026-03", "calls=0 0, gib=5 6")
	e.wantSubmit("counted, counted", "store 2026-03-01T10:00:00Z calls=3000", "store 2026-03-01T11:00:00Z calls=-1000 gib=-2")
	e.wantUsed("2026-03", "calls=2 0.1, gib=5 6")
	e.settle()
	e.wantBill("2026-03", "6.10", "6.10")
	e.verify()
}

// TestSmallAmountsAddUp: case 28.
func TestSmallAmountsAddUp(t *testing.T) {
	t.Parallel()
	e := funded(t)
	for i := range 100 {
		e.submit(slices.Repeat([]string{"store 2026-03-01T10:00:00Z calls=1"}, 10)...)
		if i+1 == 20 {
			e.settle()
			e.wantBill("2026-03", "0.01", "0.01")
		}
	}
	e.settle()
	e.wantBill("2026-03", "0.05", "0.05")
	e.wantBalance("/account/cloud", "0.05")
}

// TestPricesChangeTheFuture: cases 29 to 33.
func TestPricesChangeTheFuture(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.at("2026-06-01T00:00:00Z")
	next := func(p *pb.UsagePlan, from string) error {
		p.FromUnixNanos = instant(from + "T00:00:00Z").UnixNano()
		_, err := fsmtest.Do(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: p})
		return err
	}
	e.wantSubmit("counted", "vm 2026-05-31T12:00:00Z gib=1")
	for _, err := range []error{next(storePlan("0.08", "1.20"), "2026-06-15"), next(vmPlan("0.020"), "2026-06-16")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	wantFault(t, next(storePlan("0.09", "1.20"), "2026-05-31"), fault.Conflict, "prices cannot apply to usage that was already counted")
	e.at("2026-06-14T12:00:00Z")
	e.wantSubmit("counted", "store 2026-06-14T10:00:00Z calls=10000 gib=2")
	e.at("2026-06-16T12:00:00Z")
	e.wantSubmit("counted", "store 2026-06-15T10:00:00Z calls=10000")
	e.wantSubmit("counted", "store 2026-06-14T10:00:00Z calls=1000")
	e.at("2026-06-20T12:00:00Z")
	e.wantSubmit("counted", "store 2026-06-20T10:00:00Z gib=3")
	wantFault(t, next(storePlan("0.08", "2"), "2026-07-15"), fault.Conflict, "it can only change at the start of a month")
	if err := next(storePlan("0.08", "2"), "2026-08-01"); err != nil {
		t.Errorf("from the first of a month: %v", err)
	}
	e.at("2026-07-01T00:00:01Z")
	e.wantUsed("2026-06", "calls=21 1.35, gib=3 3.6, gib-hours=720 10.8")
	e.verify()
}

// TestWithoutAPrice: case 34.
func TestWithoutAPrice(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	fsmtest.Must(e.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/euros", Asset: "EUR"})
	e.pays(physics, "1000", "/account/euros")
	strict := storePlan("0.05", "1.20")
	strict.Name, strict.WithoutPrice = "strict", "fail"
	e.put(strict)
	e.wantSubmit("counted, failed no-price", "store 2026-03-01T10:00:00Z calls=1000", "store 2026-03-01T10:00:00Z calls=1000 plan=strict")
	e.settle()
	e.wantBill("2026-03", "0.00", "0.00")
}

// TestWhatIsDueIsPaidLater: case 35.
func TestWhatIsDueIsPaidLater(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/poor", "1.00")
	e.pays(physics, "1000", "/account/poor")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=30000")
	e.wait(2)
	e.wantBill("2026-03", "1.50", "1.00")
	e.fund("/account/poor", "5.00")
	e.wait(2)
	e.wantBill("2026-03", "1.50", "1.50")
	e.wantBalance("/account/poor", "4.50")
}

// TestOnlyIfFunded: case 36.
func TestOnlyIfFunded(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	submit := func(calls int) error {
		_, err := fsmtest.Do(e.cloud, billing.Submit, &pb.SubmitUsageRequest{
			Records: []*pb.UsageRecord{e.record(fmt.Sprint("store 2026-03-01T10:00:00Z calls=", calls))}, OnlyIfFunded: true,
		})
		return err
	}
	wantFault(t, submit(1000), fault.Insufficient, "request an allocation, or set a payer")
	e.account("/account/poor", "1.00")
	e.pays(physics, "1000", "/account/poor")
	before := e.Hash()
	wantFault(t, submit(30000), fault.Insufficient, "insufficient funds")
	if e.Hash() != before {
		t.Error("what is refused changes the state")
	}
	if err := submit(20000); err != nil {
		t.Error(err)
	}
	e.wantBalance("/account/poor", "0.00")
}

// TestPayersOfMonths: before format 3, a month has one payer.
func TestPayersOfMonths(t *testing.T) {
	t.Parallel()
	e := estateAt(t, 2)
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=100000")
	e.wait(2)
	e.wantBill("2026-03", "5.00", "0.00")
	e.account("/account/a", "100.00")
	e.account("/account/b", "100.00")
	e.pays(physics, "10.00", "/account/a")
	e.wait(25)
	e.wantBill("2026-03", "5.00", "5.00") // the first payer counts for the whole month
	e.pays(physics, "10.00", "/account/b")
	e.at("2026-04-01T10:00:00Z")
	e.wantSubmit("counted, counted", "store 2026-03-30T10:00:00Z calls=140000", "store 2026-04-01T09:00:00Z calls=20000")
	e.wait(2)
	e.wantBill("2026-03", "12.00", "10.00")
	e.wantBill("2026-04", "1.00", "1.00")
	e.wantBalance("/account/a", "90.00")
	e.wantBalance("/account/b", "99.00")
}

// TestCorrectionsGiveBack: what was paid too much goes back to who paid.
func TestCorrectionsGiveBack(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/grant", "1.00")
	e.pays(physics, "100", "/account/grant", "/account/physics")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=60000")
	e.settle()
	e.wantBalance("/account/physics", "998.00")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=-50000")
	e.settle()
	e.wantBalance("/account/physics", "1000.00")
	e.wantBalance("/account/grant", "0.50")
	e.wantSubmit("counted", "store 2026-03-01T10:00:00Z calls=-50000")
	e.settle()
	e.wantBalance("/account/cloud", "0.00")
}

// TestWhoSeesUsage: cases 40 and 43.
func TestWhoSeesUsage(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.Clause(vm, command.Read, "/role/vm-reader")
	reader := e.Principal("/user/reader", "/role/vm-reader")
	e.wantSubmit("counted, counted", "store 2026-03-01T10:00:00Z calls=1000", "vm 2026-03-01T10:00:00Z gib=1")
	rows, err := e.report(reader, &pb.UsageReportRequest{Project: physics, By: []string{"resource"}})
	if err != nil || len(rows) != 1 || rows[0].Resource != vm {
		t.Errorf("who may Read vm sees %v, %v", rows, err)
	}
	_, err = e.report(reader, &pb.UsageReportRequest{})
	wantFault(t, err, fault.Denied, "Read")
	e.project("/project/idle")
	if rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: "/project/idle"}); err != nil || len(rows) != 0 {
		t.Errorf("a project without usage has %v, %v", rows, err)
	}
	for _, c := range []*fsmtest.Client{e.Operator, reader} {
		_, err = e.report(c, &pb.UsageReportRequest{Project: "/project/unknown"})
		wantFault(t, err, fault.NotFound, "nothing at")
	}
	_, err = e.report(reader, &pb.UsageReportRequest{Project: "/project/idle"})
	wantFault(t, err, fault.NotFound, "nothing at")
}

// TestNobodyElseWritesTheNamesOfPayments: case 50.
func TestNobodyElseWritesTheNamesOfPayments(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	_, err := fsmtest.Do(e.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{
		Id: "usage#1", Debit: "/account/bank", Credit: "/account/cloud", Amount: "1",
	}}})
	wantFault(t, err, fault.Invalid, "invalid id")
}

// TestPlans: what a plan cannot be, and the versions of one that is there.
func TestPlans(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	for _, test := range []struct {
		want   string
		change func(*pb.UsagePlan)
	}{
		{`without_price "" is not valid: it must be "free" or "fail"`, func(p *pb.UsagePlan) { p.WithoutPrice = "" }},
		{"a plan must have 1 to 32 metrics, but has 0", func(p *pb.UsagePlan) { p.Metrics = nil }},
		{"metric gib is listed twice", func(p *pb.UsagePlan) { p.Metrics[1].Name = "gib" }},
		{`function "last" is not valid: it must be sum, max, gauge or interval`, func(p *pb.UsagePlan) { p.Metrics[0].Function = "last" }},
		{"at most 12 are allowed", func(p *pb.UsagePlan) { p.Metrics[0].Prices[0].Amount = "0.0000000000001" }},
		{`a price in "EUR", but the plan has no revenue account in that asset`, func(p *pb.UsagePlan) { p.Metrics[0].Prices[0].Asset = "EUR" }},
		{"is not a valid resource: the path must be below /resource", func(p *pb.UsagePlan) { p.Resource = "/account/store" }},
	} {
		p := storePlan("1", "1")
		test.change(p)
		_, err := fsmtest.Do(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: p})
		wantFault(t, err, fault.Invalid, test.want)
	}
	if res := fsmtest.Must(e.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: storePlan("0.05", "1.20")}); res.Version != 1 {
		t.Errorf("the same plan again is version %d, want 1", res.Version)
	}
	e.put(storePlan("0.06", "1.20"))
	list, err := fsmtest.Ask(e.Operator, billing.Plans, &pb.PlansRequest{Resource: store, Limit: 1})
	if err != nil || len(list.Plans) != 1 || list.Cursor == "" {
		t.Fatalf("the plans are %v, %v", list, err)
	}
	list, err = fsmtest.Ask(e.Operator, billing.Plans, &pb.PlansRequest{Resource: store, Cursor: list.Cursor})
	if err != nil || len(list.Plans) != 1 || list.Plans[0].Version != 2 || list.Plans[0].Metrics[1].Prices[0].Amount != "0.06" {
		t.Fatalf("the second version is %v, %v", list, err)
	}
	var at path.Path = store
	e.View(func(v *command.ReadView) {
		for day, want := range map[string]uint32{"2026-03-02": 1, "2026-03-03": 2} {
			if p, err := billing.FindPlan(v, at, "basic", instant(day+"T00:00:00Z").UnixNano()); err != nil || p.ID.Version != want {
				t.Errorf("on %s the plan is %v, %v, want version %d", day, p, err, want)
			}
		}
	})
}

// TestAProjectPaysBeforeItEnds: a project stays until its bills are paid and its machines have
// stopped, and nothing is charged to the next project of that name.
func TestAProjectPaysBeforeItEnds(t *testing.T) {
	t.Parallel()
	e := newEstate(t)
	e.account("/account/poor", "0.10")
	e.pays(physics, "1000", "/account/poor")
	e.wantSubmit("counted", "vm 2026-03-01T00:00:00Z gib=1")
	remove := func() error {
		_, err := fsmtest.Do(e.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics})
		return err
	}
	wantFault(t, remove(), fault.Conflict, "not paid in full")
	e.fund("/account/poor", "10")
	wantFault(t, remove(), fault.Conflict, "is still using /resource/vm")
	e.wantSubmit("counted", "vm 2026-03-02T00:00:00Z gib=0")
	if err := remove(); err != nil {
		t.Fatal(err)
	}
	e.wantBalance("/account/cloud", "0.24")
	e.project(physics)
	e.pays(physics, "1000", "/account/poor")
	e.wait(30)
	e.wantBalance("/account/cloud", "0.24")
	e.wantUsed("2026-03", "")
}

// TestDays: case 19. A max is on the day on which it grew, so that days sum to the month.
func TestDays(t *testing.T) {
	t.Parallel()
	e := funded(t)
	e.keepRecords(100)
	e.wantSubmit("counted", "vm 2026-03-01T00:00:00Z gib=1")
	e.at("2026-03-31T23:00:00Z")
	e.wantSubmit("counted, counted, counted, counted", "store 2026-03-20T10:00:00Z gib=2 calls=1000", "store 2026-03-20T11:00:00Z gib=1 calls=1000",
		"store 2026-03-21T10:00:00Z gib=2 calls=1000", "store 2026-03-22T10:00:00Z gib=5")
	e.at("2026-04-01T00:00:01Z")
	rows, err := e.report(e.Operator, &pb.UsageReportRequest{Project: physics, By: []string{"day", "metric"}, FromUnixNanos: instant("2026-03-01T00:00:00Z").UnixNano()})
	if err != nil {
		t.Fatal(err)
	}
	var some []string
	gauges := 0
	for _, r := range rows {
		switch {
		case r.Metric != "gib-hours":
			some = append(some, r.Day[8:]+" "+r.Metric+"="+r.Quantity)
		case r.Quantity != "24":
			t.Errorf("on %s the machine ran for %s hours, want 24", r.Day, r.Quantity)
		default:
			gauges++
		}
	}
	if got, want := strings.Join(some, ", "), "20 calls=2, 20 gib=2, 21 calls=1, 22 calls=0, 22 gib=3"; got != want || gauges != 31 {
		t.Errorf("the days have %q and %d days of 24 hours, want %q and 31", got, gauges, want)
	}
	e.at("2026-07-20T00:00:00Z")
	_, err = e.report(e.Operator, &pb.UsageReportRequest{Project: physics, By: []string{"day"}, FromUnixNanos: instant("2026-03-01T00:00:00Z").UnixNano()})
	wantFault(t, err, fault.Invalid, "cannot report 2026-03 by day")
}
