package console

import (
	"cmp"
	"slices"
	"time"

	"acquired/fsm/core/calendar"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/pricing"
)

// priceList has the rows of "price list" for one resource.
type priceList struct {
	Rows       []priceRow
	HasClasses bool
	// HasPlans reports that the rows belong to several plans.
	HasPlans bool
}

type priceRow struct {
	pricing.Listed
	Unit string
	// Projects are the user's projects whose current price class pays this price.
	Projects []string
}

// IsFuture reports whether the price starts tomorrow or later, and so can still be changed or withdrawn.
func (r priceRow) IsFuture() bool {
	return r.Plan.FromUnixNanos >= calendar.NextDay(time.Now().UnixNano())
}

// CorrectAddress returns the address of the form that corrects the price.
func (r priceRow) CorrectAddress() string {
	return priceRef{resource: r.Plan.Resource, plan: r.Plan.Name, metric: r.Metric.Name, asset: r.Asset, class: r.Class}.correctAddress(r.Plan)
}

// DiscountsAddress returns the address of the form for the discounts of a future price. It returns "" if the price does
// not start at midnight, because the form has only days.
func (r priceRow) DiscountsAddress() string {
	start := r.Plan.FromUnixNanos
	if start%calendar.Day != 0 {
		return ""
	}
	return formAddress("set-tiers", "resource", r.Plan.Resource, "plan", r.Plan.Name, "metric", r.Metric.Name, "asset", r.Asset, "from", dateInput(start))
}

// A pastCorrection is a price that has replaced the listed one in an earlier month.
type pastCorrection struct{ Month, Plan, Metric, Class, Amount, Asset, Unit string }

// pastCorrectionsOf returns the newest corrections of a resource's prices before this month.
func (v *visit) pastCorrectionsOf(resource string) (all []pastCorrection, _ error) {
	versions, err := fetchAll("prices", v.plansOf(resource, ""))
	seen := make(map[pastCorrection]bool)
	for _, version := range versions {
		for _, metric := range version.Metrics {
			for _, c := range metric.CorrectedPrices {
				row := pastCorrection{c.Month, version.Name, metric.Name, c.Class, c.Amount, c.Asset, pricing.ChargedUnit(metric)}
				if c.Month < thisMonth() && !seen[row] {
					seen[row] = true
					all = append(all, row)
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b pastCorrection) int { return cmp.Compare(b.Month, a.Month) })
	return all[:min(len(all), rows)], err
}

// priceListOf returns the prices that are in force or announced. It is empty if the user may not see them.
func (v *visit) priceListOf(resource string) (prices priceList, _ error) {
	now := time.Now().UnixNano()
	versions, err := pricing.VersionsFrom(v.Context(), v.usage, resource, now)
	if err != nil && !isHidden(err) {
		return prices, err
	}
	for _, listed := range pricing.List(versions, now) {
		prices.Rows = append(prices.Rows, priceRow{Listed: listed, Unit: pricing.ChargedUnit(listed.Metric)})
		prices.HasClasses = prices.HasClasses || listed.Class != ""
		prices.HasPlans = prices.HasPlans || listed.Plan.Name != versions[0].Name
	}
	return prices, nil
}

// markOwn fills in Projects for each row, if the resource has different prices for different classes of customer.
func (l priceList) markOwn(v *visit) error {
	if !l.HasClasses {
		return nil
	}
	own, err := fetchAll("projects", v.projectsIn(&pb.ProjectsRequest{Member: v.Me.Principal}))
	if err != nil {
		return err
	}
	for _, project := range own {
		classes, err := v.usage.Classes(v.Context(), &pb.ClassesRequest{Project: project.Path})
		if isHidden(err) {
			continue
		}
		if err != nil {
			return err
		}
		for i, row := range l.Rows {
			if row.appliesTo(classes.Class) {
				l.Rows[i].Projects = append(row.Projects, project.Path)
			}
		}
	}
	return nil
}

// appliesTo reports whether a class of customer pays this price. A class without its own price pays the standard price.
func (r priceRow) appliesTo(class string) bool {
	if r.Class != "" {
		return r.Class == class
	}
	return !slices.ContainsFunc(r.Metric.ClassPrices, func(p *pb.ClassPrice) bool { return p.Class == class && p.Asset == r.Asset })
}
