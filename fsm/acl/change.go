package acl

import (
	"fmt"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/identity"
	"acquired/fsm/internal/permission"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Change makes changes of the tree, all or none.
var Change = command.Audited(command.EssentialIf(command.Define(&Commands, "acl.change", mayChange, change), onlyRemoves), noteChange)

// Limits of a change.
const (
	// MaxChanges is how many changes a command makes.
	MaxChanges = 50_000
	// MaxSubtree is how many nodes one removal or move takes along.
	MaxSubtree = 100_000
)

// mayChange: everybody may try. What a change needs depends on what those before
// it made, so the body asks for each in turn.
func mayChange(_ kv.Reader, req *pb.ChangeRequest) ([]command.Need, error) {
	if n := len(req.Changes); n > MaxChanges || n == 0 && req.Demo == nil {
		return nil, fault.Invalid.New("%d changes: a command makes 1 to %d", n, MaxChanges)
	}
	needs := []command.Need{{Operation: command.Anyone, Path: path.Root}}
	if req.Demo != nil {
		needs = append(needs, command.Need{Operation: command.Admin, Path: path.Root})
	}
	return needs, nil
}

func change(tx *command.Tx, req *pb.ChangeRequest) (*pb.ChangeResponse, error) {
	res, _, err := changeWithWarnings(tx, req)
	return res, err
}

// changeWithWarnings also returns the warnings of the last change, one by one.
func changeWithWarnings(tx *command.Tx, req *pb.ChangeRequest) (res *pb.ChangeResponse, warnings []string, err error) {
	force := req.Force && tx.Caller.Operator
	err = keepAdministrators(tx, force, func(lost *losses) (err error) {
		c := &changer{tx: tx, force: force, lost: lost}
		res, err = c.makeAll(req)
		warnings = c.warnings
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	return res, warnings, nil
}

func (c *changer) makeAll(req *pb.ChangeRequest) (*pb.ChangeResponse, error) {
	res := &pb.ChangeResponse{Index: c.tx.Index, Changed: make([]*pb.Changed, len(req.Changes))}
	c.warns = c.tx.Format >= allowFormat && len(req.Changes) == 1
	c.replacements = findReplacements(c.tx, req.Changes)
	for i, one := range req.Changes {
		c.position, c.grantedBy, c.warnings, c.permissions = i, "", nil, 0
		header, err := c.make(one)
		if err != nil {
			return nil, within(i, len(req.Changes), err)
		}
		res.Changed[i] = &pb.Changed{
			Unique: header.Unique, Version: header.Version, GrantedBy: c.grantedBy, Warning: strings.Join(c.warnings, "; "), Permissions: c.permissions,
		}
	}
	if err := c.checkContactsInUse(len(req.Changes)); err != nil {
		return nil, err
	}
	if req.Demo != nil {
		identity.SetDemo(c.tx, *req.Demo)
	}
	return res, nil
}

// within says which of several changes a fault is about.
func within(i, of int, err error) error {
	f, ok := err.(*fault.Fault)
	if !ok || of == 1 {
		return err
	}
	return &fault.Fault{Kind: f.Kind, Message: fmt.Sprintf("change %d: %s", i, f.Message), Details: f.Details}
}

// changer makes the changes of one command.
type changer struct {
	tx *command.Tx
	// force is set for an operator who asks for it.
	force bool
	// lost is told of what may leave something that nobody administers.
	lost *losses
	// position is that of the current change in its request.
	position int
	// newContacts are checked after the last change.
	newContacts []newContact
	// grantedBy is the identity source that gave the role which the current change revokes.
	grantedBy string
	// replacements are those of the whole request.
	replacements map[clauseKind]replacement
	// permissions counts the grants and denials that the current change has changed.
	permissions uint32
	// warnings are about the current change. warns is false if other changes could make one about a rule untrue.
	warnings []string
	warns    bool
}

// warn adds a warning, unless it is empty.
func (c *changer) warn(warning string) {
	if warning != "" {
		c.warnings = append(c.warnings, warning)
	}
}

// caller gives the caller as it is after the changes so far: a change may take a
// role from its own maker.
func (c *changer) caller() *subject {
	s := subjectOf(c.tx, c.tx.Time, &c.tx.Caller)
	return &s
}

// make makes one change. The header is that of an annotation that was written.
func (c *changer) make(one *pb.Change) (written tree.Header, err error) {
	switch one := one.Change.(type) {
	case *pb.Change_Create:
		return written, c.create(one.Create)
	case *pb.Change_Remove:
		return written, c.remove(one.Remove)
	case *pb.Change_Move:
		return written, c.move(one.Move)
	case *pb.Change_Annotate:
		return c.annotate(one.Annotate)
	case *pb.Change_Unannotate:
		return written, c.unannotate(one.Unannotate)
	case *pb.Change_Grant:
		return written, c.grant(one.Grant)
	case *pb.Change_Revoke:
		return written, c.revoke(one.Revoke)
	case *pb.Change_Deny:
		return written, c.deny(one.Deny)
	}
	if c.tx.Format < permission.Format {
		return written, fault.Invalid.New("a change is to create, remove, move, annotate or unannotate")
	}
	return written, fault.Invalid.New("a change is to create, remove, move, annotate, unannotate, grant, revoke or deny")
}

// find gives the node at the path of a change, which the caller must see.
func (c *changer) find(name string) (*tree.Node, error) {
	p, err := path.Parse(name)
	if err != nil {
		return nil, err
	}
	n := tree.Find(c.tx, p)
	if n == nil || !c.caller().mayView(p) {
		return nil, command.NotFound(p)
	}
	return n, nil
}

// onlyRemoves reports whether a request does nothing but remove nodes, annotations and access.
func onlyRemoves(req *pb.ChangeRequest) bool {
	for _, c := range req.Changes {
		takesAccess := c.GetRevoke() != nil || c.GetDeny() != nil && addsDenials(c.GetDeny())
		if c.GetRemove() == nil && c.GetUnannotate() == nil && !takesAccess {
			return false
		}
	}
	return true
}
