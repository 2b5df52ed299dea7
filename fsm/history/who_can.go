package history

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	pb "acquired/proto/acquired/v1"
)

// This file lists who could perform an operation on a path in a past period: first the principals, then the shares
// of a drive or the loans (temporary keys and presigned URLs) of a dataset. A segment is a part of the period in
// which a value stayed the same. NodeID is the unique id of a node.

// WhoCan lists who could perform an operation on a path, and when.
var WhoCan = command.DefineQuery(&Commands, "history.who_can", command.Public[*pb.PastWhoCanRequest], answerWhoCan)

// whoCan is a PastWhoCanRequest that is being answered.
type whoCan struct {
	*question
	path      path.Path
	operation command.Operation
	// nodes has the NodeID of the node at the path, or 0. The root's is 0 too, but it has no loans.
	nodes []segment[uint64]
	// requirements has what the operation required there, or nil while nobody was allowed it.
	requirements []segment[*acl.Requirement]
	// isExact is set if grants or denials applied in the period, so that each candidate needs the full permission
	// check.
	isExact bool
	// sufficient caches the results of directorySuffices.
	sufficient map[path.Path]bool
	page       *page
	res        *pb.PastWhoCanResponse
}

func answerWhoCan(v *command.ReadView, req *pb.PastWhoCanRequest) (res *pb.PastWhoCanResponse, err error) {
	w := &whoCan{sufficient: make(map[path.Path]bool), res: new(pb.PastWhoCanResponse)}
	if w.operation, err = command.ParseOperation(req.Operation); err != nil {
		return nil, err
	}
	if w.path, err = path.Parse(req.Path); err != nil {
		return nil, err
	}
	under, err := path.Parse(cmp.Or(req.Under, string(path.Root)))
	if err != nil {
		return nil, err
	}
	if w.page, err = newPage(v, req.Limit); err != nil {
		return nil, err
	}
	if w.question, err = newQuestion(v, w.path, req.Period); err != nil {
		return nil, err
	}
	nodes, err := w.auditedNodes(w.path)
	if err != nil {
		return nil, err
	}
	w.nodes = nodes

	done := 0
	if number, ok := strings.CutPrefix(req.Cursor, delegatedCursor); ok {
		if done, err = strconv.Atoi(number); err != nil || done < 0 {
			return nil, command.BadCursor(req.Cursor)
		}
	} else {
		after, err := parseCursor(req.Cursor)
		if err != nil {
			return nil, err
		}
		w.addPrincipals(under, after)
	}
	if w.res.Cursor == "" {
		w.addDelegated(done)
	}
	w.res.Period, w.res.OtherPaths = w.describe(), w.otherPaths(w.path)
	w.res.Incomplete = w.incomplete
	return w.res, nil
}

// nodesAt returns the NodeID of the node at a path over the period, or 0 while there was none that the
// caller may audit.
func (q *question) nodesAt(p path.Path) []segment[uint64] {
	return walk(q, func(v *kv.PastView, _ int64) uint64 {
		if n := q.findAudited(v, p); n != nil {
			return n.NodeID
		}
		return 0
	})
}

// auditedNodes is nodesAt, but refuses a path that never had such a node.
func (q *question) auditedNodes(p path.Path) ([]segment[uint64], error) {
	nodes := q.nodesAt(p)
	if p != path.Root && len(runs(nodes)) == 0 { // the root's NodeID is 0
		return nil, q.errNeverThere(p)
	}
	return nodes, nil
}

// addPrincipals works out once what the path required over the period, and compares that with what each
// candidate held.
func (w *whoCan) addPrincipals(under, after path.Path) {
	w.requirements = walk(w.question, func(v *kv.PastView, now int64) *acl.Requirement {
		if w.findAudited(v, w.path) == nil {
			return nil
		}
		return acl.RequirementOf(v, now, w.path, false, w.operation)
	})
	candidates := w.newCandidates()
	for _, s := range w.requirements {
		candidates.addRequirement(s.value)
	}
	w.isExact = w.hadPermissions(w.path)
	w.addGrantees(candidates, slices.Collect(grants.Grants.Above(candidates.ever, w.path)))
	for p := range candidates.after(under, after) {
		if w.isSafeCursor(after) && !w.page.hasRoom() {
			w.res.Cursor = string(after)
			return
		}
		for _, s := range runs(w.allowed(p)) {
			if who := (tree.Ref{Path: p, NodeID: s.value.nodeID}); w.shows(who) {
				row := w.describeAccess(who, s.span(s.value.disabled))
				w.res.Principals = append(w.res.Principals, row)
				w.page.add(proto.Size(row))
			}
		}
		after = p
	}
}

// allowed returns the principals at a path, for the times at which they met the requirement.
func (w *whoCan) allowed(p path.Path) []segment[person] {
	if w.isExact {
		return walk(w.question, func(v *kv.PastView, now int64) person {
			n := findPrincipal(v, p)
			if n == nil || w.findAudited(v, w.path) == nil || acl.HolderAt(v, now, n, w.operation, w.path, false) == nil {
				return person{}
			}
			return person{n.NodeID, identity.Disabled(v, p)}
		})
	}
	if w.directorySuffices(p.Parent()) { // skip the principal's own roles, which are slow to read
		return overlap(w.question, w.requirements, w.persons(p), func(required *acl.Requirement, who person) person {
			if required == nil {
				return person{}
			}
			return who
		})
	}
	return overlap(w.question, w.requirements, w.holdings(p, false), func(required *acl.Requirement, h holding) person {
		if h.nodeID != 0 && required.MetBy(h.closure) {
			return h.person
		}
		return person{}
	})
}

// directorySuffices reports whether the roles that a directory passes on met every requirement of the
// period. More roles never take access away.
func (w *whoCan) directorySuffices(directory path.Path) bool {
	if suffices, known := w.sufficient[directory]; known {
		return suffices
	}
	held := walk(w.question, func(v *kv.PastView, now int64) *policy.Closure {
		if n := tree.Find(v, directory); n != nil {
			return identity.Held(v, n, now)
		}
		return nil
	})
	met := overlap(w.question, w.requirements, held, func(required *acl.Requirement, roles *policy.Closure) bool {
		return required == nil || roles == nil || required.MetBy(roles)
	})
	suffices := !slices.ContainsFunc(met, func(s segment[bool]) bool { return !s.value })
	w.sufficient[directory] = suffices
	return suffices
}

// isSafeCursor reports whether a page may end after a principal: a cursor must not name a hidden one.
func (q *question) isSafeCursor(p path.Path) bool { return p == "" || q.seesAll || q.names.Known(p) }

// addDelegated adds the shares of a drive or the loans of a dataset, after those that earlier pages had.
func (w *whoCan) addDelegated(done int) {
	position := 0
	// next advances to the next share or loan. add is false if an earlier page had it, and more is false if this
	// page is full.
	next := func() (add, more bool) {
		if position++; position <= done {
			return false, true
		}
		if !w.page.hasRoom() {
			w.res.Cursor = delegatedCursor + strconv.Itoa(position-1)
			return false, false
		}
		return true, true
	}
	for _, id := range w.shareIDs(w.path, runs(w.nodes)) {
		if add, more := next(); !more {
			return
		} else if add {
			w.addShare(id)
		}
	}
	for _, node := range runs(w.nodes) {
		for loan := range w.loansOf(w.path, node) {
			if !slices.Contains(loan.Operations, w.operation) {
				continue
			}
			if add, more := next(); !more {
				return
			} else if add {
				w.addLoan(loan)
			}
		}
	}
}

func (w *whoCan) addShare(id command.ID) {
	// Names are joined, so that equal states compare equal.
	type state struct{ kind, file, with, by string }
	states := walk(w.question, func(v *kv.PastView, now int64) state {
		share, ok := drive.ShareAt(v, now, id, w.path, w.operation)
		if !ok || w.findAudited(v, w.path) == nil {
			return state{}
		}
		with, by := w.namesIn(v, share.With), w.namesIn(v, share.Backers)
		return state{shareKind(share), share.File, strings.Join(with, " "), strings.Join(by, " ")}
	})
	for _, s := range runs(states) {
		w.addDelegation(&pb.DelegatedAccess{
			Kind: s.value.kind, Id: id.String(), File: w.sharedFile(w.path, id, s.value.file),
			With: strings.Fields(s.value.with), By: strings.Fields(s.value.by), Span: s.span(false),
		})
	}
}

func (w *whoCan) addLoan(loan bucket.PastLoan) {
	row := w.describeLoan(loan)
	row.Span = &pb.HistorySpan{FromUnixNanos: max(loan.Issued, w.from)}
	if loan.Expires <= w.lastTime() {
		row.Span.UntilUnixNanos = loan.Expires
	}
	w.addDelegation(row)
}

func (w *whoCan) addDelegation(row *pb.DelegatedAccess) {
	w.res.Delegated = append(w.res.Delegated, row)
	w.page.add(proto.Size(row))
}
