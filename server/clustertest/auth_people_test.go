package clustertest

import (
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// peopleAccess has the calls about people, and those of invitations that need only a code.
func peopleAccess() map[string]access {
	noInvitation := answer{fault.NotFound, "this invitation is not valid"}
	noTerms := answer{fault.NotFound, "no terms of use"}
	noUser := answer{fault.NotFound, "no present or former user"}
	return map[string]access{
		pb.People_Find_FullMethodName:        {request: fixed(&pb.FindPeopleRequest{Names: []string{"nobody"}})},
		pb.People_Search_FullMethodName:      {request: fixed(&pb.SearchPeopleRequest{})},
		pb.People_Terms_FullMethodName:       {request: fixed(&pb.TermsRequest{Principal: someone}), operation: "Read", path: someone},
		pb.People_SetTerms_FullMethodName:    {request: fixed(&pb.SetTermsRequest{Remove: true}), operation: "Admin", path: "/"},
		pb.People_AcceptTerms_FullMethodName: {request: fixed(&pb.AcceptTermsRequest{}), granted: noTerms},

		pb.People_Export_FullMethodName:         {request: fixed(&pb.ExportPersonRequest{User: "person-1"}), operation: "Admin", path: "/", granted: noUser},
		pb.People_PreviewErasure_FullMethodName: {request: fixed(&pb.PreviewErasureRequest{User: "person-1"}), operation: "Admin", path: "/", granted: noUser},
		pb.People_Erase_FullMethodName:          {request: fixed(&pb.ErasePersonRequest{Id: 1}), operation: "Admin", path: "/", granted: noUser},
		pb.People_Erasures_FullMethodName:       {request: fixed(&pb.ErasuresRequest{}), operation: "Admin", path: "/"},

		pb.Project_ShowInvitation_FullMethodName:   {request: fixed(&pb.ShowInvitationRequest{Code: "1.1-a"}), granted: noInvitation},
		pb.Project_AcceptInvitation_FullMethodName: {request: fixed(&pb.AcceptInvitationRequest{Code: "1.1-a"}), granted: noInvitation},
	}
}
