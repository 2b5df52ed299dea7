package portal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/internal/pool"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// awardOf returns the amount and the period of the row from which an allocation was imported, or "".
// They identify the allocation after it has been increased or extended.
func awardOf(description string) string { return usage.ParseImportNote(description).Award }

// maxDescription is the cluster's limit for the description of an allocation, in bytes.
const maxDescription = 255

func allocationColumns() []column {
	return []column{
		projectColumn(),
		{name: "amount", headings: []string{"granted", "quantity"}, required: true},
		{name: "end", headings: []string{"enddate", "until", "lastday", "expires"}, required: true},
		{name: "start", headings: []string{"startdate", "firstday"}},
		{name: "used", headings: []string{"usage"}},
		{name: "resource"},
		{name: "pool", headings: []string{"source"}},
		{name: "asset", headings: []string{"unit", "units", "currency"}},
		{name: "description", headings: []string{"note"}},
	}
}

// source is an account that funds allocations.
type source struct {
	path, asset string
	decimals    int
	// available is what the rows so far have left; nil is unlimited.
	available *big.Rat
}

type plannedGrant struct {
	// row is the position of its outcome in the plan.
	row     int
	request *pb.GrantAllocationRequest
}

func (p *planner) sourceOf(ctx context.Context, r row) (*source, error) {
	name := cmp.Or(r.cells["pool"], p.Pool)
	if p.pools[name] != nil {
		return p.pools[name], nil
	}
	account, err := pool.Find(ctx, p.client, name)
	if err != nil {
		return nil, err
	}
	if p.pools[account] == nil {
		balance, err := p.client.Ledger.Balance(ctx, &pb.BalanceRequest{Path: account})
		if err != nil {
			return nil, err
		}
		if err := p.checkPermission(ctx, "Spend", account); err != nil {
			return nil, err
		}
		_, fraction, _ := strings.Cut(balance.Balance, ".")
		available, _ := new(big.Rat).SetString(balance.Available)
		p.pools[account] = &source{path: account, asset: balance.Asset, decimals: len(fraction), available: available}
	}
	p.pools[name] = p.pools[account]
	return p.pools[name], nil
}

func (p *planner) amountIn(r row, column string, from *source) (*big.Rat, error) {
	if column == "used" && r.cells[column] == "" {
		return new(big.Rat), nil
	}
	amount, err := parseAmount(r.cells[column], p.Decimal, from.asset)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", column, err)
	}
	if decimals, _ := amount.FloatPrec(); decimals > from.decimals {
		return nil, fmt.Errorf("%s: %q has more than the %d decimals of %s", column, r.cells[column], from.decimals, from.asset)
	}
	return amount, nil
}

func (p *planner) resourcesIn(ctx context.Context, r row) ([]string, error) {
	if r.cells["resource"] == "" {
		return nil, nil
	}
	resource, err := pathBelow("/resource", "resource", r.cells["resource"])
	if err == nil {
		_, err = p.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: resource})
	}
	return []string{resource}, err
}

func (p *planner) planAllocation(ctx context.Context, r row) (Outcome, error) {
	if hasStatus(r, "new") {
		return Outcome{Result: skipped, Detail: "its status is New, so nobody has approved it"}, nil
	}
	firstDay, errStart := p.dayIn(r, "start")
	lastDay, errEnd := p.dayIn(r, "end")
	switch {
	case errEnd != nil:
	case lastDay.IsZero():
		errEnd = errors.New("the end is missing")
	case lastDay.Before(firstDay):
		errEnd = errors.New("the end is before the start")
	case !lastDay.AddDate(0, 0, 1).After(p.now):
		return Outcome{Result: skipped, Detail: "the allocation ended on " + lastDay.Format(time.DateOnly)}, nil
	}
	of, errProject := p.projectOf(ctx, r)
	resources, errResource := p.resourcesIn(ctx, r)
	problems := errors.Join(errProject, errStart, errEnd, errResource, checkText("description", r.cells["description"], 160))
	from, err := p.sourceOf(ctx, r)
	if err != nil {
		return Outcome{}, errors.Join(problems, err)
	}
	if asset := r.cells["asset"]; asset != "" && !strings.EqualFold(asset, from.asset) {
		problems = errors.Join(problems, fmt.Errorf("the row is in %s, and %s holds %s", asset, from.path, from.asset))
	}
	amount, errAmount := p.amountIn(r, "amount", from)
	used, errUsed := p.amountIn(r, "used", from)
	if err := errors.Join(problems, errAmount, errUsed); err != nil {
		return Outcome{}, err
	}

	left := new(big.Rat).Sub(amount, used)
	req := &pb.GrantAllocationRequest{
		Project: of.path, Source: from.path, Resources: resources, Amount: formatAmount(left), EndUnixNanos: lastDay.AddDate(0, 0, 1).UnixNano(),
	}
	period := "until " + lastDay.Format(time.DateOnly)
	if !firstDay.IsZero() {
		req.StartUnixNanos, period = firstDay.UnixNano(), "from "+firstDay.Format(time.DateOnly)+" "+period
	}
	awarded := formatAmount(amount) + " " + period
	if err := p.checkFirst(r, fmt.Sprintf("%s for %s from %s", awarded, strings.Join(append([]string{of.path}, resources...), " on "), from.path)); err != nil {
		return Outcome{}, err
	}
	note := usage.ImportNote{Text: r.cells["description"], Award: awarded}
	if used.Sign() > 0 {
		note.Used = formatAmount(used)
	}
	req.Description = note.String()
	if err := checkLength("description with the amounts and the period", req.Description, maxDescription); err != nil {
		return Outcome{}, err
	}
	if at := slices.IndexFunc(of.imported, func(a *pb.ProjectAllocation) bool {
		return hasSameFunds(a, req) && awardOf(a.Description) == awarded
	}); at >= 0 {
		id := of.imported[at].Id
		of.imported = slices.Delete(of.imported, at, at+1)
		return Outcome{Result: unchanged, Detail: "it was imported as allocation " + id}, nil
	}
	for _, a := range of.others {
		if hasSameFunds(a, req) && a.EndUnixNanos == req.EndUnixNanos && (firstDay.IsZero() || a.StartUnixNanos == req.StartUnixNanos) {
			return Outcome{Result: skipped, Detail: fmt.Sprintf("%s already has allocation %s for this period", of.path, a.Id)}, nil
		}
	}
	if left.Sign() < 0 {
		overdraft := formatAmount(new(big.Rat).Neg(left))
		return Outcome{Result: skipped, Detail: fmt.Sprintf("the allocation is overdrawn by %s %s, and this debt is not imported", overdraft, from.asset)}, nil
	}
	if left.Sign() == 0 {
		return Outcome{Result: skipped, Detail: "nothing is left of the allocation"}, nil
	}
	if err := from.take(left); err != nil {
		return Outcome{}, err
	}
	of.granted = append(of.granted, plannedGrant{len(p.Rows), req})
	return Outcome{Result: toChange, Detail: fmt.Sprintf("grant %s %s to %s %s", req.Amount, from.asset, of.path, period), write: func(ctx context.Context) error {
		_, err := p.client.Allocation.Grant(ctx, req)
		return err
	}}, nil
}

func (s *source) take(amount *big.Rat) error {
	if s.available == nil {
		return nil
	}
	if s.available.Cmp(amount) < 0 {
		return fmt.Errorf("after the rows above, %s has only %s %s left", s.path, formatAmount(s.available), s.asset)
	}
	s.available.Sub(s.available, amount)
	return nil
}

func hasSameFunds(a *pb.ProjectAllocation, req *pb.GrantAllocationRequest) bool {
	return a.Source == req.Source && slices.Equal(a.Resources, req.Resources)
}

// refuseEditedAllocations finds the rows that were edited after their import, and would be granted
// a second time: they resemble an imported allocation for which the file has no row any more.
func (p *planner) refuseEditedAllocations() {
	for _, of := range p.projects {
		if of == nil {
			continue
		}
		for _, grant := range of.granted {
			req := grant.request
			for _, a := range of.imported {
				overlaps := a.StartUnixNanos < req.EndUnixNanos && req.StartUnixNanos < a.EndUnixNanos
				isEdited := overlaps && hasSameFunds(a, req) || awardOf(a.Description) == awardOf(req.Description)
				if isEdited && a.State != "cancelled" && a.State != "ended" {
					o := &p.Rows[grant.row]
					o.Result, o.write = failed, nil
					o.Detail = fmt.Sprintf("allocation %s was imported with another amount, period, pool or resource: cancel it, or keep its row in the file to grant both", a.Id)
				}
			}
		}
	}
}
