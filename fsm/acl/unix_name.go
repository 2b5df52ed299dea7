package acl

import (
	"errors"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SetUnixName sets or removes a principal's Unix name, as an administrator.
var SetUnixName = command.Since(4, command.Audited(command.Define(&Commands, "identity.set_unix_name", maySetUnixName, setUnixName), noteUnixName))

// maySetUnixName requires Admin on the principal and also on /user, because all principals share one namespace of
// Unix names. Otherwise the administrator of a directory of guests could give a guest the name of somebody else's
// Unix account.
func maySetUnixName(_ kv.Reader, req *pb.SetUnixNameRequest) ([]command.Need, error) {
	p, err := identity.ParsePrincipal(req.Principal)
	switch {
	case err != nil:
	case req.Clear == (req.Name != ""):
		err = fault.Invalid.New("give either a Unix name or --clear")
	case !req.Clear:
		err = identity.CheckUnixName(req.Name)
	}
	return []command.Need{{Operation: command.Admin, Path: p}, {Operation: command.Admin, Path: tree.Users}}, err
}

func setUnixName(tx *command.Tx, req *pb.SetUnixNameRequest) (*pb.SetUnixNameResponse, error) {
	p, _ := identity.ParsePrincipal(req.Principal)
	err := identity.SetUnixName(tx, p, req.Name, identity.UnixNameByAdministrator)
	// A conflict names the principal that has the Unix name, so redact the refusal for the caller.
	if refusal, ok := errors.AsType[*fault.Fault](fault.AtFormat(err, tx.Format)); ok {
		return nil, NamesFor(tx, &tx.Caller, tx.Time).Refusal(refusal)
	}
	return &pb.SetUnixNameResponse{Index: tx.Index}, err
}

func noteUnixName(req *pb.SetUnixNameRequest) *command.Note {
	if req.Clear {
		return command.NoteOn("remove the Unix name of", req.Principal)
	}
	return command.NoteOn("give the Unix name "+fault.Quote(req.Name)+" to", req.Principal)
}
