package acl

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// TwoFactorStatus lists the roles that require two-factor login, and the holders who have not set it up.
var TwoFactorStatus = command.DefineQuery(&Commands, "identity.two_factor_status", mayAskTwoFactorStatus, twoFactorStatus)

// maxNotEnrolled is the maximum number of principals without two-factor login that TwoFactorStatus names. The rest
// are only counted, as are the principals that the caller does not administer.
const maxNotEnrolled = 1000

func mayAskTwoFactorStatus(r kv.Reader, req *pb.TwoFactorStatusRequest) ([]command.Need, error) {
	if req.Role == "" {
		return identity.TwoFactorNeeds(r, ""), nil
	}
	role, err := identity.ParseRole(req.Role)
	return identity.TwoFactorNeeds(r, role), err
}

func twoFactorStatus(v *command.ReadView, req *pb.TwoFactorStatusRequest) (*pb.TwoFactorStatusResponse, error) {
	res := &pb.TwoFactorStatusResponse{}
	names := NamesFor(v, &v.Caller, v.Time)
	roles := identity.TwoFactorRoles(v)
	for _, role := range roles {
		res.RequiredRoles = append(res.RequiredRoles, names.Of(role))
	}
	if req.Role != "" {
		role, _ := identity.ParseRole(req.Role)
		if err := identity.CheckIsRole(v, role); err != nil {
			return nil, err
		}
		roles = []path.Path{role}
	}
	who := callerOf(v)
	for _, p := range holdersOfRoles(v, roles) {
		password, ok := identity.PasswordOf(v, p)
		policy := command.FindLoginPolicy(v, v.Hooks, p)
		hasLocalPassword := ok && password.HasHash() && policy.ManagedBy == ""
		switch {
		case !hasLocalPassword && !policy.Directory:
			res.WithoutPassword++
		case ok && password.Codes != "":
			res.Enrolled++
		case len(res.NotEnrolled) < maxNotEnrolled && who.administers(p):
			res.NotEnrolled = append(res.NotEnrolled, string(p))
		default:
			res.OthersNotEnrolled++
		}
	}
	return res, nil
}

// holdersOfRoles returns the principals that hold any of the roles, in order.
func holdersOfRoles(v *command.ReadView, roles []path.Path) (holders []path.Path) {
	if len(roles) == 0 {
		return nil
	}
	isListed := func(held path.Path) bool { return slices.Contains(roles, held) }
	for _, top := range []path.Path{tree.Users, tree.Workloads} {
		for n := range tree.Subtree(v, top, "") {
			if identity.IsPrincipal(n) && slices.ContainsFunc(identity.HeldRoles(v, n.Path, v.Time), isListed) {
				holders = append(holders, n.Path)
			}
		}
	}
	return holders
}
