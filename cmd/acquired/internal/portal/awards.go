package portal

import (
	"context"
	"slices"

	"acquired/cmd/acquired/internal/award"
	pb "acquired/proto/acquired/v1"
)

// awardRow is a valid row of --allocations. It is compared once all rows of its project are known.
type awardRow struct {
	award.Award
	// outcome is its position in the plan.
	outcome int
	from    *source
	// rounding says how its usage was rounded, or is empty.
	rounding string
	finding  award.Finding
}

// compareAwards fills in the outcomes of the valid rows, and adds one for each imported allocation without a row.
func (p *planner) compareAwards(projects []*project, rows []row) {
	var compared []*awardRow
	for _, of := range projects {
		var awards []*award.Award
		for _, r := range of.awards {
			awards = append(awards, &r.Award)
		}
		findings, unlisted := award.Compare(awards, of.allocations, p.now)
		for i, r := range of.awards {
			r.finding = findings[i]
		}
		compared = append(compared, of.awards...)
		for _, a := range unlisted {
			if !award.FromSlurm(a) || tracksBalance(rows, a) {
				p.addUnlisted(p.Allocations, p.outcomeOf(award.Unlisted(a)))
			}
		}
	}
	// The pools pay in the order of the file.
	slices.SortFunc(compared, func(a, b *awardRow) int { return a.outcome - b.outcome })
	for _, r := range compared {
		o := p.fundAward(r)
		o.File, o.Line = p.Allocations.Name, p.Rows[r.outcome].Line
		p.Rows[r.outcome] = o
	}
}

func (p *planner) fundAward(r *awardRow) Outcome {
	o := p.outcomeOf(r.finding)
	o.Detail += r.rounding
	if o.Result == toChange {
		if err := r.from.take(r.finding.Cost()); err != nil {
			return Outcome{Result: failed, Detail: err.Error()}
		}
	}
	return o
}

// tracksBalance reports whether the portal has amounts for the project and resource of an allocation.
// If not, the limit was only ever in Slurm, and an export says nothing about it.
func tracksBalance(rows []row, a *pb.ProjectAllocation) bool {
	tracks := false
	for _, r := range rows {
		if projectPath(r) != a.Project {
			continue
		}
		resources, err := resourcesIn(r)
		switch {
		case err != nil || !award.ShareResource(resources, a.Resources):
		case r.Cells["amount"] != "":
			tracks = true
		case isActive(r):
			return false
		}
	}
	return tracks
}

func (p *planner) outcomeOf(f award.Finding) Outcome {
	write := func(ctx context.Context) error { return f.Apply(ctx, p.client) }
	switch f.Kind {
	case award.Same:
		return Outcome{Result: unchanged, Detail: f.Detail}
	case award.Missing:
		return Outcome{Result: toChange, Detail: f.Detail, write: write}
	case award.Differs:
		return p.difference(f.Detail, write)
	}
	return Outcome{Result: skipped, Detail: f.Detail}
}
