package usage

import (
	"errors"
	"fmt"

	"acquired/cmd/acquired/usage/accounting"
	pb "acquired/proto/acquired/v1"
	"acquired/server/pricing"
)

// A level, such as the size of a share, replaces the earlier one of its instance. A table that names no
// instances has one for each project, so a lab's two shares would replace each other.

var errSameInstance = errors.New("name the column that tells them apart, with --map instance=COLUMN")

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

// describeMeasures notes what a plan says about the measures of a table.
func (im *importer) describeMeasures(plan *pb.UsagePlan) {
	im.NotInSeconds = make(map[string]bool)
	for name := range im.Measures {
		im.NotInSeconds[name] = !pricing.CountsSeconds(plan, name)
		if im.Format == "table" && im.Fields["instance"] == "" && pricing.IsLevel(plan, name) {
			im.levels = &levelRows{seen: make(map[projectTime]levelRow), projects: make(map[string]bool)}
		}
	}
}

func (im *importer) checkLevel(l *accounting.Line) error {
	rows, r := im.levels, l.Record
	if rows == nil {
		return nil
	}
	key := projectTime{r.Project, r.EndUnixNanos}
	if first, ok := rows.seen[key]; ok && first.id != r.Id {
		return fmt.Errorf("lines %d and %d have a level of %s for the same time, so only one would count: %w", first.line, l.Number, r.Project, errSameInstance)
	}
	if rows.projects[r.Project] && !rows.warned {
		im.mu.Lock()
		defer im.mu.Unlock()
		im.Warn(fmt.Sprintf("the rows of %s are not added up: if they are for different things, %v", r.Project, errSameInstance))
		rows.warned = true
	}
	rows.seen[key] = levelRow{l.Number, r.Id}
	rows.projects[r.Project] = true
	return nil
}
