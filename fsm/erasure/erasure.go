// Package erasure exports and erases what the cluster stores about a person.
//
// An erasure removes the user at once. A sweep then visits every record and the history, a part with each
// log entry, and replaces the user's names with an alias. The export and the preview visit the same records.
// Domains take part through package personal. See docs/adr/0052-erasure.md.
package erasure

import (
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Commands lists the commands and queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// The calls of the package.
var (
	Erase   = command.Since(personal.Format, command.Audited(command.Define(&Commands, "people.erase", needsAdmin, erase), noteErase))
	List    = command.DefineQuery(&Commands, "people.erasures", needsAdmin, list)
	Export  = command.DefineQuery(&Commands, "people.export", needsAdmin, export)
	Preview = command.DefineQuery(&Commands, "people.preview_erasure", needsAdmin, preview)
)

// maxRunning is how many erasures can be unfinished.
const maxRunning = 1000

// erasure records that a person was erased. It is kept forever, so that a restore can repeat the erasure, and it
// contains no personal data.
type erasure struct {
	id                          uint64
	alias                       string
	started, finished           int64
	searched, erased, remaining uint64
}

func (e *erasure) fields(f kv.Fields) kv.Fields {
	return f.Uint(&e.id).Text(&e.alias).Int(&e.started, &e.finished).Uint(&e.searched, &e.erased, &e.remaining)
}

func (e *erasure) describe() *pb.Erasure {
	return &pb.Erasure{
		Id: e.id, Alias: e.alias, StartedUnixNanos: e.started, FinishedUnixNanos: e.finished,
		Searched: e.searched, Erased: e.erased, Remaining: e.remaining,
	}
}

var erasures = kv.NewTable(&Schema, "erasure/erasure", (*erasure).fields, func(e erasure) kv.Uint64Key { return kv.Uint64Key(e.id) }, 0)

var _ = facts.Ignore(facts.InLine, erasures, sweeps)

// Personal keeps a sweep from erasing the names that it looks for.
var Personal = &personal.Hook{Rules: []personal.TableRule{personal.Skip(sweeps)}}

// Any reports whether anybody was erased.
func Any(r kv.Reader) bool {
	for range erasures.All(r) {
		return true
	}
	return false
}

func needsAdmin[Req any](kv.Reader, Req) ([]command.Need, error) {
	return []command.Need{{Operation: command.Admin, Path: path.Root}}, nil
}

func noteErase(req *pb.ErasePersonRequest) *command.Note {
	return &command.Note{What: "erase " + plainAlias(req.Id), Accounts: []path.Path{path.Root}}
}

func erase(tx *command.Tx, req *pb.ErasePersonRequest) (*pb.ErasePersonResponse, error) {
	if earlier, ok := erasures.Get(tx, kv.Uint64Key(req.Id)); ok {
		return &pb.ErasePersonResponse{Index: tx.Index, Erasure: earlier.describe()}, nil
	}
	running := 0
	for range sweeps.All(tx) {
		running++
	}
	if running >= maxRunning {
		return nil, fault.Exhausted.New("cannot start another erasure: the limit of %d running erasures is reached; wait until some have finished", running)
	}
	p, err := readCensus(tx).identify(req.Id)
	if err != nil {
		return nil, err
	}
	if err := removeIfAllowed(tx, p); err != nil {
		return nil, err
	}
	started := erasure{id: p.ID, alias: p.Alias, started: tx.Time}
	erasures.Put(tx.Tx, started)
	sweeps.Put(tx.Tx, sweep{person: *p})
	return &pb.ErasePersonResponse{Index: tx.Index, Erasure: started.describe()}, nil
}

// removeIfAllowed does the immediate part of an erasure: it runs the domains' Check and Begin hooks, and removes
// the person's node.
func removeIfAllowed(tx *command.Tx, p *personal.Person) error {
	n := nodeOf(tx, p)
	if tx.Caller.Principal == p.Path() && (n != nil || tree.Find(tx, p.Path()) == nil) {
		return fault.Conflict.New("you cannot erase yourself: ask another administrator")
	}
	for _, hook := range hooks() {
		if hook.Check == nil {
			continue
		}
		if err := hook.Check(tx, p); err != nil {
			return err
		}
	}
	begin(tx, p)
	if n == nil {
		return nil
	}
	removal := &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: string(n.Path)}}}
	_, err := acl.Perform(tx, acl.Change.Definition, &pb.ChangeRequest{Changes: []*pb.Change{removal}})
	return err
}

func begin(tx *command.Tx, p *personal.Person) {
	for _, hook := range hooks() {
		if hook.Begin != nil {
			hook.Begin(tx, p)
		}
	}
}

// nodeOf returns the person's node in the tree, or nil if the person was removed.
func nodeOf(r kv.Reader, p *personal.Person) *tree.Node {
	return tree.Ref{Path: p.Path(), NodeID: p.ID}.Find(r)
}

func list(v *command.ReadView, req *pb.ErasuresRequest) (*pb.ErasuresResponse, error) {
	limit, err := command.Lines(req.Limit)
	if err != nil {
		return nil, err
	}
	if req.Id != 0 {
		e, ok := erasures.Get(v, kv.Uint64Key(req.Id))
		if !ok {
			return nil, fault.NotFound.New("no erasure of %s was found", plainAlias(req.Id))
		}
		return &pb.ErasuresResponse{Erasures: []*pb.Erasure{e.describe()}}, nil
	}
	first, err := strconv.ParseUint(req.Cursor, 10, 64)
	if err != nil && req.Cursor != "" {
		return nil, command.BadCursor(req.Cursor)
	}
	res := new(pb.ErasuresResponse)
	for e := range erasures.From(v, kv.Uint64Key(first)) {
		if len(res.Erasures) == limit {
			res.Cursor = strconv.FormatUint(e.id, 10)
			break
		}
		res.Erasures = append(res.Erasures, e.describe())
	}
	return res, nil
}
