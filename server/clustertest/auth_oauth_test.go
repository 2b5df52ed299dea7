package clustertest

import (
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func oauthAccess() map[string]access {
	return map[string]access{
		pb.Oauth_PutClient_FullMethodName: {
			request: fixed(&pb.PutClientRequest{Client: &pb.ClientSettings{Id: "/workload/none"}}), operation: "Admin", path: "/",
			granted: answer{fault.NotFound, "nothing at /workload/none"},
		},
		pb.Oauth_RemoveClient_FullMethodName: {
			request: fixed(&pb.RemoveClientRequest{Id: someone}), operation: "Admin", path: someone,
			granted: answer{fault.NotFound, "is not an OpenID client"},
		},
		pb.Oauth_Clients_FullMethodName:  {request: fixed(&pb.ClientsRequest{}), operation: "Read", path: "/"},
		pb.Oauth_Consents_FullMethodName: {request: fixed(&pb.ConsentsRequest{Principal: someone}), operation: "Admin", path: someone},
		pb.Oauth_RevokeConsent_FullMethodName: {
			request: fixed(&pb.RevokeConsentRequest{Principal: someone, Client: "/workload/none"}), operation: "Admin", path: someone,
			granted: answer{fault.NotFound, "has given no consent"},
		},
	}
}
