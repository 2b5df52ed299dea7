package audit

import (
	"math"
	"strings"

	"acquired/fsm/internal/facts"
	"acquired/fsm/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Change says how a command changed one object: see package facts.
type Change struct {
	Node               tree.Ref
	Kind, Name, Action string
	// Fields are those that differ.
	Fields   []FieldChange
	Related  []tree.Ref
	Audience facts.Audience
}

// FieldChange is a value before and after a change. Empty is unset.
type FieldChange struct{ Name, Before, After string }

// The actions of a change. They are stored.
const (
	actionAdd    = "add"
	actionChange = "change"
	actionRename = "rename"
	actionRemove = "remove"
)

// A line is full when its changes reach one of these limits, and the command continues in another.
const (
	maxLineChanges = 100
	maxLineBytes   = 64 << 10
)

// maxListed bounds what a damaged record can make a node do. No list that fits a line is as long.
const maxListed = math.MaxUint16

func (c *Change) fields(f kv.Fields) kv.Fields {
	f = c.Node.Fields(f).Text(&c.Kind, &c.Name, &c.Action).Uint8((*uint8)(&c.Audience))
	f = kv.List(f, &c.Fields, maxListed, (*FieldChange).fields)
	return kv.List(f, &c.Related, maxListed, (*tree.Ref).Fields)
}

func (c *FieldChange) fields(f kv.Fields) kv.Fields { return f.Text(&c.Name, &c.Before, &c.After) }

// bytesPerElement stands for the lengths and numbers that are stored with a field or a reference.
const bytesPerElement = 8

func (c *FieldChange) size() int { return bytesPerElement + len(c.Name) + len(c.Before) + len(c.After) }

func sizeOfRef(ref tree.Ref) int { return bytesPerElement + len(ref.Path) }

// inLines divides changes among lines. One that does not fit, such as a clause with thousands of roles,
// is repeated in the next line with its remaining fields.
func inLines(changes []Change) (lines [][]Change) {
	var line []Change
	size := 0
	// room returns the part of c that is in the current line, after starting a new line if necessary.
	room := func(c *Change, started bool) *Change {
		if size >= maxLineBytes || !started && len(line) == maxLineChanges {
			lines, line, size, started = append(lines, line), nil, 0, false
		}
		if !started {
			line = append(line, Change{Node: c.Node, Kind: c.Kind, Name: c.Name, Action: c.Action, Audience: c.Audience})
			size += sizeOfRef(c.Node) + len(c.Kind) + len(c.Name)
		}
		return &line[len(line)-1]
	}
	for i := range changes {
		c := &changes[i]
		part := room(c, false)
		for n, ref := range c.Related {
			if n > 0 {
				part = room(c, true)
			}
			part.Related, size = append(part.Related, ref), size+sizeOfRef(ref)
		}
		for n, field := range c.Fields {
			if n > 0 {
				part = room(c, true)
			}
			part.Fields, size = append(part.Fields, field), size+field.size()
		}
	}
	if len(line) > 0 {
		lines = append(lines, line)
	}
	return lines
}

// Message returns the change as the API has it. Every text passes through show, which can hide names.
func (c *Change) Message(show func(string) string) *pb.AuditChange {
	m := &pb.AuditChange{Path: show(string(c.Node.Path)), Kind: c.Kind, Name: show(c.Name), Action: c.Action}
	for _, field := range c.Fields {
		m.Fields = append(m.Fields, &pb.AuditField{Name: show(field.Name), Before: show(field.Before), After: show(field.After)})
	}
	for _, ref := range c.Related {
		m.Related = append(m.Related, show(string(ref.Path)))
	}
	return m
}

// Sentence puts a change into words. They are not stored, but verifiers of copies compare them: see
// docs/reference/audit-format.md.
func Sentence(c *pb.AuditChange) string {
	var b strings.Builder
	b.WriteString(c.Action + " " + c.Kind)
	if c.Name != "" {
		b.WriteString(" " + c.Name)
	}
	switch {
	case c.Path == "/" && c.Kind != "clause":
	case c.Name == "":
		b.WriteString(" " + c.Path)
	default:
		b.WriteString(" of " + c.Path)
	}
	separator := ": "
	for _, field := range c.Fields {
		b.WriteString(separator + field.Name + " ")
		separator = ", "
		switch c.Action {
		case actionAdd:
			b.WriteString(field.After)
		case actionRemove:
			b.WriteString(field.Before)
		default:
			b.WriteString(orNone(field.Before) + " -> " + orNone(field.After))
		}
	}
	return printable(b.String())
}

func orNone(value string) string {
	if value == "" {
		return "none"
	}
	return value
}
