package acl

import (
	"strconv"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/path"
	pb "acquired/proto/acquired/v1"
)

// maxTold is how many changes of a command are in the details of its note. From format 4, only the line
// of a refusal has these words, and it has those of the other changes too.
const maxTold = 32

// noteChange says what a change asks for. What texts hold it leaves out: some are secrets.
func noteChange(req *pb.ChangeRequest) *command.Note {
	n := &command.Note{What: "change the tree: " + strconv.Itoa(len(req.Changes)) + " changes", Abridged: len(req.Changes) > 1}
	if len(req.Changes) == 1 {
		n.What, _ = tell(req.Changes[0])
	}
	if req.Demo != nil {
		n.What += ", demo " + strconv.FormatBool(*req.Demo)
	}
	var details []string
	met := make(map[path.Path]struct{})
	for i, one := range req.Changes {
		what, at := tell(one)
		if i >= maxTold {
			n.Unabridged = append(n.Unabridged, what)
		} else if len(req.Changes) > 1 {
			details = append(details, what)
		}
		p, err := path.Parse(at)
		if _, again := met[p]; err != nil || again {
			continue
		}
		met[p] = struct{}{}
		n.Accounts = append(n.Accounts, p)
	}
	n.Details = strings.Join(details, "; ")
	return n
}

// tell gives one change in words, and the path that it is about.
func tell(one *pb.Change) (what, at string) {
	switch one := one.Change.(type) {
	case *pb.Change_Create:
		return "create " + one.Create.GetPath(), one.Create.GetPath()
	case *pb.Change_Remove:
		return "remove " + one.Remove.GetPath(), one.Remove.GetPath()
	case *pb.Change_Move:
		if parent := one.Move.GetParent(); parent != "" {
			return "move " + one.Move.GetPath() + " to " + parent + "/" + one.Move.GetName(), one.Move.GetPath()
		}
		return "rename " + one.Move.GetPath() + " to " + one.Move.GetName(), one.Move.GetPath()
	case *pb.Change_Annotate:
		at, a := one.Annotate.GetPath(), one.Annotate.GetAnnotation()
		return "set " + number(a.GetTag(), a.GetUnique()) + " of " + at + meaning(a), at
	case *pb.Change_Unannotate:
		at = one.Unannotate.GetPath()
		return "take " + number(one.Unannotate.GetTag(), one.Unannotate.GetUnique()) + " off " + at, at
	case *pb.Change_Grant:
		return tellPermissions("grant", "to", one.Grant), one.Grant.GetPath()
	case *pb.Change_Revoke:
		return tellPermissions("revoke", "from", one.Revoke), one.Revoke.GetPath()
	case *pb.Change_Deny:
		if one.Deny.GetRemove() {
			return tellPermissions("stop denying", "to", one.Deny), one.Deny.GetPath()
		}
		return tellPermissions("deny", "to", one.Deny), one.Deny.GetPath()
	}
	return "nothing", ""
}

// number names an annotation of a node; one that is new has no number yet.
func number(tag string, unique uint64) string {
	if unique == 0 {
		return tag
	}
	return tag + "-" + strconv.FormatUint(unique, 10)
}

// meaning says what a role or a clause gives.
func meaning(a *pb.Annotation) string {
	if role := a.GetRole(); role != nil {
		return ": " + role.Path
	}
	clause := a.GetClause()
	if clause == nil {
		return ""
	}
	var text strings.Builder
	text.WriteString(": " + clause.Operation)
	for i, set := range clause.Sets {
		before := " to "
		if i > 0 {
			before = " and "
		}
		for _, role := range set.Roles {
			text.WriteString(before)
			text.WriteString(role.Path)
			before = " or "
		}
	}
	if clause.GetIsDefault() {
		text.WriteString(", as a default")
	}
	return text.String()
}
