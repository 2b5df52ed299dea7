package acl

import (
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// This file describes a ChangeRequest for the audit log, as a command.Note.

// maxDetailedChanges is the number of changes that are described in Note.Details. The rest go to
// Note.Unabridged. From format 4, the audit log only records these descriptions for a refused command, and
// then includes both lists.
const maxDetailedChanges = 32

// noteChange describes the requested changes, and lists their paths. It leaves out the contents of text
// annotations, which can be secrets.
func noteChange(req *pb.ChangeRequest) *command.Note {
	n := &command.Note{What: "change the tree: " + strconv.Itoa(len(req.Changes)) + " changes", Abridged: len(req.Changes) > 1}
	// A single change is described in the summary, and needs no details.
	if len(req.Changes) == 1 {
		n.What, _ = describeChange(req.Changes[0])
	}
	if req.Demo != nil {
		n.What += ", demo " + strconv.FormatBool(*req.Demo)
	}
	var details []string
	seen := make(map[path.Path]struct{})
	for i, change := range req.Changes {
		description, target := describeChange(change)
		if i >= maxDetailedChanges {
			n.Unabridged = append(n.Unabridged, description)
		} else if len(req.Changes) > 1 {
			details = append(details, description)
		}
		p, err := path.Parse(target)
		if _, isDuplicate := seen[p]; err != nil || isDuplicate {
			continue
		}
		seen[p] = struct{}{}
		n.Accounts = append(n.Accounts, p)
	}
	n.Details = strings.Join(details, "; ")
	return n
}

// describeChange returns a description of one change, and the path that it targets.
func describeChange(change *pb.Change) (description, target string) {
	switch change := change.Change.(type) {
	case *pb.Change_Create:
		return "create " + change.Create.GetPath(), change.Create.GetPath()
	case *pb.Change_Remove:
		return "remove " + change.Remove.GetPath(), change.Remove.GetPath()
	case *pb.Change_Move:
		if parent := change.Move.GetParent(); parent != "" {
			return "move " + change.Move.GetPath() + " to " + parent + "/" + change.Move.GetName(), change.Move.GetPath()
		}
		return "rename " + change.Move.GetPath() + " to " + change.Move.GetName(), change.Move.GetPath()
	case *pb.Change_Annotate:
		target, a := change.Annotate.GetPath(), change.Annotate.GetAnnotation()
		return "set " + annotationLabel(a.GetTag(), a.GetUnique()) + " of " + target + describeContent(a), target
	case *pb.Change_Unannotate:
		target = change.Unannotate.GetPath()
		return "take " + annotationLabel(change.Unannotate.GetTag(), change.Unannotate.GetUnique()) + " off " + target, target
	case *pb.Change_Grant:
		return describePermissionRequest("grant", "to", change.Grant), change.Grant.GetPath()
	case *pb.Change_Revoke:
		return describePermissionRequest("revoke", "from", change.Revoke), change.Revoke.GetPath()
	case *pb.Change_Deny:
		if change.Deny.GetRemove() {
			return describePermissionRequest("stop denying", "to", change.Deny), change.Deny.GetPath()
		}
		return describePermissionRequest("deny", "to", change.Deny), change.Deny.GetPath()
	}
	return "nothing", ""
}

// annotationLabel returns a label such as "clause-2", or only the tag if the annotation has no number yet.
func annotationLabel(tag string, unique uint64) string {
	if unique == 0 {
		return tag
	}
	return tag + "-" + strconv.FormatUint(unique, 10)
}

// describeContent returns a suffix that describes an applied role or a clause, such as ": Read to /role/a or
// /role/b". It returns "" for a text.
func describeContent(a *pb.Annotation) string {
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
		separator := " to "
		if i > 0 {
			separator = " and "
		}
		for _, role := range set.Roles {
			text.WriteString(separator)
			text.WriteString(role.Path)
			separator = " or "
		}
	}
	if clause.GetIsDefault() {
		text.WriteString(", as a default")
	}
	return text.String()
}
