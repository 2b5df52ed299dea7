// Package portal loads projects, members and allocations from the CSV files of another portal.
//
// It first compares all rows with the cluster, and collects errors and steps. The next comparison
// recognizes the result of each write. So an import can be repeated and resumed.
package portal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A File is a CSV file as UTF-8. The zero value is none.
type File struct{ Name, Text string }

// Config says what to import.
type Config struct {
	Projects, Members, Allocations File
	// Pool funds the allocations whose rows name none; empty is the only pool.
	Pool string
	// DateOrder is "dmy" or "mdy", and Decimal "point" or "comma". Without them, a cell that can be read in
	// two ways is an error.
	DateOrder, Decimal string
	// Columns maps headings to the names of columns, or to "-" to ignore them.
	Columns map[string]string
}

// The results of a row.
const (
	toChange  = "change"
	unchanged = "unchanged"
	skipped   = "skipped"
	failed    = "error"
)

// An Outcome is what becomes of a row.
type Outcome struct {
	File string `json:"file"`
	Line int    `json:"line"`
	// Result is "change", "unchanged", "skipped" or "error".
	Result string `json:"result"`
	Detail string `json:"detail"`

	write func(context.Context) error
}

// A Plan has an outcome for each row, in the order of the writes.
type Plan struct {
	Rows     []Outcome
	Warnings []string
}

// Count returns the number of rows with a result.
func (p *Plan) Count(result string) (n int) {
	for _, o := range p.Rows {
		if o.Result == result {
			n++
		}
	}
	return n
}

// Apply makes the changes, and stops at the first error.
func (p *Plan) Apply(ctx context.Context) error {
	done := 0
	for _, o := range p.Rows {
		if o.write == nil {
			continue
		}
		if err := o.write(ctx); err != nil {
			err = fmt.Errorf("%s:%d: %s: %w", o.File, o.Line, o.Detail, err)
			return cli.WithHint(err, "%d of %d changes were made; to continue, run the same command again", done, p.Count(toChange))
		}
		done++
	}
	return nil
}

type planner struct {
	Config
	Plan
	client *client.Client
	now    time.Time
	fields []*pb.ProjectFieldDefinition
	people map[string]*pb.PersonMatch
	// projects has those that exist or that a row creates, and nil for the missing ones.
	projects map[string]*project
	// leftOut has the projects whose rows are skipped for their status, unless another row is not.
	leftOut map[string]bool
	// seen has the line of each row's subject, to find duplicates.
	seen      map[string]int
	permitted map[[2]string]bool
	pools     map[string]*source
}

// NewPlan compares the files with the cluster, and changes nothing.
func NewPlan(ctx context.Context, c *client.Client, config Config) (*Plan, error) {
	p := &planner{
		Config: config, client: c, now: time.Now(), people: make(map[string]*pb.PersonMatch), projects: make(map[string]*project),
		seen: make(map[string]int), permitted: make(map[[2]string]bool), pools: make(map[string]*source),
	}
	defined, err := c.Project.Fields(ctx, &pb.FieldsRequest{})
	if err != nil {
		return nil, err
	}
	p.fields = defined.Fields
	projects, errProjects := p.read(p.Projects, p.projectColumns())
	members, errMembers := p.read(p.Members, memberColumns())
	allocations, errAllocations := p.read(p.Allocations, allocationColumns())
	if err := errors.Join(errProjects, errMembers, errAllocations); err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	if err := p.findPeople(ctx, slices.Concat(projects, members)); err != nil {
		return nil, err
	}
	if err := p.resolveAccounts(ctx, projects, slices.Concat(members, allocations)); err != nil {
		return nil, err
	}
	slices.SortStableFunc(projects, func(a, b row) int { // parents first
		return cmp.Compare(strings.Count(projectPath(a), "/"), strings.Count(projectPath(b), "/"))
	})
	if err := p.planRows(ctx, projects, p.planProject); err != nil {
		return nil, err
	}
	p.warnOfDepartments(ctx, projects)
	p.leftOut = make(map[string]bool)
	for _, r := range projects {
		if _, planned := p.seen[projectPath(r)]; !planned && projectPath(r) != "" && isInactive(r) {
			p.leftOut[projectPath(r)] = true
		}
	}
	if err := p.planRows(ctx, members, p.planMember); err != nil {
		return nil, err
	}
	if err := p.planRows(ctx, allocations, p.planAllocation); err != nil {
		return nil, err
	}
	p.refuseEditedAllocations()
	return &p.Plan, nil
}

func (p *planner) read(file File, columns []column) ([]row, error) {
	if file.Name == "" {
		return nil, nil
	}
	renamed := make(map[string]string)
	for heading, name := range p.Columns {
		renamed[normalize(heading)] = name
	}
	t, err := readTable(file.Name, file.Text, append(columns, column{name: "status", headings: []string{"state"}}), renamed)
	if err != nil {
		return nil, err
	}
	if len(t.ignored) > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s: these columns are ignored: %s", file.Name, strings.Join(t.ignored, ", ")))
	}
	return t.rows, nil
}

// planRows records an outcome for each row. It returns only the errors that are not about a row.
func (p *planner) planRows(ctx context.Context, rows []row, plan func(context.Context, row) (Outcome, error)) error {
	for _, r := range rows {
		var o Outcome
		var err error
		switch {
		case isInactive(r):
			o = Outcome{Result: skipped, Detail: "its status is " + r.cells["status"]}
		case p.leftOut[projectPath(r)]:
			o = Outcome{Result: skipped, Detail: "its project is skipped"}
		case p.isArchived(ctx, projectPath(r)):
			o = Outcome{Result: skipped, Detail: "its project is archived"}
		case hasStatus(r, "", "active", "approved", "new", "ok", "renewalrequested"):
			o, err = plan(ctx, r)
		default:
			err = fmt.Errorf("status %q: expected one such as active or expired", r.cells["status"])
		}
		if r.surplus {
			err = errors.New("the row has more cells than the header: put quotes around a value that contains the delimiter")
		}
		if errors.Is(err, fault.Unavailable) || errors.Is(err, fault.Unauthenticated) || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		if err != nil {
			o = Outcome{Result: failed, Detail: strings.ReplaceAll(err.Error(), "\n", "; ")}
		}
		o.File, o.Line = r.file, r.line
		p.Rows = append(p.Rows, o)
	}
	return nil
}

func hasStatus(r row, statuses ...string) bool {
	return slices.Contains(statuses, normalize(r.cells["status"]))
}

func isInactive(r row) bool {
	return hasStatus(r, "archived", "cancelled", "canceled", "denied", "ended", "expired", "inactive", "rejected", "removed", "revoked", "terminated")
}

func (p *planner) findPeople(ctx context.Context, rows []row) error {
	var names []string
	for _, r := range rows {
		if name := cmp.Or(r.cells["manager"], r.cells["user"]); name != "" && len(name) <= 1024 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for chunk := range slices.Chunk(slices.Compact(names), 200) {
		matches, err := cli.FindPeople(ctx, p.client, chunk)
		if err != nil {
			return err
		}
		for i, match := range matches {
			p.people[chunk[i]] = match
		}
	}
	return nil
}

// personIn returns the user whom a cell names.
func (p *planner) personIn(r row, column string) (*pb.Person, error) {
	match := p.people[r.cells[column]]
	switch {
	case match == nil:
		return nil, fmt.Errorf("%s: expected a login, an e-mail address or a full name", column)
	case match.Person != nil:
		return match.Person, nil
	case len(match.Candidates) > 0:
		logins := cli.Described(match.Candidates, (*pb.Person).GetLogin)
		return nil, fmt.Errorf("%s: %s (did you mean %s?)", column, match.Problem, strings.Join(logins, " or "))
	}
	return nil, fmt.Errorf("%s: %s", column, match.Problem)
}

// checkFirst refuses a row whose subject an earlier one had.
func (p *planner) checkFirst(r row, subject string) error {
	if line, ok := p.seen[subject]; ok {
		return fmt.Errorf("line %d has %s too", line, subject)
	}
	p.seen[subject] = r.line
	return nil
}

func (p *planner) checkPermission(ctx context.Context, operation, on string) error {
	key := [2]string{operation, on}
	if _, known := p.permitted[key]; !known {
		res, err := p.client.Acl.Check(ctx, &pb.CheckRequest{Operation: operation, Path: on})
		if err != nil {
			return err
		}
		p.permitted[key] = res.Allowed
	}
	if !p.permitted[key] {
		return fmt.Errorf("you need %s on %s", operation, on)
	}
	return nil
}

// dayIn returns the day in a cell, or the zero time if it is empty.
func (p *planner) dayIn(r row, column string) (time.Time, error) {
	if r.cells[column] == "" {
		return time.Time{}, nil
	}
	day, err := parseDay(r.cells[column], p.DateOrder)
	if err != nil {
		return day, fmt.Errorf("%s: %w", column, err)
	}
	return day, nil
}

// pathBelow reads a path, or a name in a directory.
func pathBelow(directory path.Path, what, name string) (string, error) {
	if name == "" {
		return "", fmt.Errorf("the %s is missing", what)
	}
	if !strings.HasPrefix(name, "/") {
		name = string(directory) + "/" + name
	}
	parsed, err := path.ParseBelow(directory, what, name)
	return string(parsed), err
}
