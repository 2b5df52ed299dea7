package clustertest

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// sourceAccess uses requests that contact no source. The tests of jepsen/estate/sso do that.
func sourceAccess() map[string]access {
	ofNone := func(request proto.Message) access {
		return access{request: fixed(request), operation: "Admin", path: "/", granted: answer{fault.NotFound, "no identity source"}}
	}
	return map[string]access{
		pb.Source_Put_FullMethodName:       {request: fixed(&pb.PutSourceRequest{}), operation: "Admin", path: "/", granted: answer{fault.Invalid, "source name"}},
		pb.Source_Change_FullMethodName:    ofNone(&pb.ChangeSourceRequest{Source: &pb.SourceConfig{Name: "none"}, Fields: []string{"title"}}),
		pb.Source_List_FullMethodName:      {request: fixed(&pb.SourcesRequest{}), operation: "Admin", path: "/"},
		pb.Source_Remove_FullMethodName:    ofNone(&pb.RemoveSourceRequest{Name: "none"}),
		pb.Source_Sync_FullMethodName:      ofNone(&pb.SyncSourceRequest{Name: "none"}),
		pb.Source_Try_FullMethodName:       ofNone(&pb.TrySourceRequest{Name: "none"}),
		pb.Source_Link_FullMethodName:      ofNone(&pb.LinkSourceRequest{Name: "none", Accounts: []*pb.SourceAccount{{Principal: someone}}}),
		pb.Source_Links_FullMethodName:     ofNone(&pb.SourceLinksRequest{Name: "none"}),
		pb.Source_MoveLinks_FullMethodName: ofNone(&pb.MoveSourceLinksRequest{Name: "none", From: "https://a", To: "https://b"}),
		pb.Source_Unlink_FullMethodName:    ofNone(&pb.UnlinkSourceRequest{Name: "none", Principal: someone}),
	}
}
