package fsm

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// log applies entries one behind the other.
type log struct {
	t       *testing.T
	engine  *kv.Memory
	machine *Machine
	time    int64
}

func newLog(t *testing.T) *log {
	engine := kv.NewMemory()
	return &log{t: t, engine: engine, machine: New(engine)}
}

// upgrade raises the format number to the newest.
func (l *log) upgrade() {
	l.t.Helper()
	l.apply(&statev1.Command{
		Name: system.RaiseFormat.Name, Caller: &statev1.Caller{Principal: string(command.System)}, Body: []byte{0x08, system.Format},
	})
}

func (l *log) apply(commands ...*statev1.Command) []Result {
	l.t.Helper()
	data, err := EncodeEntry(&statev1.Entry{UnixNanos: l.time, Commands: commands})
	if err != nil {
		l.t.Fatal(err)
	}
	return l.machine.Apply(l.machine.Position().Index+1, 1, data)
}

// requestWith is a command that is never refused.
func requestWith(t *testing.T, id int) *statev1.Command {
	t.Helper()
	body, err := proto.Marshal(&pb.RemoveRequest{Id: fmt.Sprint(id)})
	if err != nil {
		t.Fatal(err)
	}
	return &statev1.Command{
		Name: system.RemoveNode.Name, Body: body, RequestId: fmt.Sprint(id),
		Caller: &statev1.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate},
	}
}

// set changes where the state says it is, as if much had been answered.
func (l *log) set(change func(*position)) {
	store := kv.Open(l.engine, schemas()...)
	tx := store.Begin()
	pos := positionOf(tx)
	change(&pos)
	positions.Put(tx, pos)
	tx.Commit()
	store.Retire()
	l.machine = New(l.engine)
}

// kept gives how many answers are in the tables, and how large they are.
func (l *log) kept() (n, size uint64) {
	view := l.machine.View(command.Caller{})
	defer view.Close()
	for a := range answers.All(view) {
		n++
		size += uint64(len(a.response))
	}
	found := 0
	for p := range answerPages.All(view) {
		for _, encoded := range p.answers {
			n++
			size += encoded.size()
			if l.machine.answerIndex.entryOf[encoded.key()] == p.id.Index {
				found++
			}
		}
	}
	if inMemory := len(l.machine.answerIndex.entryOf); inMemory != found {
		l.t.Errorf("memory leads to %d answers, and %d of them are there", inMemory, found)
	}
	return n, size
}

func (l *log) wantKept(n int) {
	l.t.Helper()
	found, size := l.kept()
	view := l.machine.View(command.Caller{})
	defer view.Close()
	if pos := positionOf(view); found != uint64(n) || pos.answers != found || pos.answerBytes != size {
		l.t.Errorf("%d answers of %d bytes are kept, the position says %d of %d; want %d", found, size, pos.answers, pos.answerBytes, n)
	}
}

// TestOldAnswersGoInSmallSteps: an entry after a long silence must not take
// long.
func TestOldAnswersGoInSmallSteps(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	var first []*statev1.Command
	for i := range 200 {
		first = append(first, requestWith(t, i))
	}
	l.apply(first...)
	l.wantKept(200)
	l.time = AnswerAge
	for _, want := range []int{136, 72} {
		l.apply()
		l.wantKept(want)
	}
	l.apply(requestWith(t, 1000))
	l.wantKept(72 - 66 + 1)
	l.apply()
	l.wantKept(1)
	l.apply()
	l.wantKept(1)
}

// TestOldPagesGoInSmallSteps: also those that an upgrade found.
func TestOldPagesGoInSmallSteps(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	for entry := range 6 {
		if entry == 2 {
			l.upgrade()
		}
		var commands []*statev1.Command
		for i := range 50 {
			commands = append(commands, requestWith(t, 50*entry+i))
		}
		l.apply(commands...)
	}
	l.wantKept(300)
	l.time = AnswerAge
	for _, want := range []int{236, 150, 50, 0, 0} { // 64 answers, and then what is left of a page
		l.apply()
		l.wantKept(want)
	}
}

// TestTheOldestAnswersGoWhenThereAreTooMany reaches the limits by a state that
// says it has kept nearly as many.
func TestTheOldestAnswersGoWhenThereAreTooMany(t *testing.T) {
	t.Parallel()
	number := func(pos *position) { pos.answers = AnswerLimit }
	size := func(pos *position) { pos.answerBytes = AnswerBytes }
	for name, test := range map[string]struct {
		upgrade bool
		fill    func(*position)
	}{
		"number": {true, number}, "size": {true, size}, "number in format 1": {false, number}, "size in format 1": {false, size},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLog(t)
			if test.upgrade {
				l.upgrade()
			}
			for i := range 10 {
				l.apply(requestWith(t, i))
			}
			l.set(test.fill)
			l.apply()
			if n, _ := l.kept(); n != 10 {
				t.Fatalf("at the limit %d answers are kept, want 10", n)
			}
			l.apply(requestWith(t, 10), requestWith(t, 11))
			if n, _ := l.kept(); n != 10 {
				t.Fatalf("two behind the limit %d answers are kept, want 10", n)
			}
			results := l.apply(requestWith(t, 2), requestWith(t, 11), requestWith(t, 0))
			for i, applied := range []bool{false, false, true} {
				if (results[i].Response != nil) != applied {
					t.Errorf("request %d sent again gives %+v, applied anew should be %v", i, results[i], applied)
				}
			}
		})
	}
}

// define gives the machine a command of the test's own.
func (l *log) define(name string, since uint32, run func(*command.Tx) error) *statev1.Command {
	var set command.Set
	body := func(tx *command.Tx, _ *statev1.TickRequest) (*statev1.TickResponse, error) {
		return &statev1.TickResponse{}, run(tx)
	}
	d := command.Define(&set, name, command.Public[*statev1.TickRequest], body)
	d.Since = since
	l.machine.commands[name] = d.Definition
	return &statev1.Command{
		Name: name, RequestId: name,
		Caller: &statev1.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate},
	}
}

func TestCommandsWaitForTheirFormat(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	accept := func(*command.Tx) error { return nil }
	for since := range uint32(2) {
		if got := l.apply(l.define(fmt.Sprint("test.since", since), since, accept))[0]; got.Err != nil {
			t.Errorf("a command of format %d gives %v in a cluster of format 1", since, got.Err)
		}
	}
	next := l.define("test.next", 2, accept)
	before := l.machine.Position().Hash
	got := l.apply(next)[0]
	if fault.KindOf(got.Err) != fault.Unavailable || fault.OutcomeOf(got.Err) != fault.Definite {
		t.Errorf("a command of format 2 gives %v in a cluster of format 1, want a definite fault.Unavailable", got.Err)
	}
	if l.machine.Position().Hash != before {
		t.Error("a command that was not served changed the state")
	}
	// The answer is not kept: it is served once the cluster can.
	l.define("test.next", 1, accept)
	if got := l.apply(next)[0]; got.Err != nil {
		t.Errorf("sent again it gives %v", got.Err)
	}
}

func TestARefusalTakesBackItsChangesOnly(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	refused := l.define("test.refused", 0, func(tx *command.Tx) error {
		if _, err := system.RemoveNode.Run(tx, &pb.RemoveRequest{Id: "refused"}); err != nil {
			return err
		}
		return fmt.Errorf("wrapped: %w", fault.Exists.New("it exists").With("key", "value"))
	})
	results := l.apply(requestWith(t, 1), refused, requestWith(t, 2))
	f, ok := results[1].Err.(*fault.Fault)
	if !ok || f.Kind != fault.Exists || f.Details["key"] != "value" || results[1].Body != nil || results[1].Response != nil {
		t.Errorf("the refused command gives %+v", results[1])
	}
	view := l.machine.View(command.Caller{})
	defer view.Close()
	if got := strings.Join(system.RemovedNodes(view), " "); got != "1 2" {
		t.Errorf("the nodes %s are removed, want 1 and 2", got)
	}
}

func TestAnErrorThatIsNoFaultStopsTheNode(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	broken := l.define("test.broken", 0, func(*command.Tx) error { return errors.New("disk full") })
	defer func() {
		if got := fmt.Sprint(recover()); got != "command test.broken: its error is not a fault: disk full" {
			t.Errorf("it panicked with %s", got)
		}
	}()
	l.apply(broken)
	t.Error("an error that is no fault was taken for an answer")
}

func TestPositionsComeBack(t *testing.T) {
	t.Parallel()
	for _, p := range []position{{}, {index: 1, term: 2, time: -3, answers: 4, answerBytes: 5, oldestAnswer: command.ID{Index: 6, Counter: 7}}} {
		if got, err := kv.Decode(kv.Append(nil, p.fields), (*position).fields); err != nil || got != p {
			t.Errorf("%+v comes back as %+v, %v", p, got, err)
		}
	}
}

func TestAnswersComeBack(t *testing.T) {
	t.Parallel()
	for _, a := range []answer{
		{},
		{id: command.ID{Index: 7, Counter: 2}, principal: "/user/x", request: "r", digest: "\x00\xff", time: -5, response: []byte{1, 0}},
		{refusal: &fault.Fault{Kind: fault.Denied, Message: "no"}},
		{refusal: fault.Denied.New("no").With("b", "2").With("a", "1").With("", "")},
	} {
		got, err := kv.Decode(kv.Append(nil, a.fields), (*answer).fields)
		if err != nil || fmt.Sprintf("%+v", flat(got)) != fmt.Sprintf("%+v", flat(a)) {
			t.Errorf("%+v comes back as %+v, %v", flat(a), flat(got), err)
		}
	}
}

// flat makes an answer without a pointer.
func flat(a answer) [2]any {
	refusal := fault.Fault{}
	if a.refusal != nil {
		refusal = *a.refusal
	}
	a.refusal = nil
	return [2]any{a, refusal}
}

func FuzzDecodeAnswer(f *testing.F) {
	f.Add(kv.Append(nil, (&answer{id: command.ID{Index: 1, Counter: 1}, response: []byte("x")}).fields))
	f.Add(kv.Append(nil, (&answer{refusal: fault.Denied.New("no").With("a", "1")}).fields))
	f.Fuzz(func(t *testing.T, data []byte) {
		a, err := kv.Decode(data, (*answer).fields)
		if err != nil {
			return
		}
		again, err := kv.Decode(kv.Append(nil, a.fields), (*answer).fields)
		if err != nil || fmt.Sprintf("%+v", flat(again)) != fmt.Sprintf("%+v", flat(a)) {
			t.Errorf("%+v comes back as %+v, %v", flat(a), flat(again), err)
		}
	})
}

func TestRepliesComeBack(t *testing.T) {
	t.Parallel()
	key := answerKey{1, 2, 3}
	for _, a := range []answer{
		{digest: "0123456789abcdef"},
		{id: command.ID{Index: 7}, digest: "0123456789abcde\x00", response: []byte{1, 0}},
		{digest: "0123456789abcdef", refusal: fault.Denied.New("no").With("b", "2").With("a", "1").With("", "")},
	} {
		encoded := encodedAnswer(appendAnswer(nil, key, &a))
		got, err := encoded.decode(a.id)
		if err != nil || encoded.key() != key || fmt.Sprintf("%+v", flat(got)) != fmt.Sprintf("%+v", flat(a)) {
			t.Errorf("%+v comes back as %+v, %v", flat(a), flat(got), err)
		}
	}
}

func FuzzDecodePage(f *testing.F) {
	for _, a := range []answer{{digest: "0123456789abcdef"}, {digest: "0123456789abcdef", refusal: fault.Denied.New("no")}} {
		f.Add(kv.Append(nil, (&answerPage{id: command.ID{Index: 1}, time: 2, answers: []encodedAnswer{appendAnswer(nil, answerKey{}, &a)}}).fields))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := kv.Decode(data, (*answerPage).fields)
		if err != nil {
			return
		}
		again, err := kv.Decode(kv.Append(nil, p.fields), (*answerPage).fields)
		if err != nil || fmt.Sprintf("%+v", again) != fmt.Sprintf("%+v", p) {
			t.Errorf("%+v comes back as %+v, %v", p, again, err)
		}
		for _, encoded := range p.answers {
			_, _ = encoded.decode(p.id) // does not panic
		}
	})
}

func TestNamesAreOfOneCommand(t *testing.T) {
	t.Parallel()
	seen := make(map[string]bool)
	for _, d := range Domains {
		for _, definition := range append(d.Commands.Commands, d.Commands.Queries...) {
			if seen[definition.Name] {
				t.Errorf("two commands or queries are named %s", definition.Name)
			}
			seen[definition.Name] = true
		}
	}
}
