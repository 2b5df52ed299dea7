package daily

import (
	"bytes"
	"encoding/binary"
	"iter"

	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// ByConsumer returns the rows of each consumer, for one month and a range of projects. Each Row is valid only until the
// next iteration.
func ByConsumer(v *kv.View, span schema.Span) iter.Seq[*Row] { return scan(v, Rows, span) }

// ByPlace is ByConsumer for the rows of each place, which are far fewer.
func ByPlace(v *kv.View, span schema.Span) iter.Seq[*Row] { return scan(v, placeRows, span) }

// scan decodes the encoding of Row.Fields by hand, to avoid allocations, because a yearly report reads 100,000 rows.
func scan(v *kv.View, table *kv.Table[Key, Row], span schema.Span) iter.Seq[*Row] {
	return func(yield func(*Row) bool) {
		var row Row
		var encodedGroup []byte
		from, until := span.Bounds()
		for encoded := range kv.EncodedBetween(v, table, firstKey(from), firstKey(until)) {
			// Consecutive rows often begin with the same Group, which is then decoded only once.
			d := decoder{encoded, len(encodedGroup)}
			if encodedGroup == nil || !bytes.HasPrefix(encoded, encodedGroup) {
				d.position = 0
				d.readGroup(&row.Key.Group)
				encodedGroup = append(encodedGroup[:0], encoded[:d.position]...)
			}
			d.readRest(&row)
			if !yield(&row) {
				return
			}
		}
	}
}

type decoder struct {
	encoded  []byte
	position int
}

func (d *decoder) readGroup(g *Group) {
	g.Month = d.readInt()
	g.Project = d.readUint()
	g.Resource = d.readUint()
	plan := d.readBytes()
	if g.Plan != string(plan) {
		g.Plan = string(plan)
	}
	g.Version = uint32(d.readUint())
	g.Late = d.readInt()
	g.Paid = d.readUint() == 1
}

func (d *decoder) readRest(row *Row) {
	row.Key.Place = uint32(d.readUint())
	row.Key.Person = d.readUint()
	row.Key.Label.Index = d.readUint()
	row.Key.Label.Counter = uint32(d.readUint())
	row.Total = d.readBytes()
	row.days = d.readBytes()
}

func (d *decoder) readUint() uint64 {
	n, size := binary.Uvarint(d.encoded[d.position:])
	d.position += size
	return n
}

func (d *decoder) readInt() int64 {
	n, size := binary.Varint(d.encoded[d.position:])
	d.position += size
	return n
}

func (d *decoder) readBytes() []byte {
	length := int(d.readUint())
	d.position += length
	return d.encoded[d.position-length : d.position]
}
