package usage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/importer/accounting"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/pricing"
	"acquired/server/shared/sheet"
)

// A level is a measure that stays in effect until the next report for the same instance replaces it, such as the size
// of a file share. If a table has no instance column, all rows of a project belong to one default instance, so the
// rows for a lab's two shares would replace each other. This file detects that mistake.

// A level, such as the size of a share, replaces the earlier one of its instance. A table that names no
// instances has one for each project, so a lab's two shares would replace each other.

// errSameInstance is wrapped by the error for two rows that report a level for the same project and time.
var errSameInstance = errors.New("name the column that tells them apart, with --map instance=COLUMN; levels that you imported without it are still charged, unless you undo those imports")

// levelRows finds the rows of a table that replace each other.
type levelRows struct {
	seen     map[projectTime]levelRow
	projects map[string]bool
	warned   bool
}

type projectTime struct {
	project string
	end     int64
}

type levelRow struct {
	line int
	id   string
}

// describeMeasures notes what the versions of a plan say about the measures of a table.
func (im *importer) describeMeasures(ctx context.Context, c *client.Client, versions []*pb.UsagePlan) {
	plan := versions[len(versions)-1]
	im.TimeUnits = make(map[string]time.Duration)
	hasLevels := false
	for name, formula := range im.Measures {
		columns := slices.DeleteFunc(strings.Split(formula, "*"), sheet.IsPlainNumber)
		im.TimeUnits[name] = pricing.TimeUnit(versions, name, len(columns) == 1)
		hasLevels = hasLevels || pricing.IsLevel(plan, name)
	}
	switch {
	case im.Format != "table" || !hasLevels:
	case im.Fields["instance"] == "":
		im.levels = &levelRows{seen: make(map[projectTime]levelRow), projects: make(map[string]bool)}
	default:
		im.warnOfUnnamedLevels(ctx, c)
	}
}

// warnOfUnnamedLevels names the levels of earlier imports without instances, which would be charged beside the new ones.
func (im *importer) warnOfUnnamedLevels(ctx context.Context, c *client.Client) {
	// A caller who may not list them gets no warning.
	for page := range client.Pages(ctx, c.Usage.Running, &pb.RunningUsageRequest{Resource: im.resource, Limit: 1000}) {
		for _, level := range page.GetInstances() {
			if level.Instance == accounting.DefaultInstance && level.Resource == im.resource {
				const warning = "%s also still pays for a level that was imported without --map instance: if this file replaces it, run acquired usage running stop %s %s --project %[1]s --at TIME --reason TEXT"
				im.warn(fmt.Sprintf(warning, level.Project, level.Resource, level.Instance))
			}
		}
	}
}

// checkLevel fails if two different rows report a level for the same project at the same time. It warns once if a
// project has several rows, because they replace each other and are not added up.
func (im *importer) checkLevel(l *accounting.Line) error {
	rows, r := im.levels, l.Record
	if rows == nil {
		return nil
	}
	key := projectTime{r.Project, r.EndUnixNanos}
	if first, ok := rows.seen[key]; ok && first.id != r.Id {
		return fmt.Errorf("lines %d and %d both report a level for %s at the same time, so only one would count: %w", first.line, l.Number, r.Project, errSameInstance)
	}
	if rows.projects[r.Project] && !rows.warned {
		im.Warn(fmt.Sprintf("the rows of %s are not added up: if they are for different things, %v", r.Project, errSameInstance))
		rows.warned = true
	}
	rows.seen[key] = levelRow{l.Number, r.Id}
	rows.projects[r.Project] = true
	return nil
}
