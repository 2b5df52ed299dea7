package ledger

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// stepKind is a stepDefinition without the type parameter, so that all kinds of steps fit in one map.
// Guards have no stepKind, because they have no id and are not stored.
type stepKind struct {
	// name is the kind's field name in pb.Step, such as "transfer".
	name string
	// The other fields are documented in stepDefinition. None of the functions is nil.
	check            func(identified) error
	apply            func(*operation, identified) (stepResult, error)
	hasAccess        func(*operation, identified) bool
	indirectAccounts func(kv.Reader, identified) []command.ID
	maxEntries       func(identified) int
	hasExtraAccounts func(identified) bool
	unrefundable     fault.Phrase
}

// stepDefinition describes how to validate and apply one kind of step, whose request message (its body)
// has the type S. The definitions are in steps.go.
type stepDefinition[S identified] struct {
	// check validates the step without reading the state. The id has already been validated.
	check func(S) error
	// apply checks the caller's permissions, and executes a step whose id is unused.
	apply func(*operation, S) (stepResult, error)
	// hasAccess reports whether the caller has access to the objects that the step refers to. A caller
	// without access can learn that an id is taken, but not what it was used for.
	hasAccess func(*operation, S) bool
	// indirectAccounts returns the accounts that the step affects through an existing hold, document or
	// step, for the audit line. It is optional.
	indirectAccounts func(kv.Reader, S) []command.ID
	// maxEntries returns the maximum number of journal entries that the step can write. The default is
	// 2.
	maxEntries func(S) int
	// hasExtraAccounts reports whether the step may name accounts that are in none of its journal
	// entries. The default is false.
	hasExtraAccounts func(S) bool
	// unrefundable explains why the step cannot be refunded, and what to do instead. If it is empty,
	// refunds are allowed. From format 2, it is ignored for invoice payments.
	unrefundable fault.Phrase
}

// stepKinds holds every kind of step, by name.
var stepKinds = make(map[string]*stepKind)

// init registers the kinds of steps, and panics if the API has one without a definition.
func init() {
	defineMoves()
	defineDocuments()
	registerFields((*pb.OpenAccountRequest)(nil).ProtoReflect().Descriptor())
	registerFields((*pb.ChangeAccountRequest)(nil).ProtoReflect().Descriptor())
	for i := range stepOneof.Fields().Len() {
		name := string(stepOneof.Fields().Get(i).Name())
		if name != "guard" && stepKinds[name] == nil {
			panic("ledger: a step of the API that is not defined: " + name)
		}
	}
}

// stepOneof is the oneof of pb.Step. It has one field for each kind, and one for guards.
var stepOneof = (*pb.Step)(nil).ProtoReflect().Descriptor().Oneofs().Get(0)

// stepFields has the fields of stepOneof, by the type of their body.
var stepFields = func() map[protoreflect.FullName]protoreflect.FieldDescriptor {
	fields := make(map[protoreflect.FullName]protoreflect.FieldDescriptor)
	for i := range stepOneof.Fields().Len() {
		field := stepOneof.Fields().Get(i)
		fields[field.Message().FullName()] = field
	}
	return fields
}()

// wrapStep wraps a body, such as a *pb.PlaceHold, in a pb.Step.
func wrapStep(body identified) *pb.Step {
	message := body.ProtoReflect()
	field := stepFields[message.Descriptor().FullName()]
	step := &pb.Step{}
	step.ProtoReflect().Set(field, protoreflect.ValueOfMessage(message))
	return step
}

// defineStep registers a kind of step, with defaults for the optional functions.
func defineStep[S identified](def stepDefinition[S]) {
	var body S
	message := body.ProtoReflect().Descriptor()
	registerFields(message)
	kind := &stepKind{
		check:            func(s identified) error { return def.check(s.(S)) },
		apply:            func(o *operation, s identified) (stepResult, error) { return def.apply(o, s.(S)) },
		hasAccess:        func(o *operation, s identified) bool { return def.hasAccess(o, s.(S)) },
		indirectAccounts: func(kv.Reader, identified) []command.ID { return nil },
		maxEntries:       func(identified) int { return 2 },
		hasExtraAccounts: func(identified) bool { return false },
		unrefundable:     def.unrefundable,
	}
	if def.indirectAccounts != nil {
		kind.indirectAccounts = func(r kv.Reader, s identified) []command.ID { return def.indirectAccounts(r, s.(S)) }
	}
	if def.maxEntries != nil {
		kind.maxEntries = func(s identified) int { return def.maxEntries(s.(S)) }
	}
	if def.hasExtraAccounts != nil {
		kind.hasExtraAccounts = func(s identified) bool { return def.hasExtraAccounts(s.(S)) }
	}
	for i := range stepOneof.Fields().Len() {
		if f := stepOneof.Fields().Get(i); f.Message() == message {
			kind.name = string(f.Name())
			stepKinds[kind.name] = kind
		}
	}
}

// kindOf returns a step's kind and body. Both are nil for a guard or an empty step.
func kindOf(s *pb.Step) (*stepKind, identified) {
	m := s.ProtoReflect()
	f := m.WhichOneof(stepOneof)
	if f == nil {
		return nil, nil
	}
	body, _ := m.Get(f).Message().Interface().(identified)
	return stepKinds[string(f.Name())], body
}

// kindName returns the API's name for a step's kind, for messages and audit lines.
func kindName(s *pb.Step) string {
	m := s.ProtoReflect()
	if f := m.WhichOneof(stepOneof); f != nil {
		return string(f.Name())
	}
	return "nothing"
}
