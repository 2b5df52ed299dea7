package acl

import (
	"fmt"
	"io"
	"iter"
	"runtime/debug"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/fsm"
	fsmacl "acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/accessfile"
)

// This file checks assertions offline, for "acl test --universe". It loads a universe (an access tree from a file) into
// a private state machine, and runs the permission checks there.

// trialMachine is a private state machine in memory. It gives the same answers as a cluster with the same tree.
type trialMachine struct {
	machine *fsm.Machine
	caller  command.Caller
	index   uint64
	now     int64
}

// noEngine is a storage engine that discards all writes. Permission checks do not need storage, because the state
// machine keeps the access tree in memory.
type noEngine struct{}

func (noEngine) Snapshot() kv.Snapshot     { return noEngine{} }
func (noEngine) Commit([]kv.Write)         {}
func (noEngine) Get([]byte) ([]byte, bool) { return nil, false }
func (noEngine) Close()                    {}
func (noEngine) Scan(_, _ []byte, _ bool) iter.Seq2[[]byte, []byte] {
	return func(func(key, value []byte) bool) {}
}

func newTrialMachine(now time.Time) *trialMachine {
	return &trialMachine{
		machine: fsm.New(noEngine{}),
		caller:  command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate, Issued: now.UnixNano()},
		now:     now.UnixNano(),
	}
}

// trialPart is the maximum number of changes in one command that loads grants and denials.
const trialPart = 1000

// trialGCPercent is the garbage collector's target percentage (GOGC) while a file is evaluated.
const trialGCPercent = 40

// evaluateOnFile checks assertions against the access tree in a file.
func evaluateOnFile(in io.Reader, notes io.Writer, flags *universeFlags, name string, assertions []accessfile.Assertion) ([]accessfile.Result, error) {
	// Building the tree produces much garbage. Frequent collection keeps the memory use close to the size of the tree.
	defer debug.SetGCPercent(debug.SetGCPercent(trialGCPercent))
	u, _, err := flags.read(in, name)
	if err != nil {
		return nil, err
	}
	m := newTrialMachine(time.Now())
	adoptSourced(u)
	permissions := u.TakePermissions() // they can name projects, which are created last
	if err := m.load(u); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err := m.loadPermissions(notes, permissions); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return accessfile.Evaluate(assertions, m.oracle())
}

// load loads the universe into the machine, including its accounts and projects. It empties the universe's nodes.
func (m *trialMachine) load(u accessfile.Universe) error {
	operator := m.caller
	m.caller = command.Caller{Principal: command.System}
	if err := applyTrial(m, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: system.Format}); err != nil {
		return err
	}
	m.caller = operator
	if err := m.openAccounts(u); err != nil {
		return err
	}
	if err := m.createQueues(u); err != nil {
		return err
	}
	existing, err := m.export("/")
	if err != nil {
		return err
	}
	kept := keptOf(u) // before Make empties the nodes
	err = u.Make(existing, func(changes []*pb.Change) error {
		return applyTrial(m, fsmacl.Change, &pb.ChangeRequest{Changes: changes, Force: true})
	})
	if err != nil {
		return err
	}
	return kept.load(m)
}

// adoptSourced removes the marks of identity sources, so that their users and roles are loaded too.
func adoptSourced(u accessfile.Universe) {
	for i := range u.Nodes {
		n := &u.Nodes[i]
		n.Source = ""
		for j := range n.Roles {
			n.Roles[j].Source = ""
		}
	}
}

// loadPermissions adds grants and denials to a machine that has their nodes.
func (m *trialMachine) loadPermissions(notes io.Writer, u accessfile.Universe) error {
	if len(u.Nodes) == 0 {
		return nil
	}
	existing, err := m.export("/")
	if err != nil {
		return err
	}
	plan, err := u.PlanFor(accessfile.Cluster{Nodes: existing, Now: m.now}, accessfile.Merge)
	if err != nil {
		return err
	}
	for _, note := range plan.Notes {
		fmt.Fprintln(notes, "note:", cli.Printable(note.String()))
	}
	for _, part := range plan.Parts(trialPart, maxPartBytes) {
		if err := applyTrial(m, fsmacl.Change, &pb.ChangeRequest{Changes: part, Force: true}); err != nil {
			return err
		}
	}
	return nil
}

// openAccounts opens the universe's accounts through the ledger, because a change to the tree cannot create them.
func (m *trialMachine) openAccounts(u accessfile.Universe) error {
	const asset = "TRIAL"
	if err := applyTrial(m, ledger.CreateAsset, &pb.CreateAssetRequest{Code: asset}); err != nil {
		return err
	}
	for i := range u.Nodes {
		if u.Nodes[i].Kind != accessfile.Account {
			continue
		}
		request := &pb.OpenAccountRequest{Path: string(u.Nodes[i].Path), Asset: asset}
		if err := applyTrial(m, ledger.OpenAccount, request); err != nil {
			return err
		}
	}
	return nil
}

// applyTrial applies one command to the machine, as a log entry of its own.
func applyTrial[Req, Res proto.Message](m *trialMachine, of command.Command[Req, Res], request Req) error {
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(request)
	if err != nil {
		return err
	}
	entry, err := fsm.EncodeEntry(&statev1.Entry{UnixNanos: m.now, Commands: []*statev1.Command{
		{Name: of.Name, Caller: fsm.EncodeCaller(&m.caller), Body: body},
	}})
	if err != nil {
		return err
	}
	m.index++
	return m.machine.Apply(m.index, 1, entry)[0].Err
}

func askTrial[Req, Res proto.Message](m *trialMachine, q command.Query[Req, Res], request Req) (Res, error) {
	view := m.machine.View(m.caller)
	defer view.Close()
	return fsm.Ask(view, q, request)
}

func (m *trialMachine) export(path string) ([]*pb.ExportedNode, error) {
	nodes, _, err := pages(&limitFlag{}, func(cursor string, most uint32) ([]*pb.ExportedNode, string, error) {
		answer, err := askTrial(m, fsmacl.Export, &pb.ExportRequest{Path: path, Cursor: cursor, Limit: most})
		return answer.GetNodes(), answer.GetCursor(), err
	})
	return nodes, err
}

func (m *trialMachine) nodes(path string) ([]listedNode, error) {
	exported, err := m.export(path)
	nodes := make([]listedNode, len(exported))
	for i, e := range exported {
		nodes[i] = describeNode(e.Node)
	}
	return nodes, err
}

func (m *trialMachine) oracle() accessfile.Oracle {
	return accessfile.Oracle{
		Principals: func(under string) ([]string, error) { return principalsUnder(under, m.nodes) },
		Paths: func(under string) ([]string, error) {
			nodes, err := m.nodes(under)
			if fault.KindOf(err) == fault.NotFound {
				return nil, nil
			}
			paths := make([]string, len(nodes))
			for i, n := range nodes {
				paths[i] = n.Path
			}
			return paths, err
		},
		Check: func(principal string, operations, paths []string) ([]uint32, error) {
			answer, err := askTrial(m, fsmacl.CheckMany, &pb.CheckManyRequest{Principal: principal, Paths: paths, Operations: operations})
			return answer.GetAllowed(), err
		},
	}
}
