package audit

import (
	"math"
	"strings"

	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// Change describes how a command changed one object: see package facts.
type Change struct {
	Node               tree.Ref
	Kind, Name, Action string
	// Fields lists the fields that differ.
	Fields   []FieldChange
	Related  []tree.Ref
	Audience facts.Audience
}

// FieldChange holds a field's value before and after a change. An empty value means unset.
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

// maxListLength limits the allocation when a corrupt record is decoded. No list that fits in a line is this
// long.
const maxListLength = math.MaxUint16

func (c *Change) fields(f kv.Fields) kv.Fields {
	f = c.Node.Fields(f).Text(&c.Kind, &c.Name, &c.Action).Uint8((*uint8)(&c.Audience))
	f = kv.List(f, &c.Fields, maxListLength, (*FieldChange).fields)
	return kv.List(f, &c.Related, maxListLength, (*tree.Ref).Fields)
}

func (c *FieldChange) fields(f kv.Fields) kv.Fields { return f.Text(&c.Name, &c.Before, &c.After) }

// bytesPerElement estimates the overhead of the lengths and numbers that are stored with a field or a
// reference.
const bytesPerElement = 8

func (c *FieldChange) size() int { return bytesPerElement + len(c.Name) + len(c.Before) + len(c.After) }

func sizeOfRef(ref tree.Ref) int { return bytesPerElement + len(ref.Path) }

// splitIntoLines distributes changes over lines. A change that does not fit, such as a clause with thousands of
// roles, continues in the next line with its remaining fields.
func splitIntoLines(changes []Change) (lines [][]Change) {
	var line []Change
	size := 0
	// currentPart returns the part of c that is in the current line, after starting a new line if necessary.
	// started says whether c already has a part.
	currentPart := func(c *Change, started bool) *Change {
		if size >= maxLineBytes || (!started && len(line) == maxLineChanges) {
			lines = append(lines, line)
			line, size = nil, 0
			started = false
		}
		if !started {
			line = append(line, Change{Node: c.Node, Kind: c.Kind, Name: c.Name, Action: c.Action, Audience: c.Audience})
			size += sizeOfRef(c.Node) + len(c.Kind) + len(c.Name)
		}
		return &line[len(line)-1]
	}
	for i := range changes {
		c := &changes[i]
		part := currentPart(c, false)
		for n, ref := range c.Related {
			if n > 0 {
				part = currentPart(c, true)
			}
			part.Related = append(part.Related, ref)
			size += sizeOfRef(ref)
		}
		for n, field := range c.Fields {
			if n > 0 {
				part = currentPart(c, true)
			}
			part.Fields = append(part.Fields, field)
			size += field.size()
		}
	}
	if len(line) > 0 {
		lines = append(lines, line)
	}
	return lines
}

// Message converts the change to its API message. Paths, names and values pass through show, which can redact
// them.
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

// Sentence describes a change in words. The text is not stored, but tools that verify copies of the log compare
// it: see docs/reference/audit-format.md.
func Sentence(c *pb.AuditChange) string {
	var b strings.Builder
	b.WriteString(c.Action + " " + c.Kind)
	if c.Name != "" {
		b.WriteString(" " + c.Name)
	}
	switch {
	case c.Path == "/" && c.Kind != "clause": // the root's path is left out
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
