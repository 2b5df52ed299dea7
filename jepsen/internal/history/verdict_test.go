package history

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"acquired/client"
)

// register is a model of one value.
type register struct{ value int64 }

func (r register) Clone() Model { return &r }

func (r *register) Step(op *Op) error {
	if op.Write() {
		r.value = op.Request.(*wrapperspb.Int64Value).Value
	} else if got := op.Response.(*wrapperspb.Int64Value).Value; got != r.value {
		return fmt.Errorf("got %d, want %d", got, r.value)
	}
	return op.Expect()
}

func write(value int64, index uint64, call, end time.Duration) *Op {
	return &Op{Workload: "w", RequestID: fmt.Sprint(value), Request: wrapperspb.Int64(value), Outcome: Answered, Index: index, Call: call, Return: end}
}

func read(level client.Read, value int64, index uint64, call, end time.Duration) *Op {
	return &Op{Workload: "w", Read: level, Response: wrapperspb.Int64(value), Outcome: Answered, Index: index, Call: call, Return: end}
}

func latest(value int64, index uint64, call, end time.Duration) *Op {
	return read(client.Latest, value, index, call, end)
}

func with(op *Op, change func(*Op)) *Op {
	change(op)
	return op
}

func repeat(op *Op)  { op.Repeat = true }
func failed(op *Op)  { op.Outcome, op.Index = Failed, 0 }
func unknown(op *Op) { op.Outcome, op.Index = Unknown, 0 }

func plainAt(agent int, op *Op) *Op {
	op.Agent, op.Plain = agent, !op.Write()
	return op
}

func defaultAt(agent int, op *Op) *Op {
	op.Agent, op.Default = agent, true
	return op
}

func check(h *History) Verdict { return Check(h, map[string]Model{"w": &register{}}) }

func TestViolations(t *testing.T) {
	// The backup has the first write, and is restored after the second.
	restore := []Restore{{Backup: 1, Index: 9, Call: 10, Return: 20}}
	beforeRestore := func(ops ...*Op) []*Op { return append([]*Op{write(1, 1, 1, 2), write(2, 2, 3, 4)}, ops...) }
	for _, test := range []struct {
		name     string
		ops      []*Op
		restores []Restore
		want     string // a part of the reason; empty if there is no violation
	}{
		{"read after write", []*Op{write(1, 1, 1, 2), latest(1, 1, 3, 4)}, nil, ""},
		{"concurrent read misses the write", []*Op{write(1, 2, 1, 4), latest(0, 1, 2, 3)}, nil, ""},
		{"old any read", []*Op{write(1, 2, 1, 2), read(client.Any, 0, 1, 3, 4)}, nil, ""},
		{"old latest read", []*Op{write(1, 2, 1, 2), latest(0, 1, 3, 4)}, nil, "latest read is older"},
		{"latest read behind an any read", []*Op{write(1, 2, 1, 9), read(client.Any, 1, 2, 2, 3), latest(0, 1, 4, 5)}, nil, "latest read is older"},
		{"old default read", []*Op{write(1, 2, 1, 2), defaultAt(7, latest(0, 1, 3, 4))}, nil, "default read is older"},
		{"concurrent default read", []*Op{write(1, 2, 1, 4), defaultAt(7, latest(0, 1, 3, 5))}, nil, ""},
		{"old default read at an uncertain agent", []*Op{write(1, 2, 1, 2), defaultAt(0, latest(0, 1, 3, 4))}, nil, "default read is older"},
		{"old seen read", []*Op{with(read(client.Seen, 0, 1, 1, 2), func(op *Op) { op.Seen = 2 })}, nil, "seen read is older"},
		{"old plain read", []*Op{plainAt(7, write(1, 2, 1, 2)), plainAt(7, read(client.Seen, 0, 1, 3, 4))}, nil, "plain read misses"},
		{"concurrent plain read", []*Op{plainAt(7, write(1, 2, 1, 4)), plainAt(7, read(client.Seen, 0, 1, 3, 5))}, nil, ""},
		{"old plain read elsewhere", []*Op{plainAt(7, write(1, 2, 1, 2)), plainAt(8, read(client.Seen, 0, 1, 3, 4))}, nil, ""},
		{"plain read at an uncertain agent", []*Op{write(1, 2, 1, 2), plainAt(0, read(client.Seen, 0, 1, 3, 4))}, nil, ""},
		{"lost write", []*Op{write(1, 1, 1, 2), latest(0, 2, 3, 4)}, nil, "got 0, want 1"},
		{"read ahead of its index", []*Op{write(1, 2, 1, 2), read(client.Any, 1, 1, 3, 4)}, nil, "got 1, want 0"},
		{"index used twice", []*Op{write(1, 1, 1, 2), write(2, 1, 3, 4)}, nil, "visible before it was sent"},
		{"answer without an index", []*Op{write(1, 0, 1, 2)}, nil, "no index"},
		{"one entry, first order", []*Op{write(1, 1, 1, 2), write(2, 1, 1, 2), latest(1, 1, 3, 4)}, nil, ""},
		{"one entry, second order", []*Op{write(1, 1, 1, 2), write(2, 1, 1, 2), latest(2, 1, 3, 4)}, nil, ""},
		{"one entry, both orders", []*Op{write(1, 1, 1, 2), write(2, 1, 1, 2), latest(2, 1, 3, 4), latest(1, 1, 5, 6)}, nil, "got 1, want 2"},
		{"repeat gets its answer", []*Op{write(1, 1, 1, 2), write(2, 2, 3, 4), with(write(1, 1, 5, 6), repeat), latest(2, 3, 7, 8)}, nil, ""},
		{"repeat is applied again", []*Op{write(1, 1, 1, 2), with(write(1, 2, 3, 4), repeat)}, nil, "different answer"},
		{"failed write is visible", []*Op{with(write(1, 0, 1, 2), failed), latest(1, 1, 3, 4)}, nil, "got 1, want 0"},
		{"unknown write is visible", []*Op{with(write(1, 0, 1, 2), unknown), latest(1, 1, 3, 4)}, nil, ""},
		{"violation before an unknown write", []*Op{latest(1, 1, 1, 2), with(write(1, 0, 3, 4), unknown)}, nil, "got 1, want 0"},
		{"restore rolls back", beforeRestore(latest(2, 2, 5, 6), latest(1, 9, 21, 22)), restore, ""},
		{"restore changes nothing", beforeRestore(latest(2, 9, 21, 22)), restore, "got 2, want 1"},
		{"restore loses the backup", beforeRestore(latest(0, 9, 21, 22)), restore, "got 0, want 1"},
		{"either state during a restore", beforeRestore(latest(2, 3, 11, 12), latest(1, 8, 13, 14)), restore, ""},
		{"backup before its restore", beforeRestore(latest(1, 3, 5, 6)), restore, "got 1, want 2"},
		{"old state after a restore", beforeRestore(latest(2, 2, 21, 22)), restore, "latest read is older"},
	} {
		got := check(&History{Ops: test.ops, Restores: test.restores})
		if (got.Result == Invalid) != (test.want != "") || !strings.Contains(strings.Join(got.Reasons, "\n"), test.want) {
			t.Errorf("%s: got %v, want the violation %q", test.name, got, test.want)
		}
	}
}

func TestCoverage(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*History)
		want   Result
	}{
		{"complete", func(*History) {}, Valid},
		{"no fault", func(h *History) { h.Faults = nil }, Inconclusive},
		{"no proof", func(h *History) { h.Faults[0].Proof = "" }, Inconclusive},
		{"no operation", func(h *History) { h.Ops = nil }, Inconclusive},
		{"no write before", func(h *History) { h.Ops = h.Ops[2:] }, Inconclusive},
		{"no read during", func(h *History) { failed(h.Ops[3]) }, Inconclusive},
		{"no read after", func(h *History) { h.Ops = h.Ops[:5] }, Inconclusive},
		{"unknown write", func(h *History) { h.Ops = append(h.Ops, with(write(4, 0, 30, 31), unknown)) }, Inconclusive},
	} {
		h := &History{
			Faults: []Fault{{Name: "kill", Proof: "died", Start: 10, Healed: 15, Recovered: 20}},
			Ops: []*Op{
				write(1, 1, 1, 2), latest(1, 1, 3, 4),
				write(2, 2, 11, 12), latest(2, 2, 13, 14),
				write(3, 3, 21, 22), latest(3, 3, 23, 24),
			},
		}
		test.change(h)
		if got := check(h); got.Result != test.want {
			t.Errorf("%s: got %v, want %s", test.name, got, test.want)
		}
	}
}
