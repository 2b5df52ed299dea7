package portal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"path"
	"strings"
	"time"

	"acquired/cmd/acquired/cli/grantflag"
	"acquired/cmd/acquired/importer/award"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/sheet"
	"acquired/server/shared/usagejson"
)

func allocationColumns() []sheet.Column {
	return []sheet.Column{
		projectColumn(),
		{Name: "amount", Headings: []string{"granted", "quantity"}, Required: true},
		{Name: "end", Headings: []string{"enddate", "until", "lastday", "expires"}, Required: true},
		{Name: "start", Headings: []string{"startdate", "firstday"}},
		{Name: "used", Headings: []string{"usage"}},
		{Name: "exported"},
		{Name: "resource"},
		{Name: "pool", Headings: []string{"source"}},
		{Name: "asset", Headings: []string{"unit", "units", "currency"}},
		{Name: "description", Headings: []string{"note"}},
	}
}

// source is an account that funds allocations.
type source struct {
	path, asset string
	decimals    int
	// available is the balance after the rows planned so far, or nil if it is unlimited.
	available *big.Rat
}

// sourceOf returns the pool that funds a row. If neither the row nor Config.Pool names one, it tries the only
// pool, and then the pool that is named like the row's resource.
func (p *planner) sourceOf(ctx context.Context, r row) (*source, error) {
	name := cmp.Or(r.Cells["pool"], p.Pool)
	found, err := p.findSource(ctx, name)
	if err != nil && name == "" && r.Cells["resource"] != "" {
		return p.findSource(ctx, path.Base(r.Cells["resource"]))
	}
	return found, err
}

func (p *planner) findSource(ctx context.Context, name string) (*source, error) {
	if p.pools[name] != nil {
		return p.pools[name], nil
	}
	account, err := grantflag.FindPool(ctx, p.client, name)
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

// amountIn parses a row's amount. It rounds a long fraction to the pool's decimals, with a warning, and
// rejects any other excess decimals.
func (p *planner) amountIn(r row, from *source) (*big.Rat, error) {
	amount, err := parseAmount(r.Cells["amount"], p.Decimal, from.asset)
	if err != nil {
		return nil, fmt.Errorf("amount: %w", err)
	}
	if decimals, _ := amount.FloatPrec(); decimals <= from.decimals {
		return amount, nil
	}
	if !sheet.IsLongFraction(r.Cells["amount"]) {
		return nil, fmt.Errorf("amount: %q has more than the %d decimals of %s", r.Cells["amount"], from.decimals, from.asset)
	}
	rounded := amount.FloatString(from.decimals)
	p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: the amount %s is rounded to %s", r.file, r.Line, r.Cells["amount"], rounded))
	amount.SetString(rounded)
	return amount, nil
}

// maxClockSkew is how far the portal's clock may be ahead.
const maxClockSkew = 5 * time.Minute

// parseExportTime returns the first moment that an export does not cover, or zero for an empty cell.
func parseExportTime(cell string, now time.Time) (time.Time, error) {
	if cell == "" {
		return time.Time{}, nil
	}
	for _, zone := range []string{"", "Z"} {
		exported, ok := usagejson.ParseTimestamp(strings.Join(strings.Fields(cell), " ") + zone)
		if !ok || exported.Unix() <= 0 {
			continue
		}
		if exported.After(now.Add(maxClockSkew)) {
			return time.Time{}, fmt.Errorf("exported: %q is in the future: a time without a zone is in UTC", cell)
		}
		return exported.Add(time.Nanosecond), nil
	}
	return time.Time{}, fmt.Errorf("exported: %q is not a time such as 2027-01-31 14:30:00", cell)
}

func resourcesIn(r row) ([]string, error) {
	if r.Cells["resource"] == "" {
		return nil, nil
	}
	resource, err := pathBelow("/resource", "resource", r.Cells["resource"])
	return []string{resource}, err
}

func (p *planner) existingResourcesIn(ctx context.Context, r row) ([]string, error) {
	resources, err := resourcesIn(r)
	if err == nil && len(resources) > 0 {
		_, err = p.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: resources[0]})
	}
	return resources, err
}

// planAllocation validates a row of --allocations. The outcome of a valid row is filled in later, by
// compareAwards.
func (p *planner) planAllocation(ctx context.Context, r row) (Outcome, error) {
	if hasStatus(r, "new") {
		return Outcome{Result: skipped, Detail: "its status is New, so nobody has approved it"}, nil
	}
	if r.isExported() && r.Cells["amount"] == "" {
		if err := p.noteLastDay(ctx, r); err != nil {
			return Outcome{}, err
		}
	}
	for _, column := range []string{"amount", "end"} {
		if r.isExported() && r.Cells[column] == "" {
			return Outcome{Result: skipped, Detail: "the allocation has no " + column}, nil
		}
	}
	firstDay, errStart := p.dayIn(r, "start")
	lastDay, errEnd := p.dayIn(r, "end")
	switch {
	case errEnd != nil:
	case lastDay.IsZero():
		errEnd = errors.New("the end date is missing")
	case lastDay.Before(firstDay):
		errEnd = errors.New("the end is before the start")
	case !lastDay.AddDate(0, 0, 1).After(p.now):
		return Outcome{Result: skipped, Detail: "the allocation ended on " + lastDay.Format(time.DateOnly)}, nil
	}
	proj, errProject := p.projectOf(ctx, r)
	resources, errResource := p.existingResourcesIn(ctx, r)
	problems := errors.Join(errProject, errStart, errEnd, errResource, checkText("description", r.Cells["description"], 160))
	from, err := p.sourceOf(ctx, r)
	if err != nil {
		return Outcome{}, errors.Join(problems, err)
	}
	if asset := r.Cells["asset"]; asset != "" && !strings.EqualFold(asset, from.asset) {
		problems = errors.Join(problems, fmt.Errorf("the row's amount is in %s, but %s holds %s", asset, from.path, from.asset))
	}
	amount, errAmount := p.amountIn(r, from)
	used, errUsed := p.usedIn(r, from.asset)
	asOf, errExported := parseExportTime(r.Cells["exported"], p.now)
	if err := errors.Join(problems, errAmount, errUsed, errExported); err != nil {
		return Outcome{}, err
	}

	w := award.Award{
		Project: proj.path, Source: from.path, Asset: from.asset, Resources: resources,
		End: lastDay.AddDate(0, 0, 1).UnixNano(), Amount: amount, Used: used, HasUsage: r.Cells["used"] != "", Text: r.Cells["description"],
	}
	if !firstDay.IsZero() {
		w.Start = firstDay.UnixNano()
	}
	return Outcome{}, p.addAward(r, proj, &awardRow{Award: w, outcome: len(p.Rows), from: from, asOf: asOf})
}

// addAward rounds an award's usage, rejects a duplicate or an overlong description, and adds the award to its
// project.
func (p *planner) addAward(r row, proj *project, w *awardRow) error {
	rounded, _ := new(big.Rat).SetString(w.Used.FloatString(w.from.decimals))
	if rounded.Cmp(w.Used) != 0 {
		w.rounding = fmt.Sprintf(" (%s used, rounded to %s)", r.Cells["used"], award.Format(rounded))
		w.Used = rounded
	}
	subject := fmt.Sprintf("%s for %s from %s", w.Terms(), strings.Join(append([]string{proj.path}, w.Resources...), " on "), w.Source)
	if w.Text != "" {
		subject += " (" + w.Text + ")"
	}
	if err := p.checkNotDuplicate(r, subject); err != nil {
		return err
	}
	if err := checkLength("description with the amounts and the period", w.Description(), award.MaxDescription); err != nil {
		return err
	}
	proj.awards = append(proj.awards, w)
	return nil
}

// take subtracts an amount from the available balance, or fails if that is too small.
func (s *source) take(amount *big.Rat) error {
	if s.available == nil {
		return nil
	}
	if s.available.Cmp(amount) < 0 {
		return fmt.Errorf("after the rows above, %s has only %s %s left", s.path, award.Format(s.available), s.asset)
	}
	s.available.Sub(s.available, amount)
	return nil
}
