package grants

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/userlimit"
	"acquired/proto/fault"
)

// This file writes rules. A rule has the granted or denied operations (entries) of one subject at one path. Each
// write also maintains the number of rules, the creator's per-user limit, and the path's mark, which records
// whether the path has rules for each class of subject: groups and single principals.

// MaxRules is how many rules each table may have. All are in memory.
const MaxRules = 1 << 22

var ruleLimit = userlimit.Define(userlimit.Limit{
	Name: "permissions", What: "grants and denials, counted once for each subject and path", Default: MaxRules / 4,
	Remedy: "revoke some, or grant to a role or on a folder instead",
})

// count is the number of rules in a table.
type count struct {
	kind  string
	rules uint64
}

func (c *count) fields(f kv.Fields) kv.Fields { return f.Text(&c.kind).Uint(&c.rules) }

var counts = kv.NewTable(&Schema, "permission/count", (*count).fields,
	func(c count) kv.StringKey { return kv.StringKey(c.kind) }, kv.Resident).Since(Format)

// Add writes an entry, and reports whether that changed anything. A new rule counts against the limit of
// the user by.
func (t *Table) Add(tx *command.Tx, at, subject Node, entry Entry, by userlimit.User) (changed bool, err error) {
	rule := Rule{At: at, Subject: subject}
	if stored := t.Find(tx, at.Path, subject); stored != nil {
		rule = *stored
	} else if err := t.admit(tx, &rule, by); err != nil {
		return false, err
	}
	if slices.Contains(rule.Entries, entry) {
		return false, nil
	}
	rule.Entries = append(without(rule.Entries, entry.Operation), entry)
	slices.SortFunc(rule.Entries, func(a, b Entry) int { return cmp.Compare(a.Operation, b.Operation) })
	t.rules.Put(tx.Tx, rule)
	if mark := *t.MarkAt(tx, at.Path); entry.Operation == command.View && !mark.HadView {
		mark.HadView = true
		t.marks.Put(tx.Tx, mark)
	}
	return true, nil
}

// admit counts and marks a new rule, or refuses it.
func (t *Table) admit(tx *command.Tx, rule *Rule, by userlimit.User) error {
	c, _ := counts.Get(tx, kv.StringKey(t.Kind))
	if c.rules >= MaxRules {
		return fault.Exhausted.New("cannot add another: the cluster has reached its limit of %d %ss (each subject and path counts as one)", c.rules, t.Kind)
	}
	if err := ruleLimit.Charge(tx, by, t.chargeKey(rule)); err != nil {
		return err
	}
	counts.Put(tx.Tx, count{t.Kind, c.rules + 1})
	t.setMark(tx, rule, true)
	return nil
}

// Remove removes the entry for an operation, and reports whether there was one that had not expired.
func (t *Table) Remove(tx *command.Tx, p path.Path, subject Node, o command.Operation) (changed bool) {
	rule := t.Find(tx, p, subject)
	if !rule.Has(tx.Time, o) {
		return false
	}
	t.keepOnly(tx, *rule, without(rule.Entries, o))
	return true
}

func without(entries []Entry, o command.Operation) []Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return e.Operation == o })
}

// keepOnly replaces the entries of a stored rule, and deletes it if none is left.
func (t *Table) keepOnly(tx *command.Tx, rule Rule, entries []Entry) {
	if len(entries) > 0 {
		rule.Entries = entries
		t.rules.Put(tx.Tx, rule)
		return
	}
	t.delete(tx, &rule)
	if !t.hasOthersLike(tx, &rule) {
		t.setMark(tx, &rule, false)
	}
}

// delete removes a rule and updates the counts. The caller must update the path's mark.
func (t *Table) delete(tx *command.Tx, rule *Rule) {
	t.rules.Delete(tx.Tx, rule.Key())
	ruleLimit.Release(tx, t.chargeKey(rule))
	c, _ := counts.Get(tx, kv.StringKey(t.Kind))
	if c.rules == 1 {
		counts.Delete(tx.Tx, kv.StringKey(t.Kind))
		return
	}
	counts.Put(tx.Tx, count{t.Kind, c.rules - 1})
}

// hasOthersLike reports whether the path of a deleted rule has another with the same class of subject.
func (t *Table) hasOthersLike(r kv.Reader, rule *Rule) bool {
	start := Key(rule.At.Path + ofPrincipal)
	if rule.Subject.IsGroup() {
		start = Key(rule.At.Path + ofGroup)
	}
	for range t.rules.Between(r, start, start+"~") {
		return true
	}
	return false
}

// setMark records whether the path of a rule has any with its class of subject.
func (t *Table) setMark(tx *command.Tx, rule *Rule, hasAny bool) {
	stored, _ := t.marks.Get(tx, rule.At.Path)
	mark := stored
	mark.At = rule.At
	if rule.Subject.IsGroup() {
		mark.HasGroups = hasAny
	} else {
		mark.HasPrincipals = hasAny
	}
	switch {
	case !mark.HasGroups && !mark.HasPrincipals:
		t.marks.Delete(tx.Tx, rule.At.Path)
	case mark != stored:
		t.marks.Put(tx.Tx, mark)
	}
}

// chargeKey returns the key under which a rule counts against its creator's limit. It uses node ids (NodeID), so it
// stays the same after a rename.
func (t *Table) chargeKey(rule *Rule) kv.Key {
	key := kv.StringKey(t.Kind).AppendKey(nil)
	key = kv.AppendUint64Key(key, rule.At.NodeID)
	return partialKey(kv.AppendUint64Key(key, rule.Subject.NodeID))
}

// Forget deletes the rules on a node that is removed, and those that name it. If these are many, it
// leaves most of them to DropOrphans.
func Forget(tx *command.Tx, n Node) {
	for _, t := range Tables {
		if t.MarkAt(tx, n.Path) != nil {
			for _, rule := range slices.Collect(t.At(tx, n.Path)) {
				t.delete(tx, &rule)
			}
			t.marks.Delete(tx.Tx, n.Path)
		}
	}
	if !dropSomeOf(tx, n.NodeID) {
		orphans.Put(tx.Tx, n.NodeID)
	}
}

// Move takes the rules on a node along to its new path.
func Move(tx *command.Tx, from, to path.Path) {
	for _, t := range Tables {
		stored := t.MarkAt(tx, from)
		if stored == nil {
			continue
		}
		for _, rule := range slices.Collect(t.At(tx, from)) {
			t.rules.Delete(tx.Tx, rule.Key())
			rule.At.Path = to
			t.rules.Put(tx.Tx, rule)
		}
		mark := *stored
		mark.At.Path = to
		t.marks.Delete(tx.Tx, from)
		t.marks.Put(tx.Tx, mark)
	}
}
