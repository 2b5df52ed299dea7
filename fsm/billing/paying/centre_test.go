package paying

import (
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// There is one resource for each way to pay.
const (
	calls   = "/resource/calls"       // a sum and a maximum
	machine = "/resource/machine"     // a gauge and a sum
	slurm   = "/resource/slurm"       // an allowance
	ports   = "/resource/ports"       // a fee for a claim
	cluster = "/resource/cluster"     // jobs
	storage = "/resource/storage/hot" // prepaid drives
)

const (
	lab  = "/project/lab"
	team = "/project/lab/team"
	solo = "/project/solo"

	manager  = "/user/ada"
	queue    = "/queue/batch"
	gibibyte = 1 << 30

	slackDays = 2
	// longRetention is the default, and outlasts every history.
	longRetention = 730 * day
	// itemsFormat is the first with items and postings.
	itemsFormat = 5
)

var (
	march    = hoursOf(time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC))
	april    = march.nextMonth()
	may      = april.nextMonth()
	firstDay = march + 4*day

	projectPaths = []string{lab, team, solo}
	assets       = []string{"EUR", "USD"}
	// resources are in the order of their creation.
	resources = []string{storage, calls, machine, slurm, ports, cluster}

	openingAccounts = []account{
		{name: "usd-a", asset: "USD", balance: 150 * dollar},
		{name: "usd-b", asset: "USD", balance: 600 * dollar},
		{name: "usd-c", asset: "USD", balance: 5000 * dollar},
		{name: "eur-a", asset: "EUR", balance: 200 * dollar},
		{name: "eur-b", asset: "EUR", balance: 3000 * dollar},
		{name: poolIn("USD"), asset: "USD", balance: 100_000 * dollar},
		{name: poolIn("EUR"), asset: "EUR", balance: 100_000 * dollar},
		{name: incomeIn("USD"), asset: "USD"},
		{name: incomeIn("EUR"), asset: "EUR"},
	}
)

// metrics say how each resource is measured. Gauges and drives are priced by the day, and jobs by the hour.
// External customers pay the ordinary price in EUR, and where they have none.
var metrics = []struct {
	resource, name, function, measure string
	per                               uint64
	usd, eur, external                mills
}{
	{calls, "amount", "sum", "amount", 1, 4007, 2993, 6011},
	{calls, "peak", "max", "peak", 1, 1339, 1001, 1777},
	{machine, "level", "gauge", "level", 86_400_000, 2003, 1009, 3001},
	{machine, "amount", "sum", "amount", 1, 3331, 2507, 4999},
	{slurm, "amount", "sum", "amount", 1, 1003, 1999, 0},
	{ports, "amount", "sum", "amount", 1, 5009, 4001, 7013},
	{cluster, "amount", "sum", "core", 3_600_000_000, 10_007, 8009, 12_011},
	{storage, "amount", "sum", "storage", gibibyte * 86_400_000, 2011, 3001, 4003},
}

var listPrices = func() map[priceKey]mills {
	prices := make(map[priceKey]mills)
	for _, m := range metrics {
		prices[priceKey{m.resource, m.name, "USD", "", 0}] = m.usd
		prices[priceKey{m.resource, m.name, "EUR", "", 0}] = m.eur
		if m.external != 0 {
			prices[priceKey{m.resource, m.name, "USD", "external", 0}] = m.external
		}
	}
	return prices
}()

// unitOf returns the quantity of the model to which a price applies.
func unitOf(resource, metric string) int64 {
	if resource == storage || metric == "level" {
		return int64(day)
	}
	return 1
}

func poolIn(asset string) string     { return "pool-" + asset }
func incomeIn(asset string) string   { return "income-" + asset }
func accountPath(name string) string { return "/account/" + name }

func allocationName(grant string, number int) string { return grant + "/" + strconv.Itoa(number) }

// centre is the state machine under test.
type centre struct {
	*fsmtest.Machine
	t            fsmtest.T
	ada, worker  *fsmtest.Client
	workerNumber uint64
	// jobs and sales are by the ids that the history gives them.
	jobs      map[string]*pb.TakenJob
	sales     map[string]string
	transfers int
	// allocations are by their names in the model.
	allocations map[string]*pb.ProjectAllocation
	accountIDs  []command.ID
	// sharingAccounts have been in a payer with shares.
	sharingAccounts []string
	// clerks are the ids of the users who have acted as the operator.
	clerks []uint64
	// previewed counts the previews that were checked. If it is nil, corrections run without one.
	previewed map[string]int
	books
}

func newCentre(t fsmtest.T, format uint32) *centre {
	c := &centre{Machine: fsmtest.New(t), t: t, jobs: make(map[string]*pb.TakenJob), sales: make(map[string]string), books: newBooks()}
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	c.EntryNanos = 0
	c.goTo(firstDay)
	c.Clause("/", command.View)
	c.ada, c.worker = c.Principal(manager), c.Principal("/workload/worker")
	c.Clause("/queue", command.Submit)
	c.Clause("/queue", command.Work)
	c.openAccounts()
	for _, path := range projectPaths {
		fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: path, Manager: manager})
	}
	fsmtest.Must(c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	c.putPlans(format)
	fsmtest.Must(c.Operator, billing.SetTerms, termsWith(longRetention))
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, Resource: cluster, Plan: "basic", KeepSeconds: 365 * 86400})
	join := &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 100_000}, Host: "node"}
	c.workerNumber = fsmtest.Must(c.worker, job.Join, join).Worker
	c.readJournal()
	return c
}

func (c *centre) openAccounts() {
	for _, asset := range assets {
		fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: asset, Scale: 2})
		fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: accountPath("bank-" + asset), Asset: asset, Overdraft: ledger.Unlimited})
	}
	for _, a := range openingAccounts {
		fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: accountPath(a.name), Asset: a.asset})
		c.View(func(v *command.ReadView) {
			id, _, _, _ := ledger.AccountAt(v, path.Path(accountPath(a.name)))
			c.accountIDs = append(c.accountIDs, id)
		})
		if err := c.deposit(&a, a.balance); err != nil {
			c.t.Fatalf("deposit into %s: %v", a.name, err)
		}
	}
}

// deposit moves money from the bank, or to the bank if the amount is negative.
func (c *centre) deposit(a *account, amount cents) error {
	if amount == 0 {
		return nil
	}
	from, to := accountPath("bank-"+a.asset), accountPath(a.name)
	if amount < 0 {
		from, to, amount = to, from, -amount
	}
	c.transfers++
	transfer := &pb.Transfer{Id: depositPrefix + strconv.Itoa(c.transfers), Debit: from, Credit: to, Amount: amount.String()}
	return do(c, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
}

func termsWith(retention hours) *pb.SetUsageTermsRequest {
	return &pb.SetUsageTermsRequest{SlackDays: slackDays, KeepDays: uint32(retention / day)}
}

func (c *centre) putPlans(format uint32) {
	for _, resource := range resources {
		fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: resource})
		plan := &pb.UsagePlan{Resource: resource, Name: "basic", WithoutPrice: "fail"}
		if resource == storage {
			plan.Name = "storage"
		}
		for _, asset := range assets {
			plan.Revenue = append(plan.Revenue, accountPath(incomeIn(asset)))
		}
		for _, m := range metrics {
			if m.resource != resource {
				continue
			}
			metric := &pb.UsageMetric{Name: m.measure, Function: m.function, Per: m.per}
			metric.Prices = []*pb.UsagePrice{{Asset: "EUR", Amount: m.eur.String()}, {Asset: "USD", Amount: m.usd.String()}}
			if m.external != 0 && format >= 4 {
				metric.ClassPrices = []*pb.ClassPrice{{Class: "external", Asset: "USD", Amount: m.external.String()}}
			}
			plan.Metrics = append(plan.Metrics, metric)
		}
		fsmtest.Must(c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan})
	}
}

func (c *centre) hasItems() bool { return c.Position().Format >= itemsFormat }

// goTo lets time pass, and the cluster finish the work that is then due.
func (c *centre) goTo(when hours) {
	c.Wait(when.nanos() - c.Position().Time)
	for range maxRounds {
		fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{})
		if !c.hasWorkDue() {
			return
		}
	}
	if when != closingOf(when.month()-hour) { // a file closes in the next nanosecond
		c.t.Fatalf("the cluster still has work after %d entries", maxRounds)
	}
}

func (c *centre) hasWorkDue() (has bool) {
	c.View(func(v *command.ReadView) {
		due, ok := billing.Due(v, v.Time)
		has = ok && due <= v.Time+1
	})
	return has
}

// listAllocations must be called when there may be new ones.
func (c *centre) listAllocations() {
	c.allocations = make(map[string]*pb.ProjectAllocation)
	periods := make(map[string]int)
	for _, a := range ask(c, billing.Allocations, &pb.ListAllocationsRequest{Limit: 1000}).Allocations {
		grant, _, _ := strings.Cut(a.Description, " ")
		c.allocations[allocationName(grant, periods[grant])] = a
		periods[grant]++
	}
}

// allocation returns one by its name in the model, or nil.
func (c *centre) allocation(name string) *pb.ProjectAllocation {
	if name != "" && c.allocations[name] == nil {
		c.listAllocations()
	}
	return c.allocations[name]
}

// pathOf returns the path of an account of the model, or "" without a name.
func (c *centre) pathOf(name string) string {
	if name == "" || strings.Contains(name, "/") {
		return c.allocation(name).GetAccount()
	}
	return accountPath(name)
}

// do runs a command, and checks that its postings, if it returns any, are what it has moved.
func do[Req, Res proto.Message](c *centre, of command.Command[Req, Res], req Req) error {
	var res Res
	preview := c.preview(req, res)
	res, err := fsmtest.Do(c.Operator, of, req)
	if posted, ok := any(res).(interface{ GetPostings() []*pb.Recharge }); ok {
		c.checkPostings(of.Name, posted.GetPostings(), c.readJournal())
	}
	c.checkPreview(preview, res, err)
	return err
}

func ask[Req, Res proto.Message](c *centre, q command.Query[Req, Res], req Req) Res {
	res, err := fsmtest.Ask(c.Operator, q, req)
	if err != nil {
		c.t.Fatalf("%s of %v: %v", q.Name, req, err)
	}
	return res
}

func (c *centre) parse(amount string) cents {
	n, err := strconv.ParseInt(strings.Replace(amount, ".", "", 1), 10, 64)
	if err != nil || strings.Index(amount, ".") != len(amount)-3 {
		c.t.Fatalf("%q is not an amount with two decimal places", amount)
	}
	return cents(n)
}

func (c *centre) parseMonth(name string) hours {
	month, err := time.Parse("2006-01", name)
	if err != nil {
		c.t.Fatalf("%v", err)
	}
	return hoursOf(month)
}
