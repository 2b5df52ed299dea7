package erasure

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
)

// This file finds and erases one person in a record of any table. It rewrites references, which are path fields
// that mean the person, to the person's alias (such as person-4711). The table's rule, which its domain defines,
// handles the other fields. A name that is still in the record afterwards is reported as remaining.

// The work that is charged for searching a record for one person, and for examining a record that may match.
const (
	costOfSearch       = 4
	bytesPerSearchUnit = 32
	costOfMatch        = 100
	bytesPerMatchUnit  = 2
)

// matcher finds and erases one person in records.
type matcher struct {
	*personal.Person
	// needles are the byte strings to search for: the person's encoded id and names, with ASCII in lower case.
	needles [][]byte
	buffer  []byte
}

// onlyThatPersonFormat is the first format in which an erasure does not change closed monthly files, or bare logins
// in other people's texts.
const onlyThatPersonFormat = 6

func newMatcher(p personal.Person, format uint32) *matcher {
	p.Format5 = format < onlyThatPersonFormat
	m := &matcher{Person: &p, needles: [][]byte{personal.FoldBytes(kv.AppendUint(nil, p.ID))}}
	for _, word := range p.Words() {
		m.needles = append(m.needles, personal.FoldBytes([]byte(word)))
	}
	return m
}

// mayConcern is a cheap filter that reports whether a record might be about the person. Most records are not.
func (m *matcher) mayConcern(r kv.Reader, row kv.Row, rule *personal.TableRule) bool {
	m.buffer = personal.FoldBytes(row.Append(m.buffer[:0]))
	kv.MeterOf(r).Charge(costOfSearch + (1+len(m.needles)/8)*len(m.buffer)/bytesPerSearchUnit)
	hasNeedle := slices.ContainsFunc(m.needles, func(needle []byte) bool { return bytes.Contains(m.buffer, needle) })
	if !hasNeedle && (rule.Owns == nil || !rule.Owns(r, m.Person, row.Record)) {
		return false
	}
	kv.MeterOf(r).Charge(costOfMatch + len(m.buffer)/bytesPerMatchUnit)
	return true
}

// isReference reports whether values[0] is a path that means the person. That is so if the next value is the
// person's id, as in a tree.Ref, or if nobody else has ever had the path.
func (m *matcher) isReference(values []kv.Value) bool {
	at := path.Path(values[0].Text)
	if values[0].Kind != kv.PathValue || at == tree.Users || !tree.Users.Covers(at) {
		return false
	}
	return len(values) > 1 && values[1] == kv.Value{Number: m.ID} || m.HeldAlone(at)
}

// owns reports whether a record belongs into the person's export.
func (m *matcher) owns(r kv.Reader, row kv.Row, rule *personal.TableRule) bool {
	if rule.Owns != nil && rule.Owns(r, m.Person, row.Record) {
		return true
	}
	if n := nodeOf(r, m.Person); n != nil && hasKeyAt(row, n.Path) {
		return true
	}
	values := row.Values()
	for i := range values {
		if m.isReference(values[i:]) {
			return true
		}
	}
	return false
}

func keyOf(p path.Path) kv.RawKey { return kv.RawKey(p.AppendKey(nil)) }

func hasKeyAt(row kv.Row, p path.Path) bool {
	return strings.HasPrefix(string(row.Key()), string(keyOf(p)))
}

// erased returns a copy of the record with the person erased, and whether to keep the record. It does not store the
// copy.
func (m *matcher) erased(tx *command.Tx, row kv.Row, rule *personal.TableRule) (result kv.Row, keep bool) {
	result, keep = row.Copy(), true
	if rule.Erase != nil {
		keep = rule.Erase(tx, m.Person, result.Record)
	}
	if rule.Immutable {
		return result, keep
	}
	values := result.Values()
	for i := range values {
		if m.isReference(values[i:]) {
			values[i].Text = string(m.AliasOf(path.Path(values[i].Text)))
		}
	}
	return result.WithValues(values), keep
}

func isSame(a, b kv.Row) bool { return bytes.Equal(a.Append(nil), b.Append(nil)) }

// eraseRow erases the person in the current version of a row. It returns whether the record has changed and, if a
// name of the person remains in the record, the text around that name.
func (m *matcher) eraseRow(tx *command.Tx, row kv.Row, rule *personal.TableRule) (changed bool, remaining string) {
	row, exists := row.Stored(tx) // a scan does not show what has changed since it began
	if !exists {
		return true, ""
	}
	result, keep := m.erased(tx, row, rule)
	if !keep {
		row.Delete(tx.Tx)
		return true, ""
	}
	if isSame(row, result) || !replace(tx, row, result, rule) {
		return false, m.mention(row)
	}
	return true, m.mention(result)
}

// replace stores an erased record, unless it would collide with another.
func replace(tx *command.Tx, row, result kv.Row, rule *personal.TableRule) (stored bool) {
	if result.BreaksUniqueIndex(tx, row) {
		return false
	}
	if result.Key() == row.Key() {
		result.Put(tx.Tx)
		return true
	}
	if other, taken := result.Stored(tx); taken {
		if rule.Merge == nil {
			return false
		}
		merged := other.Copy()
		rule.Merge(merged.Record, result.Record)
		result = merged
	}
	row.Delete(tx.Tx)
	result.Put(tx.Tx)
	return true
}

// maxChanceMatch is the length up to which names occur by chance in hashes and salts.
const maxChanceMatch = 5

// mention returns a name of the person that occurs in the record, together with the path or id that contains the
// name. It returns "" if there is none. Names that other users share are ignored.
func (m *matcher) mention(row kv.Row) string {
	words := slices.DeleteFunc(m.Words(), m.Shares)
	for _, value := range row.Values() {
		isBinary := !utf8.ValidString(value.Text)
		if value.Text == "" || isBinary && value.Kind == kv.BytesValue {
			continue
		}
		for _, word := range words {
			if isBinary && len(word) <= maxChanceMatch {
				continue
			}
			if found := findMention(value.Text, word); found != "" {
				return found
			}
		}
	}
	return ""
}

var joinersAsSpaces = strings.NewReplacer("-", " ", "_", " ")

// findMention also finds "ada" in /project/ada-thesis, but not in /user/ada-lee, who is somebody else.
func findMention(text, word string) string {
	endsToken := func(c rune) bool { return c <= ' ' || c == '"' }
	for _, offset := range personal.FindWord(joinersAsSpaces.Replace(text), joinersAsSpaces.Replace(word)) {
		start := strings.LastIndexFunc(text[:offset], endsToken) + 1
		end := offset + len(word)
		end += strings.IndexFunc(text[end:]+" ", endsToken)
		token := text[start:end]
		if !strings.HasPrefix(token, string(tree.Users)+"/") || len(personal.FindWord(token, word)) > 0 {
			return strings.ToValidUTF8(token, "")
		}
	}
	return ""
}
