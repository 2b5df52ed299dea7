package usage

import (
	"crypto/sha256"
	"encoding/binary"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// sent is a record as its provider sent it.
type sent struct {
	source, id                              string
	project, resource                       path.Path
	plan, instance, space, consumer, region string
	start, end                              int64
	measures                                []sentMeasure
}

func (s *sent) fields(f kv.Fields) kv.Fields {
	f = f.Text(&s.source, &s.id).Path(&s.project, &s.resource)
	f = f.Text(&s.plan, &s.instance, &s.space, &s.consumer, &s.region).Int(&s.start, &s.end)
	return kv.List(f, &s.measures, schema.MaxMeasures, (*sentMeasure).fields)
}

func (s *sent) encode() []byte { return kv.Append(make([]byte, 0, 256), s.fields) }

type sentMeasure struct{ name, quantity string }

func (m *sentMeasure) fields(f kv.Fields) kv.Fields { return f.Text(&m.name, &m.quantity) }

// parseRecord refuses a record that breaks a rule of its fields.
func parseRecord(req *pb.UsageRecord, caller path.Path) (s sent, err error) {
	s = sent{
		source: req.Source, id: req.Id, plan: req.Plan, instance: req.Instance, space: req.Space, consumer: req.Consumer,
		region: req.Region, start: req.StartUnixNanos, end: req.EndUnixNanos,
	}
	if s.source == "" {
		s.source = string(caller)
	}
	if s.start == 0 {
		s.start = s.end
	}
	if s.project, err = schema.ParseProject(req.Project); err != nil {
		return s, err
	}
	if s.resource, err = schema.ParseResource(req.Resource); err != nil {
		return s, err
	}
	for _, one := range [...]struct {
		name, value string
		least       int
	}{
		{"source", s.source, 1}, {"id", s.id, 1}, {"instance", s.instance, 1},
		{"space", s.space, 0}, {"consumer", s.consumer, 0}, {"region", s.region, 0},
	} {
		if err := schema.CheckLabel(one.name, one.value, one.least); err != nil {
			return s, err
		}
	}
	if err := schema.CheckName("plan", s.plan); err != nil {
		return s, err
	}
	switch {
	case s.end <= 0 || s.start < 0:
		return s, fault.Invalid.New("end and start are times after 1970; end is needed")
	case s.start > s.end:
		return s, fault.Invalid.New("the usage ends before it starts")
	case s.start%schema.Millisecond != 0 || s.end%schema.Millisecond != 0:
		return s, fault.Invalid.New("start and end are whole milliseconds")
	case len(req.Measures) < 1 || len(req.Measures) > schema.MaxMeasures:
		return s, fault.Invalid.New("%d measures: a record has 1 to %d", len(req.Measures), schema.MaxMeasures)
	}
	s.measures = make([]sentMeasure, 0, len(req.Measures))
	for _, m := range req.Measures {
		if err := schema.CheckName("measure", m.GetName()); err != nil {
			return s, err
		}
		if !schema.IsDecimal(m.Quantity) {
			return s, fault.Invalid.New("measure %s is %s: it is a decimal number of at most %d bytes", m.Name, fault.Quote(m.Quantity), schema.MaxQuantityLength)
		}
		s.measures = append(s.measures, sentMeasure{m.Name, schema.TrimZeros(m.Quantity)})
	}
	slices.SortFunc(s.measures, func(a, b sentMeasure) int { return strings.Compare(a.name, b.name) })
	for i := range s.measures[1:] {
		if s.measures[i].name == s.measures[i+1].name {
			return s, fault.Invalid.New("measure %s is there twice", s.measures[i].name)
		}
	}
	if size := len(s.encode()); size > maxRecord {
		return s, fault.Invalid.New("the record has %d bytes, at most %d are allowed", size, maxRecord)
	}
	return s, nil
}

const maxRecord = 4096

// scaled gives the measures in 10^-digits. It is not ok if one has more digits after the point.
func (s *sent) scaled(digits uint8) (all []plan.Measure, ok bool) {
	all = make([]plan.Measure, 0, len(s.measures))
	for _, m := range s.measures {
		whole, fraction, _ := strings.Cut(m.quantity, ".")
		if len(fraction) > int(digits) {
			return nil, false
		}
		n, text := new(big.Int), whole+fraction+strings.Repeat("0", int(digits)-len(fraction))
		if small, err := strconv.ParseInt(text, 10, 64); err == nil { // several times faster
			n.SetInt64(small)
		} else {
			n.SetString(text, 10)
		}
		all = append(all, plan.Measure{Name: m.name, Quantity: n})
	}
	return all, true
}

// seen gives what a record of the resource is found out by when it comes again.
func seen(resource uint64, source, id string) (k bill.SeenKey) {
	k.Resource = resource
	h := sha256.Sum256(kv.AppendString(kv.AppendString(make([]byte, 0, 128), source), id))
	copy(k.Hash[:], h[:])
	return k
}

// said gives a short hash of what the record says.
func (s *sent) said() uint64 {
	h := sha256.Sum256(s.encode())
	return binary.BigEndian.Uint64(h[:])
}

// describe gives the record as the API has it.
func (s *sent) describe() *pb.UsageRecord {
	r := &pb.UsageRecord{
		Source: s.source, Id: s.id, Project: string(s.project), Resource: string(s.resource), Plan: s.plan, Instance: s.instance,
		Space: s.space, Consumer: s.consumer, Region: s.region, StartUnixNanos: s.start, EndUnixNanos: s.end,
	}
	for _, m := range s.measures {
		r.Measures = append(r.Measures, &pb.UsageMeasure{Name: m.name, Quantity: m.quantity})
	}
	return r
}
