package worklimit_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// The callers. The member has every permission except Admin on the root, and manages the project
// physics. The administrator also has Admin on the root.
var (
	member        = &statev1.Caller{Principal: mia, Method: command.ByCertificate, IssuedUnixNanos: startTime}
	colleague     = &statev1.Caller{Principal: "/user/rosa", Method: command.ByCertificate, IssuedUnixNanos: startTime}
	administrator = &statev1.Caller{Principal: "/user/root", Method: command.ByCertificate, IssuedUnixNanos: startTime}
	operator      = &statev1.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate, IssuedUnixNanos: startTime}
	cluster       = &statev1.Caller{Principal: string(command.System)}
)

const (
	mia     = "/user/mia"
	physics = "/project/physics"
	// startTime is 2027-01-15 08:00 UTC.
	startTime = 1_800_000_000 * calendar.Second
)

// world is a state machine that keeps a record of the requests that are sent to it.
type world struct {
	t       testing.TB
	engine  kv.Engine
	machine *fsm.Machine
	index   uint64
	now     int64
	// full makes requests as large as their limits allow. Otherwise lists have a few elements.
	full bool
	// skipExtreme leaves out the requests that need not succeed.
	skipExtreme bool
	// reopen restarts the machine before every entry.
	reopen bool
	// measure, if set, runs the entry of each request that is recorded.
	measure func(request string, apply func()) cost
	// before, if set, is shown each request that is recorded.
	before func(caller *statev1.Caller, name string, req proto.Message)
	// applied, if set, is called after each entry, with the name of its first command.
	applied func(name string)
	records []record
}

// record is what became of a request.
type record struct {
	command, what string
	caller        *statev1.Caller
	overBudget    bool
	work          int64
	cost          cost
}

func newWorld(t testing.TB, engine kv.Engine) *world { return newWorldAt(t, engine, system.Format) }

func newWorldAt(t testing.TB, engine kv.Engine, format uint32) *world {
	w := &world{t: t, engine: engine, machine: fsm.New(engine), now: startTime}
	prepare(w, cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	changes := []*pb.Change{
		create("/role/staff"), create("/role/root"), create(mia), create("/user/rosa"), create("/user/root"),
		giveRole("/user", "/role/staff"), giveRole("/user/root", "/role/root"),
		clause("/", "View"),
	}
	for _, top := range []string{"/workload", "/data", "/account", "/queue", "/project", "/resource", "/drive"} {
		changes = append(changes, directory(top), clause(top, "Admin", []string{"/role/staff"}))
	}
	changes = append(changes, clause("/user", "Admin", []string{"/role/staff"}), clause("/role", "Admin", []string{"/role/staff"}))
	for _, o := range command.Operations() {
		if o != command.View && o != command.Admin && o != command.Audit {
			changes = append(changes, clause("/", o.String(), []string{"/role/staff"}))
		}
	}
	ofRoot := clause("/", "Admin", []string{"/role/root"})
	ofRoot.GetAnnotate().Annotation.GetClause().Local = true
	w.change(append(changes, ofRoot)...)
	prepare(w, operator, project.Create, &pb.CreateProjectRequest{Path: physics, Manager: mia, Members: []string{"/user/rosa"}})
	prepare(w, operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	w.openAccounts("/account/bank", "/account/income")
	return w
}

// most returns a limit, or a small number if the world is not full.
func (w *world) most(limit int) int {
	if w.full {
		return limit
	}
	return min(limit, 12)
}

func (w *world) command(caller *statev1.Caller, name string, req proto.Message) *statev1.Command {
	body, err := proto.Marshal(req)
	if err != nil {
		w.t.Fatal(err)
	}
	return &statev1.Command{Name: name, Caller: caller, Body: body}
}

// entry returns a function that applies the next entry.
func (w *world) entry(commands ...*statev1.Command) func() []fsm.Result {
	w.index++
	w.now += 1_000_000
	for i, c := range commands {
		if c.Caller != cluster && c.RequestId == "" {
			c.RequestId = fmt.Sprint(w.index, "-", i)
		}
	}
	data, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: w.now, Commands: commands})
	if err != nil {
		w.t.Fatal(err)
	}
	if w.reopen {
		w.machine.Close()
		w.machine = fsm.New(w.engine)
	}
	return func() []fsm.Result {
		results := w.machine.Apply(w.index, 1, data)
		if w.applied != nil {
			w.applied(commands[0].Name)
		}
		return results
	}
}

// send applies a request, and records it.
func (w *world) send(what string, caller *statev1.Caller, name string, req proto.Message) (result fsm.Result) {
	if w.before != nil {
		w.before(caller, name, req)
	}
	apply := w.entry(w.command(caller, name, req))
	r := record{command: name, what: what, caller: caller}
	if w.measure != nil {
		r.cost = w.measure(fmt.Sprint(w.index, " ", name, " ", what), func() { result = apply()[0] })
	} else {
		result = apply()[0]
	}
	r.work, r.overBudget = result.Work, isOverBudget(result.Err)
	w.records = append(w.records, r)
	return result
}

func isOverBudget(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Kind == fault.Exhausted && f.Details["limit"] == "work"
}

// prepare applies a command that only sets the scene.
func prepare[Req, Res proto.Message](w *world, caller *statev1.Caller, c command.Command[Req, Res], req Req) Res {
	w.t.Helper()
	result := w.entry(w.command(caller, c.Name, req))()[0]
	if result.Err != nil {
		w.t.Fatalf("prepare with %s: %v", c.Name, result.Err)
	}
	return result.Response.(Res)
}

// fits sends a request that must succeed: the largest that users have reason to send.
func fits[Req, Res proto.Message](w *world, what string, caller *statev1.Caller, c command.Command[Req, Res], req Req) Res {
	w.t.Helper()
	result := w.send(what, caller, c.Name, req)
	if result.Err != nil {
		w.t.Errorf("%s, %s: %v", c.Name, what, result.Err)
	}
	res, _ := result.Response.(Res)
	return res
}

// simple is fits for a command whose request cannot be made much more expensive.
func simple[Req, Res proto.Message](w *world, caller *statev1.Caller, c command.Command[Req, Res], req Req) Res {
	w.t.Helper()
	return fits(w, "", caller, c, req)
}

// extreme sends a request of the member that is as expensive as the other limits allow. It may exceed
// the budget. Any other refusal means that it does not get to its work.
func extreme[Req, Res proto.Message](w *world, what string, c command.Command[Req, Res], req Req) {
	w.t.Helper()
	if w.skipExtreme {
		return
	}
	if err := w.send(what, member, c.Name, req).Err; err != nil && !isOverBudget(err) {
		w.t.Errorf("%s, %s: %v", c.Name, what, err)
	}
}

// wait lets time pass, and applies entries until nothing more is due. It returns their number.
func (w *world) wait(what string, nanos int64) (entries int) {
	w.now += nanos
	for {
		w.send(what, cluster, system.Tick.Name, &statev1.TickRequest{})
		entries++
		v := w.machine.View(command.Caller{})
		due, ok := fsm.Due(v)
		v.Close()
		if !ok || due > w.now+1 {
			return entries
		}
		if entries == 10_000 {
			w.t.Fatalf("%s: still due after %d entries", what, entries)
		}
	}
}

func ask[Req, Res proto.Message](w *world, caller *statev1.Caller, q command.Query[Req, Res], req Req) (Res, error) {
	v := w.machine.View(fsm.CallerOf(caller))
	defer v.Close()
	return fsm.Ask(v, q, req)
}

func mustAsk[Req, Res proto.Message](w *world, q command.Query[Req, Res], req Req) Res {
	w.t.Helper()
	return mustAskAs(w, operator, q, req)
}

func mustAskAs[Req, Res proto.Message](w *world, caller *statev1.Caller, q command.Query[Req, Res], req Req) Res {
	w.t.Helper()
	res, err := ask(w, caller, q, req)
	if err != nil {
		w.t.Fatalf("%s: %v", q.Name, err)
	}
	return res
}

func (w *world) change(changes ...*pb.Change) {
	w.t.Helper()
	prepare(w, operator, acl.Change, &pb.ChangeRequest{Changes: changes})
}

func (w *world) openAccounts(paths ...string) {
	for _, p := range paths {
		prepare(w, operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	}
}

// createAll creates n numbered leaves, and returns their paths.
func (w *world) createAll(prefix string, n int) []string {
	paths := numbered(prefix, n)
	w.change(each(paths, create)...)
	return paths
}

// createProjects creates n projects in physics.
func (w *world) createProjects(n int) []string {
	paths := numbered(physics+"/p", n)
	managers := w.createAll("/user/managers/m", 1+n/100) // a principal has at most 256 roles in format 4
	for i, p := range paths {
		prepare(w, operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: managers[i/100]})
	}
	return paths
}

// createDeepProject creates projects in physics down to the depth limit, and returns the innermost.
func (w *world) createDeepProject() string {
	p := physics
	for range project.MaxDepth - 1 {
		p += "/in"
		prepare(w, operator, project.Create, &pb.CreateProjectRequest{Path: p, Manager: mia})
	}
	return p
}

func numbered(prefix string, n int) []string {
	return times(n, func(i int) string { return prefix + strconv.Itoa(i) })
}

func times[T any](n int, element func(i int) T) []T {
	all := make([]T, n)
	for i := range all {
		all[i] = element(i)
	}
	return all
}

func each[From, To any](all []From, convert func(From) To) []To {
	return times(len(all), func(i int) To { return convert(all[i]) })
}

func create(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Parents: true}}}
}

func directory(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p, Parents: true, Directory: true}}}
}

func removeAll(p string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: p, Recursive: true}}}
}

func rename(p, name string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: p, Name: name}}}
}

func annotate(p string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: a}}}
}

func giveRole(p, role string) *pb.Change {
	a := fsmtest.AppliedRole("")
	a.GetRole().Path = role
	return annotate(p, a)
}

func clause(p, operation string, sets ...[]string) *pb.Change {
	c := &pb.Clause{Operation: operation}
	for _, set := range sets {
		c.Sets = append(c.Sets, &pb.RoleSet{Roles: each(set, func(role string) *pb.RoleName { return &pb.RoleName{Path: role} })})
	}
	return annotate(p, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: c}})
}

func changes(all ...*pb.Change) *pb.ChangeRequest { return &pb.ChangeRequest{Changes: all} }
