package funds

import (
	"cmp"
	"slices"

	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A price class is a category of customer that selects among the prices of a plan. This file stores the history of each
// project's class, so that usage is priced with the class of its own time.
var (
	// SetClass changes the class of a project.
	SetClass = command.Since(4, command.Audited(command.Define(&schema.Commands, "usage.set_class", maySetClass, setClass), noteClass))
	// Classes lists the classes that a project has had, or the classes that a plan spells in another way.
	Classes = command.DefineQuery(&schema.Commands, "usage.classes", maySeeClasses, listClasses)
)

// maxClassPeriods is how often the class of a project can change.
const maxClassPeriods = 200

// ClassPeriod is a class that applies from From until the next period begins. An empty Class means that the project
// inherits the class of its parent.
type ClassPeriod struct {
	Class         string
	From, created int64
}

// ProjectClasses are the price classes that a project has had, in the order in which they were set. Each period
// overrides the earlier ones from its start on. Overridden periods are kept for the usage that accrued before the
// override was set.
type ProjectClasses struct {
	Project uint64
	Periods []ClassPeriod
}

func (c *ProjectClasses) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&c.Project), &c.Periods, maxClassPeriods, func(p *ClassPeriod, f kv.Fields) kv.Fields {
		return f.Text(&p.Class).Int(&p.From, &p.created)
	})
}

// Effective returns the periods that no later one overrides entirely, oldest first.
func (c ProjectClasses) Effective() (periods []ClassPeriod) {
	for _, next := range c.Periods {
		hasOwnStart := next.From != next.created
		isOverridden := func(period ClassPeriod) bool {
			return period.From > next.From || hasOwnStart && period.From == next.From
		}
		periods = slices.DeleteFunc(periods, isOverridden)
		periods = append(periods, next)
	}
	return periods
}

// ProjectClassTable has the projects that have had a class of their own.
var ProjectClassTable = kv.NewTable(&schema.Tables, "usage/class", (*ProjectClasses).fields,
	func(c ProjectClasses) schema.NodeID { return schema.NodeID(c.Project) }, 0).Filtered()

func classesOf(r kv.Reader, project uint64) []ClassPeriod {
	own, _ := ProjectClassTable.Get(r, schema.NodeID(project))
	return own.Periods
}

// ClassAt returns the class that applies to a project at a time. The standard class is empty.
func ClassAt(r kv.Reader, projectPath path.Path, when int64) string {
	timeline := Timeline{IgnoreAfter: schema.MaxTime}
	for ; tree.IsProject(projectPath); projectPath = projectPath.Parent() {
		timeline.Owners = append(timeline.Owners, FundsOwner{classes: classesOf(r, tree.RefTo(r, projectPath).NodeID)})
	}
	return timeline.classAt(when)
}

// LastClassChange returns the last time before another at which a project's class may have changed, or 0.
func LastClassChange(r kv.Reader, projectPath path.Path, before int64) (last int64) {
	for ; tree.IsProject(projectPath); projectPath = projectPath.Parent() {
		for _, period := range classesOf(r, tree.RefTo(r, projectPath).NodeID) {
			if period.From < before {
				last = max(last, period.From)
			}
		}
	}
	return last
}

// ClassesBelow returns the distinct classes of a project and its subprojects. They all spend the money that the top
// project has reserved for a scheduler.
func ClassesBelow(r kv.Reader, top path.Path, now int64) []string {
	found := []string{ClassAt(r, top, now)}
	for n := range tree.Descendants(r, top, "") {
		if n.Kind == tree.Kept && len(classesOf(r, n.NodeID)) > 0 {
			found = append(found, ClassAt(r, n.Path, now))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// maySetClass requires Admin on all resources. Admin on the project is not enough, because the project's manager could
// then choose the cheapest class.
func maySetClass(_ kv.Reader, req *pb.SetClassRequest) ([]command.Need, error) {
	p, err := schema.ParseProject(req.Project)
	if err == nil && req.Class != "" {
		err = schema.CheckName("class", req.Class)
	}
	if err == nil && (req.StartUnixNanos < 0 || req.StartUnixNanos > LatestEnd) {
		err = fault.Invalid.New("the start of a price class must be between 1970 and %s", schema.DayName(LatestEnd))
	}
	return []command.Need{{Operation: command.View, Path: p}, {Operation: command.Admin, Path: tree.Resources}}, err
}

func noteClass(req *pb.SetClassRequest) *command.Note {
	var start string
	if req.StartUnixNanos != 0 {
		start = ", start " + calendar.Format(req.StartUnixNanos)
	}
	if req.Class == "" {
		return schema.NoteAbout("make "+req.Project+" inherit its class of customer"+start, req.Project)
	}
	return schema.NoteAbout("set the class of customer of "+req.Project+" to "+req.Class+start, req.Project)
}

func setClass(tx *command.Tx, req *pb.SetClassRequest) (*pb.SetClassResponse, error) {
	n, err := schema.FindProject(tx, req.Project)
	if err != nil {
		return nil, err
	}
	isUnpriced, err := checkProjectClass(tx, req.Class)
	if err != nil {
		return nil, err
	}
	periods := classesOf(tx, n.NodeID)
	next := ClassPeriod{Class: req.Class, From: cmp.Or(req.StartUnixNanos, tx.Time), created: tx.Time}
	// A project's first class applies from the start of the month by default. Repeating the last class changes nothing.
	switch last := len(periods) - 1; {
	case last < 0 && req.StartUnixNanos == 0:
		next.From, _ = calendar.Month(tx.Time)
	case last >= 0 && periods[last].Class == req.Class && periods[last].From <= next.From:
		return &pb.SetClassResponse{Index: tx.Index, FromUnixNanos: periods[last].From, Unpriced: isUnpriced}, nil
	case len(periods) == maxClassPeriods:
		return nil, fault.Exhausted.New("the price class of %s has reached the limit of %d changes", n.Path, maxClassPeriods)
	}
	ProjectClassTable.Put(tx.Tx, ProjectClasses{n.NodeID, append(slices.Clone(periods), next)})
	return &pb.SetClassResponse{Index: tx.Index, FromUnixNanos: next.From, Unpriced: isUnpriced}, nil
}

func maySeeClasses(_ kv.Reader, req *pb.ClassesRequest) ([]command.Need, error) {
	if req.Mismatches && req.Project != "" {
		return nil, fault.Invalid.New("mismatches are listed for all projects: leave out the project")
	}
	if req.Mismatches { // listMismatches checks each project and resource
		return command.Public(nil, req)
	}
	p, err := schema.ParseProject(req.Project)
	return []command.Need{{Operation: command.Read, Path: p}}, err
}

func listClasses(v *command.ReadView, req *pb.ClassesRequest) (*pb.ClassesResponse, error) {
	if req.Mismatches {
		return &pb.ClassesResponse{Mismatches: listMismatches(v)}, nil
	}
	n, err := schema.FindProject(v, req.Project)
	if err != nil {
		return nil, err
	}
	res := &pb.ClassesResponse{Class: cmp.Or(ClassAt(v, n.Path, v.Time), priceplan.StandardClass)}
	for p := n.Path; tree.IsProject(p); p = p.Parent() {
		periods := ProjectClasses{Periods: classesOf(v, tree.RefTo(v, p).NodeID)}.Effective()
		for i, one := range periods {
			shown := &pb.ClassPeriod{Project: string(p), Class: one.Class, FromUnixNanos: one.From}
			if i+1 < len(periods) {
				shown.UntilUnixNanos = periods[i+1].From
			}
			res.Periods = append(res.Periods, shown)
		}
	}
	return res, nil
}
