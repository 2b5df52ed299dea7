package request

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// Personal exports and erases a person's data in requests for approval. The requested command and the decision are
// kept.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(requests, personal.Rule[request]{
		Kind: "requests", Export: exportRequest, Erase: eraseRequest,
		Owns: func(_ kv.Reader, p *personal.Person, r *request) bool { return r.decider.NodeID == p.ID },
	}),
}}

// exportRequest exports a request. Its asker gets all comments, and other people get only their own.
func exportRequest(_ kv.Reader, p *personal.Person, r *request, out *personal.Record) {
	isAsker := r.asker.NodeID == p.ID
	out.Text("id", r.id()).Text("command", r.command()).Text("state", stateNames[r.state]).Time("asked", r.asked)
	out.Path("asked_by", r.asker.Path).Path("decided_by", r.decider.Path)
	if isAsker {
		eachArgument(r.storedCommand(), func(name protoreflect.Name, value string) { out.Text("command."+string(name), value) })
		out.Text("reason", r.reason)
	}
	for _, c := range r.comments {
		if isAsker || c.author.NodeID == p.ID {
			out.Text("comment", c.text)
		}
	}
	if isAsker || r.decider.NodeID == p.ID {
		out.Text("answer", r.answer)
	}
}

// storedCommand decodes the requested command without the command definitions, which an export does not have.
func (r *request) storedCommand() protoreflect.Message {
	kind, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(r.kind))
	if err != nil {
		panic("request " + r.id() + ": " + err.Error())
	}
	m := kind.New()
	if err := proto.Unmarshal(r.message, m.Interface()); err != nil {
		panic("request " + r.id() + ": " + err.Error()) // it was decoded before it was stored
	}
	return m
}

// eraseRequest erases the texts that the person wrote, and scrubs mentions of the person from the other texts and
// from the stored command.
func eraseRequest(_ *command.Tx, p *personal.Person, r *request) (keep bool) {
	isPerson := func(ref tree.Ref) bool { return ref.NodeID == p.ID }
	isAboutPerson := isPerson(r.asker) || slices.ContainsFunc(r.targets.nodes, isPerson)
	scrub := func(text string, isFreeText bool) string {
		if isAboutPerson && isFreeText {
			return p.ScrubAbout(text)
		}
		return p.Scrub(text, r.asked)
	}
	scrubArgument := func(text string, isFreeText bool) string {
		if isPerson(r.asker) && isFreeText {
			return p.ScrubOwn(text)
		}
		return scrub(text, isFreeText)
	}
	eraseText := func(text *string, author tree.Ref) {
		if isPerson(author) && *text != "" {
			*text = personal.Erased
			return
		}
		*text = scrub(*text, true)
	}
	eraseText(&r.reason, r.asker)
	eraseText(&r.answer, r.decider)
	for i := range r.comments {
		eraseText(&r.comments[i].text, r.comments[i].author)
	}
	// The decider needs its own step, because its path and its id are not adjacent in the stored layout.
	if isPerson(r.decider) {
		r.decider.Path = p.AliasOf(r.decider.Path)
	}
	for i := range r.targets.annotations {
		p.ErasePaths(r.targets.index, &r.targets.annotations[i].path)
	}
	if m := r.storedCommand(); scrubStrings(m, scrubArgument) {
		encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(m.Interface())
		if err != nil {
			panic("request " + r.id() + ": " + err.Error())
		}
		r.message = encoded
	}
	return true
}

// scrubStrings passes every string of a command through scrub, and reports whether one has changed.
func scrubStrings(m protoreflect.Message, scrub func(text string, isFreeText bool) string) (changed bool) {
	for field := range setFields(m) {
		for i, value := range valuesOf(m, field) {
			if field.Kind() == protoreflect.MessageKind {
				changed = scrubStrings(value.Message(), scrub) || changed
			}
			if field.Kind() != protoreflect.StringKind {
				continue
			}
			text := scrub(value.String(), !strings.HasPrefix(value.String(), "/"))
			changed = changed || text != value.String()
			if field.IsList() {
				m.Mutable(field).List().Set(i, protoreflect.ValueOfString(text))
			} else {
				m.Set(field, protoreflect.ValueOfString(text))
			}
		}
	}
	return changed
}
