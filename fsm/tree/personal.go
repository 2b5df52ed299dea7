package tree

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/proto/fault"
)

// This file exports and erases the personal data in the tree. An erasure replaces the person's name with a
// pseudonym, which the code calls an alias. An Erase function returns true to keep the record with its edits, and
// false to delete the record. Person.ID is the id of the person's node, which records store as NodeID.

// Personal exports and erases a person's data in the tree's tables.
var Personal = &personal.Hook{Begin: reserveAlias, Rules: []personal.TableRule{
	personal.Named("names in the access tree", nodes),
	formerContactRule,
	personal.Skip(retiredVersions),
	personal.Named("access rules", clauseTable),
	personal.For(renames, personal.Rule[renamed]{Kind: "names in the access tree", Erase: eraseRenames}),
	personal.For(texts, personal.Rule[nodeTexts]{Kind: "annotations", Erase: eraseAnnotations}),
	personal.For(events, personal.Rule[Event]{Kind: "changes of the access tree", Owns: ownsEvent, Export: exportEvent, Erase: eraseEvent}),
}}

// aliases holds the pseudonyms that replace the names of erased people. They cannot be used as user names.
var aliases = kv.NewTable(&Schema, "tree/alias", func(alias *string, f kv.Fields) kv.Fields { return f.Text(alias) },
	func(alias string) kv.StringKey { return kv.StringKey(alias) }, 0)

var _ = facts.Ignore(facts.InLine, aliases)

func reserveAlias(tx *command.Tx, p *personal.Person) { aliases.Put(tx.Tx, p.Alias) }

// checkNotAlias refuses a user path whose name is a reserved pseudonym.
func checkNotAlias(tx *command.Tx, p path.Path) error {
	if tx.Format < personal.Format || !Users.Covers(p) || !strings.HasPrefix(p.Base(), personal.AliasPrefix) {
		return nil
	}
	if _, reserved := aliases.Get(tx, kv.StringKey(p.Base())); reserved {
		return fault.Conflict.New("the name %s is reserved for an erased user: choose another", p.Base())
	}
	return nil
}

// eraseRenames replaces the person's current and former names with the pseudonym in their rename record.
func eraseRenames(_ *command.Tx, p *personal.Person, row *renamed) (keep bool) {
	if row.nodeID != p.ID {
		return true
	}
	row.path = p.AliasOf(row.path)
	var former []path.Path
	for _, formerPath := range row.former {
		if alias := p.AliasOf(formerPath); alias != row.path && !slices.Contains(former, alias) {
			former = append(former, alias)
		}
	}
	row.former = former
	return true
}

// eraseAnnotations scrubs mentions of the person from the texts of other nodes. The person's own annotations
// are removed together with their node.
func eraseAnnotations(_ *command.Tx, p *personal.Person, row *nodeTexts) (keep bool) {
	for i := range row.all {
		switch row.all[i].Tag {
		case personal.TagName, personal.TagAddress, TagSSHKey: // these identify the node's owner, who is somebody else
		default:
			p.ScrubAll(personal.UnknownTime, &row.all[i].Text)
		}
	}
	return true
}

// ownsEvent reports whether the event's path belonged to the person at the time of the event.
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
