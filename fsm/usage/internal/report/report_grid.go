package report

import (
	"math/big"

	"acquired/fsm/calendar"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/daily"
	"acquired/fsm/usage/internal/schema"
)

// Many stored sums belong to one row of a report. Grids add them up by numbers, so that names are looked up
// and compared only once for each row.

// maxCells bounds the memory of a report's grids. They are emptied when they reach it.
const maxCells = 50_000

// gridKey determines a grid's template, and is faster to look up. The rate implies a metric and an asset.
type gridKey struct {
	// bill has a month and a project only if the report has their columns.
	bill   schema.BillKey
	rate   *rate
	isLate bool
	// counts is set for only one of the metrics in a row, so that a record counts once.
	counts bool
}

// grid has the quantities at one rate, for rows that differ only in day, consumer and place.
type grid struct {
	gridKey
	template  row
	cells     []cell
	positions map[cellKey]int
	// recent has the position that was last used for each day of a month, which saves most look-ups.
	recent [32]int32
}

// cellKey has 0 for a column that the report lacks.
type cellKey struct {
	day int32
	// owner is the number of a place, or a position in grids.consumerList.
	owner uint32
}

type cell struct {
	cellKey
	daily.Tally
}

// grids are those of one report.
type grids struct {
	gridList  []*grid
	gridByKey map[gridKey]*grid
	cellCount int

	consumerList      []daily.Consumer
	consumerPositions map[daily.Consumer]uint32
}

func newGrids() grids {
	return grids{gridByKey: make(map[gridKey]*grid), consumerPositions: make(map[daily.Consumer]uint32)}
}

func (r *monthsReport) gridFor(s *bill.Series, month int64, line bill.LineID, at *rate, counts bool) *grid {
	key := gridKey{schema.BillKey{Month: month, ProjectPlanKey: s.PlanKey()}, at, line.Late != 0, counts}
	if !r.by[monthColumn] {
		key.bill.Month = 0
	}
	if !r.by[projectColumn] && r.departments == nil {
		key.bill.Project = 0
	}
	g := r.gridByKey[key]
	if g == nil {
		g = &grid{gridKey: key, template: r.rowOf(s, month, line, at.asset), positions: make(map[cellKey]int)}
		r.gridByKey[key] = g
		r.gridList = append(r.gridList, g)
	}
	return g
}

func (all *grids) positionOf(c daily.Consumer) uint32 {
	position, ok := all.consumerPositions[c]
	if !ok {
		position = uint32(len(all.consumerList))
		all.consumerPositions[c] = position
		all.consumerList = append(all.consumerList, c)
	}
	return position
}

func (all *grids) cellAt(g *grid, key cellKey) *cell {
	recent := &g.recent[uint(key.day)%uint(len(g.recent))]
	if len(g.cells) > 0 && g.cells[*recent].cellKey == key {
		return &g.cells[*recent]
	}
	position, ok := g.positions[key]
	if !ok {
		position = len(g.cells)
		g.positions[key] = position
		g.cells = append(g.cells, cell{cellKey: key})
		all.cellCount++
	}
	*recent = int32(position)
	return &g.cells[position]
}

func (r *monthsReport) addStored(t *target, stored *daily.Row) {
	if t.skipsZero && stored.Total.Quantity(new(big.Int), t.metric).Sign() == 0 {
		return
	}
	var key cellKey
	switch {
	case r.by[consumerColumn]:
		key.owner = r.positionOf(stored.Key.Consumer)
	case r.isByPlace():
		key.owner = stored.Key.Place
	}
	if !r.by[dayColumn] {
		r.cellAt(t.grid, key).Add(stored.Total, t.metric)
		return
	}
	for day, sum := range stored.PackedDays() {
		r.cellAt(t.grid, cellKey{int32(day / calendar.Day), key.owner}).Add(sum, t.metric)
	}
}

// flushGrids moves the cells to the rows of the report.
func (r *monthsReport) flushGrids() {
	names := make([]string, len(r.consumerList))
	for i, c := range r.consumerList {
		names[i] = r.nameOf(c)
	}
	r.expect(len(names))
	quantity := new(big.Int)
	for _, g := range r.gridList {
		for _, c := range g.cells {
			named := r.rowOfCell(g, c.cellKey, names)
			sum := r.sumsOf(&named)
			if sum == nil {
				continue
			}
			sum.add(g.rate, c.Quantity(quantity))
			if g.counts {
				sum.records += c.Records
			}
		}
	}
	r.grids = newGrids()
}

func (r *monthsReport) rowOfCell(g *grid, key cellKey, consumerNames []string) row {
	named := g.template
	if r.by[dayColumn] {
		named.of[dayColumn] = r.dayName(int64(key.day) * calendar.Day)
	}
	if r.by[consumerColumn] {
		named.of[consumerColumn] = consumerNames[key.owner]
	}
	if !r.isByPlace() {
		return named
	}
	places, _ := daily.Places(r.v, g.bill.Resource)
	if r.by[spaceColumn] {
		named.of[spaceColumn] = places[key.owner].Space
	}
	if r.by[instanceColumn] {
		named.of[instanceColumn] = places[key.owner].Instance
	}
	return named
}
