package acl

import (
	"cmp"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Principals lists the users and workloads that the caller may View.
var Principals = command.DefineQuery(&Commands, "identity.principals", mayListPrincipals, listPrincipals)

// ShowPrincipal returns one user or workload.
var ShowPrincipal = command.DefineQuery(&Commands, "identity.show_principal", mayShowPrincipal, showPrincipal)

func mayListPrincipals(r kv.Reader, req *pb.PrincipalsRequest) ([]command.Need, error) {
	if req.Under == "" {
		return command.Public(r, req)
	}
	needs, err := mayView(req.Under)
	if err == nil && !holdsPrincipals(needs[0].Path) {
		return nil, fault.Invalid.New("cannot list principals in %[3]s: the path must be at or below %[1]s or %[2]s", tree.Users, tree.Workloads, needs[0].Path)
	}
	return needs, err
}

// holdsPrincipals reports whether there can be principals at or below a path.
func holdsPrincipals(p path.Path) bool {
	return p == path.Root || tree.Users.Covers(p) || tree.Workloads.Covers(p)
}

func listPrincipals(v *command.ReadView, req *pb.PrincipalsRequest) (*pb.PrincipalsResponse, error) {
	under, err := path.Parse(cmp.Or(req.Under, string(path.Root)))
	if err != nil {
		return nil, err
	}
	limit, err := pageLimit(req.Limit)
	if err != nil {
		return nil, err
	}
	after, err := cursorPath(req.Cursor)
	if err != nil {
		return nil, err
	}
	if tree.Find(v, under) == nil {
		return nil, command.NotFound(under)
	}
	who, res := callerOf(v), &pb.PrincipalsResponse{}
	for n := range tree.SubtreeBut(v, under, after, func(p path.Path) bool { return !holdsPrincipals(p) || who.refusedBelow(p, command.View) }) {
		if !identity.IsPrincipal(n) || !who.mayView(n.Path) || req.Disabled && !identity.Disabled(v, n.Path) {
			continue
		}
		if len(res.Principals) == limit {
			res.Cursor = res.Principals[limit-1].Path
			break
		}
		res.Principals = append(res.Principals, describePrincipal(v, n.Path, who.wouldAllow(command.Admin, n.Path)))
	}
	return res, nil
}

func mayShowPrincipal(_ kv.Reader, req *pb.ShowPrincipalRequest) ([]command.Need, error) {
	p, err := identity.ParsePrincipal(req.Principal)
	return []command.Need{{Operation: command.View, Path: p, OrSelf: true}}, err
}

func showPrincipal(v *command.ReadView, req *pb.ShowPrincipalRequest) (*pb.Principal, error) {
	p, _ := identity.ParsePrincipal(req.Principal)
	n := tree.Find(v, p)
	switch {
	case n == nil:
		return nil, command.NotFound(p)
	case !identity.IsPrincipal(n):
		return nil, fault.Conflict.New("%s is a directory, not a principal", p).With("path", string(p))
	}
	callerIsAdmin := MayOne(v, &v.Caller, v.Time, command.Admin)(p)
	shown := describePrincipal(v, p, callerIsAdmin)
	if callerIsAdmin || p == v.Caller.Principal {
		shown.Login = loginStatusOf(v, n)
	}
	return shown, nil
}

// describePrincipal returns a principal's details. Its kinds of credentials and its expiry are only shown to
// the principal itself and to its administrators.
func describePrincipal(v *command.ReadView, p path.Path, callerIsAdmin bool) *pb.Principal {
	shown := &pb.Principal{
		Path: string(p), Disabled: identity.Disabled(v, p),
		UnixName: identity.UnixName(v, p), UnixNameOrigin: identity.UnixNameOrigin(v, p),
	}
	if callerIsAdmin || p == v.Caller.Principal {
		shown.Credentials = credentialsOf(v, p)
		shown.EndUnixNanos = identity.EndOf(v, p)
	}
	return shown
}

// credentialsOf returns the kinds of credentials that a principal has.
func credentialsOf(v *command.ReadView, p path.Path) (kinds []string) {
	if password, ok := identity.PasswordOf(v, p); ok {
		if password.HasHash() {
			kinds = append(kinds, "password")
		}
		if password.Codes != "" {
			kinds = append(kinds, "totp")
		}
	}
	if len(identity.SSHKeys(v, p, v.Time)) > 0 {
		kinds = append(kinds, "ssh-key")
	}
	if slices.ContainsFunc(identity.AccessKeysOf(v, p), func(k identity.AccessKey) bool {
		_, valid := identity.FindAccessKey(v, k.ID)
		return valid
	}) {
		kinds = append(kinds, "access-key")
	}
	return kinds
}
