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
	"acquired/cmd/acquired/importer/award"
	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/slurm/accountmap"
	"acquired/cmd/acquired/slurm/unixname"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
	"acquired/server/shared/sheet"
)

// PlaceholderManager manages the projects that "slurm import" creates for accounts without a coordinator.
const PlaceholderManager = "/workload/slurm-import"

// A File is the name and UTF-8 text of a CSV file. The zero value means no file.
type File struct{ Name, Text string }

// Config says what to import.
type Config struct {
	Projects, Members, Allocations File
	// Pool funds the allocations whose rows name no pool. If it is empty, the cluster's only pool does.
	Pool string
	// DateOrder is "dmy" or "mdy", and Decimal "point" or "comma". Without them, a cell that can be read in
	// two ways is an error.
	DateOrder, Decimal string
	// Columns maps headings to the names of columns, or to "-" to ignore them.
	Columns map[string]string
	// NoTotals says that every row of Allocations is an award, even one that looks like totals.
	NoTotals bool
	// Update applies the differences. Without it, the import only adds what is missing.
	Update bool

	// begun is the time of the first plan, if this is the second.
	begun time.Time
}

// The results of a row.
const (
	toChange  = "change"
	unchanged = "unchanged"
	skipped   = "skipped"
	failed    = "error"
)

// An Outcome is the planned result of one row.
type Outcome struct {
	File string `json:"file"`
	// Line is 0 for something that the file does not list.
	Line int `json:"line"`
	// Result is "change", "unchanged", "skipped" or "error".
	Result string `json:"result"`
	Detail string `json:"detail"`

	// A row that changes something has either write or addition. An addition needs no response, so it can be
	// part of a transaction.
	write    func(context.Context) error
	addition func(context.Context, pb.ProjectClient) error
	differs  bool
}

// Differs reports whether the row is skipped only for lack of Config.Update.
func (o Outcome) Differs() bool { return o.differs }

// Place returns the file, with the line if there is one.
func (o Outcome) Place() string {
	if o.Line == 0 {
		return o.File
	}
	return fmt.Sprintf("%s:%d", o.File, o.Line)
}

// A Plan has an outcome for each row, in the order of the writes.
type Plan struct {
	Rows     []Outcome
	Warnings []string
	// Access has the users who gain or lose access. It is empty if a row has an error.
	Access []imported.AccessChange
	// Effects describes the side effects of the membership changes that Apply has made.
	Effects []string
	// unlisted are the unapplied differences that have no row, or whose row is refused because of them.
	unlisted []Outcome
	books    []*award.Books
	slurm    []*slurmResource
	// starts are the writes that set where each connector begins to charge.
	starts []func(context.Context) error
	now    time.Time
	client *client.Client
}

// Differences returns what Config.Update would also change.
func (p *Plan) Differences() []Outcome {
	return slices.DeleteFunc(slices.Concat(p.Rows, p.unlisted), func(o Outcome) bool { return !o.differs })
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

// Settled returns the plan to apply. If there is something to change, it first lets the connectors catch up
// and settles the projects' debts, and plans again.
func (p *Plan) Settled(ctx context.Context, c *client.Client, config Config) (*Plan, error) {
	if p.Count(failed) > 0 || p.Count(toChange) == 0 {
		return p, nil
	}
	isOutdated := false
	for _, s := range p.slurm {
		if !s.awaitsRound() {
			continue
		}
		if err := s.AwaitRound(ctx, c, s.exported); err != nil {
			return nil, err
		}
		isOutdated = true
	}
	for _, books := range p.books {
		hadDebts, err := books.Settle(ctx, c)
		if err != nil {
			return nil, err
		}
		isOutdated = isOutdated || hadDebts
	}
	if isOutdated {
		config.begun = p.now
		return NewPlan(ctx, c, config)
	}
	return p, nil
}

func (p *Plan) addEffects(subject string, effects *pb.MembershipEffects) {
	if text := person.DescribeEffects(effects); text != "" {
		p.Effects = append(p.Effects, subject+": "+text)
	}
}

// planner holds the state of NewPlan.
type planner struct {
	Config
	Plan
	fields    []*pb.ProjectFieldDefinition
	people    map[string]*pb.PersonMatch
	names     *unixname.Index
	accounts  *accountmap.Map
	namesakes accountmap.Namesakes
	// foundByAccount has the projects that an export names by their bound accounts.
	foundByAccount map[string]bool
	// projects caches the projects that exist or that a row creates, by path. A missing project is nil.
	projects map[string]*project
	// leftOut has the projects whose members and allocations are skipped, such as those with no active row.
	leftOut map[string]bool
	// reopened has the projects that the plan unarchives.
	reopened map[string]bool
	// archiving has the projects that the plan archives.
	archiving []string
	// clusters has the Slurm clusters that --members names. It is empty if the file lacks that column.
	clusters []string
	// seen has the line of each row's subject, to find duplicates.
	seen      map[string]int
	permitted map[[2]string]bool
	pools     map[string]*source
	// everMember has each project and user that --members lists, with any status.
	everMember map[[2]string]bool
	leavers    imported.Leavers
	// lookupErr is a failed call that belongs to no row.
	lookupErr error
}

// NewPlan compares the files with the cluster, and changes nothing.
func NewPlan(ctx context.Context, c *client.Client, config Config) (*Plan, error) {
	p := &planner{
		Config:         config,
		Plan:           Plan{now: time.Now(), client: c},
		people:         make(map[string]*pb.PersonMatch),
		projects:       make(map[string]*project),
		seen:           make(map[string]int),
		permitted:      make(map[[2]string]bool),
		pools:          make(map[string]*source),
		leftOut:        make(map[string]bool),
		reopened:       make(map[string]bool),
		everMember:     make(map[[2]string]bool),
		foundByAccount: make(map[string]bool),
	}
	p.begun = cmp.Or(p.begun, p.now)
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
	if p.leavers, err = imported.ReadLeavers(ctx, c); err != nil {
		return nil, err
	}
	if err := p.resolveAccounts(ctx, projects, slices.Concat(members, allocations)); err != nil {
		return nil, err
	}
	slices.SortStableFunc(projects, func(a, b row) int { // parents first
		return cmp.Compare(strings.Count(projectPath(a), "/"), strings.Count(projectPath(b), "/"))
	})
	if err := p.planFiles(ctx, projects, members, allocations); err != nil {
		return nil, err
	}
	if p.Count(failed) == 0 {
		if err := p.compareAccess(ctx); err != nil {
			return nil, err
		}
	}
	return &p.Plan, nil
}

// planFiles plans each file's rows, and the changes to anything in the cluster that the file no longer lists.
func (p *planner) planFiles(ctx context.Context, projects, members, allocations []row) error {
	for _, r := range members {
		if user := p.people[r.Cells["user"]].GetPerson(); user != nil {
			p.everMember[[2]string{projectPath(r), user.Path}] = true
		}
	}
	p.readClusters(ctx, members)
	p.planReopening(ctx, projects)
	if err := p.planRows(ctx, projects, p.planProject); err != nil {
		return err
	}
	p.warnOfLetterCase(ctx, projects)
	for _, r := range projects {
		_, planned := p.seen[projectPath(r)]
		if proj := p.projects[projectPath(r)]; proj != nil && proj.isOrphaned {
			continue
		}
		if !planned && projectPath(r) != "" && (isInactive(r) || p.hasLeft(r, "manager")) {
			p.leftOut[projectPath(r)] = true
		}
	}
	closed := p.closedProjects(ctx, projects)
	if p.Members.Name != "" {
		if err := p.planRows(ctx, members, p.planMember); err != nil {
			return err
		}
		named := p.namedProjects(ctx, slices.Concat(projects, members))
		if p.Update {
			p.planMarks(named)
		}
		p.planRemovals(named)
		p.planJobs(named)
	}
	if p.Allocations.Name != "" {
		if err := p.planRows(ctx, allocations, p.planAllocation); err != nil {
			return err
		}
		named := p.namedProjects(ctx, slices.Concat(projects, allocations))
		p.planLastDays(named)
		if err := p.compareAwards(ctx, append(named, closed...), allocations); err != nil {
			return err
		}
	}
	p.planClosing(closed)
	return p.lookupErr
}

// namedProjects returns the active projects that rows name, and that the caller may change. The files say
// nothing about any others.
func (p *planner) namedProjects(ctx context.Context, rows []row) (named []*project) {
	done := make(map[string]bool)
	for _, r := range rows {
		name := projectPath(r)
		if done[name] || p.leftOut[name] {
			continue
		}
		done[name] = true
		if proj := p.changeableProject(ctx, r); proj != nil {
			named = append(named, proj)
		}
	}
	return named
}

// changeableProject returns a row's project, or nil if it is missing or archived, or the caller may not change
// it.
func (p *planner) changeableProject(ctx context.Context, r row) *project {
	proj, err := p.projectOf(ctx, r)
	if isFatal(ctx, err) {
		p.lookupErr = cmp.Or(err, ctx.Err())
	}
	if err != nil || p.isArchived(ctx, proj.path) {
		return nil
	}
	return proj
}

// isFatal reports whether an error is about the connection, and not about a row.
func isFatal(ctx context.Context, err error) bool {
	return errors.Is(err, fault.Unavailable) || errors.Is(err, fault.Unauthenticated) || ctx.Err() != nil
}

// difference returns the outcome for a write that changes or removes something.
func (p *planner) difference(detail string, write func(context.Context) error) Outcome {
	if p.Update {
		return Outcome{Result: toChange, Detail: detail, write: write}
	}
	return Outcome{Result: skipped, Detail: detail, differs: true}
}

// addUnlisted records a difference that has no line in its file.
func (p *planner) addUnlisted(file File, o Outcome) {
	o.File = file.Name
	if p.Update {
		p.Rows = append(p.Rows, o)
	} else {
		p.unlisted = append(p.unlisted, o)
	}
}

// planRows records an outcome for each row. It returns only the errors that are not about a row.
func (p *planner) planRows(ctx context.Context, rows []row, plan func(context.Context, row) (Outcome, error)) error {
	for _, r := range rows {
		var o Outcome
		var err error
		switch {
		case isInactive(r):
			o = Outcome{Result: skipped, Detail: "its status is " + r.Cells["status"]}
		case p.leftOut[projectPath(r)]:
			o = Outcome{Result: skipped, Detail: "its project is skipped"}
		case p.isArchived(ctx, projectPath(r)):
			o = Outcome{Result: skipped, Detail: "its project is archived"}
		case isActive(r):
			o, err = plan(ctx, r)
		default:
			err = fmt.Errorf("status %q: expected one such as active or expired", r.Cells["status"])
		}
		if len(r.Surplus) > 0 {
			err = errors.New("the row has more cells than the header: put quotes around a value that contains the delimiter")
		}
		if isFatal(ctx, err) {
			return cmp.Or(err, ctx.Err())
		}
		if err != nil {
			o = Outcome{Result: failed, Detail: strings.ReplaceAll(fault.Message(err), "\n", "; ")}
		}
		o.File, o.Line = r.file, r.Line
		p.Rows = append(p.Rows, o)
	}
	return nil
}

// checkNotDuplicate records a row's subject, and returns an error if an earlier row had the same one.
func (p *planner) checkNotDuplicate(r row, subject string) error {
	if line, ok := p.seen[subject]; ok {
		return fmt.Errorf("%[2]s is already listed on line %[1]d", line, subject)
	}
	p.seen[subject] = r.Line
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
	if r.Cells[column] == "" {
		return time.Time{}, nil
	}
	day, err := sheet.ParseDay(r.Cells[column], r.dateOrder)
	if err != nil {
		return day, fmt.Errorf("%s: %w", column, err)
	}
	return day, nil
}

// pathBelow parses a path below a directory, which may be given relative to it.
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
