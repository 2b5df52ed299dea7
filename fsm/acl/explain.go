package acl

import (
	"iter"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	pb "acquired/proto/acquired/v1"
)

// Explain returns why a principal may or may not perform an operation on a path. It lists the clauses
// that apply, whether or not the principal satisfies them, and the principal's grants and denials.
//
// It requires View on the path. So callers cannot learn why a path is hidden from themselves, or that it
// exists, but they can learn why it is hidden from another principal.
var Explain = command.DefineQuery(&Commands, "acl.explain", mayExplain, answerExplain)

// The values of ExplainResponse.Reason.
const (
	reasonAllowed  = "allowed"
	reasonNotFound = "not-found"
	reasonNoClause = "no-clause"
	reasonClause   = "clause"
	reasonDenied   = "denied"
	reasonOperator = "operator"
	reasonDisabled = "disabled"
	reasonKeyLimit = "key-limit"
	reasonRedacted = "redacted"
)

// mayExplain is the rule of Explain. It leaves the check for View on the path to answerExplain, so that
// a caller who may not ask about the principal gets that refusal first.
func mayExplain(_ kv.Reader, req *pb.ExplainRequest) ([]command.Need, error) {
	needs, err := mayViewSubject(req.Principal)
	if err != nil {
		return nil, err
	}
	if _, err := path.Parse(req.Path); err != nil {
		return nil, err
	}
	return needs, nil
}

func answerExplain(v *command.ReadView, req *pb.ExplainRequest) (*pb.ExplainResponse, error) {
	q, err := newQuestion(v, req.Principal, req.Path)
	if err != nil {
		return nil, err
	}
	o, err := command.ParseOperation(req.Operation)
	if err != nil {
		return nil, err
	}
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	asker := callerOf(v)
	if err := asker.require(command.View, p); err != nil {
		return nil, err
	}
	res := q.about.explanation(&asker, o, p)
	if q.asAdministrator {
		asker.redactExplanation(res)
	}
	if q.exceedsReadOnlyKey(o) {
		res.Allowed = false
		res.Reason, res.Operation = reasonKeyLimit, o.String()
	}
	return res, nil
}

// explanation builds the response of Explain for the subject, and redacts the names that the asker may
// not View. If access is refused, res.Operation is the operation that failed: either o or View.
func (s *subject) explanation(asker *subject, o command.Operation, p path.Path) *pb.ExplainResponse {
	clauses := s.explainClauses(asker, o, p)
	res := &pb.ExplainResponse{Clauses: clauses, Permissions: s.explainPermissions(asker, o, p)}
	res.Allowed, res.Visible = s.check(o, p)
	if !res.Visible && !s.disabled && o != command.View {
		// Every operation requires View, so its clauses are part of the explanation.
		res.Clauses = append(s.explainClauses(asker, command.View, p), clauses...)
	}
	denied := s.deniedOn(p)
	switch {
	case s.disabled:
		res.Reason, res.Operation = reasonDisabled, o.String()
	case s.operator:
		res.Reason = reasonOperator
	case res.Allowed:
		res.Reason = reasonAllowed
	case !res.Visible && denied.has(command.View):
		res.Reason, res.Operation = reasonDenied, command.View.String()
	case !res.Visible:
		res.Reason, res.Operation = reasonNotFound, command.View.String()
	case denied.has(o):
		res.Reason, res.Operation = reasonDenied, o.String()
	case len(clauses) == 0:
		res.Reason, res.Operation = reasonNoClause, o.String()
	default:
		res.Reason, res.Operation = reasonClause, o.String()
	}
	return res
}

// explainClauses returns the clauses that apply to an operation on a path, each with the roles in it that
// the subject holds. Roles that the asker may not View are redacted. Clauses on ancestors that it may not
// View are still listed, because they affect a path that it can see.
func (s *subject) explainClauses(asker *subject, o command.Operation, p path.Path) (clauses []*pb.ExplainedClause) {
	isGranted := s.grantedOn(p).has(o)
	for attachedTo, clause := range applicableClauses(s.r, s.now, o, p) {
		explained := &pb.ExplainedClause{
			At: string(attachedTo), Unique: clause.Unique, Operation: o.String(), Local: clause.Local, Met: true,
			IsDefault: clause.Default, Waived: clause.Default && isGranted,
		}
		for _, set := range clause.Sets {
			var held []path.Path
			for _, role := range set {
				if s.holds(role) {
					held = append(held, role)
				}
			}
			isMet := len(held) > 0
			explained.Met = explained.Met && isMet
			explained.Sets = append(explained.Sets, &pb.ExplainedSet{Met: isMet, Roles: asker.roleNames(set), Held: asker.roleNames(held)})
		}
		clauses = append(clauses, explained)
	}
	return clauses
}

// explainPermissions returns the subject's grants and denials of an operation and of View, from the root down.
func (s *subject) explainPermissions(asker *subject, o command.Operation, p path.Path) (all []*pb.PermissionEntry) {
	for _, t := range grants.Tables {
		s.eachRule(t, p, func(rule *grants.Rule) {
			all = append(all, asker.showEntries(t, rule, setOf(command.View)|setOf(o))...)
		})
	}
	slices.SortFunc(all, compareEntries)
	return all
}

// applicableClauses yields the clauses in force for an operation on a path, from the root down, each with the
// path that it is attached to. Local clauses of ancestors do not apply.
func applicableClauses(r kv.Reader, now int64, o command.Operation, p path.Path) iter.Seq2[path.Path, *tree.Clause] {
	return func(yield func(path.Path, *tree.Clause) bool) {
		for ancestor := range p.Ancestors() { // includes p
			clauses := tree.Clauses(r, ancestor)
			for i := range clauses {
				c := &clauses[i]
				applies := c.Operation == o && c.InForce(now) && (!c.Local || ancestor == p)
				if applies && !yield(ancestor, c) {
					return
				}
			}
		}
	}
}
