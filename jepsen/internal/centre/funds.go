package centre

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/billing"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	pb "acquired/proto/acquired/v1"
)

// Projects have an allocation for each award year, unless they have a payer.
func hasPayer(project int) bool     { return project%10 == 3 }
func hasMemberCap(project int) bool { return project%20 == Wide }
func endsInDebt(project int) bool   { return project%50 == 4 }

// awardYearStart returns the start of an award year. The history begins in the middle of year 0.
func (c Centre) awardYearStart(year int) time.Time {
	return startOfMonth(c.firstDay()).AddDate(year, -6, 0)
}

func (c Centre) awardYearOf(t time.Time) int {
	year := 0
	for !t.Before(c.awardYearStart(year + 1)) {
		year++
	}
	return year
}

// costsByAwardYear returns the billing-seconds of each year and project.
func (c Centre) costsByAwardYear() [][]int64 {
	var costs [][]int64
	for evening, jobs := range c.JobsByDay() {
		year := c.awardYearOf(evening)
		if year == len(costs) {
			costs = append(costs, make([]int64, c.Projects))
		}
		for _, job := range jobs {
			costs[year][job.Project] += job.BillingSeconds()
		}
	}
	return costs
}

func (g *generator) grantAllocations(year int, costs []int64) {
	for p, cost := range costs {
		if hasPayer(p) {
			continue
		}
		needed := cost / BillingPerUnit
		amount := 1000 + needed*3/2
		if endsInDebt(p) && year == g.awardYearOf(g.End) {
			amount = 1 + needed*9/10
		}
		apply(g.log, Admin, billing.GrantAllocation, g.grantRequest(p, year, amount))
	}
}

func (c Centre) grantRequest(project, year int, amount int64) *pb.GrantAllocationRequest {
	return &pb.GrantAllocationRequest{
		Project: ProjectPath(project), Source: Pool, Amount: fmt.Sprint(amount),
		StartUnixNanos: c.awardYearStart(year).UnixNano(), EndUnixNanos: c.awardYearStart(year + 1).UnixNano(),
	}
}

// setPayer lets two grants share the costs of a project.
func (g *generator) setPayer(p int) {
	req := &pb.SetPayerRequest{Project: ProjectPath(p), Resources: []string{Resource, Storage}, Shares: []string{"70", "30"}}
	for i := range req.Shares {
		account := fmt.Sprintf("/account/grants/%s-%d", Account(p), i+1)
		apply(g.log, Admin, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: asset, Overdraft: ledger.Unlimited})
		req.Accounts = append(req.Accounts, account)
	}
	apply(g.log, operator, project.SetPayer, req)
}

// makeRequests leaves a tenth of the projects waiting for next year's allocation.
func (g *generator) makeRequests() {
	for p := 0; p < g.Projects; p += 10 {
		grant, err := anypb.New(g.grantRequest(p, g.awardYearOf(g.End)+1, 100_000))
		g.fail("a request", err)
		apply(g.log, UserPath(g.Member(p, 0)), request.Make, &pb.MakeRequestRequest{Command: grant, Reason: "The grant was extended."})
	}
}
