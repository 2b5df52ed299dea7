package portal

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/slurm/connector"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// awardRow is a valid row of --allocations. It is compared once all rows of its project are known.
type awardRow struct {
	award.Award
	// outcome is the row's position in Plan.Rows.
	outcome int
	from    *source
	// rounding says how its usage was rounded, or is empty.
	rounding string
	// asOf is the time of the export, or zero.
	asOf    time.Time
	finding award.Finding
	// problem is the error from reading the project's usage, if any.
	problem error
}

// compareAwards fills in the outcomes of the valid rows, and adds one for each imported allocation without a row.
func (p *planner) compareAwards(ctx context.Context, projects []*project, rows []row) error {
	moved, err := p.findMoved(ctx, projects)
	if err != nil {
		return err
	}
	books, err := p.readBooks(ctx, projects)
	if err != nil {
		return err
	}
	for _, a := range moved {
		if former := books[a.Project]; former != nil {
			former.Allocations = slices.DeleteFunc(former.Allocations, func(other *pb.ProjectAllocation) bool { return other.Id == a.Id })
		}
	}
	var compared []*awardRow
	var unlisted []*pb.ProjectAllocation
	for _, proj := range projects {
		compared = append(compared, proj.awards...)
		unlisted = append(unlisted, p.compareAwardsOf(proj, books[proj.path])...)
	}
	for _, r := range compared {
		a := moved[r]
		if a == nil {
			continue
		}
		if r.finding.Kind == award.Missing {
			r.finding = r.finding.MovedFrom(a)
		} else {
			unlisted = append(unlisted, a)
		}
	}
	for _, a := range unlisted {
		if !award.FromSlurm(a) || tracksBalance(rows, a) {
			p.addUnlisted(p.Allocations, p.outcomeOf(award.Unlisted(a)))
		}
	}
	p.fundAwards(compared)
	p.planFirstRounds()
	p.warnOfFailedJobs(ctx, compared)
	return nil
}

// fundAwards fills in the outcomes in file order, which is the order in which the pools pay.
func (p *planner) fundAwards(compared []*awardRow) {
	slices.SortFunc(compared, func(a, b *awardRow) int { return a.outcome - b.outcome })
	for _, r := range compared {
		o := p.fundAward(r)
		o.File, o.Line = p.Allocations.Name, p.Rows[r.outcome].Line
		if o.differs && r.finding.Edited != "" { // scripts rely on this refusal
			p.unlisted = append(p.unlisted, o)
			detail := "allocation " + r.finding.Edited + " was imported with another amount, period, pool or resource"
			o = Outcome{File: o.File, Line: o.Line, Result: failed, Detail: detail}
		}
		p.Rows[r.outcome] = o
	}
}

// readBooks returns the books of the projects, by path.
func (p *planner) readBooks(ctx context.Context, projects []*project) (map[string]*award.Books, error) {
	if err := p.findSlurmResources(ctx, projects); err != nil {
		return nil, err
	}
	ended := p.readEndedJobs(ctx)
	funded := make(map[string]bool)
	for _, proj := range projects {
		funded[proj.path] = len(proj.awards) > 0
	}
	books := make(map[string]*award.Books)
	for _, proj := range projects {
		own := &award.Books{Project: proj.path, Allocations: slices.Clone(proj.allocations), Annotations: proj.annotations, Funded: funded}
		books[proj.path] = own
		if !slices.ContainsFunc(proj.awards, func(r *awardRow) bool { return r.HasUsage }) {
			continue
		}
		first := proj.awards[0]
		if !slices.ContainsFunc(proj.awards, func(r *awardRow) bool { return !r.asOf.Equal(first.asOf) }) {
			own.AsOf = first.asOf
		}
		own.Expect(ended)
		if proj.stored == nil {
			continue
		}
		first.problem = own.Read(ctx, p.client)
		if isFatal(ctx, first.problem) {
			return nil, cmp.Or(first.problem, ctx.Err())
		}
		p.books = append(p.books, own)
	}
	return books, nil
}

// compareAwardsOf fills in the findings of a project's awards, and returns its imported allocations that have no row.
func (p *planner) compareAwardsOf(proj *project, books *award.Books) []*pb.ProjectAllocation {
	var awards []*award.Award
	for _, r := range proj.awards {
		awards = append(awards, &r.Award)
	}
	findings, unlisted := books.Compare(awards, p.now)
	for i, finding := range findings {
		proj.awards[i].finding = finding
	}
	p.Warnings = append(p.Warnings, books.Warnings...)
	return unlisted
}

// warnOfFailedJobs warns of Slurm accounts with jobs that the export includes, and that the connector may
// still charge.
func (p *planner) warnOfFailedJobs(ctx context.Context, rows []*awardRow) {
	var resources []string
	for _, r := range rows {
		resources = append(resources, r.Resources...)
	}
	slices.Sort(resources)
	for _, resource := range slices.Compact(resources) {
		failed, _ := connector.ReadFailedUsage(ctx, p.client, resource, p.now) // the import does not require Read on the resource
		for _, account := range slices.Sorted(maps.Keys(failed)) {
			const warning = "the account %q ran jobs on %s before it had a project: import again after the connector has charged them"
			p.Warnings = append(p.Warnings, fmt.Sprintf(warning, account, resource))
		}
	}
}

// coldFrontPrefix starts the descriptions that the ColdFront query writes. Only these descriptions identify an
// award uniquely.
const coldFrontPrefix = "ColdFront allocation "

// findMoved returns the allocations that were imported for a different project than their rows now name. A
// ColdFront project is named after its Slurm account, so this happens when it gets one.
func (p *planner) findMoved(ctx context.Context, projects []*project) (map[*awardRow]*pb.ProjectAllocation, error) {
	byText := make(map[string][]*awardRow)
	for _, proj := range projects {
		for _, r := range proj.awards {
			if strings.HasPrefix(r.Text, coldFrontPrefix) {
				byText[r.Text] = append(byText[r.Text], r)
			}
		}
	}
	if len(byText) == 0 {
		return nil, nil
	}
	moved := make(map[*awardRow]*pb.ProjectAllocation)
	for page, err := range client.Pages(ctx, p.client.Allocation.List, &pb.ListAllocationsRequest{Current: true, Limit: 1000}) {
		if err != nil {
			return nil, err
		}
		for _, a := range page.Allocations {
			var rows []*awardRow
			for _, text := range award.Texts(a) {
				rows = append(rows, byText[text]...)
			}
			if len(rows) == 1 && award.FromPortal(a) && a.Project != rows[0].Project && a.Source == rows[0].Source {
				moved[rows[0]] = a
			}
		}
	}
	return moved, nil
}

// fundAward returns an award's outcome, and takes the cost of a change from its pool's available balance.
func (p *planner) fundAward(r *awardRow) Outcome {
	if r.problem != nil {
		return Outcome{Result: failed, Detail: fault.Message(r.problem)}
	}
	o := p.outcomeOf(r.finding)
	o.Detail += r.rounding
	if o.Result == toChange {
		if err := r.from.take(r.finding.Cost()); err != nil {
			return Outcome{Result: failed, Detail: fault.Message(err)}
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
