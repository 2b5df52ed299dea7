// Package command says what a command is: a name, a rule and a body.
//
// A domain declares its commands and queries as package-level variables:
//
//	var Transfer = command.Define(&Commands, "ledger.transfer", mayTransfer, transfer)
//	var Balance  = command.DefineQuery(&Commands, "ledger.balance", maySeeBalance, balance)
//
// The rule names the rights that the caller needs. The machine asks the access evaluator for
// them in Apply, on the state that the command changes. A command or a query without a rule
// cannot be declared.
//
// Never change what a name does. A new behaviour gets a new name. The replicated format number
// keeps commands from nodes of an older release that do not know them.
package command

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// A Need is an operation on a path that a caller must be allowed, and that it
// must be allowed to View.
type Need struct {
	Operation Operation
	Path      path.Path
	// OrSelf: a caller that is the principal of the path has the need.
	OrSelf bool
	// For is set when the caller named something that has gone: Path is then the nearest
	// name that is left, which decides, and For is what was named. Who has not the need is
	// told that there is nothing at For, as where nothing ever was. Empty is the path
	// itself.
	For path.Path
	// Above is set for the nearest directory that there is above a thing which is to be
	// made. Who may not View it is refused as if it were not there.
	Above bool
	// Changes is the node that the command changes, if the permission is required on another one,
	// such as its parent. A two-person rule on it applies too.
	Changes path.Path
}

// NotFound is the answer for a path that does not exist, and for one that the
// caller may not see: the two are not told apart.
func NotFound(p path.Path) *fault.Fault {
	return fault.NotFound.New("nothing at %s", p).With("path", string(p))
}

// A Rule gives the needs of a request. All must be met. A rule that gives none
// is met by nobody. Its error, a fault, refuses the request before any need is
// looked at, so it must say only what every caller may know.
type Rule[Req proto.Message] func(r kv.Reader, req Req) ([]Need, error)

// Public is the rule of what every authenticated caller may do.
func Public[Req proto.Message](kv.Reader, Req) ([]Need, error) {
	return []Need{{Operation: Anyone, Path: "/"}}, nil
}

// Internal is the rule of what only the cluster itself does.
func Internal[Req proto.Message](kv.Reader, Req) ([]Need, error) {
	return []Need{{Operation: ClusterItself, Path: "/"}}, nil
}

// A Set is the list of the commands and queries of a domain.
type Set struct {
	Commands []*Definition
	Queries  []*Definition
}

// A Definition is a command or a query without its types, as the machine
// handles it.
type Definition struct {
	// Name is "domain.verb".
	Name string
	// Since is the format number from which on the command may be used; 0 is
	// always.
	Since uint32
	// Exhaustive is set for a query that has no limit of work for operators and administrators of the root.
	Exhaustive bool

	// Decode reads a request, strictly: unknown fields are an error.
	Decode func(body []byte) (proto.Message, error)
	// DecodeAnswer reads a stored answer.
	DecodeAnswer func(body []byte) (proto.Message, error)
	// Needs is the rule.
	Needs func(r kv.Reader, req proto.Message) ([]Need, error)
	// Run is the body of a command; nil for a query.
	Run func(tx *Tx, req proto.Message) (proto.Message, error)
	// Refused is called when a command is refused, after what the command changed was
	// taken back, and gives the refusal that is answered. What it changes itself stays.
	// Nil does nothing. It is not called for what is unavailable, such as a command of a
	// newer format, nor for a caller whose proof no longer counts.
	Refused func(tx *Tx, req proto.Message, refusal *fault.Fault) *fault.Fault
	// Describe gives what the audit log says of a request since format 2, whether it was done
	// or refused. Nil: what the command said of itself with Tx.Note, if it did.
	Describe func(req proto.Message) *Note
	// DescribedSince is the format from which Describe is used, if that is later than 2.
	DescribedSince uint32
	// Routine is set by the function of that name.
	Routine bool
	// AuditedRead is set by the function of that name.
	AuditedRead bool
	// Essential reports whether a request is served while the cluster is low on disk space. Nil
	// refuses all. It is checked before a command enters the log, so it can change between releases.
	Essential func(req proto.Message) bool
	// Ask is the body of a query; nil for a command.
	Ask func(v *Reading, req proto.Message) (proto.Message, error)
}

// Command is a command with its types.
type Command[Req, Res proto.Message] struct{ *Definition }

// Query is a query with its types.
type Query[Req, Res proto.Message] struct{ *Definition }

// All commands share one compiled instance of each function below. Those that create closures are
// not inlined, because the closures would be compiled again for each command.

// Define declares a command. The body returns a fault to refuse; whatever it
// changed is then taken back. It must not keep or change the request.
func Define[Req, Res proto.Message](set *Set, name string, rule Rule[Req], body func(*Tx, Req) (Res, error)) Command[Req, Res] {
	definition := define[Req, Res](name, rule)
	definition.Run = func(tx *Tx, req proto.Message) (proto.Message, error) { return body(tx, req.(Req)) }
	set.Commands = append(set.Commands, definition)
	return Command[Req, Res]{definition}
}

// Since marks a command that may be used from that format on. It returns the command.
func Since[Req, Res proto.Message](format uint32, c Command[Req, Res]) Command[Req, Res] {
	c.Definition.Since = format
	return c
}

// Essential marks a command that is served even while the cluster is low on disk space, because it
// deletes, revokes, logs in, renews a lease, ends running work, or keeps the cluster itself going. It
// returns the command.
//
//go:noinline
func Essential[Req, Res proto.Message](c Command[Req, Res]) Command[Req, Res] {
	return EssentialIf(c, func(Req) bool { return true })
}

// EssentialIf is Essential for some requests of a command. The requests have not been validated.
//
//go:noinline
func EssentialIf[Req, Res proto.Message](c Command[Req, Res], essential func(Req) bool) Command[Req, Res] {
	c.Definition.Essential = func(req proto.Message) bool { return essential(req.(Req)) }
	return c
}

// Audited gives a command a line in the audit log, also when it is refused: what the function says of
// the request. It must name no secret. The machine adds the values that the command changed. It returns
// the command.
//
//go:noinline
func Audited[Req, Res proto.Message](c Command[Req, Res], describe func(Req) *Note) Command[Req, Res] {
	c.Describe = func(req proto.Message) *Note { return describe(req.(Req)) }
	return c
}

// AuditedSince is Audited for a command that had no line before a format.
func AuditedSince[Req, Res proto.Message](format uint32, c Command[Req, Res], describe func(Req) *Note) Command[Req, Res] {
	c.DescribedSince = format
	return Audited(c, describe)
}

// Described reports whether Describe applies at a format.
func (d *Definition) Described(format uint32) bool {
	return d.Describe != nil && format >= max(2, d.DescribedSince)
}

// Routine marks a command that is everyday traffic and configures nothing, such as a transfer, a login or
// a heartbeat. It need not write an audit line, and the machine spends no time on what it changed. It
// returns the command.
func Routine[Req, Res proto.Message](c Command[Req, Res]) Command[Req, Res] {
	c.Definition.Routine = true
	return c
}

// WhenRefused has a function called when the command was refused by its rule, the access
// evaluator or its body. What the function gives is answered: the same refusal, it may
// be with more details. It returns the command. See Definition.Refused.
//
//go:noinline
func WhenRefused[Req, Res proto.Message](c Command[Req, Res], refused func(*Tx, Req, *fault.Fault) *fault.Fault) Command[Req, Res] {
	c.Refused = func(tx *Tx, req proto.Message, refusal *fault.Fault) *fault.Fault {
		return refused(tx, req.(Req), refusal)
	}
	return c
}

// DefineQuery declares a query.
func DefineQuery[Req, Res proto.Message](set *Set, name string, rule Rule[Req], body func(*Reading, Req) (Res, error)) Query[Req, Res] {
	definition := define[Req, Res](name, rule)
	definition.Ask = func(v *Reading, req proto.Message) (proto.Message, error) { return body(v, req.(Req)) }
	set.Queries = append(set.Queries, definition)
	return Query[Req, Res]{definition}
}

// Exhaustive marks a query that must read everything, such as a verification. It has no limit of work
// for operators and administrators of the root, and a large one for others. It returns the query.
func Exhaustive[Req, Res proto.Message](q Query[Req, Res]) Query[Req, Res] {
	q.Definition.Exhaustive = true
	return q
}

//go:noinline
func define[Req, Res proto.Message](name string, rule Rule[Req]) *Definition {
	if rule == nil {
		panic(name + ": a command without a rule")
	}
	return &Definition{
		Name:         name,
		Decode:       decode[Req],
		DecodeAnswer: decode[Res],
		Needs:        func(r kv.Reader, req proto.Message) ([]Need, error) { return rule(r, req.(Req)) },
	}
}

// decode refuses what this release would not have written itself: a field it
// does not know would be lost without a word on this node, and kept on a newer
// one.
func decode[M proto.Message](body []byte) (proto.Message, error) {
	var zero M
	m := zero.ProtoReflect().New().Interface()
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(body, m); err != nil {
		return nil, err
	}
	if known := proto.Size(m); known != len(body) {
		return nil, fmt.Errorf("%d of %d bytes are in fields that this release does not know, or not in canonical form", len(body)-known, len(body))
	}
	return m, nil
}
