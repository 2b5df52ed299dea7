package portal

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/importer/imported"
)

// An award without an amount does not become an allocation, so its end is stored in imported.LastDayTag.

// unlimited is the last day of an award that has no end.
const unlimited = "9999-12-31"

// noteLastDay records the end of an award without an amount. If the award is still active after its end date,
// it counts as unlimited.
func (p *planner) noteLastDay(ctx context.Context, r row) error {
	resources, err := p.existingResourcesIn(ctx, r)
	if isFatal(ctx, err) {
		return err
	}
	proj := p.changeableProject(ctx, r)
	if err != nil || proj == nil { // such as an award of storage, which has no resource here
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
	if proj.lastDays == nil {
		proj.lastDays = make(map[string]string)
	}
	proj.lastDays[resource] = max(proj.lastDays[resource], lastDay)
	return nil
}

// planLastDays plans to store the last days. It keeps the stored day of a resource that has no active award
// any more, because that award has expired.
func (p *planner) planLastDays(projects []*project) {
	for _, proj := range projects {
		stored := imported.ParseLists(proj.annotations, imported.LastDayTag)
		wanted := maps.Clone(stored)
		var parts []string
		for _, resource := range slices.Sorted(maps.Keys(proj.lastDays)) {
			delete(wanted, strings.ToLower(resource))
			term := " without an end"
			if day := proj.lastDays[resource]; day != unlimited {
				wanted.Add(resource, day)
				term = " until " + day
			}
			parts = append(parts, strings.ReplaceAll(resource, imported.All, "Slurm")+term)
		}
		detail := "let " + proj.path + " submit jobs to " + strings.Join(parts, ", and ")
		write := func(ctx context.Context) error { return wanted.Store(ctx, p.client, proj.path, imported.LastDayTag) }
		switch {
		case wanted.Equal(stored):
		case len(stored) == 0:
			p.Rows = append(p.Rows, Outcome{File: p.Allocations.Name, Result: toChange, Detail: detail, write: write})
		default:
			p.addUnlisted(p.Allocations, p.difference(detail, write))
		}
	}
}
