package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	"acquired/fsm/tree/policy"
	pb "acquired/proto/acquired/v1"
)

// Holders lists the principals that may perform each operation on a path, with the roles and grants that give
// them access.
var Holders = command.DefineQuery(&Commands, "permission.holders", mayAskHolders, answerHolders)

func mayAskHolders(_ kv.Reader, req *pb.PermissionHoldersRequest) ([]command.Need, error) {
	return mayView(req.Path)
}

func answerHolders(v *command.ReadView, req *pb.PermissionHoldersRequest) (*pb.PermissionHoldersResponse, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	operations, err := parseOperations(req.Operations)
	if err != nil {
		return nil, err
	}
	if len(operations) == 0 {
		operations = command.Operations()
	}
	limit, err := pageLimit(req.Limit)
	if err != nil {
		return nil, err
	}
	if tree.Find(v, p) == nil {
		return nil, command.NotFound(p)
	}
	asker := callerOf(v)
	res := &pb.PermissionHoldersResponse{}
	for _, o := range operations {
		res.Operations = append(res.Operations, asker.holdersOf(o, p, limit))
	}
	return res, nil
}

// holdersOf lists the principals that may perform an operation on a path, as shown to s.
//
// A principal is named if s may ask about its access. If s administers the path, the other principals that s
// may View are included too: by name if knowsAsAdministrator allows it, and otherwise in the count Others.
// Principals beyond the limit are also counted there.
func (s *subject) holdersOf(o command.Operation, p path.Path, limit int) *pb.OperationHolders {
	rights := rightsAt(s.r, p, s.now)
	// If a principal without any role would be allowed and nobody is denied, report "everyone" instead of a list.
	anybody := subject{r: s.r, now: s.now, closure: policy.NewClosure(nil), clausesOnly: true}
	if openToAll, _ := anybody.decide(o, p, rights); openToAll && !isDeniedToAny(s.r, s.now, p, command.View, o) {
		return &pb.OperationHolders{Operation: o.String(), Everyone: true}
	}
	res := &pb.OperationHolders{Operation: o.String(), Incomplete: !s.isAuditor()}
	administers := s.wouldAllow(command.Admin, p)
	search := newPrincipalSearch(s.r, s.now, p, false, command.View, o)
	for principal := range search.principals(path.Root, "") {
		mayAsk := s.mayAsk(principal)
		if !mayAsk && !(administers && s.mayView(principal)) {
			continue
		}
		if len(res.Holders) == limit || !mayAsk && !s.knowsAsAdministrator(principal, p) {
			res.Others++
			continue
		}
		who := principalAt(s.r, s.now, tree.Find(s.r, principal))
		holder := who.reasons(s, o, p, rights)
		holder.Disabled = identity.Disabled(s.r, principal)
		if !mayAsk {
			s.hideConfidentialRoles(holder)
		}
		res.Holders = append(res.Holders, holder)
	}
	return res
}

// hideConfidentialRoles removes the roles whose holders s may not list, and the grants to those roles.
func (s *subject) hideConfidentialRoles(holder *pb.PermissionHolder) {
	holder.Roles = slices.DeleteFunc(holder.Roles, s.isConfidentialRole)
	holder.Grants = slices.DeleteFunc(holder.Grants, func(grant *pb.PermissionEntry) bool { return s.isConfidentialRole(grant.To) })
}

// isDeniedToAny reports whether any principal is denied one of the operations on a path.
func isDeniedToAny(r kv.Reader, now int64, p path.Path, operations ...command.Operation) bool {
	for denial := range grants.Denials.Above(r, p) {
		if denial.Has(now, operations...) {
			return true
		}
	}
	return false
}

// principalAt returns the subject for a principal's node. It has the roles that the tree gives the principal,
// and none from a token.
func principalAt(r kv.Reader, now int64, n *tree.Node) subject {
	return subject{r: r, now: now, principal: n.Path, node: grants.Node{Path: n.Path, NodeID: n.NodeID}, closure: identity.Held(r, n, now)}
}

// hasOwnRules reports whether a grant or denial that applies to a path names the subject itself.
func (s *subject) hasOwnRules(p path.Path) (found bool) {
	for _, t := range grants.Tables {
		s.eachRule(t, p, func(rule *grants.Rule) {
			found = found || !rule.Subject.IsGroup() && operationsOf(rule, s.now) != 0
		})
	}
	return found
}

// seesAsMember reports whether a principal has a role in a project that s may Read.
func (s *subject) seesAsMember(principal path.Path) bool {
	return slices.ContainsFunc(identity.Applied(s.r, principal), func(applied identity.AppliedRole) bool {
		return applied.InForce(s.now) && s.seesHoldersOf(applied.Role)
	})
}

// seesHoldersOf reports whether s may list a role's holders: the role must belong to a project that s may
// Read.
func (s *subject) seesHoldersOf(role path.Path) bool {
	return tree.ProjectRoles.Covers(role) && s.wouldAllow(command.Read, tree.ProjectOf(role))
}

// reasons returns the roles and grants through which s may perform an operation, redacted for the asker. The
// roles come from the deepest clause that has role sets. It assumes that the operation is allowed.
func (s *subject) reasons(asker *subject, o command.Operation, p path.Path, rights *policy.Rights) *pb.PermissionHolder {
	holder := &pb.PermissionHolder{Principal: string(s.principal), ByClause: s.closure.May(o, rights)}
	var deepestSets [][]path.Path
	for _, clause := range applicableClauses(s.r, s.now, o, p) {
		if holder.ByClause && len(clause.Sets) > 0 {
			deepestSets = clause.Sets
		}
	}
	for _, role := range slices.Concat(deepestSets...) {
		if s.holds(role) && asker.mayKnowName(role) && !slices.Contains(holder.Roles, string(role)) {
			holder.Roles = append(holder.Roles, string(role))
		}
	}
	s.eachRule(grants.Grants, p, func(grant *grants.Rule) {
		holder.Grants = append(holder.Grants, asker.showEntries(grants.Grants, grant, setOf(o))...)
	})
	slices.SortFunc(holder.Grants, compareEntries)
	return holder
}
