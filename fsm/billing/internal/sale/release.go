package sale

import (
	"cmp"

	"acquired/fsm/acl"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Release lets an administrator free the money of an open sale.
var Release = command.Since(releaseFormat, command.Audited(command.Essential(
	command.Define(&schema.Commands, "usage.release_sale", mayRelease, release)), noteRelease))

// mayRelease requires Admin on the resource. A project's manager may not release a sale, because they could then spend
// money that is reserved for running work.
func mayRelease(_ kv.Reader, req *pb.ReleaseSaleRequest) ([]command.Need, error) {
	resource, badResource := schema.ParseResource(req.Resource)
	_, badID := parseID(req.Id)
	if err := cmp.Or(badResource, badID, schema.CheckReason(req.Reason)); err != nil {
		return nil, err
	}
	return []command.Need{{Operation: command.Admin, Path: resource}}, nil
}

func noteRelease(req *pb.ReleaseSaleRequest) *command.Note {
	return schema.NoteAbout("release "+req.Id+" of "+req.Resource+": "+req.Reason, req.Resource)
}

func release(tx *command.Tx, req *pb.ReleaseSaleRequest) (*pb.ReleaseSaleResponse, error) {
	resource, err := schema.FindResource(tx, req.Resource)
	if err != nil {
		return nil, err
	}
	id, _ := parseID(req.Id)
	s, exists := find(tx, id)
	if !exists || s.resource.NodeID != resource.NodeID {
		return nil, fault.NotFound.New("%s has no sale %s", resource.Path, id).With("id", req.Id)
	}
	switch s.state {
	case finished:
		return nil, fault.Conflict.New(`cannot release %s, because it is already finished: refund it with "acquired usage void"`, id).With("id", req.Id)
	case reserved:
		tx.Note(command.NoteOn("it was reserved for "+string(s.user.Current(tx))+" in", string(s.project.Path)))
		s.cancel(tx, released)
	}
	names := acl.NamesFor(tx, &tx.Caller, tx.Time)
	return &pb.ReleaseSaleResponse{Index: tx.Index, Sale: s.describeWith(tx, names)}, nil
}
