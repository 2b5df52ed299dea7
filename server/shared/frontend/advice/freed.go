package advice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// An allocation is a grant of money to a project, and a bill is a project's cost for one resource in one month. When a
// correction refunds an allocation, the freed money may be able to pay other bills. This file searches for such bills,
// and suggests the commands that would make the allocation pay them.

// These limits bound the search, because the result of a correction is not shown until the search ends.
const (
	maxFreedBills   = 3
	maxFreedQueries = 200
	maxFreedTime    = 3 * time.Second
)

const monthLayout = "2006-01"

// A FreedBill is one result of the search.
type FreedBill struct {
	// Finding is a sentence without its full stop, and without any command.
	Finding string
	// Project, Resource and Month name the bill to reassign. They are empty if there is none.
	Project, Resource string
	Month             time.Time
	// nextStep continues Finding for the command line.
	nextStep string
}

// FreedAllocations returns advice, with commands, about the first few bills that an allocation can pay after the
// correction in response has refunded it. The wording may change. It skips anything that the caller may not read.
func FreedAllocations(ctx context.Context, conn grpc.ClientConnInterface, response proto.Message) (advice []string) {
	for _, bill := range FreedBills(ctx, conn, response) {
		advice = append(advice, bill.Finding+bill.nextStep)
	}
	return advice
}

// FreedBills is FreedAllocations for a front end that has no commands.
func FreedBills(ctx context.Context, conn grpc.ClientConnInterface, response proto.Message) []FreedBill {
	posted, ok := response.(interface{ GetPostings() []*pb.Recharge })
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, maxFreedTime)
	defer cancel()
	s := &freedSearch{
		usage: pb.NewUsageClient(conn), allocations: pb.NewAllocationClient(conn),
		ofProject: make(map[string][]*pb.ProjectAllocation), searched: make(map[string]bool),
	}
	for _, p := range posted.GetPostings() {
		if p.Kind != "refund" {
			continue
		}
		for _, a := range s.allocationsOf(ctx, p.Project) {
			isFreed := a.Account == p.Account || a.Account == p.PassedTo
			if isFreed && !s.searched[a.Id] {
				s.searched[a.Id] = true
				s.searchAllocation(ctx, a, p)
			}
		}
	}
	if s.stopped && len(s.searched) > 0 {
		s.advice = append(s.advice, FreedBill{
			Finding:  "Not all bills were checked. An admin of the project and the resource can see whether a refunded allocation can pay another",
			nextStep: " with: acquired usage reassign",
		})
	}
	return s.advice
}

type freedSearch struct {
	usage       pb.UsageClient
	allocations pb.AllocationClient
	ofProject   map[string][]*pb.ProjectAllocation
	searched    map[string]bool
	queries     int
	advice      []FreedBill
	// stopped is set once a limit or an error has ended the search early.
	stopped bool
}

// mayQuery counts a query, and reports whether the search goes on.
func (s *freedSearch) mayQuery() bool {
	s.queries++
	if s.queries > maxFreedQueries || len(s.advice) >= maxFreedBills {
		s.stopped = true
	}
	return !s.stopped
}

// allocationsOf returns the allocations of a project and of its ancestor projects.
func (s *freedSearch) allocationsOf(ctx context.Context, project string) []*pb.ProjectAllocation {
	all, isKnown := s.ofProject[project]
	if isKnown || !strings.HasPrefix(project, "/project/") || !s.mayQuery() {
		return all
	}
	res, _ := s.allocations.List(ctx, &pb.ListAllocationsRequest{Project: project, Limit: 1000})
	parent := project[:strings.LastIndex(project, "/")]
	all = slices.Concat(res.GetAllocations(), s.allocationsOf(ctx, parent))
	s.ofProject[project] = all
	return all
}

// monthsToSearch returns the months of an allocation that have begun, nearest to the refunded one first.
func monthsToSearch(a *pb.ProjectAllocation, refund *pb.Recharge) (months []time.Time) {
	openMonth, _ := time.Parse(monthLayout, refund.FileMonth)
	now := max(time.Now().UnixNano(), openMonth.UnixNano()) // the caller's clock may be behind
	first := startOfMonth(a.StartUnixNanos)
	for month := startOfMonth(min(now, a.EndUnixNanos-1)); !month.Before(first); month = month.AddDate(0, -1, 0) {
		months = append(months, month)
	}
	refunded, _ := time.Parse(monthLayout, refund.UsageMonth)
	slices.SortStableFunc(months, func(a, b time.Time) int { return cmp.Compare(a.Sub(refunded).Abs(), b.Sub(refunded).Abs()) })
	return months
}

func (s *freedSearch) searchAllocation(ctx context.Context, a *pb.ProjectAllocation, refund *pb.Recharge) {
	for _, month := range monthsToSearch(a, refund) {
		for _, bill := range s.billsLeftToOthers(ctx, a, month) {
			found := s.adviseOn(ctx, a, bill)
			if found.Finding != "" && !slices.Contains(s.advice, found) {
				s.advice = append(s.advice, found)
			}
		}
	}
}

func startOfMonth(unixNanos int64) time.Time {
	year, month, _ := time.Unix(0, unixNanos).UTC().Date()
	return time.Date(year, month, 1, 0, 0, 0, 0, time.UTC)
}

type billName struct {
	project, resource string
	month             time.Time
}

// billsLeftToOthers returns the bills of the allocation's resources that are due, or that another account has paid.
func (s *freedSearch) billsLeftToOthers(ctx context.Context, a *pb.ProjectAllocation, month time.Time) (bills []billName) {
	req := &pb.RechargesRequest{Project: a.Project, MonthUnixNanos: month.UnixNano()}
	for s.mayQuery() {
		page, err := s.usage.Recharges(ctx, req)
		s.stopped = err != nil
		for _, row := range page.GetRows() {
			bill := billName{row.Project, row.Resource, month}
			if row.Account != a.Account && row.Asset == a.Asset && coversResource(a, row.Resource) && !slices.Contains(bills, bill) {
				bills = append(bills, bill)
			}
		}
		req.Cursor = page.GetCursor()
		if req.Cursor == "" {
			break
		}
	}
	return bills
}

func coversResource(a *pb.ProjectAllocation, resource string) bool {
	return len(a.Resources) == 0 || slices.ContainsFunc(a.Resources, func(top string) bool { return strings.HasPrefix(resource+"/", top+"/") })
}

// adviseOn returns advice if the allocation can pay the bill, or else no finding. It asks the cluster to preview a
// reassignment of the bill, so that the payment rules are not duplicated here.
func (s *freedSearch) adviseOn(ctx context.Context, a *pb.ProjectAllocation, bill billName) FreedBill {
	if !s.mayQuery() {
		return FreedBill{}
	}
	toReassign := func(finding, nextStep string) FreedBill {
		return FreedBill{Finding: finding, Project: bill.project, Resource: bill.resource, Month: bill.month, nextStep: nextStep}
	}
	command := fmt.Sprintf("acquired usage reassign %s --resource %s --month %s", bill.project, bill.resource, bill.month.Format(monthLayout))
	res, err := s.usage.PreviewReassign(ctx, &pb.ReassignRequest{Project: bill.project, Resource: bill.resource, MonthUnixNanos: bill.month.UnixNano()})
	if errors.Is(err, fault.Conflict) || errors.Is(err, fault.Insufficient) {
		return toReassign("Allocation "+a.Id+" may now be able to pay another bill", ". To see what prevents that: "+command)
	}
	s.stopped = err != nil && !errors.Is(err, fault.NotFound) // queued jobs have payments, but no bill
	increases := slices.DeleteFunc(res.GetChanges(), func(c *pb.FundingChange) bool { return strings.HasPrefix(c.Difference, "-") })
	for _, c := range increases {
		if c.Account != a.Account {
			continue
		}
		canPay := fmt.Sprintf("Allocation %s can now pay %s %s of another bill", a.Id, c.Difference, c.Asset)
		if len(increases) > 1 {
			return toReassign(canPay+", but reassigning it also moves other money", ". Preview that with: "+command)
		}
		return toReassign(canPay, fmt.Sprintf(": %s --apply --reason 'a refund freed allocation %s'", command, a.Id))
	}
	// A reassignment first settles any amount that is due. That payment appears only in the postings, and not in the
	// changes.
	if slices.ContainsFunc(res.GetPostings(), func(p *pb.Recharge) bool { return p.Kind == "payment" && p.Account == a.Account }) {
		return FreedBill{Finding: "Allocation " + a.Id + " will pay a bill that is due", nextStep: ". To collect it now: acquired usage settle " + bill.project}
	}
	return FreedBill{}
}
