package acl

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A simulation runs changes in a trial transaction, and lists the differences in access one page at a time, ordered
// by principal, path and operation.

// Simulate returns the access that principals would gain and lose through a list of changes, without applying
// them. The changes run in a transaction that is never committed, as the caller and at the query's log time.
// If they are refused, the query returns that refusal.
//
// The response lists each principal, operation and path for which Check would answer differently. It only
// covers paths that the caller may View. The principals are the caller and those that it may View and Read.
// For existing nodes, these permissions are checked in the state before the changes, so a simulation reveals
// nothing that the caller could not ask now. For new nodes, they are checked in the state after the changes.
var Simulate = command.DefineQuery(&Commands, "acl.simulate", maySimulate, answerSimulate)

// maySimulate requires the same permissions as making the changes.
func maySimulate(r kv.Reader, req *pb.SimulateRequest) ([]command.Need, error) {
	if req.Change == nil {
		return nil, fault.Invalid.New("there is no change to simulate")
	}
	return mayChange(r, req.Change)
}

func answerSimulate(v *command.ReadView, req *pb.SimulateRequest) (*pb.SimulateResponse, error) {
	page, err := parsePage(req)
	if err != nil {
		return nil, err
	}
	tx := v.Trial(system.CurrentFormat(v))
	if _, err := change(tx, req.Change); err != nil {
		return nil, err
	}
	c, err := newComparison(v, tx, scopeOfChanges(v, tx, req.Change.Changes), page)
	if err != nil {
		return nil, err
	}
	for _, principal := range c.principals {
		if page.full() {
			break
		}
		if found := c.differences(principal, everyPart); len(found) > 0 && c.mayAsk(principal) {
			page.add(principal.path, found)
		}
	}
	return page.response(), nil
}

// simulationPage holds a request's filters and cursor, and collects one page of differences.
type simulationPage struct {
	principalsUnder, pathsUnder path.Path
	operations                  operationSet
	// principal, path and operation are the cursor: the last result of the previous page.
	principal, path path.Path
	operation       command.Operation
	limit           int
	// results holds up to limit+1 differences. The extra one shows that there is another page.
	results []*pb.Difference
}

func parsePage(req *pb.SimulateRequest) (page *simulationPage, err error) {
	page = &simulationPage{principalsUnder: path.Root, pathsUnder: path.Root}
	if page.limit, err = pageLimit(req.Limit); err != nil {
		return nil, err
	}
	for _, name := range req.Operations {
		o, err := command.ParseOperation(name)
		if err != nil {
			return nil, err
		}
		page.operations |= 1 << o
	}
	if len(req.Operations) == 0 {
		for _, o := range command.Operations() {
			page.operations |= 1 << o
		}
	}
	if req.PrincipalsUnder != "" {
		if page.principalsUnder, err = path.Parse(req.PrincipalsUnder); err != nil {
			return nil, err
		}
	}
	if req.PathsUnder != "" {
		if page.pathsUnder, err = path.Parse(req.PathsUnder); err != nil {
			return nil, err
		}
	}
	return page, page.parseCursor(req.Cursor)
}

// parseCursor parses the previous page's cursor, which has the form "principal path operation".
func (p *simulationPage) parseCursor(cursor string) error {
	if cursor == "" {
		return nil
	}
	malformed := command.BadCursor(cursor)
	parts := strings.Split(cursor, " ")
	if len(parts) != 3 {
		return malformed
	}
	var errs [3]error
	p.principal, errs[0] = path.Parse(parts[0])
	p.path, errs[1] = path.Parse(parts[1])
	p.operation, errs[2] = command.ParseOperation(parts[2])
	if errs != [3]error{} {
		return malformed
	}
	return nil
}

func (p *simulationPage) full() bool { return len(p.results) > p.limit }

// add appends a result for each operation that the principal gains or loses, until the page is full.
func (p *simulationPage) add(principal path.Path, found []difference) {
	for _, diff := range p.nextPaths(principal, found) {
		for _, o := range command.Operations() {
			alreadyReturned := principal == p.principal && diff.path == p.path && o <= p.operation
			if alreadyReturned || !diff.gained.has(o) && !diff.lost.has(o) {
				continue
			}
			p.results = append(p.results, &pb.Difference{
				Principal: string(principal), Operation: o.String(), Path: string(diff.path), Gained: diff.gained.has(o),
			})
			if p.full() {
				return
			}
		}
	}
}

// pathDifference holds the operations that a principal gains and loses on one path.
type pathDifference struct {
	path         path.Path
	gained, lost operationSet
}

// nextPaths returns the paths on which the principal's access differs, sorted and starting at the cursor. It
// leaves out paths that cannot fit on the page.
func (p *simulationPage) nextPaths(principal path.Path, found []difference) (all []pathDifference) {
	// Each path produces at least one result, except possibly the cursor's path. Allow one extra path for
	// that, and one to detect another page.
	room := p.limit + 2 - len(p.results)
	for _, d := range found {
		paths := d.part.paths
		if principal == p.principal {
			start, _ := slices.BinarySearch(paths, p.path)
			paths = paths[start:]
		}
		for _, changedPath := range paths[:min(room, len(paths))] {
			all = append(all, pathDifference{changedPath, d.gained, d.lost})
		}
	}
	slices.SortFunc(all, func(a, b pathDifference) int { return strings.Compare(string(a.path), string(b.path)) })
	return all
}

// response returns the page, with a cursor if there are more results.
func (p *simulationPage) response() *pb.SimulateResponse {
	if !p.full() {
		return &pb.SimulateResponse{Differences: p.results}
	}
	last := p.results[p.limit-1]
	return &pb.SimulateResponse{
		Differences: p.results[:p.limit],
		Cursor:      last.Principal + " " + last.Path + " " + last.Operation,
	}
}
