package request

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file detects requests for approval that are outdated: the objects that the command names have changed since
// the request was made. For example, a request to remove /project/climate must not remove a new project that was
// later created at the same path.

// targets records the objects that a command referred to when it was requested. A command names nodes by path, and
// annotations (the roles, access clauses and texts on a node) by number. Paths and numbers can both be reused.
type targets struct {
	// index is the log index of the request. It is 0 before format 3, which recorded no targets.
	index       uint64
	nodes       []tree.Ref
	annotations []annotation
}

func (t *targets) fields(f kv.Fields) kv.Fields {
	f = kv.List(f.Uint(&t.index), &t.nodes, MaxMessage, (*tree.Ref).Fields)
	return kv.List(f, &t.annotations, MaxMessage, (*annotation).fields)
}

// annotationKey is how a command names an annotation.
type annotationKey struct {
	path   path.Path
	tag    string
	unique uint64
}

// annotation is a snapshot of an annotation that a command replaces or removes.
type annotation struct {
	annotationKey
	// digest covers its content, version and times. It is empty if there is no such annotation.
	digest string
	// meaning is the role or the clause. It is empty for a text, which may be secret.
	meaning string
}

func (a *annotation) fields(f kv.Fields) kv.Fields {
	return f.Path(&a.path).Text(&a.tag).Uint(&a.unique).Text(&a.digest, &a.meaning)
}

// The tags of annotations that are not texts.
const (
	clauseTag = "clause"
	roleTag   = "applied-role"
)

// maxMeaning is in bytes. A longer clause is described by its number alone.
const maxMeaning = 512

func targetsOf(tx *command.Tx, req proto.Message) targets {
	t := targets{index: tx.Index}
	for _, p := range namedPaths(tx, req) {
		if ref := tree.RefTo(tx, p); ref.NodeID != 0 {
			t.nodes = append(t.nodes, ref)
		}
	}
	for _, c := range treeChanges(req) {
		if key := annotationIn(c); key.unique != 0 && key.path != "" {
			t.annotations = append(t.annotations, key.read(tx))
		}
	}
	return t
}

// fileTargetFormat is the first format in which a request records the file or folder that it names.
const fileTargetFormat = 11

func fileTargetOf(tx *command.Tx, req proto.Message) drive.Target {
	file, _ := fileNamedBy(req)
	if file == "" || tx.Format < fileTargetFormat {
		return drive.Target{}
	}
	return drive.TargetAt(tx, file)
}

// fileNamedBy returns the path of the file or folder that a command shares or deletes for good, or "". isDestroyed is
// set if its current content would be lost. Change the list only with a new format.
func fileNamedBy(req proto.Message) (file string, isDestroyed bool) {
	switch req := req.(type) {
	case *pb.DestroyFileRequest:
		if req.Id == "" && req.Version == "" { // an id always means the same data
			return req.Path, true
		}
	case *pb.RemoveDriveRequest:
		if req.Purge {
			return req.Path, true
		}
	case *pb.PruneVersionsRequest:
		return req.Path, false
	case *pb.CreateShareRequest:
		return req.Path, false
	}
	return "", false
}

func treeChanges(req proto.Message) []*pb.Change {
	if grant, ok := req.(*pb.GrantPermissionRequest); ok {
		return []*pb.Change{{Change: &pb.Change_Grant{Grant: grant}}}
	}
	change, _ := req.(*pb.ChangeRequest)
	return change.GetChanges()
}

// annotationIn returns the key of the annotation that a change writes or removes. The key's path is empty if the
// change has an invalid path, or does not concern an annotation.
func annotationIn(c *pb.Change) annotationKey {
	if u := c.GetUnannotate(); u != nil {
		p, _ := path.Parse(u.Path)
		return annotationKey{p, u.Tag, u.Unique}
	}
	p, _ := path.Parse(c.GetAnnotate().GetPath())
	a := c.GetAnnotate().GetAnnotation()
	return annotationKey{p, a.GetTag(), a.GetUnique()}
}

// read returns the annotation as it is now.
func (k annotationKey) read(tx *command.Tx) annotation {
	a := annotation{annotationKey: k}
	match := func(h tree.Header) bool { return h.Unique == k.unique && !h.Ended(tx.Time) }
	found := func(h tree.Header, content, meaning string) {
		sum := sha256.Sum256(append(kv.Append(nil, h.Fields), content...))
		a.digest = string(sum[:])
		if len(meaning) <= maxMeaning {
			a.meaning = meaning
		}
	}
	switch k.tag {
	case roleTag:
		for _, role := range identity.Applied(tx, k.path) {
			if match(role.Header) {
				found(role.Header, string(role.Role), string(role.Role))
			}
		}
	case clauseTag:
		for _, c := range tree.Clauses(tx, k.path) {
			if match(c.Header) {
				text := storedClause(&c)
				found(c.Header, text, text)
			}
		}
	default:
		for _, text := range tree.Texts(tx, k.path) {
			if text.Tag == k.tag && match(text.Header) {
				found(text.Header, text.Text, "")
			}
		}
	}
	return a
}

// storedClause describes a clause. The text is stored: change it only with a new format.
func storedClause(c *tree.Clause) string {
	sets := make([][]string, len(c.Sets))
	for i, set := range c.Sets {
		for _, role := range set {
			sets[i] = append(sets[i], string(role))
		}
	}
	text := clauseText(c.Operation.String(), sets, c.Local)
	if c.Default {
		text += ", as a default"
	}
	return text
}

func clauseText(operation string, sets [][]string, local bool) string {
	var each []string
	for _, set := range sets {
		if len(set) == 0 {
			set = []string{"nobody"}
		}
		each = append(each, strings.Join(set, " or "))
	}
	text := operation + " for " + strings.Join(each, ", who also hold ")
	if len(sets) == 0 {
		text += "everyone"
	}
	if local {
		text += ", on this node only"
	}
	return text
}

// outdated returns why the command would no longer do what was asked for, and the path concerned,
// or "". It considers only the paths that include accepts, and the files of the drives that includeFiles accepts.
func (r *request) outdated(tx *command.Tx, req proto.Message, include, includeFiles func(path.Path) bool) (reason string, at path.Path) {
	for _, ref := range r.targets.nodes {
		if tree.RefTo(tx, ref.Path) != ref && include(ref.Path) {
			return string(ref.Path) + " was removed, renamed or replaced", ref.Path
		}
	}
	// The digest also detects an annotation that was added or removed since.
	for _, a := range r.targets.annotations {
		if a.read(tx).digest != a.digest && include(a.path) {
			return fmt.Sprintf("annotation %s-%d of %s has changed", a.tag, a.unique, a.path), a.path
		}
	}
	for _, c := range treeChanges(req) {
		// An annotation or grant is outdated if its end time passed while the request was waiting.
		p := annotationIn(c).path
		if end := c.GetAnnotate().GetAnnotation().GetEndUnixNanos(); end > r.asked && end <= tx.Time && p != "" && include(p) {
			return "the end time of the annotation for " + string(p) + " has passed", p
		}
		granted, err := path.Parse(c.GetGrant().GetPath())
		if end := c.GetGrant().GetEndUnixNanos(); end > r.asked && end <= tx.Time && err == nil && include(granted) {
			return "the end time of the grant on " + string(granted) + " has passed", granted
		}
	}
	file, isDestroyed := fileNamedBy(req)
	if change, in := r.file.Change(tx, file, isDestroyed); change != "" && includeFiles(in) {
		return file + " " + change, in
	}
	if in := r.grownTrash(tx, req); in != "" && includeFiles(in) {
		return "more was moved to the trash of " + string(in) + ", and would be deleted with it", in
	}
	if p := r.grownSubtree(tx, req); p != "" {
		return "something was created below " + string(p) + ", and would be removed with it", p
	}
	return "", ""
}

// grownTrash returns the drive whose trash the command empties, if that has an entry that is newer than the request.
func (r *request) grownTrash(tx *command.Tx, req proto.Message) path.Path {
	empty, ok := req.(*pb.EmptyTrashRequest)
	if !ok || tx.Format < fileTargetFormat || r.targets.index == 0 {
		return ""
	}
	return drive.TrashedSince(tx, empty.Path, r.targets.index)
}

// grownSubtree returns a directory that the command removes recursively, and in which a node was created after the
// request. It searches only where the caller has Write, so that other callers cannot cause long scans.
func (r *request) grownSubtree(tx *command.Tx, req proto.Message) path.Path {
	if r.targets.index == 0 {
		return ""
	}
	mayWrite := acl.MayOne(tx, &tx.Caller, tx.Time, command.Write)
	for _, c := range treeChanges(req) {
		p, err := path.Parse(c.GetRemove().GetPath())
		if err != nil || !c.GetRemove().Recursive || !mayWrite(p) {
			continue
		}
		for n := range tree.Descendants(tx, p, "") {
			if n.Created >= r.targets.index {
				return p
			}
		}
	}
	return ""
}
