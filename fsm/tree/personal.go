package tree

import (
	"slices"
	"strings"

	"acquired/fsm/command"
	"acquired/fsm/internal/facts"
	"acquired/fsm/internal/personal"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// Personal exports and erases what the tree has about a person.
var Personal = &personal.Hook{Begin: reserveAlias, Rules: []personal.TableRule{
	personal.Named("names in the access tree", nodes),
	formerContactRule,
	personal.Skip(retiredVersions),
	personal.Named("access rules", clauseTable),
	personal.For(renames, personal.Rule[renamed]{Kind: "names in the access tree", Erase: eraseRenames}),
	personal.For(texts, personal.Rule[hung]{Kind: "annotations", Erase: eraseAnnotations}),
	personal.For(events, personal.Rule[Event]{Kind: "changes of the access tree", Owns: ownsEvent, Export: exportEvent, Erase: eraseEvent}),
}}

// aliases are the names that stand for erased people. No user can be given one.
var aliases = kv.NewTable(&Schema, "tree/alias", func(alias *string, f kv.Fields) kv.Fields { return f.Text(alias) },
	func(alias string) kv.StringKey { return kv.StringKey(alias) }, 0)

var _ = facts.Ignore(facts.InLine, aliases)

func reserveAlias(tx *command.Tx, p *personal.Person) { aliases.Put(tx.Tx, p.Alias) }

func checkNotAlias(tx *command.Tx, p path.Path) error {
	if tx.Format < personal.Format || !Users.Covers(p) || !strings.HasPrefix(p.Base(), personal.AliasPrefix) {
		return nil
	}
	if _, reserved := aliases.Get(tx, kv.StringKey(p.Base())); reserved {
		return fault.Conflict.New("the name %s stands for an erased user: choose another", p.Base())
	}
	return nil
}

func eraseRenames(_ *command.Tx, p *personal.Person, x *renamed) (keep bool) {
	if x.born != p.ID {
		return true
	}
	x.path = p.AliasOf(x.path)
	var former []path.Path
	for _, at := range x.former {
		if alias := p.AliasOf(at); alias != x.path && !slices.Contains(former, alias) {
			former = append(former, alias)
		}
	}
	x.former = former
	return true
}

// eraseAnnotations deals with those of other nodes. The person's own are removed with the node.
func eraseAnnotations(_ *command.Tx, p *personal.Person, h *hung) (keep bool) {
	for i := range h.all {
		switch h.all[i].Tag {
		case personal.TagName, personal.TagAddress, TagSSHKey: // they identify somebody else
		default:
			p.ScrubAll(personal.UnknownTime, &h.all[i].Text)
		}
	}
	return true
}

func ownsEvent(_ kv.Reader, p *personal.Person, e *Event) bool {
	return p.HeldAtIndex(e.Path, e.ID.Index)
}

func exportEvent(_ kv.Reader, _ *personal.Person, e *Event, out *personal.Record) {
	out.Time("time", e.Nanos).Text("change", e.What.String()).Path("path", e.Path).Path("from", e.From).Text("tag", e.Tag)
}

func eraseEvent(_ *command.Tx, p *personal.Person, e *Event) (keep bool) {
	p.ErasePaths(e.ID.Index, &e.Path, &e.From)
	return true
}
