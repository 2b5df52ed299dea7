package accessfile

import (
	"cmp"
	"slices"
	"strings"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file compares an access file with a cluster's tree, and emits the changes that reconcile them. The items of a
// node are its applied roles, clauses (access rules) and text annotations. A node of kind Account or Kept belongs to
// another domain, such as the ledger or projects, so a plan can neither create nor remove it.

// clusterNode is a node that exists in the cluster.
type clusterNode struct {
	path  path.Path
	kind  Kind
	items []item
	// link is nil unless an identity source manages the node.
	link *pb.ExportedLink
}

// planner computes one plan.
type planner struct {
	mode Mode
	// brief saves memory for Make: it records no differences, and empties the nodes once they are planned.
	brief bool
	// have and want are the nodes of the cluster and of the file.
	have map[path.Path]*clusterNode
	want map[path.Path]*Node
	// made and gone are the nodes that the plan creates and removes. leftOut are the file's accounts,
	// projects and resources that the cluster lacks, and that a plan cannot create.
	made, gone, leftOut map[path.Path]bool

	// These are the changes that have yet to be emitted, by kind.
	unannotates, removes, creates, annotates []*pb.Change
	// roleRemovals are delayed until the new clauses are in place.
	roleRemovals []*pb.Change
	// roleUses lists the references to roles that checkRoles must validate.
	roleUses []roleUse
	plan     Plan

	states      statedFields
	permissions permissionPlan
	// Each of these is summarized in one warning.
	keptMarks, removedMarks, unheldRoles examples
	// skippedForSource and keptForSource count the differences that are left to an identity source.
	skippedForSource, keptForSource examples
}

// roleUse is a reference to a role from the node at a path.
type roleUse struct {
	at   path.Path
	role path.Path
}

// run computes the plan. It calls emit in order, with each group of changes that must be applied atomically.
func (p *planner) run(u Universe, c Cluster, emit func([]*pb.Change) error) error {
	p.have, p.want = map[path.Path]*clusterNode{}, map[path.Path]*Node{}
	p.made, p.leftOut, p.gone = map[path.Path]bool{}, map[path.Path]bool{}, map[path.Path]bool{}
	nodes := make([]*Node, len(u.Nodes))
	for i := range u.Nodes {
		nodes[i] = &u.Nodes[i]
		p.want[nodes[i].Path] = nodes[i]
	}
	if err := p.readExisting(c.Nodes); err != nil {
		return err
	}
	slices.SortFunc(nodes, func(a, b *Node) int {
		return cmp.Or(cmp.Compare(stage(a.Path), stage(b.Path)), strings.Compare(string(a.Path), string(b.Path)))
	})
	p.states = u.statedFields()
	p.states.defaults = p.states.defaults || c.IsStarter && p.mode == Replace
	if p.mode == Replace {
		p.removeOthers()
	}
	if err := p.comparePermissions(nodes, c); err != nil {
		return err
	}
	if err := emitEach(emit, p.permissions.denyFirst); err != nil {
		return err
	}
	last := slices.Concat(p.unannotates, p.removes)
	p.unannotates = nil
	// The annotations of roles wait in onRoles until all roles exist.
	var onRoles [][]*pb.Change
	for _, n := range nodes {
		if err := p.planNode(n); err != nil {
			return err
		}
		// Stage 0 is the roles, which are created at once but annotated later. The first node of a later stage flushes
		// their annotations.
		if stage(n.Path) > 0 {
			onRoles = append(onRoles, slices.Concat(p.creates, p.grantsWith(n.Path), p.unannotates, p.annotates))
			if err := emitAll(emit, onRoles); err != nil {
				return err
			}
			onRoles = nil
		} else {
			if err := emitAll(emit, [][]*pb.Change{p.creates}); err != nil {
				return err
			}
			onRoles = append(onRoles, slices.Concat(p.unannotates, p.annotates))
		}
		p.creates, p.unannotates, p.annotates = p.creates[:0], p.unannotates[:0], p.annotates[:0]
		if p.brief {
			n.Roles, n.Clauses, n.Annotations = nil, nil, nil
		}
	}
	if err := p.checkRoles(); err != nil {
		return err
	}
	if c.IsStarter {
		p.removedMarks = examples{}
	}
	p.summarize()
	if err := emitAll(emit, onRoles); err != nil {
		return err
	}
	return emitEach(emit, slices.Concat(p.remainingGrants(nodes), p.roleRemovals, last, p.permissions.last))
}

// emitEach emits each change as a group of its own.
func emitEach(emit func([]*pb.Change) error, changes []*pb.Change) error {
	return emitAll(emit, slices.Collect(slices.Chunk(changes, 1)))
}

func emitAll(emit func([]*pb.Change) error, groups [][]*pb.Change) error {
	for _, changes := range groups {
		if len(changes) == 0 {
			continue
		}
		if err := emit(changes); err != nil {
			return err
		}
	}
	return nil
}

// stage orders nodes so that a tree can be loaded in parts. Roles are created before clauses name them, and
// principals get their roles before clauses require them. The root is last, so that a new tree stays closed
// until the root's clauses open it.
func stage(at path.Path) int {
	switch {
	case roleFolder.Covers(at):
		return 0
	case at.Under("/user"), at.Under("/workload"):
		return 1
	case at == path.Root:
		return 3
	}
	return 2
}

func (p *planner) note(at path.Path, text string) {
	p.plan.Notes = append(p.plan.Notes, Note{Path: at, Text: text})
}

func (p *planner) addDifference(added bool, at path.Path, what string) {
	if p.brief {
		return
	}
	p.plan.Differences = append(p.plan.Differences, Difference{Added: added, Path: at, What: what})
}

func (p *planner) readExisting(existing []*pb.ExportedNode) error {
	p.have[path.Root] = &clusterNode{path: path.Root}
	for _, e := range existing {
		n, err := fromExported(e)
		if err != nil {
			return err
		}
		items, err := exportedItems(e)
		if err != nil {
			return err
		}
		p.have[n.Path] = &clusterNode{path: n.Path, kind: n.Kind, items: items, link: e.Link}
	}
	return nil
}

// planNode plans one node of the file.
func (p *planner) planNode(n *Node) error {
	if above, ok := p.leftOutAncestor(n.Path); ok {
		what := "not an open account"
		if p.want[above].Kind == Kept {
			what = "missing"
		}
		p.note(n.Path, "is left out: it is below "+string(above)+", which is "+what)
		return nil
	}
	have := p.have[n.Path]
	switch {
	case have != nil && p.mode == Add && n.Kind != Account && n.Kind != Kept && !isTopLevel(n.Path):
		return fault.Exists.New("%s already exists", n.Path).With("path", string(n.Path))
	case have != nil:
		if err := p.checkKind(n, have); err != nil {
			return err
		}
		return p.planItems(n, have)
	case n.Source != "":
		p.skippedForSource.add(n.Path, "the user")
		return nil
	case n.Kind == Account:
		p.leftOut[n.Path] = true
		p.note(n.Path, "is left out: the account is not open, and only the ledger can open accounts")
		return nil
	case n.Kind == Kept:
		p.leftOut[n.Path] = true
		what, _ := tree.Keeper(n.Path)
		p.note(n.Path, "is left out: it does not exist, and only the commands of "+what+" can create it")
		return nil
	}
	if err := p.createNode(n.Path, n.Kind); err != nil {
		return err
	}
	return p.planItems(n, &clusterNode{})
}

// leftOutAncestor returns the ancestor of a path that is in p.leftOut, if there is one.
func (p *planner) leftOutAncestor(at path.Path) (path.Path, bool) {
	for above := range at.Parent().Ancestors() {
		if p.leftOut[above] {
			return above, true
		}
	}
	return "", false
}

// checkKind rejects a node that has another kind in the cluster. It allows for a directory or leaf that has
// since become, or has yet to become, an account or another domain's node.
func (p *planner) checkKind(n *Node, have *clusterNode) error {
	switch {
	case n.Kind == have.kind, (have.kind == Account || have.kind == Kept) && n.Kind == Directory:
		return nil
	case tree.Queues.Covers(n.Path) && n.Kind == Leaf && have.kind == Kept: // the leaf has become a queue
		return nil
	case tree.Queues.Covers(n.Path) && n.Kind == Kept && have.kind == Leaf:
		p.note(n.Path, "is not a queue yet: create it with acquired queue create")
		return nil
	case n.Kind == Account && have.kind == Directory:
		p.note(n.Path, "is not an open account yet: only the ledger can open accounts")
		return nil
	}
	return fault.Conflict.New("%s has kind %s in the file, but kind %s in the cluster", n.Path, n.Kind, have.kind).With("path", string(n.Path))
}

// createNode creates a node, after any missing directories above it.
func (p *planner) createNode(at path.Path, kind Kind) error {
	above := at.Parent()
	have := p.have[above]
	switch {
	case have != nil && have.kind == Leaf:
		return fault.Conflict.New("%s is a leaf in the cluster, so %s cannot be below it", above, at).With("path", string(above))
	case have == nil && !p.made[above]:
		if err := p.createNode(above, Directory); err != nil {
			return err
		}
	}
	p.made[at] = true
	p.creates = append(p.creates, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: string(at), Directory: kind == Directory}}})
	p.creates = append(p.creates, p.denialsAfterCreating(at)...)
	p.addDifference(true, at, "")
	return nil
}

// planItems plans a node's items. If the node takes its clauses from another node, they are skipped here, and planned
// with that other node.
func (p *planner) planItems(n *Node, have *clusterNode) error {
	wanted, left := p.withoutSourced(n, have)
	if tree.HasClausesOf(n.Path) != n.Path {
		isClause := func(it item) bool { return it.tag == tagClause }
		wanted, left = slices.DeleteFunc(wanted, isClause), slices.DeleteFunc(left, isClause)
	}
	if err := p.inheritMarks(n.Path, wanted, left); err != nil {
		return err
	}
	// First pair the items that have the same role or number.
	var unpaired []item
	for _, want := range wanted {
		if want.tag == "ssh-public-key" {
			p.note(n.Path, "has an ssh-public-key annotation, which allows no login: use the tag ssh-pubkey")
		}
		at := slices.IndexFunc(left, func(h item) bool { return sameKey(&want, &h) })
		if at < 0 {
			unpaired = append(unpaired, want)
			continue
		}
		was := left[at]
		left = slices.Delete(left, at, at+1)
		if sameContent(&want, &was) {
			p.match(n.Path, &want, &was)
			continue
		}
		if p.mode != Replace {
			return fault.Conflict.New("%s: conflicting entries: the file has %s (unique %d), but the cluster has %s", n.Path, want.text, was.unique, was.text).With("path", string(n.Path))
		}
		p.overwrite(n.Path, &want, &was)
	}
	// Pair the rest by content, preferring the same default mark.
	var unmatched []item
	for _, want := range unpaired {
		if at := indexOfSame(left, &want, true); at >= 0 {
			p.keep(n.Path, &left[at])
			left = slices.Delete(left, at, at+1)
		} else {
			unmatched = append(unmatched, want)
		}
	}
	p.numberSeveralContacts(n.Path, unmatched, wanted, have.items)
	for _, want := range unmatched {
		if at := indexOfSame(left, &want, false); at >= 0 {
			p.match(n.Path, &want, &left[at])
			left = slices.Delete(left, at, at+1)
			continue
		}
		p.write(n.Path, &want, 0)
	}
	if p.mode == Replace {
		p.removeItems(n.Path, left)
		p.delayRoleRemovals(len(have.items) + len(unpaired))
	}
	return nil
}

// indexOfSame returns the position of an item with the same content as want, which must be unnumbered, or -1.
// With withMark, the default mark must be equal too.
func indexOfSame(items []item, want *item, withMark bool) int {
	return slices.IndexFunc(items, func(h item) bool {
		return want.unique == 0 && sameContent(want, &h) && (!withMark || want.isDefault() == h.isDefault())
	})
}

// keep is called for an item that stays unchanged. If the item names a role that the plan removes, keep records the
// reference for checkRoles.
func (p *planner) keep(at path.Path, it *item) {
	for _, role := range it.roles() {
		if p.gone[role] {
			p.roleUses = append(p.roleUses, roleUse{at, role})
		}
	}
}

// overwrite replaces the cluster's item was with want.
func (p *planner) overwrite(at path.Path, want, was *item) {
	p.addDifference(false, at, was.text)
	want.pb.Unique = was.unique
	p.write(at, want, int64(was.version))
}

func (p *planner) write(at path.Path, it *item, ifVersion int64) {
	p.addDifference(true, at, it.text)
	p.stateMark(at, it)
	if it.tag == tagRole && !mayHoldRoles(at) {
		p.unheldRoles.add(at, it.text)
	}
	p.annotates = append(p.annotates, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: string(at), Annotation: it.pb, IfVersion: ifVersion}}})
	for _, role := range it.roles() {
		p.roleUses = append(p.roleUses, roleUse{at, role})
	}
}

// removeItems removes items from a node that remains.
func (p *planner) removeItems(at path.Path, items []item) {
	for i := range items {
		p.addDifference(false, at, items[i].text)
		p.unannotate(at, &items[i])
	}
}

func (p *planner) unannotate(at path.Path, it *item) {
	p.unannotates = append(p.unannotates, &pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{
		Path: string(at), Tag: it.tag, Unique: it.unique, IfVersion: int64(it.version),
	}}})
}

// delayRoleRemovals postpones the removal of a node's roles until the new clauses are in place, if the node
// has room for both its old and new items.
func (p *planner) delayRoleRemovals(items int) {
	if items > maxAnnotations { // the limit of roles before format 5
		return
	}
	isRole := func(change *pb.Change) bool { return change.GetUnannotate().GetTag() == tagRole }
	for _, change := range p.unannotates {
		if isRole(change) {
			p.roleRemovals = append(p.roleRemovals, change)
		}
	}
	p.unannotates = slices.DeleteFunc(p.unannotates, isRole)
}

// removeOthers removes the nodes that are below the file's nodes, but not in the file. Nodes that another domain
// manages stay unchanged. The directories above such nodes stay too, but lose their items. A user that an identity
// source manages stays, and keeps only the items from that source.
func (p *planner) removeOthers() {
	var others []*clusterNode
	above := map[path.Path]bool{}
	for _, h := range p.have {
		switch {
		case p.want[h.path] != nil || !p.isBelowFile(h.path):
		case h.kind == Account, h.kind == Kept:
			for a := range h.path.Parent().Ancestors() {
				above[a] = true
			}
		case h.link != nil:
			for a := range h.path.Parent().Ancestors() {
				above[a] = true
			}
			p.keptForSource.add(h.path, "the user")
			others = append(others, h)
		default:
			others = append(others, h)
		}
	}
	for at := range p.want {
		for a := range at.Parent().Ancestors() {
			above[a] = true
		}
	}
	// Remove children before their parents.
	slices.SortFunc(others, func(a, b *clusterNode) int {
		if a.path > b.path {
			return -1
		}
		return 1
	})
	for _, h := range others {
		if isTopLevel(h.path) || above[h.path] || h.link != nil {
			_, own := p.withoutSourced(&Node{Path: h.path}, h)
			p.removeItems(h.path, own)
			continue
		}
		p.removeNode(h)
	}
}

// isBelowFile reports whether one of the file's nodes is above the path.
func (p *planner) isBelowFile(at path.Path) bool {
	for above := range at.Parent().Ancestors() {
		if p.want[above] != nil {
			return true
		}
	}
	return false
}

// removeNode removes a node. Its clauses and roles are removed before any node is, so that no role is still in
// use when it is removed.
func (p *planner) removeNode(h *clusterNode) {
	for i := range h.items {
		if tag := h.items[i].tag; tag == tagClause || tag == tagRole {
			p.unannotate(h.path, &h.items[i])
		}
	}
	p.gone[h.path] = true
	p.removes = append(p.removes, &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: string(h.path)}}})
	p.addDifference(false, h.path, "")
}

// checkRoles validates the roles that the plan refers to. A missing role sets Plan.Force.
func (p *planner) checkRoles() error {
	noted := map[path.Path]bool{}
	for _, h := range p.roleUses {
		kind, ok := p.kindAfterPlan(h.role)
		switch {
		// A role must be a leaf, or a project role such as +member.
		case ok && kind != Leaf && (kind != Kept || h.role.Base()[0] != '+'):
			return fault.Invalid.New("%s uses %s as a role, but that is a directory of roles", h.at, h.role).With("path", string(h.at))
		case !ok && !noted[h.role]:
			noted[h.role] = true
			p.plan.Force = true
			p.note(h.at, "names the role "+string(h.role)+", which does not exist: only an operator can load that, with --force")
		}
	}
	return nil
}

// kindAfterPlan returns a node's kind once the plan is applied. ok is false if it will not exist.
func (p *planner) kindAfterPlan(at path.Path) (kind Kind, ok bool) {
	if n := p.want[at]; n != nil && (p.made[at] || p.have[at] != nil) {
		return n.Kind, true
	}
	if p.made[at] {
		return Directory, true
	}
	if have := p.have[at]; have != nil && !p.gone[at] {
		return have.kind, true
	}
	return 0, false
}
