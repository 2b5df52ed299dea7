package configapi

import (
	"cmp"
	"maps"
	"slices"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/configfile"
)

// planExistence creates a directory, a user, a role or another plain node. The other sections create their own.
func (n *nodePlan) planExistence() error {
	hasChildren := n.IsDirectory || n.ancestors[n.Path]
	isDirectory := hasChildren || n.Path.Depth() <= 1
	hasOwnSection := n.Account != nil || n.Project != nil || n.Queue != nil || tree.IsResource(n.Path)
	switch {
	case n.stored != nil && n.stored.Kind == tree.Leaf && hasChildren:
		return fault.Conflict.New("%s is a directory in the file, but a leaf in the cluster", n.Path).With("path", string(n.Path))
	case n.stored != nil, hasOwnSection, n.isRoleOfStatedProject(n.Path):
		return nil
	case n.Source != "":
		return n.errMissing("sync the identity source " + n.Source + " first, which creates it")
	case tree.IsProject(n.Path):
		return n.errMissing(`to create it, give it a "project" with a manager`)
	case tree.Accounts.Covers(n.Path) && !isDirectory:
		return n.errMissing(`to create it, give it an "account" with an asset, or end the path of a directory with a slash`)
	case !isExported(n.Path):
		return n.errMissing("a settings file cannot create it")
	}
	kind := "leaf"
	if isDirectory {
		kind = "directory"
	}
	e := n.edit("", n.Line)
	e.record("", "", kind)
	create := &pb.CreateNode{Path: string(n.Path), Directory: isDirectory, Parents: true}
	e.submit(phaseNames, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: create}}}})
	return nil
}

func (n *nodePlan) errMissing(advice string) error {
	return fault.NotFound.New("%s does not exist: %s", n.Path, advice).With("path", string(n.Path))
}

// treeEdit collects changes of the access tree, and submits them in steps of a bounded size.
type treeEdit struct {
	*edit
	phase   phase
	changes []*pb.Change
}

func (n *nodePlan) treeEdit(prefix string, line int, in phase) *treeEdit {
	if n.Queue != nil {
		in = max(in, phaseQueues) // a queue is created after its prices
	}
	return &treeEdit{edit: n.edit(prefix, line), phase: in}
}

// add adds the change for the differences that were just recorded.
func (e *treeEdit) add(change *pb.Change) {
	e.changes = append(e.changes, change)
	if len(e.changes) == maxChangesInOneStep {
		e.flush()
	}
}

func (e *treeEdit) flush() {
	e.submit(e.phase, &pb.ChangeRequest{Changes: e.changes})
	e.changes = nil
}

func (n *nodePlan) planRoles() (err error) {
	if n.Roles == nil {
		return nil
	}
	var stored map[string]storedRole
	if n.stored != nil {
		if stored, _, err = n.roles(n.Path); err != nil {
			return err
		}
	}
	additions := n.treeEdit("roles", n.Line, phaseGrants)
	wanted := make(map[string]bool)
	for _, want := range n.Roles {
		wanted[want.Role] = !n.hasEnded(want.End)
		if wanted[want.Role] {
			n.planRole(additions, stored[want.Role].Annotation, want)
		}
	}
	additions.flush()
	removals := n.treeEdit("roles", n.Line, phaseRemovals)
	for _, name := range sortedKeys(stored) {
		role := stored[name]
		if isWanted, isStated := wanted[name]; !role.isFromSource && n.removes(isWanted, isStated) {
			removals.recordAt(n.Line, "remove", entryKey(name), "", "")
			removal := &pb.Unannotate{Path: string(n.Path), Tag: tagRole, Unique: role.Unique, IfVersion: int64(role.Version)}
			removals.add(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: removal}})
		}
	}
	removals.flush()
	return nil
}

// removes reports whether an entry of the cluster must go: the file says that it has ended, or omits it and prunes.
func (p *planner) removes(isWanted, isStated bool) bool { return !isWanted && (isStated || p.prunes) }

// planRole applies a role, or changes its period. have is nil if the node lacks the role.
func (n *nodePlan) planRole(e *treeEdit, have *pb.Annotation, want *configfile.Role) {
	start, end := endText(have.GetStartUnixNanos()), configfile.Time(have.GetEndUnixNanos())
	key := entryKey(want.Role)
	if have == nil {
		n.checkExists(want.Line, want.Role)
		e.recordAt(want.Line, "add", key, "", describePeriod(want.Start, want.End))
	} else {
		movesStart, movesEnd := e.value(key+".start", start, want.Start), e.value(key+".end", end, want.End)
		if !movesStart && !movesEnd {
			return
		}
	}
	role := &pb.Annotation{
		Tag: tagRole, Unique: have.GetUnique(), Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: want.Role}},
		StartUnixNanos: configfile.Nanos(cmp.Or(want.Start, start)), EndUnixNanos: configfile.Nanos(cmp.Or(want.End, end)),
	}
	e.add(&pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: string(n.Path), Annotation: role, IfVersion: int64(have.GetVersion())}}})
}

// describePeriod returns "" for an entry that applies always.
func describePeriod(start, end string) string {
	period := &configfile.Role{Start: start, End: emptyIf(configfile.Never, end)}
	if period.Start == "" && period.End == "" {
		return ""
	}
	return configfile.Describe(period)
}

// statedPermission is a grant or a denial of the file.
type statedPermission struct {
	permission
	end  string
	line int
}

func (n *nodePlan) statedPermissions() (all []statedPermission) {
	add := func(isDenial bool, subjects, operations []string, end string, line int) {
		if len(all)+len(subjects)*len(operations) > maxPermissions {
			n.fail(line, fault.Invalid.New("%s has too many grants and denials: the limit is %d for each node of a file", n.Path, maxPermissions))
			return
		}
		n.chargeComparisons(len(subjects) * len(operations) * comparisonsPerWorkUnit) // each is looked up in maps
		for _, to := range subjects {
			for _, operation := range operations {
				all = append(all, statedPermission{permission{isDenial, to, operation}, end, line})
			}
		}
	}
	for _, denial := range n.Denials {
		add(true, denial.To, denial.Deny, "", denial.Line)
	}
	for _, grant := range n.Grants {
		add(false, grant.To, grant.Allow, grant.End, grant.Line)
	}
	return all
}

const maxPermissions = 100_000

func (p permission) key() string {
	if p.isDenial {
		return "denials" + entryKey(p.operation+" to "+p.to)
	}
	return "grants" + entryKey(p.operation+" to "+p.to)
}

// change returns the change that adds the permission to a node, or removes it.
func (p permission) change(at path.Path, end int64, removes bool) *pb.Change {
	operations, to := []string{p.operation}, []string{p.to}
	switch {
	case p.isDenial:
		return &pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: string(at), Operations: operations, To: to, Remove: removes}}}
	case removes:
		return &pb.Change{Change: &pb.Change_Revoke{Revoke: &pb.RevokePermissionRequest{Path: string(at), Operations: operations, To: to}}}
	}
	return &pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: string(at), Operations: operations, To: to, EndUnixNanos: end}}}
}

func (n *nodePlan) planPermissions() (err error) {
	if n.Grants == nil && n.Denials == nil {
		return nil
	}
	var stored map[permission]int64
	if n.stored != nil {
		if stored, err = n.permissions(n.Path); err != nil {
			return err
		}
	}
	wanted := make(map[permission]bool)
	additions := map[bool]*treeEdit{true: n.treeEdit("", n.Line, phaseDenials), false: n.treeEdit("", n.Line, phaseGrants)}
	for _, want := range n.statedPermissions() {
		if _, isRepeated := wanted[want.permission]; isRepeated {
			n.fail(want.line, fault.Invalid.New("%s is listed twice", want.key()))
		}
		wanted[want.permission] = !n.hasEnded(want.end)
		if wanted[want.permission] {
			n.planPermission(additions[want.isDenial], stored, want)
		}
	}
	additions[true].flush()
	additions[false].flush()
	removals := n.treeEdit("", n.Line, phaseRemovals)
	for _, have := range slices.SortedFunc(maps.Keys(stored), comparePermissions) {
		isListStated := have.isDenial && n.Denials != nil || !have.isDenial && n.Grants != nil
		if isWanted, isStated := wanted[have]; isListStated && n.removes(isWanted, isStated) {
			removals.recordAt(n.Line, "remove", have.key(), "", "")
			removals.add(have.change(n.Path, 0, true))
		}
	}
	removals.flush()
	return nil
}

func (n *nodePlan) planPermission(e *treeEdit, stored map[permission]int64, want statedPermission) {
	end, exists := stored[want.permission]
	switch {
	case !exists:
		n.checkExists(want.line, want.to)
		e.recordAt(want.line, "add", want.key(), "", describePeriod("", want.end))
	case want.end != "" && want.end != configfile.Time(end):
		e.recordAt(want.line, "change", want.key()+".end", configfile.Time(end), want.end)
	default:
		return
	}
	e.add(want.change(n.Path, configfile.Nanos(want.end), false))
}
