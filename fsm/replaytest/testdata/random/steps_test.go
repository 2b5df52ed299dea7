package random

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// slurmArray is the id of the array to which all Slurm tasks belong.
const slurmArray = "9000"

// chooseSteps gives each history its own mix: a step is listed as often as its weight.
func (c *centre) chooseSteps() []func() {
	steps := slices.Repeat([]func(){c.wait, c.wait, c.submit, c.submit, c.submit, c.settle}, 5)
	steps = append(steps, c.setPayer, c.setPayer, c.grant, c.void)
	for _, step := range []func(){
		c.setPayer, c.deposit, c.freeze, c.grant, c.changeAllocation, c.endAllocation, c.setClass, c.capMembers,
		c.changePlan, c.correctPrice, c.void, c.retry, c.stop, c.writeOff, c.credit, c.payDebts, c.reassign,
		c.allow, c.correctSlurmJob, c.runJob, c.runJob, c.useDrive, c.placeClaim, c.administer,
		c.sell, c.sell, c.correctSlurmJobsByFilter, c.archive, c.refundPartOfSlurmJob, c.transact, c.orderTwice,
	} {
		for range pick(c, 0, 0, 1, 2, 4) {
			steps = append(steps, step)
		}
	}
	return steps
}

func (c *centre) wait() {
	c.Wait(pick(c, day/24, day/2, day, 2*day, 4*day, 9*day, 20*day))
	fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{})
}

func (c *centre) settle() {
	try(c, billing.Settle, &pb.SettleUsageRequest{Project: c.project(), RefundTo: c.refundTo()})
}

func (c *centre) setPayer() {
	req := &pb.SetPayerRequest{Project: c.project(), KeepOthers: sometimesSince(c, 5, true)}
	asset := c.asset()
	for _, name := range strings.Fields(pick(c, "a", "b", "c", "a b", "b a", "a c", "c b", "")) {
		req.Accounts = append(req.Accounts, account(name, asset))
	}
	if len(req.Accounts) > 0 {
		req.Resources = []string{pick(c, "/resource", "/resource", "/resource", c.resource())}
		req.Most = cmp.Or(sometimesSince(c, 10, "unlimited"), pick(c, "", "", c.amount(300)))
	}
	if c.format >= 4 {
		req.StartUnixNanos = pick(c, 0, c.inDays(-40, -12, -3, 5))
		req.EndUnixNanos = pick(c, 0, 0, 0, c.inDays(6, 30))
		if len(req.Accounts) == 2 {
			req.Shares = pick(c, nil, []string{"56", "44"}, []string{"33", "67"})
		}
	}
	try(c, project.SetPayer, req)
}

func (c *centre) deposit() {
	asset := c.asset()
	try(c, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{
		Id: c.newID(), Debit: account(pick(c, "pool", "income"), asset), Credit: account(pick(c, "a", "b"), asset), Amount: c.amount(200),
	}}})
}

// freeze takes a few steps while an account is frozen.
func (c *centre) freeze() {
	path := account(pick(c, "a", "b", "c", "income", "pool"), c.asset())
	try(c, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: path, Frozen: new(true)})
	for range 4 {
		pick(c, c.wait, c.settle, c.submit, c.void, c.credit, c.correctPrice, c.reassign, c.endAllocation, c.runJob, c.allow, c.payDebts,
			c.sell, c.stop, c.correctSlurmJob)()
	}
	try(c, ledger.ChangeAccount, &pb.ChangeAccountRequest{Path: path, Frozen: new(false)})
}

// archive takes a few steps while a project is archived.
func (c *centre) archive() {
	path := c.project()
	if !try(c, project.Change, &pb.ChangeProjectRequest{Path: path, Archived: new(true)}) {
		return
	}
	for range 3 {
		pick(c, c.wait, c.submit, c.grant, c.endAllocation, c.runJob, c.allow, c.sell, c.useDrive, c.placeClaim, c.correctSlurmJob)()
	}
	try(c, project.Change, &pb.ChangeProjectRequest{Path: path, Archived: new(false)})
}

func (c *centre) grant() {
	req := &pb.GrantAllocationRequest{
		Project: c.project(), Amount: c.amount(400), Source: account("pool", c.asset()), Resources: pick(c, nil, nil, []string{c.resource()}),
		StartUnixNanos: pick(c, 0, c.inDays(-40, -12, -3, 5)), EndUnixNanos: c.inDays(8, 20, 70), AtEnd: pick(c, "", "carry-over"), Renews: c.renews(),
	}
	if c.format >= 4 && c.oneIn(5) {
		req.Renew = "month"
	}
	if try(c, billing.GrantAllocation, req) {
		c.allocations++
	}
}

func (c *centre) changeAllocation() {
	req := pick(c, []*pb.ChangeAllocationRequest{
		{Add: c.amount(100)}, {Reduce: c.amount(100)}, {StartUnixNanos: c.inDays(-20, -2, 3)}, {EndUnixNanos: c.inDays(-1, 2, 50)},
		{AtEnd: "carry-over"}, {Renew: "month"}, {EndUnixNanos: c.inDays(2, 90), OnlyExtend: true},
	}...)
	if renews := c.renews(); renews != "" {
		req = &pb.ChangeAllocationRequest{Renews: renews}
	}
	if c.oneIn(4) {
		req.Project = c.project()
	} else {
		req.Allocation = c.allocation()
	}
	try(c, billing.ChangeAllocation, req)
}

func (c *centre) endAllocation() {
	if !c.oneIn(3) {
		try(c, billing.CancelAllocation, &pb.CancelAllocationRequest{Allocation: c.allocation()})
		return
	}
	req := pick(c, []*pb.RenewAllocationRequest{{Allocation: c.allocation()}, {Project: c.project(), Amount: c.amount(200)}}...)
	req.EndUnixNanos = pick(c, 0, c.inDays(10, 100))
	if try(c, billing.RenewAllocation, req) {
		c.allocations++
	}
}

func (c *centre) setClass() {
	try(c, billing.SetClass, &pb.SetClassRequest{
		Project: c.project(), Class: pick(c, "external", "standard", ""), StartUnixNanos: sometimesSince(c, 5, c.inDays(-40, -3, 5)),
	})
}

func (c *centre) capMembers() {
	member := pick(c, "", manager)
	if c.oneIn(4) {
		try(c, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: c.project(), Member: member})
		return
	}
	try(c, billing.PinUnixNames, &pb.PinUnixNamesRequest{Resource: slurm, Principals: []string{manager}})
	try(c, billing.SetMemberCap, &pb.SetMemberCapRequest{
		Project: c.project(), Member: member, Amount: c.amount(300), Asset: pick(c, "", c.asset()), StartUnixNanos: pick(c, 0, c.inDays(-30, 3)),
	})
}

func metricsOf(resource string) []*pb.UsageMetric {
	const millisecondsPerDay = 86_400_000
	switch resource {
	case cluster:
		return []*pb.UsageMetric{{Name: "core", Function: "sum", Per: 3_600_000_000}}
	case storage:
		return []*pb.UsageMetric{{Name: "storage", Function: "sum", Per: gibibyte * millisecondsPerDay}}
	case slurm:
		return []*pb.UsageMetric{{Name: "amount", Function: "sum", Per: 3}}
	}
	return []*pb.UsageMetric{
		{Name: "amount", Function: "sum", Per: 3},
		{Name: "peak", Function: "max"},
		{Name: "level", Function: "gauge", Per: 10 * millisecondsPerDay},
		{Name: "memory", Function: "interval", Per: 10 * millisecondsPerDay, Before: []*pb.UsageTerm{{Measures: []string{"before"}}}},
	}
}

func planOf(resource string) string {
	if resource == storage {
		return "storage"
	}
	return "basic"
}

func (c *centre) putPlan(resource string, from int64) {
	plan := &pb.UsagePlan{Resource: resource, Name: planOf(resource), FromUnixNanos: from, WithoutPrice: pick(c, "fail", "free"), Metrics: metricsOf(resource)}
	plan.Metrics[0].PerMultiplier = sometimesSince(c, 6, pick[uint64](c, 0, 2))
	for _, asset := range assets[:pick(c, 1, 2, 2, 2)] {
		plan.Revenue = append(plan.Revenue, account("income", asset))
		for _, metric := range plan.Metrics {
			metric.Prices = append(metric.Prices, &pb.UsagePrice{Asset: asset, Amount: c.amount(6)})
			if c.format >= 4 {
				metric.ClassPrices = append(metric.ClassPrices, &pb.ClassPrice{Class: "external", Asset: asset, Amount: c.amount(9)})
			}
		}
	}
	req := &pb.PutPlanRequest{Plan: plan, ReplaceUnused: sometimesSince(c, 6, true)}
	if from != 0 {
		req.IfLastVersion = sometimesSince(c, 10, new(1+c.Uint32N(2)))
	}
	try(c, billing.PutPlan, req)
}

func (c *centre) changePlan() {
	if c.oneIn(5) {
		try(c, billing.WithdrawPlan, &pb.WithdrawPlanRequest{Resource: c.resource(), Name: "basic", Version: 1 + c.Uint32N(3)})
		return
	}
	c.putPlan(c.resource(), pick(c, c.inDays(-2, 1, 5)/day*day, monthOf(c.inDays(31))))
}

func (c *centre) correctPrice() {
	resource := c.resource()
	req := &pb.CorrectPriceRequest{
		Resource: resource, Name: planOf(resource), Metric: pick(c, metricsOf(resource)...).Name, Asset: c.asset(),
		Price: pick(c, "0", c.amount(3), c.amount(9)), FromUnixNanos: c.recentMonth(), UntilUnixNanos: pick(c, 0, monthOf(c.inDays(0, 31))), Reason: "typo",
	}
	if c.format >= 4 && c.oneIn(4) {
		req.Class = "external"
	}
	try(c, billing.CorrectPrice, req)
}

func (c *centre) newRecord(resource string) *pb.UsageRecord {
	end := c.inDays(0, 0, 0, 0, -1, -3, -9, -30)
	record := &pb.UsageRecord{
		Source: "slurm/hpc", Id: c.newID() + "-0", Project: c.project(), Resource: resource, Plan: "basic", Instance: pick(c, "one", "one", "two"),
		Consumer: "ada", StartUnixNanos: end - pick(c, 0, 0, 2*day, 8*day), EndUnixNanos: end,
	}
	measures := "amount"
	if resource == cloud {
		record.Source = "meter"
		measures = pick(c, "amount", "amount", "amount", "amount peak", "peak", "level", "level", "memory", "memory before")
		if c.format >= 10 && c.oneIn(12) {
			measures = pick(c, "amuont", "Peak amount", "levels", "amount note") // all but the last are misspelt
		}
	} else {
		record.SlurmTask = sometimesSince(c, 5, slurmArray+"_"+strconv.Itoa(c.lastID))
	}
	for _, name := range strings.Fields(measures) {
		record.Measures = append(record.Measures, &pb.UsageMeasure{Name: name, Quantity: strconv.Itoa(pick(c, 0, -4, 1, 7, 7, 10, 20, 20, 43, 110))})
	}
	c.records = append(c.records, record)
	return record
}

// recentRecord returns nil before the first record.
func (c *centre) recentRecord() *pb.UsageRecord {
	return pick(c, c.records[max(0, len(c.records)-12):]...)
}

func (c *centre) submit() {
	var records []*pb.UsageRecord
	for range pick(c, 1, 1, 2, 3) {
		records = append(records, c.newRecord(c.favouriteResource))
	}
	if c.oneIn(8) {
		records = append(records, c.recentRecord())
	}
	var label *pb.ImportLabel
	if c.format >= 4 && c.oneIn(6) {
		label = &pb.ImportLabel{Name: "archive", File: "jobs.txt", ReplaceVoided: c.oneIn(2)}
	}
	if c.oneIn(6) {
		try(c, billing.Import, &pb.ImportUsageRequest{Records: records, Charge: !c.oneIn(3), Label: label})
		return
	}
	try(c, billing.Submit, &pb.SubmitUsageRequest{Records: records, OnlyIfFunded: c.oneIn(8), Label: label})
}

func (c *centre) void() {
	record := c.recentRecord()
	try(c, billing.Void, &pb.VoidUsageRequest{
		Resource: record.GetResource(), Source: record.GetSource(), Ids: []string{record.GetId()}, Reason: "wrong", RefundTo: c.refundTo(),
	})
}

func (c *centre) retry() {
	try(c, billing.Retry, &pb.RetryUsageRequest{Resource: c.resource(), IntoOpen: !c.oneIn(4)})
}

func (c *centre) stop() {
	try(c, billing.Stop, &pb.StopUsageRequest{
		Resource: cloud, Instance: "one", Project: pick(c, "", c.project()), AtUnixNanos: c.inDays(0, -4, -35), Reason: "lost", RefundTo: c.refundTo(),
	})
}

func (c *centre) writeOff() {
	try(c, billing.WriteOff, &pb.WriteOffRequest{
		Project: c.project(), Resource: c.resource(), Plan: pick(c, "", "basic"), MonthUnixNanos: c.recentMonth(), Undo: c.oneIn(3), Reason: "hopeless",
	})
}

func (c *centre) credit() {
	req := &pb.CreditRequest{
		Project: c.project(), Resource: c.resource(), MonthUnixNanos: c.recentMonth(),
		Amount: pick(c, "", c.amount(10), c.amount(90)), Asset: pick(c, "", c.asset()), Reason: "outage", RefundTo: c.refundTo(),
	}
	if c.format >= 5 && c.oneIn(3) {
		req.MonthUnixNanos, req.DayUnixNanos = 0, c.recentRecord().GetEndUnixNanos()
	}
	try(c, billing.Credit, req)
	if sometimesSince(c, 6, true) {
		pick(c, c.settle, c.submit, c.void, c.wait)()
		req.Undo, req.Amount, req.RefundTo = true, pick(c, "", req.Amount, c.amount(5)), ""
		try(c, billing.Credit, req)
	}
}

func (c *centre) payDebts() {
	req := &pb.PayDebtsRequest{Project: c.project(), Resource: pick(c, "", "", c.resource()), MonthUnixNanos: pick(c, 0, 0, c.recentMonth())}
	switch c.IntN(5) {
	case 0, 1:
		req.Allocation = c.allocation()
	case 2, 3:
		req.Account = account(pick(c, "a", "b", "c"), c.asset())
	}
	try(c, billing.PayDebts, req)
}

func (c *centre) reassign() {
	pick(c, c.setPayer, c.grant, c.settle)()
	try(c, billing.Reassign, &pb.ReassignRequest{
		Project: c.project(), Resource: c.resource(), MonthUnixNanos: c.recentMonth(), Reason: "wrong dates", RefundTo: c.refundTo(),
	})
}

func (c *centre) allow() {
	size := &pb.AllowanceSize{Project: c.project(), Want: pick[uint64](c, 0, 20, 100, 900)}
	size.Keep = pick(c, 0, size.Want/2)
	size.Running = pick(c, 0, size.Keep)
	if c.oneIn(3) {
		size.WaitingJobs, size.Waiting = 1, 50
		size.Jobs = []*pb.WaitingJob{{Id: c.newID(), User: "ada", Project: size.Project, Quantity: 50}}
	}
	req := &pb.AllowRequest{Resource: slurm, Plan: "basic", Measure: "amount", Connector: "connector", Sizes: []*pb.AllowanceSize{size}}
	for range c.IntN(3) {
		req.Records = append(req.Records, c.newRecord(slurm))
	}
	if c.format >= 4 {
		req.Cluster = "hpc"
		req.Members = pick(c, nil, []*pb.MemberRunning{{Project: size.Project, Principal: manager, Quantity: size.Running}})
	}
	req.Mode = sometimesSince(c, 5, pick(c, "enforce", "members", "observe"))
	try(c, billing.Allow, req)
}

func (c *centre) correctSlurmJob() {
	jobs := []string{strings.TrimSuffix(c.recentRecord().GetId(), "-0")}
	if c.oneIn(2) {
		try(c, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Cluster: pick(c, "", "hpc"), Jobs: jobs, Reason: "a faulty node", RefundTo: c.refundTo()})
		return
	}
	try(c, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Resource: pick(c, "", slurm), Jobs: jobs, To: pick(c, projects...), RefundTo: c.refundTo()})
}

// refundPartOfSlurmJob refunds an amount, and sometimes takes it back.
func (c *centre) refundPartOfSlurmJob() {
	jobs := []string{strings.TrimSuffix(c.recentRecord().GetId(), "-0")}
	refunded := try(c, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: jobs, Amount: c.amount(8), Reason: "a slow node"})
	if refunded && c.oneIn(2) {
		pick(c, c.settle, c.credit, c.correctPrice, c.wait)()
		try(c, billing.RefundSlurmJobs, &pb.RefundSlurmJobsRequest{Jobs: jobs, Amount: pick(c, "", c.amount(2)), Undo: true, Reason: "the wrong job"})
	}
}

// transact charges and credits usage in one transaction, or in a dry run.
func (c *centre) transact() {
	record := c.newRecord(c.favouriteResource)
	steps := stepsOf(
		&pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}},
		&pb.SettleUsageRequest{Project: record.Project},
		&pb.CreditRequest{Project: record.Project, Resource: record.Resource, Amount: c.amount(10), Reason: "a discount"},
	)
	try(c, fsm.Transact, &pb.TransactRequest{Steps: steps, DryRun: c.oneIn(3)})
}

// orderTwice sends a payment twice, in a transaction with a second step that may have no permanent id.
func (c *centre) orderTwice() {
	asset := c.asset()
	payment := &pb.Transfer{Id: c.newID(), Debit: account(pick(c, "a", "c"), asset), Credit: account("income", asset), Amount: c.amount(60)}
	for range 2 {
		second := pick[proto.Message](c,
			&pb.GrantAllocationRequest{Project: c.project(), Amount: payment.Amount, Source: account("pool", asset), EndUnixNanos: c.inDays(20)},
			&pb.SubmitUsageRequest{Records: []*pb.UsageRecord{c.newRecord(c.favouriteResource)}},
			&pb.SettleUsageRequest{Project: c.project()},
		)
		steps := stepsOf(&pb.TransferRequest{Transfers: []*pb.Transfer{payment}}, second)
		_, grants := second.(*pb.GrantAllocationRequest)
		if try(c, fsm.Transact, &pb.TransactRequest{Steps: steps}) && grants {
			c.allocations++
		}
	}
}

func stepsOf(requests ...proto.Message) (steps []*anypb.Any) {
	for _, request := range requests {
		step, err := anypb.New(request)
		if err != nil {
			panic(err)
		}
		steps = append(steps, step)
	}
	return steps
}

// correctSlurmJobsByFilter moves an array, or refunds the jobs of a period in up to three steps.
func (c *centre) correctSlurmJobsByFilter() {
	if c.format < 5 {
		return
	}
	if c.oneIn(2) {
		try(c, billing.MoveSlurmJobs, &pb.MoveSlurmJobsRequest{Jobs: []string{slurmArray}, WholeArrays: true, StepSize: c.Uint32N(3), To: pick(c, projects...)})
		return
	}
	req := &pb.RefundSlurmJobsRequest{
		Project: pick(c, "", c.project()), User: pick(c, "", "ada"), FromUnixNanos: c.inDays(-40, -5), UntilUnixNanos: c.inDays(-2, 1),
		StepSize: c.Uint32N(3), Reason: "outage",
	}
	for range 3 {
		res, _ := fsmtest.Do(c.Operator, billing.RefundSlurmJobs, req)
		req.NextStep = res.GetNextStep()
		if req.NextStep == "" {
			return
		}
	}
}

// sell reserves a sale, or finishes a recent one, which may have expired or finished already.
func (c *centre) sell() {
	if c.format < billing.Reserve.Since {
		return
	}
	measures := []*pb.SaleMeasure{{Name: pick(c, "amount", "amount", "amount", "amount", "peak"), Quantity: pick(c, "0", "1", "7", "20", "110")}}
	if len(c.sales) > 0 && c.oneIn(2) {
		id := pick(c, c.sales[max(0, len(c.sales)-2):]...)
		if sometimesSince(c, 6, true) {
			try(c, billing.ReleaseSale, &pb.ReleaseSaleRequest{Resource: c.resource(), Id: id, Reason: "the service crashed"})
		}
		try(c, billing.Finish, &pb.FinishRequest{Id: id, Measures: pick(c, nil, measures, measures)})
		try(c, billing.Receipt, &pb.UsageReceiptRequest{Id: id})
		return
	}
	res, err := fsmtest.Do(c.Operator, billing.Reserve, &statev1.ReserveSale{
		Id: pick(c, "", "repeated", c.newID()), Project: pick(c, "", c.project(), c.project()), Resource: c.resource(),
		AtMost: measures, LifetimeSeconds: pick[int64](c, 0, 7*86400),
		User: &statev1.Caller{Principal: manager, Method: command.ByCertificate, IssuedUnixNanos: c.Position().Time},
	})
	if err == nil {
		c.sales = append(c.sales, res.Sale.Id)
	}
}

// runJob starts, ends or refunds a job.
func (c *centre) runJob() {
	switch {
	case c.format < job.Submit.Since:
	case len(c.runningJobs) > 0 && !c.oneIn(4):
		taken := c.runningJobs[0]
		c.runningJobs = c.runningJobs[1:]
		c.endedJobs = append(c.endedJobs, taken.Id)
		fsmtest.Do(c.worker, job.Complete, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: c.Uint64N(36_000_000)})
	case len(c.endedJobs) > 0 && c.oneIn(3):
		try(c, job.Refund, &pb.RefundJobRequest{Id: pick(c, c.endedJobs...), Amount: pick(c, "", c.amount(5)), Reason: "a faulty node", RefundTo: c.refundTo()})
	default:
		c.startJob()
	}
}

func (c *centre) startJob() {
	if c.workerNumber == 0 {
		join := &pb.JoinWorkersRequest{Queues: []string{queue}, Size: &pb.JobSize{CoreThousandths: 100_000}, Host: "node"}
		c.workerNumber = fsmtest.Must(c.worker, job.Join, join).Worker
	}
	spec := &pb.JobSpec{Queue: queue, Project: c.project(), Command: []string{"true"}, TimeLimitSeconds: pick[uint64](c, 3600, 36_000)}
	fsmtest.Do(c.user, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	if c.oneIn(4) {
		return // the job waits, while its funds may change
	}
	taken, _ := fsmtest.Do(c.worker, job.Take, &pb.TakeJobsRequest{Worker: c.workerNumber, Free: &pb.JobSize{CoreThousandths: 2000}, Max: 2})
	c.runningJobs = append(c.runningJobs, taken.GetJobs()...)
}

// useDrive creates, changes or removes a drive.
func (c *centre) useDrive() {
	settings := &pb.DriveSettings{SizeBytes: new(pick[uint64](c, gibibyte, 2*gibibyte)), PaidUntilUnixNanos: pick(c, 0, c.inDays(10), c.inDays(45))}
	if c.oneIn(3) {
		settings.Payer = account("b", "USD")
	}
	switch {
	case len(c.drives) == 0 || c.oneIn(3):
		path := "/drive" + strings.TrimPrefix(c.project(), "/project") + "/d" + c.newID()
		if try(c, drive.Create, &pb.CreateDriveRequest{Path: path, Settings: settings}) {
			c.drives = append(c.drives, path)
		}
	case c.oneIn(2):
		try(c, drive.Change, &pb.ChangeDriveRequest{Path: pick(c, c.drives...), Settings: settings})
	default:
		try(c, drive.Remove, &pb.RemoveDriveRequest{Path: pick(c, c.drives...)})
	}
}

func (c *centre) placeClaim() {
	ids := []string{c.newID()}
	items := []*pb.ClaimItem{{Resource: c.favouriteResource, Amount: 1 + c.Uint64N(40)}}
	if try(c, claim.Place, &pb.PlaceClaimsRequest{Project: c.project(), Ids: ids, Items: items, Plan: "basic"}) {
		try(c, claim.Release, &pb.ReleaseClaimsRequest{Ids: ids})
	}
}

// administer takes one of the rare steps.
func (c *centre) administer() {
	path := c.project()
	switch c.IntN(8) {
	case 0:
		try(c, billing.HoldMonth, &pb.HoldMonthRequest{MonthUnixNanos: c.recentMonth(), UntilUnixNanos: c.inDays(5, 45)})
	case 1:
		try(c, billing.Receipt, &pb.UsageReceiptRequest{Project: path, Resource: c.resource(), MonthUnixNanos: c.recentMonth()})
	case 2:
		try(c, billing.DropAllowances, &pb.DropAllowancesRequest{Resource: slurm, Project: pick(c, "", path)})
	case 3:
		try(c, billing.UndoImport, &pb.UndoImportRequest{Resource: c.favouriteResource, Name: "archive", Limit: c.Uint32N(3), Reason: "wrong file", RefundTo: c.refundTo()})
	case 4:
		try(c, billing.BindAccount, &pb.BindAccountRequest{Project: path, Account: pick(c, "", "physics", "solo"), Cluster: pick(c, "", "hpc")})
		try(c, billing.EnforceProject, &pb.EnforceProjectRequest{Project: path, Off: c.oneIn(2), MembersOnly: sometimesSince(c, 5, true)})
	case 5:
		try(c, claim.RemoveResource, &pb.RemoveResourceRequest{Path: pick(c, resources...)})
	default:
		if try(c, project.Remove, &pb.RemoveProjectRequest{Path: path}) {
			try(c, project.Create, &pb.CreateProjectRequest{Path: path, Manager: manager})
		}
	}
}
