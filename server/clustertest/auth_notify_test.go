package clustertest

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// notifyAccess: no permission lets anyone but an operator manage destinations.
func notifyAccess() map[string]access {
	operators := func(request proto.Message, operator answer) access {
		return access{request: fixed(request), granted: answer{fault.Denied, "only operators"}, operator: operator, onlyOperator: true}
	}
	missing := answer{fault.NotFound, `notification destination "none" not found`}
	return map[string]access{
		pb.Notify_PutMailServer_FullMethodName:     operators(&pb.PutMailServerRequest{Address: "localhost:1", From: "a@localhost", Events: []string{"bill"}}, served),
		pb.Notify_PutWebhook_FullMethodName:        operators(&pb.PutWebhookRequest{Name: "a", Url: "http://localhost:1", Events: []string{"bill"}}, served),
		pb.Notify_Destinations_FullMethodName:      {request: fixed(&pb.DestinationsRequest{}), operation: "Admin", path: "/"},
		pb.Notify_SetCentre_FullMethodName:         {request: fixed(&pb.SetCentreRequest{Name: new("North")}), operation: "Admin", path: "/"},
		pb.Notify_Centre_FullMethodName:            {request: fixed(&pb.CentreRequest{})},
		pb.Notify_RemoveDestination_FullMethodName: operators(&pb.RemoveDestinationRequest{Name: "none"}, missing),
		pb.Notify_SendTest_FullMethodName:          operators(&pb.SendTestRequest{Name: "none"}, missing),
		pb.Notify_Messages_FullMethodName:          operators(&pb.NotificationsRequest{Name: "none"}, missing),
		pb.Notify_Retry_FullMethodName:             operators(&pb.RetryNotificationsRequest{Name: "none"}, missing),
		pb.Notify_SetContact_FullMethodName: {
			request: fixed(&pb.SetContactRequest{Principal: someone, Email: new("a@example.org")}), operation: "Admin", path: someone,
		},
		// TestWhoSeesAddresses has the alternatives to Read.
		pb.Notify_Contact_FullMethodName: {request: fixed(&pb.ContactRequest{Principal: someone}), operation: "View", also: []string{"Read"}, path: someone},
	}
}
