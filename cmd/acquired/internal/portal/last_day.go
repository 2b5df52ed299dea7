package portal

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/internal/imported"
)

// An award without an amount becomes no allocation, so imported.LastDayTag keeps its end.

// unlimited stands for the last day of an award that has none.
const unlimited = "9999-12-31"

// noteLastDay records the end of such an award. One that is active past its end has no end that could be kept.
func (p *planner) noteLastDay(ctx context.Context, r row) error {
	resources, err := p.existingResourcesIn(ctx, r)
	if isFatal(ctx, err) {
		return err
	}
	of := p.changeableProject(ctx, r)
	if err != nil || of == nil { // such as an award of storage, which has no resource here
		return nil
	}
	day, err := p.dayIn(r, "end")
	if err != nil {
		return err
	}
	resource, lastDay := imported.All, unlimited
	if len(resources) > 0 {
		resource = path.Base(resources[0])
	}
	if day.AddDate(0, 0, 1).After(p.now) {
		lastDay = day.Format(time.DateOnly)
	}
	if of.lastDays == nil {
		of.lastDays = make(map[string]string)
	}
	of.lastDays[resource] = max(of.lastDays[resource], lastDay)
	return nil
}

// planLastDays leaves the last day of a resource for which no such award is active: that one has expired.
func (p *planner) planLastDays(projects []*project) {
	for _, of := range projects {
		stored := imported.ParseLists(of.annotations, imported.LastDayTag)
		wanted := maps.Clone(stored)
		var parts []string
		for _, resource := range slices.Sorted(maps.Keys(of.lastDays)) {
			delete(wanted, strings.ToLower(resource))
			term := " without an end"
			if day := of.lastDays[resource]; day != unlimited {
				wanted.Add(resource, day)
				term = " until " + day
			}
			parts = append(parts, strings.ReplaceAll(resource, imported.All, "Slurm")+term)
		}
		detail := "let " + of.path + " submit jobs to " + strings.Join(parts, ", and ")
		write := func(ctx context.Context) error { return wanted.Store(ctx, p.client, of.path, imported.LastDayTag) }
		switch {
		case wanted.Equal(stored):
		case len(stored) == 0:
			p.Rows = append(p.Rows, Outcome{File: p.Allocations.Name, Result: toChange, Detail: detail, write: write})
		default:
			p.addUnlisted(p.Allocations, p.difference(detail, write))
		}
	}
}
