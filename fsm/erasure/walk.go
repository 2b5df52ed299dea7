package erasure

import (
	"encoding/base64"
	"iter"
	"slices"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// This file iterates over the records of all tables in a fixed order, for exports and erasures. A domain is a
// package of the state machine, and its hook has the rules that say how to export and erase its records.

// Domain is a domain's tables, and its hook if it has one.
type Domain struct {
	Schema *kv.Schema
	Hook   *personal.Hook
}

// Domains returns all domains. Package fsm sets it, because it imports this one.
var Domains func() []Domain

func hooks() (all []*personal.Hook) {
	for _, d := range Domains() {
		if d.Hook != nil {
			all = append(all, d.Hook)
		}
	}
	return all
}

// catalog is all tables with their rules.
type catalog struct {
	// tables are sorted by name.
	tables []kv.AnyTable
	rules  map[string]*personal.TableRule
}

func newCatalog() *catalog {
	c := &catalog{rules: make(map[string]*personal.TableRule)}
	for _, d := range Domains() {
		c.tables = append(c.tables, d.Schema.Tables()...)
	}
	slices.SortFunc(c.tables, func(a, b kv.AnyTable) int { return strings.Compare(a.Name(), b.Name()) })
	for _, t := range c.tables {
		domain, _, _ := strings.Cut(t.Name(), "/")
		c.rules[t.Name()] = &personal.TableRule{Kind: "other " + strings.ReplaceAll(domain, "_", " ") + " records"}
	}
	for _, hook := range hooks() {
		for i, rule := range hook.Rules {
			for _, table := range rule.Tables {
				c.rules[table] = &hook.Rules[i]
			}
		}
	}
	return c
}

// cursor is the next record of a walk. The zero value is the start.
type cursor struct {
	table string
	key   kv.RawKey
}

// inHistory is the table of a cursor that has passed all tables. It sorts after their names.
const inHistory = "~history"

func (c cursor) String() string {
	return base64.RawURLEncoding.EncodeToString([]byte(c.table + "\x00" + string(c.key)))
}

func parseCursor(text string) (cursor, error) {
	decoded, err := base64.RawURLEncoding.DecodeString(text)
	table, key, found := strings.Cut(string(decoded), "\x00")
	if text != "" && (err != nil || !found) {
		return cursor{}, command.BadCursor(text)
	}
	return cursor{table, kv.RawKey(key)}, nil
}

// rows returns the records of all tables that are not skipped, with their rules.
func (c *catalog) rows(r kv.Reader, from cursor) iter.Seq2[kv.Row, *personal.TableRule] {
	return func(yield func(kv.Row, *personal.TableRule) bool) {
		for _, t := range c.tables {
			rule := c.rules[t.Name()]
			if rule.Skipped || t.Name() < from.table {
				continue
			}
			for row := range tableRows(r, t, from.keyIn(t.Name())) {
				if !yield(row, rule) {
					return
				}
			}
		}
	}
}

// tableRows returns a table's rows from a key on. An empty table is charged no work, so that a release with
// additional tables divides a sweep into the same steps when it replays the log.
func tableRows(r kv.Reader, t kv.AnyTable, from kv.RawKey) iter.Seq[kv.Row] {
	isEmpty := true
	kv.MeterOf(r).Uncounted(func() {
		for range t.Rows(r, from) {
			isEmpty = false
			break
		}
	})
	if isEmpty {
		return func(func(kv.Row) bool) {}
	}
	return t.Rows(r, from)
}

// keyIn returns where the walk begins in a table that it has not passed.
func (c cursor) keyIn(table string) kv.RawKey {
	if table == c.table {
		return c.key
	}
	return ""
}
