package rpc

import (
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/server/transport/call"
)

// tellMembers sends the members' addresses in a response header, if the client has asked for them and its
// credential is valid. Standbys (permanent non-voters) go in a second value of the header.
func (s *Server) tellMembers(ctx context.Context, c *call.Info) {
	asked := metadata.ValueFromIncomingContext(ctx, call.HeaderMembers)
	if len(asked) == 0 || !s.authn.StandsHere(&c.Caller) {
		return
	}
	var members, standbys []string
	switch asked[0] {
	case "grpc":
		members, standbys = s.store.MemberAddresses()
	case "https":
		members, standbys = s.store.MemberURLs()
	}
	if len(members) == 0 {
		return
	}
	header := metadata.Pairs(call.HeaderMembers, strings.Join(members, ","))
	if len(standbys) > 0 {
		header.Append(call.HeaderMembers, strings.Join(standbys, ","))
	}
	_ = grpc.SetHeader(ctx, header)
}

// tellMembersAtStop sends the members' addresses in the trailer of a call that ends because the node is stopping.
// A worker can wait in one call for minutes, during which all the nodes that it knows may have been replaced.
func (s *Server) tellMembersAtStop(ctx context.Context, c *call.Info) {
	members := s.store.LastKnownMembers()
	if len(members) > 0 && s.authn.StandsHere(&c.Caller) {
		_ = grpc.SetTrailer(ctx, metadata.Pairs(call.HeaderMembers, strings.Join(members, ",")))
	}
}
