package advice

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxFreedQueries is how many queries FreedAllocations sends.
const maxFreedQueries = 200

const monthLayout = "2006-01"

// FreedAllocations returns a sentence with a command for each bill that an allocation can pay, now that a
// correction has refunded it. It skips what the caller may not read, because the correction has succeeded.
func FreedAllocations(ctx context.Context, conn grpc.ClientConnInterface, postings []*pb.Recharge) []string {
	s := &freedSearch{
		usage: pb.NewUsageClient(conn), allocations: pb.NewAllocationClient(conn),
		ofProject: make(map[string][]*pb.ProjectAllocation), searched: make(map[string]bool),
	}
	for _, p := range postings {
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
	if s.queries > maxFreedQueries && len(s.searched) > 0 {
		s.advice = append(s.advice, "The refunded allocations have too many bills to check them all. To see whether one can pay another bill, use: acquired usage reassign")
	}
	return s.advice
}

type freedSearch struct {
	usage       pb.UsageClient
	allocations pb.AllocationClient
	ofProject   map[string][]*pb.ProjectAllocation
	searched    map[string]bool
	queries     int
	advice      []string
}

// mayQuery counts a query, and reports whether it is within the limit.
func (s *freedSearch) mayQuery() bool {
	s.queries++
	return s.queries <= maxFreedQueries
}

// allocationsOf returns the allocations of a project and of those above it.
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

// searchAllocation goes through the months of an allocation that have begun, newest first.
func (s *freedSearch) searchAllocation(ctx context.Context, a *pb.ProjectAllocation, refund *pb.Recharge) {
	openMonth, _ := time.Parse(monthLayout, refund.FileMonth)
	now := max(time.Now().UnixNano(), openMonth.UnixNano()) // the caller's clock may be behind
	first := startOfMonth(a.StartUnixNanos)
	for month := startOfMonth(min(now, a.EndUnixNanos-1)); !month.Before(first); month = month.AddDate(0, -1, 0) {
		for _, bill := range s.billsLeftToOthers(ctx, a, month) {
			sentence := s.adviseOn(ctx, a, bill)
			if sentence != "" && !slices.Contains(s.advice, sentence) {
				s.advice = append(s.advice, sentence)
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
		page, _ := s.usage.Recharges(ctx, req)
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

// adviseOn lets the cluster try a reassignment, so that the rules of payment are not repeated here.
func (s *freedSearch) adviseOn(ctx context.Context, a *pb.ProjectAllocation, bill billName) string {
	if !s.mayQuery() {
		return ""
	}
	command := fmt.Sprintf("acquired usage reassign %s --resource %s --month %s", bill.project, bill.resource, bill.month.Format(monthLayout))
	res, err := s.usage.PreviewReassign(ctx, &pb.ReassignRequest{Project: bill.project, Resource: bill.resource, MonthUnixNanos: bill.month.UnixNano()})
	if errors.Is(err, fault.Denied) {
		return fmt.Sprintf("Allocation %s may now be able to pay another bill. An admin of its project and resource can check with: %s", a.Id, command)
	}
	if errors.Is(err, fault.Conflict) || errors.Is(err, fault.Insufficient) {
		return fmt.Sprintf("Allocation %s may now be able to pay another bill. To see what prevents that: %s", a.Id, command)
	}
	for _, c := range res.GetChanges() {
		if c.Account == a.Account && !strings.HasPrefix(c.Difference, "-") {
			return fmt.Sprintf("Allocation %s can now pay %s %s of another bill: %s --apply --reason 'a refund freed allocation %[1]s'", a.Id, c.Difference, c.Asset, command)
		}
	}
	// A reassignment settles first, and only its postings include that.
	if slices.ContainsFunc(res.GetPostings(), func(p *pb.Recharge) bool { return p.Kind == "payment" && p.Account == a.Account }) {
		return fmt.Sprintf("Allocation %s will pay a bill that is due. To collect it now: acquired usage settle %s", a.Id, bill.project)
	}
	return ""
}
