package identity

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// TwoFactorRoleFormat is the first format in which a role can require two-factor login. From this format on, the
// credential of a login with a local password records in its Origin whether a two-factor code was given.
const TwoFactorRoleFormat = 9

// MaxTwoFactorRoles is how many roles can be set to require two-factor login.
const MaxTwoFactorRoles = 64

// RequireTwoFactor sets whether the holders of a role must give a two-factor code with their password.
var RequireTwoFactor = command.Since(TwoFactorRoleFormat, command.Audited(command.Essential(
	command.Define(&Commands, "identity.require_two_factor", mayRequireTwoFactor, requireTwoFactor)), noteRequireTwoFactor))

// twoFactorRole is a role that requires two-factor login. It is a path and not a tree.Ref, because
// principals hold a role by its path, even after an operator has forced its removal.
type twoFactorRole struct{ role path.Path }

func (t *twoFactorRole) fields(f kv.Fields) kv.Fields { return f.Path(&t.role) }

var twoFactorRoles = kv.NewTable(&Schema, "identity/two_factor_role", (*twoFactorRole).fields,
	func(t twoFactorRole) path.Path { return t.role }, kv.Resident).Since(TwoFactorRoleFormat)

// TwoFactorRoles returns the roles that require two-factor login, in order.
func TwoFactorRoles(r kv.Reader) (required []path.Path) {
	for t := range twoFactorRoles.All(r) {
		required = append(required, t.role)
	}
	return required
}

// IsTwoFactorRole reports whether a role requires two-factor login.
func IsTwoFactorRole(r kv.Reader, role path.Path) bool {
	_, ok := twoFactorRoles.Get(r, role)
	return ok
}

// HoldsTwoFactorRole reports whether a principal holds a role that requires two-factor login, at the log time.
func HoldsTwoFactorRole(r kv.Reader, p path.Path, now int64) bool {
	required := TwoFactorRoles(r)
	if len(required) == 0 {
		return false
	}
	return slices.ContainsFunc(HeldRoles(r, p, now), func(held path.Path) bool { return slices.Contains(required, held) })
}

// checkTwoFactorRoles rejects a credential that derives from a password without a second factor, if a role requires
// two-factor login. The roles of the caller count, and so do the roles of the principals that obtained the
// credential for the caller (its Actors). Checking only at login would miss a role that is granted later.
func checkTwoFactorRoles(r kv.Reader, caller *command.Caller, now int64) error {
	if !isPasswordAlone(caller.Origin) {
		return nil
	}
	needsCode := func(a command.Actor) bool { return HoldsTwoFactorRole(r, a.Principal, now) }
	if HoldsTwoFactorRole(r, caller.Principal, now) || slices.ContainsFunc(caller.Actors, needsCode) {
		return unauthenticated("a role requires two-factor login, and this login was made without a code: log in again")
	}
	return nil
}

// ParseRole parses a path below /role. It does not check that the role exists.
func ParseRole(s string) (path.Path, error) {
	p, err := path.Parse(s)
	if err != nil {
		return "", err
	}
	if !tree.Roles.Covers(p) || p == tree.Roles {
		return "", fault.Invalid.New("invalid role %[2]s: the path must be below %[1]s", tree.Roles, p)
	}
	return p, nil
}

// CheckIsRole returns an error unless there is a role at the path, or the path still requires two-factor login.
func CheckIsRole(r kv.Reader, role path.Path) error {
	switch n := tree.Find(r, role); {
	case IsTwoFactorRole(r, role):
		return nil
	case n == nil:
		return command.NotFound(role)
	case !tree.IsRole(n):
		return fault.Conflict.New("%s is a directory of roles, not a role", role).With("path", string(role))
	}
	return nil
}

func mayRequireTwoFactor(r kv.Reader, req *pb.RequireTwoFactorRequest) ([]command.Need, error) {
	role, err := ParseRole(req.Role)
	return TwoFactorNeeds(r, role), err
}

// TwoFactorNeeds returns the permissions for changing or inspecting a role's requirement. A removed role
// needs no View, so that its requirement can still be turned off.
func TwoFactorNeeds(r kv.Reader, role path.Path) []command.Need {
	needs := []command.Need{{Operation: command.Admin, Path: path.Root}}
	if role != "" && tree.Find(r, role) != nil {
		needs = append(needs, command.Need{Operation: command.View, Path: role})
	}
	return needs
}

func requireTwoFactor(tx *command.Tx, req *pb.RequireTwoFactorRequest) (*pb.RequireTwoFactorResponse, error) {
	role, err := ParseRole(req.Role)
	if err != nil {
		return nil, err
	}
	if err := CheckIsRole(tx, role); err != nil {
		return nil, err
	}
	res := &pb.RequireTwoFactorResponse{Index: tx.Index}
	if req.Off {
		twoFactorRoles.Delete(tx.Tx, role)
		return res, nil
	}
	if !IsTwoFactorRole(tx, role) && len(TwoFactorRoles(tx)) >= MaxTwoFactorRoles {
		return nil, fault.Exhausted.New("at most %d roles can require two-factor login: turn it off for another role first", MaxTwoFactorRoles)
	}
	twoFactorRoles.Put(tx.Tx, twoFactorRole{role})
	// The caller keeps its access, so there is always an administrator who can undo the change.
	if CheckCredential(tx, &tx.Caller, tx.Time) != nil {
		return nil, fault.Conflict.New("requiring two-factor login for %s would end your own login, which was made without a code: "+
			"set up two-factor login, and log in with a code first", role).With("path", string(role))
	}
	return res, nil
}

func noteRequireTwoFactor(req *pb.RequireTwoFactorRequest) *command.Note {
	if req.Off {
		return command.NoteOn("stop requiring two-factor login for", req.Role)
	}
	return command.NoteOn("require two-factor login for", req.Role)
}

// restoreTwoFactorRoles adds the cluster's requirements to the backup's, so that a restore turns none off.
func restoreTwoFactorRoles(tx *command.Tx, cluster kv.Reader) {
	for t := range twoFactorRoles.All(cluster) {
		twoFactorRoles.Put(tx.Tx, t)
	}
}
