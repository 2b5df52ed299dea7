package configapi_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/sample"
	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/api/configapi"
)

var seeds = flag.Int("seeds", 8, "how many random centres to test")

// checkRoundTrip applies an export to an empty cluster, which must then export the same file.
func checkRoundTrip(t *testing.T, file string) {
	t.Helper()
	copied := newCentre(t)
	copied.mustApply(file, true)
	if diff := cmp.Diff(file, copied.export()); diff != "" {
		t.Errorf("the export of the copy (-original +copy):\n%s", diff)
	}
	copied.wantChanges(file, false)
}

// bareMachine is a state machine whose log is not replayed, for large states.
type bareMachine struct {
	*fsm.Machine
	t testing.TB
}

var operator = command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate}

func newBareMachine(t testing.TB, at time.Time) bareMachine {
	m := bareMachine{fsm.New(kv.NewMemory()), t}
	m.run(at, command.Caller{Principal: command.System}, system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: system.Format})
	return m
}

func (m bareMachine) apply(at time.Time, commands ...*statev1.Command) []fsm.Result {
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: at.UnixNano(), Commands: commands})
	if err != nil {
		m.t.Fatal(err)
	}
	return m.Apply(m.Index()+1, 1, data)
}

func (m bareMachine) run(at time.Time, caller command.Caller, name string, req proto.Message) {
	body, err := proto.Marshal(req)
	if err == nil {
		err = m.apply(at, &statev1.Command{Name: name, Caller: fsm.EncodeCaller(&caller), Body: body})[0].Err
	}
	if err != nil {
		m.t.Fatalf("%s: %v", name, err)
	}
}

func (m bareMachine) export(caller command.Caller, under ...string) string {
	v := m.View(caller)
	defer v.Close()
	exported, err := fsm.Ask(v, configapi.Export, &pb.ExportConfigRequest{Under: under})
	if err != nil {
		m.t.Fatal(err)
	}
	return exported.File
}

func (m bareMachine) checkMatches(caller command.Caller, file string) {
	v := m.View(caller)
	defer v.Close()
	plan, err := fsm.Ask(v, configapi.Plan, &pb.PlanConfigRequest{File: file, Prune: true})
	if err != nil || plan.DifferenceCount > 0 {
		m.t.Fatalf("the cluster differs from its own export: %v, %v", plan.GetDifferences(), err)
	}
}

func TestTheSampleCentreSurvivesARoundTrip(t *testing.T) {
	if testing.Short() {
		t.Skip("generates a year of the sample centre")
	}
	t.Parallel()
	now := time.Date(2023, 11, 14, 22, 0, 0, 0, time.UTC) // just before the log of the copy begins
	m := newBareMachine(t, now.AddDate(-2, 0, 0))
	err := sample.WriteHistory(func(at time.Time, commands ...*statev1.Command) ([]fsm.Result, error) {
		m.run(at, command.Caller{Principal: command.System}, system.Tick.Name, &statev1.TickRequest{})
		return m.apply(at, commands...), nil
	}, now)
	if err != nil {
		t.Fatal(err)
	}
	file := m.export(operator)
	m.checkMatches(operator, file)
	checkRoundTrip(t, file)
}

func TestRandomCentresSurviveARoundTrip(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			original := randomCentre(t, seed)
			original.stopSome()
			file := original.export()
			original.wantChanges(file, true)
			checkRoundTrip(t, file)
		})
	}
}

func TestApplyUndoesRandomDrift(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := randomCentre(t, seed)
			file := g.export("/project")
			for _, p := range g.projects {
				g.editProject(p)
			}
			g.mustApply(file, true)
			g.wantChanges(file, true)
		})
	}
}

// generator sends random requests to a centre. The centre refuses some, which does no harm.
type generator struct {
	*rand.Rand
	*centre
	users, accounts, projects []string
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// randomCentre is built with the ordinary calls, so that it does not depend on what a file can say.
func randomCentre(t *testing.T, seed uint64) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), centre: newCentre(t)}
	for i := range 6 {
		g.users = append(g.users, fmt.Sprintf("%s/u%d", pick(g, "/user", "/user/uni", "/workload"), i))
		g.Principal(path.Path(g.users[i]), pick[path.Path](g, "/role/a", "/role/team/b"))
	}
	fsmtest.Must(g.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 3})
	fsmtest.Must(g.Operator, project.PutField, &pb.PutFieldRequest{Name: "tier", Label: g.text(), Choices: []string{"1", "no"}})
	for i := range 4 {
		g.addAccount(i)
	}
	g.addResources()
	for i := range 5 {
		g.addProject(i)
	}
	for range 20 {
		at := pick(g, pick(g, g.accounts...), pick(g, g.projects...), "/resource/cores", "/queue/q", "/")
		operations := []string{pick(g, "Read", "Write", "Spend", "Submit")}
		to := pick(g, pick(g, g.users...), pick(g, g.projects...), "/role/a", "everyone")
		_, _ = fsmtest.Do(g.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: at, Operations: operations, To: []string{to}, EndUnixNanos: g.future()})
		_, _ = fsmtest.Do(g.Operator, acl.Deny, &pb.DenyPermissionRequest{Path: at, Operations: []string{"Write"}, To: []string{to}})
	}
	return g
}

// stopSome archives projects and freezes an account.
func (g *generator) stopSome() {
	for range 2 {
		_, _ = fsmtest.Do(g.Operator, project.Change, &pb.ChangeProjectRequest{Path: pick(g, g.projects...), Archived: new(true)})
	}
	fsmtest.Must(g.Operator, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: pick(g, g.accounts...), Frozen: new(true)})
}

func (g *generator) text() string {
	return pick(g, "plain", "no", "null", "1.0", "a, b: {c} #d", "größer ≥ 3", "it's \"x\"", "2027-01-01", "- x", "*y")
}

func (g *generator) amount() string {
	return pick(g, "0", "1", "1.250", "1000", "0.005", "123456789012345678.5")
}

// future returns 0, or the start of a later month.
func (g *generator) future() int64 {
	return pick(g, 0, time.Date(2024, time.Month(1+g.IntN(6)), 1, 0, 0, 0, 0, time.UTC).UnixNano())
}

func (g *generator) addAccount(i int) {
	req := &pb.OpenAccountRequest{
		Path: fmt.Sprintf("%s/a%d", pick(g, append([]string{"/account", "/account/unit"}, g.accounts...)...), i), Asset: "USD",
		Overdraft: pick(g, "", "unlimited", g.amount()), Ceiling: pick(g, "", g.amount()), DailyLimit: pick(g, "", g.amount()),
		Owner: pick(g, "", pick(g, g.users...)), Metadata: pick(g, nil, []*pb.Metadatum{{Key: pick(g, "note", "7"), Value: g.text()}}),
	}
	fsmtest.Must(g.Operator, ledger.OpenAccount, req)
	g.accounts = append(g.accounts, req.Path)
}

func (g *generator) addResources() {
	for _, req := range []*pb.PutResourceRequest{
		{Path: "/resource/cores", Unit: new("cores")},
		{Path: "/resource/disk/fast", SelfService: new(pick(g, true, false))},
		{Path: "/resource/disk", Unit: new(pick(g, "bytes", "MiB"))},
		{Path: "/resource/big", Parts: []*pb.ClaimItem{{Resource: "/resource/disk", Amount: 9}, {Resource: "/resource/cores", Amount: 4}}},
		{Path: "/resource/pool", Ranges: pick(g, []string{"5000-5009", "80"}, []string{"192.0.2.0/28"}, []string{"2001:db8::1"}), RestSeconds: new(g.Uint64N(2))},
	} {
		fsmtest.Must(g.Operator, claim.PutResource, req)
	}
	g.putPlan("/resource/cores", 0, &pb.UsageMetric{Name: "core", Unit: "core-hour", Function: "sum", Per: 3_600_000})
	gauge := &pb.UsageMetric{Name: "bytes", Unit: pick(g, "TiB-month", "TiB-year"), Function: "gauge", Per: 2_592_000_000, PerMultiplier: 1 << 40, Calendar: pick(g, true, false)}
	for _, from := range []int64{0, g.future()} {
		g.putPlan("/resource/disk", from, g.withTiers(proto.CloneOf(gauge)), g.withTiers(g.metric("calls")), g.metric(pick(g, "extra", "fee")))
	}
	fsmtest.Must(g.Operator, job.CreateQueue, &pb.CreateQueueRequest{
		Path: "/queue/q", Resource: "/resource/cores", Plan: "basic", MaxTimeSeconds: g.Uint64N(3) * 60, FreeFailures: pick(g, true, false),
		Brokered: pick(g, nil, new(true), new(false)), CountCores: pick(g, "", "/resource/cores"),
	})
	fsmtest.Must(g.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/free/scan", Audit: pick(g, true, false)})
	fsmtest.Must(g.Operator, job.ChangeQueue, &pb.ChangeQueueRequest{Path: "/queue/q", Paused: new(pick(g, true, false))})
}

func (g *generator) metric(name string) *pb.UsageMetric {
	m := &pb.UsageMetric{Name: name, Unit: pick(g, "", "1000 calls", "100 calls", "call"), Function: "sum", Per: pick[uint64](g, 1, 1000)}
	m.Terms = pick(g, nil, []*pb.UsageTerm{{}}, []*pb.UsageTerm{{DecimalFactor: "0.25", Measures: []string{"a", "a"}}, {Factor: -2, Measures: []string{"b"}}})
	if m.Terms == nil && g.IntN(2) == 0 {
		m.RoundUp = []*pb.UsageStep{{Measure: name, Step: "1"}}
	}
	return m
}

func (g *generator) withTiers(m *pb.UsageMetric) *pb.UsageMetric {
	m.Tiers = pick(g, nil,
		[]*pb.UsageTier{{UpTo: "5", Price: "0"}, {Above: "1000.5", Price: "0.001"}},
		[]*pb.UsageTier{{UpTo: "512", Unit: "GiB", Per: "1024", Price: "0.002"}})
	m.Subprojects = m.Tiers != nil && g.IntN(2) == 0
	return m
}

func (g *generator) putPlan(resource string, from int64, metrics ...*pb.UsageMetric) {
	for _, m := range metrics {
		m.Prices = []*pb.UsagePrice{{Asset: "USD", Amount: pick(g, "1.250", "0.005", "7")}}
		m.ClassPrices = pick(g, nil, []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: "9"}})
	}
	plan := &pb.UsagePlan{Resource: resource, Name: "basic", FromUnixNanos: from, Metrics: metrics, Revenue: g.accounts[:1], WithoutPrice: pick(g, "free", "fail")}
	fsmtest.Must(g.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan, DropPrices: true, ReplaceUnused: true})
}

func (g *generator) addProject(i int) {
	p := fmt.Sprintf("%s/p%d", pick(g, append([]string{"/project", "/project"}, g.projects...)...), i)
	g.projects = append(g.projects, p)
	fields := pick(g, nil, []*pb.ProjectField{{Name: "department", Value: g.text()}, {Name: "tier", Value: "no"}})
	fsmtest.Must(g.Operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: pick(g, g.users...), Title: g.text(), Fields: fields})
	g.editProject(p)
}

func (g *generator) editProject(p string) {
	fsmtest.Must(g.Operator, project.Change, &pb.ChangeProjectRequest{Path: p, Manager: pick(g, "", pick(g, g.users...)), Description: new(pick(g, "", " two\n lines\n", g.text()))})
	for range 3 {
		user, resource := pick(g, g.users...), pick(g, "/resource/cores", "/resource/disk", "/resource/disk/fast")
		_, _ = fsmtest.Do(g.Operator, project.AddMember, &pb.AddMemberRequest{Project: p, Principal: user, EndUnixNanos: g.future()})
		_, _ = fsmtest.Do(g.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: p, Principal: user, Deputy: new(pick(g, true, false))})
		payer := &pb.SetPayerRequest{
			Project: p, Accounts: []string{pick(g, g.accounts...)}, Resources: pick(g, []string{"/resource"}, []string{resource, "/resource/big"}),
			Most: pick(g, "unlimited", g.amount()), StartUnixNanos: g.future(), EndUnixNanos: g.future(), KeepOthers: true, Replace: true,
		}
		if g.IntN(3) == 0 {
			payer.Accounts, payer.Shares = []string{g.accounts[2], g.accounts[1]}, pick(g, nil, []string{"50", "50"}, []string{"12.5", "87.50"})
		}
		_, _ = fsmtest.Do(g.Operator, project.SetPayer, payer)
		capped := &pb.SetMemberCapRequest{Project: p, Asset: "USD", Member: pick(g, "", user), Amount: pick(g, "unlimited", g.amount())}
		capped.StartUnixNanos = pick(g, 0, g.Position().Time-calendar.Day)
		if g.IntN(2) == 0 {
			_, _ = fsmtest.Do(g.Operator, billing.SetMemberCap, capped)
		}
		quota := func() string { return pick(g, "0", "1000", "1280", "1099511627777", "unlimited", "none") }
		fsmtest.Must(g.Operator, claim.SetLimit, pick(g,
			&pb.SetLimitRequest{Project: pick(g, p, "/project"), Resource: resource, Total: quota(), EachProject: quota(), EachPrincipal: quota(), Largest: quota()},
			&pb.SetLimitRequest{Project: p, Resource: resource, Principal: user, Total: quota()}))
	}
}
