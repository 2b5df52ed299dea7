package projectapi

import (
	"context"
	"errors"

	"acquired/fsm/core/command"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/invitation"
	"acquired/server/rpc"
)

// InvitationLink derives the code of an invitation for its inviter.
func (a *API) InvitationLink(ctx context.Context, req *pb.InvitationLinkRequest) (*pb.InvitationLinkResponse, error) {
	own, err := rpc.Read(ctx, a.server, project.OwnInvitation, req)
	if err != nil {
		return nil, err
	}
	_, err = rpc.Read(ctx, a.server, project.ShowInvitation, own)
	if errors.Is(err, fault.NotFound) {
		return nil, fault.Conflict.New("the invitation of %s no longer works: invite the address again", fault.Quote(req.Address))
	}
	if err != nil {
		return nil, err
	}
	if err := a.keyring.EnsureSeed(); err != nil {
		return nil, err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	code, err := invitation.Code(v, a.keyring, own.Id)
	if err != nil {
		return nil, err
	}
	return &pb.InvitationLinkResponse{Url: invitation.Link(a.consoleURL(), code), Code: code}, nil
}

// ShowInvitation describes an invitation to whoever has its code.
func (a *API) ShowInvitation(ctx context.Context, req *pb.ShowInvitationRequest) (*pb.Invitation, error) {
	verified, err := a.verify(req.Code)
	if err != nil {
		return nil, err
	}
	return rpc.Read(ctx, a.server, project.ShowInvitation, verified)
}

// AcceptInvitation verifies the code, and keeps it out of the log.
func (a *API) AcceptInvitation(ctx context.Context, req *pb.AcceptInvitationRequest) (*pb.AcceptInvitationResponse, error) {
	verified, err := a.verify(req.Code)
	if err != nil {
		return nil, err
	}
	return rpc.Propose(ctx, a.server, project.RecordAcceptance, verified)
}

func (a *API) verify(code string) (*statev1.InvitationId, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	id, err := invitation.Verify(v, a.keyring, code)
	return &statev1.InvitationId{Id: id}, err
}
