package configapi

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

const (
	maxNameBytes = 256
	maxWarnings  = 100
	// bytesPerWorkUnit makes a large file wait for a lane before it is parsed.
	bytesPerWorkUnit = 8
)

func mayPlan(r kv.Reader, req *pb.PlanConfigRequest) ([]command.Need, error) {
	if len(req.Name) > maxNameBytes {
		return nil, fault.Invalid.New("the file's name is too long: it has %d bytes, and the limit is %d", len(req.Name), maxNameBytes)
	}
	if req.MaxSteps > maxSteps {
		return nil, fault.Invalid.New("max_steps is %d, but the limit is %d", req.MaxSteps, maxSteps)
	}
	return command.Public(r, req)
}

// planner compares one file with the cluster. It treats a missing node as if it had just been created, so that one pass
// finds all differences.
type planner struct {
	*state
	fileName string
	prunes   bool
	nodes    []*configfile.Node
	stated   map[path.Path]*configfile.Node
	// ancestors has the paths above the file's nodes.
	ancestors map[path.Path]bool
	// queuedPlans has the plans that a queue of the file or the cluster uses. It is nil until it is needed.
	queuedPlans map[planName]bool

	steps []step
	// size is about the memory that the steps take.
	size     int
	warnings []string
	// err is the first problem with the file. Planning stops after the node that has it.
	err error
}

func plan(v *command.ReadView, req *pb.PlanConfigRequest) (*pb.PlanConfigResponse, error) {
	p := &planner{
		state: newState(v, req.Prune), fileName: cmp.Or(req.Name, "file"), prunes: req.Prune,
		stated: make(map[path.Path]*configfile.Node), ancestors: make(map[path.Path]bool),
	}
	kv.MeterOf(v.View).Charge(len(req.File) / bytesPerWorkUnit)
	var err error
	if p.nodes, err = configfile.Parse([]byte(req.File), p.fileName, p.chargeNode); err != nil {
		return nil, err
	}
	for _, n := range p.nodes {
		p.stated[n.Path] = n
		for above := n.Path; above != path.Root && !p.ancestors[above.Parent()]; above = above.Parent() {
			p.ancestors[above.Parent()] = true
		}
	}
	// One node's comparison uses what the file and the cluster say about others, so all must be visible first.
	for _, n := range p.nodes {
		if p.fail(n.Line, p.checkKnown(n.Path)); p.err != nil {
			return nil, p.err
		}
	}
	for _, n := range p.nodes {
		p.chargeNode()
		p.fail(n.Line, p.planNode(n))
		if p.err != nil {
			return nil, p.err
		}
	}
	res := &pb.PlanConfigResponse{Index: v.Index, Warnings: p.warnings}
	res.Differences, res.DifferenceCount = firstDifferences(p.steps)
	res.Transactions = nextTransactions(p.steps, cmp.Or(int(req.MaxSteps), maxSteps))
	return res, nil
}

// fail records an error about a line, unless it is nil or there is an earlier one.
func (p *planner) fail(line int, err error) {
	if p.err != nil {
		return
	}
	p.err = err
	if refusal, ok := errors.AsType[*fault.Fault](err); ok {
		p.err = configfile.At(p.fileName, line, refusal)
	}
}

// checkCount refuses a list that exceeds a limit of the cluster, before any work that grows faster than the list.
func (p *planner) checkCount(line int, what string, count, limit int) {
	if count > limit {
		p.fail(line, fault.Invalid.New("too many %s: %d given, and the limit is %d", what, count, limit))
	}
}

func (p *planner) warn(line int, text string) {
	warning := fmt.Sprintf("%s:%d: %s", p.fileName, line, text)
	if len(p.warnings) < maxWarnings && !slices.Contains(p.warnings, warning) {
		p.warnings = append(p.warnings, warning)
	}
}

// nodePlan compares one node of the file.
type nodePlan struct {
	*planner
	*configfile.Node
	// stored is nil if the cluster lacks the node.
	stored *tree.Node
}

func (p *planner) planNode(wanted *configfile.Node) error {
	n := &nodePlan{planner: p, Node: wanted, stored: tree.Find(p.v, wanted.Path)}
	sections := []func() error{
		n.planExistence, n.planAssets, n.planProjectFields, n.planAccount, n.planProject, n.planPayers, n.planCaps,
		n.planQuotas, n.planResource, n.planPrices, n.planQueue, n.planRoles, n.planPermissions,
	}
	for _, planSection := range sections {
		if err := planSection(); err != nil || p.err != nil {
			return err
		}
	}
	return nil
}

func (p *planner) checkKnown(at path.Path) error {
	if p.isKnown(at) {
		return nil
	}
	const message = "you cannot see %s: either it is hidden from you, or it does not exist and you may not create it"
	return fault.Denied.New(message, at).With("path", string(at))
}

// isKnown reports whether the caller may learn whether a node exists. One who could create it would learn that by
// trying. Anybody else gets the same answer for a hidden node as for a missing one.
func (p *planner) isKnown(at path.Path) bool {
	if tree.Find(p.v, at) != nil {
		return p.mayView(at)
	}
	mayCreate := acl.MayOne(p.v, &p.v.Caller, p.v.Time, command.Write, command.Admin)
	isAuditor := acl.MayOne(p.v, &p.v.Caller, p.v.Time, command.Audit)
	return mayCreate(tree.Nearest(p.v, at).Path) || isAuditor(path.Root)
}

// checkExists refuses the paths that a setting names, unless they will exist. It skips words such as None.
func (p *planner) checkExists(line int, names ...string) {
	for _, name := range names {
		if name != "" && name[0] == '/' && !p.willExist(path.Path(name)) {
			refusal := fault.NotFound.New("%s is not in the file, and the cluster has no such node that you can see", name)
			p.fail(line, refusal.With("path", name))
		}
	}
}

// willExist is false for a hidden node, even if the file has a node below it.
func (p *planner) willExist(at path.Path) bool {
	if p.stated[at] != nil || p.isRoleOfStatedProject(at) {
		return true
	}
	if tree.Find(p.v, at) == nil {
		return p.ancestors[at]
	}
	return at == p.v.Caller.Principal || p.mayView(at)
}

func (p *planner) isRoleOfStatedProject(at path.Path) bool {
	return tree.ProjectRoles.Covers(at) && at.Base()[0] == '+' && p.stated[tree.ProjectOf(at)] != nil
}

// hasEnded reports whether an end in the file has passed. Such an entry must not be in the cluster.
func (p *planner) hasEnded(end string) bool {
	nanos := configfile.Nanos(end)
	return nanos != 0 && nanos <= p.v.Time
}
