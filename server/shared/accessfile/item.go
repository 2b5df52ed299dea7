package accessfile

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// item is an applied role, a clause or a text annotation, from either a file or a cluster.
type item struct {
	tag string
	// unique is 0 if the file leaves the number to the cluster.
	unique  uint64
	version uint64
	// role is set for an applied role. It identifies the item, because a node has each role at most once.
	role path.Path
	// text describes the item in messages.
	text string
	pb   *pb.Annotation
	// source names the identity source that manages it.
	source string
}

// roles returns the roles that the item names.
func (it *item) roles() (roles []path.Path) {
	if role := it.pb.GetRole(); role != nil {
		roles = append(roles, path.Path(role.Path))
	}
	for _, set := range it.pb.GetClause().GetSets() {
		for _, role := range set.Roles {
			roles = append(roles, path.Path(role.Path))
		}
	}
	return roles
}

// items returns the node's items. Numbered items come first, so that the cluster cannot assign one of their numbers to
// an unnumbered item. Project roles are omitted, because changes to the tree cannot grant or revoke them.
func (n *Node) items() []item {
	var all []item
	for i := range n.Roles {
		if !tree.ProjectRoles.Covers(n.Roles[i].Role) {
			all = append(all, roleItem(&n.Roles[i]))
		}
	}
	for i := range n.Clauses {
		all = append(all, clauseItem(&n.Clauses[i]))
	}
	for i := range n.Annotations {
		if !n.Annotations[i].isPlaceholder() {
			all = append(all, textItem(&n.Annotations[i]))
		}
	}
	numbered := func(it item) int {
		if it.unique == 0 {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b item) int { return numbered(a) - numbered(b) })
	return all
}

// exportedItems returns the items of a cluster's node.
func exportedItems(e *pb.ExportedNode) ([]item, error) {
	var all []item
	for _, a := range e.Annotations {
		n := Node{Path: path.Path(e.Node.GetPath())}
		if err := n.addExported(a, sourceOf(e, a)); err != nil {
			return nil, err
		}
		for _, it := range n.items() { // one or none
			it.unique, it.version = a.Unique, a.Version
			all = append(all, it)
		}
	}
	return all, nil
}

func roleItem(r *Role) item {
	return item{tag: tagRole, role: r.Role, text: "role " + string(r.Role) + periodText(r.Period), pb: r.proto(), source: r.Source}
}

func clauseItem(c *Clause) item {
	return item{tag: tagClause, unique: c.Unique, text: c.text(), pb: c.proto()}
}

func textItem(a *Annotation) item {
	const most = 40
	text := fmt.Sprintf("%q", a.Text)
	if len(a.Text) > most {
		text = fmt.Sprintf("%q...", a.Text[:most])
	}
	return item{tag: a.Tag, unique: a.Unique, text: "annotation " + a.Tag + " " + text + periodText(a.Period), pb: a.proto(), source: a.Source}
}

// text describes the clause, as in "clause View to /role/a or /role/b, and /role/c".
func (c *Clause) text() string {
	var sets []string
	for _, set := range c.Sets {
		var names []string
		for _, role := range set {
			names = append(names, string(role))
		}
		if len(names) == 0 {
			names = []string{wordNobody}
		}
		sets = append(sets, strings.Join(names, " or "))
	}
	to := strings.Join(sets, ", and ")
	if len(sets) == 0 {
		to = wordEveryone
	}
	if c.Local {
		to += ", local"
	}
	return "clause " + c.Operation.String() + " to " + to + periodText(c.Period) + defaultText(c.Default)
}

func defaultText(isDefault bool) string {
	if isDefault {
		return ", default"
	}
	return ""
}

func periodText(p Period) (text string) {
	if p.Start != 0 {
		text += ", from " + timeText(p.Start)
	}
	if p.End != 0 {
		text += ", until " + timeText(p.End)
	}
	return text
}

// sameContent reports whether two items differ at most in their number and default mark.
func sameContent(a, b *item) bool {
	bare := func(it *item) *pb.Annotation {
		c := proto.CloneOf(it.pb)
		c.Unique = 0
		if clause := c.GetClause(); clause != nil {
			clause.IsDefault = nil
		}
		return c
	}
	return proto.Equal(bare(a), bare(b))
}

// sameKey reports whether two items have the same identity, so that a node can hold only one of them.
func sameKey(a, b *item) bool {
	if a.tag != b.tag {
		return false
	}
	if a.tag == tagRole {
		return a.role == b.role
	}
	return a.unique != 0 && a.unique == b.unique
}
