package usage

import (
	"cmp"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A project's class of customer selects among the prices of a plan. It has a history, as funds do.
var (
	// SetClass changes the class of a project.
	SetClass = command.Since(4, command.Audited(command.Define(&Commands, "usage.set_class", maySetClass, setClass), noteClass))
	// Classes lists the classes that a project has had.
	Classes = command.DefineQuery(&Commands, "usage.classes", maySeeClasses, listClasses)
)

// maxClassPeriods is how often the class of a project can change.
const maxClassPeriods = 200

// classPeriod lasts until the next begins. An empty class is that of the project above.
type classPeriod struct {
	class         string
	from, created int64
}

type projectClasses struct {
	project uint64
	periods []classPeriod
}

func (c *projectClasses) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&c.project), &c.periods, maxClassPeriods, func(p *classPeriod, f kv.Fields) kv.Fields {
		return f.Text(&p.class).Int(&p.from, &p.created)
	})
}

var classes = kv.NewTable(&Schema, "usage/class", (*projectClasses).fields, func(c projectClasses) schema.NodeID { return schema.NodeID(c.project) }, 0).Filtered()

func classesOf(r kv.Reader, project uint64) []classPeriod {
	own, _ := classes.Get(r, schema.NodeID(project))
	return own.periods
}

// classAt returns the class that applies to a project at a time. The standard class is empty.
func classAt(r kv.Reader, of path.Path, when int64) string {
	t := timeline{ignoreAfter: schema.MaxTime}
	for ; tree.IsProject(of); of = of.Parent() {
		t.owners = append(t.owners, fundsOwner{classes: classesOf(r, tree.RefTo(r, of).Born)})
	}
	return t.classAt(when)
}

// classesBelow returns the classes of a project and its subprojects, which all spend its allowance.
func classesBelow(r kv.Reader, top path.Path, now int64) []string {
	found := []string{classAt(r, top, now)}
	for n := range tree.Descendants(r, top, "") {
		if n.Kind == tree.Kept && len(classesOf(r, n.Born)) > 0 {
			found = append(found, classAt(r, n.Path, now))
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// maySetClass does not accept Admin on the project: its manager would choose the cheapest class.
func maySetClass(_ kv.Reader, req *pb.SetClassRequest) ([]command.Need, error) {
	p, err := schema.ParseProject(req.Project)
	if err == nil && req.Class != "" {
		err = schema.CheckName("class", req.Class)
	}
	return []command.Need{{Operation: command.View, Path: p}, {Operation: command.Admin, Path: tree.Resources}}, err
}

func noteClass(req *pb.SetClassRequest) *command.Note {
	if req.Class == "" {
		return schema.NoteAbout("make "+req.Project+" inherit its class of customer", req.Project)
	}
	return schema.NoteAbout("set the class of customer of "+req.Project+" to "+req.Class, req.Project)
}

func setClass(tx *command.Tx, req *pb.SetClassRequest) (*pb.SetClassResponse, error) {
	n, err := schema.FindProject(tx, req.Project)
	if err != nil {
		return nil, err
	}
	periods := classesOf(tx, n.Born)
	next := classPeriod{class: req.Class, from: tx.Time, created: tx.Time}
	switch last := len(periods) - 1; {
	case last < 0:
		next.from, _ = calendar.Month(tx.Time)
	case periods[last].class == req.Class:
		return &pb.SetClassResponse{Index: tx.Index, FromUnixNanos: periods[last].from}, nil
	case len(periods) == maxClassPeriods:
		return nil, fault.Exhausted.New("the class of %s has been set %d times, which is the limit", n.Path, maxClassPeriods)
	}
	classes.Put(tx.Tx, projectClasses{n.Born, append(slices.Clone(periods), next)})
	return &pb.SetClassResponse{Index: tx.Index, FromUnixNanos: next.from}, nil
}

func maySeeClasses(_ kv.Reader, req *pb.ClassesRequest) ([]command.Need, error) {
	p, err := schema.ParseProject(req.Project)
	return []command.Need{{Operation: command.Read, Path: p}}, err
}

func listClasses(v *command.Reading, req *pb.ClassesRequest) (*pb.ClassesResponse, error) {
	n, err := schema.FindProject(v, req.Project)
	if err != nil {
		return nil, err
	}
	res := &pb.ClassesResponse{Class: cmp.Or(classAt(v, n.Path, v.Time), plan.StandardClass)}
	for p := n.Path; tree.IsProject(p); p = p.Parent() {
		periods := classesOf(v, tree.RefTo(v, p).Born)
		for i, one := range periods {
			shown := &pb.ClassPeriod{Project: string(p), Class: one.class, FromUnixNanos: one.from}
			if i+1 < len(periods) {
				shown.UntilUnixNanos = periods[i+1].from
			}
			res.Periods = append(res.Periods, shown)
		}
	}
	return res, nil
}
