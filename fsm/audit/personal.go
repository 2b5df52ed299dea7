package audit

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/core/salt"
	"acquired/fsm/tree"
)

// Personal exports a person's lines, and erases the person from those that are salted.
var Personal = &personal.Hook{
	Identify: addFormerNames,
	EndStep:  recordErasure,
	Rules: []personal.TableRule{
		personal.For(Lines, personal.Rule[Line]{
			Kind:      "audit lines",
			Owns:      func(_ kv.Reader, p *personal.Person, l *Line) bool { return l.isBy(p) || l.isAbout(p) },
			Export:    exportLine,
			Erase:     eraseLine,
			Immutable: true,
		}),
		personal.For(refusalCounts, personal.Rule[refusalCount]{
			Kind:  "counts of refusals",
			Erase: eraseRefusalCount,
		}),
		personal.Skip(Heads, pendingErasures),
	},
}

// eraseRefusalCount deletes the count for one of the person's paths, unless someone else has that path now.
func eraseRefusalCount(tx *command.Tx, p *personal.Person, r *refusalCount) (keep bool) {
	if !p.Held(r.principal) {
		return true
	}
	return !p.HeldAlone(r.principal) && tree.Find(tx, r.principal) != nil
}

// refersTo reports whether a reference in the line is to the person. Without an id, it checks who had the path
// when the line was written.
func (l *Line) refersTo(p *personal.Person, ref tree.Ref) bool {
	return ref.NodeID == p.ID || (ref.NodeID == 0 && p.HeldAtIndex(ref.Path, l.ID.Index))
}

func (l *Line) isBy(p *personal.Person) bool {
	isPerson := func(ref tree.Ref) bool { return l.refersTo(p, ref) }
	return isPerson(tree.Ref{Path: l.Principal, NodeID: l.NodeID}) || slices.ContainsFunc(l.ActorRefs(), isPerson)
}

func (l *Line) isAbout(p *personal.Person) bool {
	for ref := range l.Concerns() {
		if l.refersTo(p, ref) {
			return true
		}
	}
	return false
}

// maxIdentifyingLines is how many of a path's oldest lines, and of its newest, are searched for names.
const maxIdentifyingLines = 200

// addFormerNames adds the person's earlier names, addresses and logins, which only the log still has.
func addFormerNames(r kv.Reader, p *personal.Person) {
	for _, at := range p.Paths() {
		for _, backward := range []bool{false, true} {
			read := 0
			for l := range ByAccount.Scan(r, at, nil, backward) {
				for i := range l.Changes {
					addNamesOf(&l.Changes[i], p)
				}
				addInvitedAddress(&l, p)
				read++
				if read == maxIdentifyingLines {
					break
				}
			}
		}
	}
}

// addInvitedAddress adds the address of an invitation that the person accepted.
func addInvitedAddress(l *Line, p *personal.Person) {
	if l.Command != "project.record_acceptance" || l.NodeID != p.ID {
		return
	}
	for _, c := range l.Changes {
		for _, field := range c.Fields {
			if c.Kind == "invitation" && field.Name == "address" {
				p.AddAddress(field.Before)
			}
		}
	}
}

// addNamesOf adds the old and new values of a change to the person's display name, email address or Unix name.
func addNamesOf(c *Change, p *personal.Person) {
	if c.Node.NodeID != p.ID {
		return
	}
	for _, field := range c.Fields {
		var add func(string)
		isText := c.Kind == "annotation" && field.Name == "text"
		switch {
		case isText && strings.HasPrefix(c.Name, "display-name-"):
			add = p.AddName
		case isText && strings.HasPrefix(c.Name, "email-"):
			add = p.AddAddress
		case c.Kind == "Unix name" && field.Name == "name":
			add = p.AddLogin
		default:
			continue
		}
		add(field.Before)
		add(field.After)
	}
}

// exportLine adds a line to a person's data export. It omits the parts about other people, such as the rest of
// a class list.
func exportLine(_ kv.Reader, p *personal.Person, l *Line, out *personal.Record) {
	out.Time("time", l.Time).Path("by", l.Principal).Text("command", l.Command).Text("refusal", l.Kind)
	isOnlySubject := len(l.Accounts) == 1 && l.refersTo(p, tree.Ref{Path: l.Accounts[0], NodeID: idAt(l.AccountIDs, 0)})
	if l.isBy(p) || isOnlySubject {
		out.Text("what", l.What).Text("details", l.Details)
	}
	if l.isBy(p) {
		out.Text("credential", l.Credential)
	}
	isPerson := func(ref tree.Ref) bool { return l.refersTo(p, ref) }
	for _, c := range l.Changes {
		if isPerson(c.Node) || slices.ContainsFunc(c.Related, isPerson) {
			out.Text("change", Sentence(c.Message(func(name string) string { return name })))
		}
	}
}

// eraseLine replaces a person's words with the pseudonym. The line keeps its hash.
func eraseLine(tx *command.Tx, p *personal.Person, l *Line) (keep bool) {
	if !l.IsSalted() || l.Erasure.Person != 0 {
		return true
	}
	finder := newWordFinder(tx, p, l)
	var salts []string
	var positions []uint32
	l.eachText(func(text *string, owner uint64, change *Change) {
		isPersonal := finder.find(text, owner, change)
		var result strings.Builder
		copied := 0
		for start, end := nextErasable(*text, 0); start < end; start, end = nextErasable(*text, end) {
			word := (*text)[start:end]
			wordSalt := l.saltAt(len(salts))
			if slices.Contains(isPersonal[start:end], true) && salt.PersonOf(word) == 0 {
				wordSalt, word = salt.Erase(wordSalt, word, p.ID)
				result.WriteString((*text)[copied:start] + word)
				copied = end
				positions = append(positions, uint32(len(salts)))
			}
			salts = append(salts, wordSalt)
		}
		*text = result.String() + (*text)[copied:]
	})
	if len(positions) > 0 {
		l.Seed, l.Salts = "", salts
		NoteErased(tx, p.ID, ErasedWords{l.ID, positions})
	}
	return true
}

func (l *Line) saltAt(position int) string {
	if l.HasErasedWords() {
		return l.Salts[position]
	}
	derived := l.deriveSalt(position)
	return string(derived[:])
}
