package people

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The commands and the query of the terms of use. Accepting is essential, because it is part of logging in.
var (
	SetTerms    = command.Since(4, command.Audited(command.Define(&Commands, "people.set_terms", maySetTerms, setTerms), noteSetTerms))
	AcceptTerms = command.Since(4, command.Audited(command.Essential(command.Define(&Commands, "people.accept_terms", command.Public, acceptTerms)), noteAcceptTerms))
	Terms       = command.DefineQuery(&Commands, "people.terms", mayReadTerms, readTerms)
)

// maxTerms is in bytes.
const maxTerms = 64 << 10

// terms are the site's terms of use.
type terms struct {
	// version is the log index of the last change that was not a correction. It never repeats.
	version uint64
	changed int64
	text    string
}

func (t *terms) fields(f kv.Fields) kv.Fields {
	return f.Uint(&t.version).Int(&t.changed).Text(&t.text)
}

// acceptance records the newest version that a user has accepted. The audit log has the earlier ones. The record
// remains after the user is removed, but cannot apply to a namesake, because nodeID, the user's id, is never reused.
type acceptance struct {
	nodeID, version uint64
	at              int64
}

func (a *acceptance) fields(f kv.Fields) kv.Fields { return f.Uint(&a.nodeID, &a.version).Int(&a.at) }

const theTerms = kv.StringKey("terms")

var (
	termsTable  = kv.NewTable(&Schema, "people/terms", (*terms).fields, func(terms) kv.StringKey { return theTerms }, kv.Resident)
	acceptances = kv.NewTable(&Schema, "people/acceptance", (*acceptance).fields, func(a acceptance) kv.Uint64Key { return kv.Uint64Key(a.nodeID) }, 0)
)

func isUser(n *tree.Node) bool { return identity.IsPrincipal(n) && n.Path.Under(tree.Users) }

func maySetTerms(_ kv.Reader, req *pb.SetTermsRequest) ([]command.Need, error) {
	switch {
	case req.Remove && req.Text != "":
		return nil, fault.Invalid.New("either give a text or remove the terms of use, not both")
	case !req.Remove && strings.TrimSpace(req.Text) == "":
		return nil, fault.Invalid.New("the terms of use are empty").With("field", "text")
	case len(req.Text) > maxTerms:
		return nil, fault.Invalid.New("the terms of use have %d bytes, and the limit is %d", len(req.Text), maxTerms).With("field", "text")
	case strings.ContainsFunc(req.Text, func(r rune) bool { return r < ' ' && r != '\n' && r != '\r' && r != '\t' }):
		return nil, fault.Invalid.New("the terms of use must be plain text, without control characters").With("field", "text")
	}
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func setTerms(tx *command.Tx, req *pb.SetTermsRequest) (*pb.SetTermsResponse, error) {
	current, exists := termsTable.Get(tx, theTerms)
	switch {
	case req.Remove:
		termsTable.Delete(tx.Tx, theTerms)
		return &pb.SetTermsResponse{Index: tx.Index}, nil
	case current.text == req.Text: // such as a set-up script that runs again
		return &pb.SetTermsResponse{Index: tx.Index, Version: current.version}, nil
	case !exists || !req.Correction:
		current.version = tx.Index
	}
	current.text, current.changed = req.Text, tx.Time
	termsTable.Put(tx.Tx, current)
	return &pb.SetTermsResponse{Index: tx.Index, Version: current.version}, nil
}

func noteSetTerms(req *pb.SetTermsRequest) *command.Note {
	note := &command.Note{What: "set the terms of use", Accounts: []path.Path{path.Root}}
	switch {
	case req.Remove:
		note.What = "remove the terms of use"
		return note
	case req.Correction:
		note.What = "correct the terms of use"
	}
	sum := sha256.Sum256([]byte(req.Text))
	note.Details = "SHA-256 " + hex.EncodeToString(sum[:])
	return note
}

func acceptTerms(tx *command.Tx, req *pb.AcceptTermsRequest) (*pb.AcceptTermsResponse, error) {
	current, exists := termsTable.Get(tx, theTerms)
	caller := &tx.Caller
	n := tree.Find(tx, caller.Principal)
	switch {
	case !exists:
		return nil, fault.NotFound.New("this site has no terms of use")
	case !isUser(n):
		return nil, fault.Conflict.New("only users can accept the terms of use, and %s is not a user", caller.Principal)
	case caller.Second != "" || !actsInPerson(caller):
		return nil, fault.Conflict.New("%s must accept the terms of use in person", caller.Principal)
	case req.Version != current.version:
		return nil, fault.Conflict.New("the terms of use have changed since you read them: read them again")
	}
	if earlier, _ := acceptances.Get(tx, kv.Uint64Key(n.NodeID)); earlier.version != current.version {
		acceptances.Put(tx.Tx, acceptance{n.NodeID, current.version, tx.Time})
	}
	tx.Note(command.NoteOn("record the consent of", string(n.Path)))
	return &pb.AcceptTermsResponse{Index: tx.Index}, nil
}

// actsInPerson is false for an application or an admin that acts in a user's name.
func actsInPerson(caller *command.Caller) bool {
	return len(caller.Actors) == 0 && caller.Method != command.ByOAuth
}

func noteAcceptTerms(req *pb.AcceptTermsRequest) *command.Note {
	return &command.Note{What: "accept version " + strconv.FormatUint(req.Version, 10) + " of the terms of use"}
}

func mayReadTerms(r kv.Reader, req *pb.TermsRequest) ([]command.Need, error) {
	if req.Principal == "" {
		return command.Public(r, req)
	}
	p, err := identity.ParsePrincipal(req.Principal)
	return []command.Need{{Operation: command.Read, Path: p, OrSelf: true}}, err
}

func readTerms(v *command.ReadView, req *pb.TermsRequest) (*pb.TermsResponse, error) {
	current, exists := termsTable.Get(v, theTerms)
	res := &pb.TermsResponse{Version: current.version, ChangedUnixNanos: current.changed}
	if !req.WithoutText {
		res.Text = current.text
	}
	// asked says whether the terms can be pending. Operators, and callers who act in a user's name, are not asked
	// to accept them.
	p, asked := v.Caller.Principal, !v.Caller.Operator && actsInPerson(&v.Caller)
	if req.Principal != "" {
		p, _ = identity.ParsePrincipal(req.Principal)
		asked = true
	}
	n := tree.Find(v, p)
	if !exists || !isUser(n) {
		return res, nil
	}
	if a, _ := acceptances.Get(v, kv.Uint64Key(n.NodeID)); a.version == current.version {
		res.AcceptedUnixNanos = a.at
	} else {
		res.Pending = asked
	}
	return res, nil
}
