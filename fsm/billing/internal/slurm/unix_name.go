package slurm

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

var (
	// UnixNames lists principals with their Unix names, for a connector.
	UnixNames = command.DefineQuery(&schema.Commands, "usage.unix_names", mayListUnixNames, listUnixNames)
	// PinUnixNames makes the last part of each principal's path its Unix name, unless it has one.
	PinUnixNames = command.Since(4, command.Routine(command.Define(&schema.Commands, "usage.pin_unix_names", mayPinUnixNames, pinUnixNames)))
)

func mayListUnixNames(_ kv.Reader, req *pb.UnixNamesRequest) ([]command.Need, error) {
	resource, badResource := schema.ParseResource(req.Resource)
	directory, badDirectory := path.Parse(req.Directory)
	_, badLimit := command.Lines(req.Limit)
	if err := cmp.Or(badResource, badDirectory, badLimit); err != nil {
		return nil, err
	}
	if !tree.Users.Covers(directory) && !tree.Workloads.Covers(directory) {
		return nil, fault.Invalid.New("the directory must be in %s or %s, but %s is not", tree.Users, tree.Workloads, directory)
	}
	if _, err := identity.ParsePrincipal(req.Cursor); err != nil && req.Cursor != "" {
		return nil, command.BadCursor(req.Cursor)
	}
	return []command.Need{{Operation: command.Meter, Path: resource}}, nil
}

func listUnixNames(v *command.ReadView, req *pb.UnixNamesRequest) (*pb.UnixNamesResponse, error) {
	if _, err := schema.FindResource(v, req.Resource); err != nil {
		return nil, err
	}
	directory, _ := path.Parse(req.Directory)
	mayView := acl.MayOne(v, &v.Caller, v.Time, command.View)
	limit, _ := command.Lines(req.Limit)
	res := &pb.UnixNamesResponse{}
	for n := range tree.Descendants(v, directory, path.Path(req.Cursor)) {
		if !identity.IsPrincipal(n) || !mayView(n.Path) {
			continue
		}
		if len(res.Principals) == limit {
			res.Cursor = res.Principals[limit-1].Principal
			break
		}
		res.Principals = append(res.Principals, &pb.PrincipalUnixName{Principal: string(n.Path), UnixName: identity.UnixName(v, n.Path)})
	}
	if len(res.Principals) > 0 || req.Cursor != "" {
		return res, nil
	}
	switch n := tree.Find(v, directory); {
	case n == nil || !mayView(directory):
		return nil, command.NotFound(directory)
	case identity.IsPrincipal(n):
		return nil, fault.Conflict.New("%s is a principal, not a directory", directory).With("path", string(directory))
	}
	return res, nil
}

func mayPinUnixNames(_ kv.Reader, req *pb.PinUnixNamesRequest) ([]command.Need, error) {
	if len(req.Principals) > schema.MaxRecords {
		return nil, fault.Invalid.New("too many principals in one call: %d given, and the limit is %d", len(req.Principals), schema.MaxRecords)
	}
	resource, err := schema.ParseResource(req.Resource)
	for _, name := range req.Principals {
		_, invalid := identity.ParsePrincipal(name)
		err = cmp.Or(err, invalid)
	}
	return []command.Need{{Operation: command.Meter, Path: resource}}, err
}

func pinUnixNames(tx *command.Tx, req *pb.PinUnixNamesRequest) (*pb.PinUnixNamesResponse, error) {
	if _, err := schema.FindResource(tx, req.Resource); err != nil {
		return nil, err
	}
	mayRead := acl.MayOne(tx, &tx.Caller, tx.Time, command.Read)
	mayView := acl.MayOne(tx, &tx.Caller, tx.Time, command.View)
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	res := &pb.PinUnixNamesResponse{Index: tx.Index, Refusals: make([]string, len(req.Principals))}
	var pinned []string
	for i, name := range req.Principals {
		p, _ := identity.ParsePrincipal(name)
		if !mayView(p) || !slices.ContainsFunc(project.ProjectsOf(tx, p), mayRead) {
			res.Refusals[i] = string(p) + " is not a member of a project that you may Read"
			continue
		}
		if identity.UnixName(tx, p) != "" {
			continue
		}
		err := identity.SetUnixName(tx, p, p.Base(), identity.UnixNameByConnector)
		if refusal, ok := errors.AsType[*fault.Fault](fault.AtFormat(err, tx.Format)); ok {
			res.Refusals[i] = names.Refusal(refusal).Message
			continue
		}
		pinned = append(pinned, string(p))
	}
	if len(pinned) > 0 {
		note := schema.NoteAbout("give principals the last part of their path as their Unix name", pinned...)
		note.Details = strings.Join(pinned, " ")
		tx.RecordChanges()
		tx.Note(note)
	}
	return res, nil
}
