package clustertest

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	reflectionv1 "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
	"acquired/server/transport/pki"
)

// answer is a kind of fault, or none, and what its message says.
type answer struct {
	kind fault.Kind
	says string
}

var served = answer{}

func (want answer) is(err error) bool {
	if err == nil {
		return want == served
	}
	return fault.KindOf(err) == want.kind && strings.Contains(err.Error(), want.says)
}

func (want answer) String() string {
	if want == served {
		return "an answer"
	}
	return fmt.Sprintf("%s %q", want.kind, want.says)
}

// access is who may call a method, and what the others are told.
type access struct {
	// request gives a request that is good in the n-th call.
	request func(n int) proto.Message
	// operation and path are what the call needs; none is a method for all who
	// prove who they are.
	operation, path string
	// nearest is where those who may not View path are told that there is nothing, if
	// that is another.
	nearest string
	// also are operations that it needs besides.
	also []string
	// granted is the answer to those who may.
	granted answer
	// follower is the answer of a node that does not lead, if that is another.
	follower answer
	// operator is the answer to an operator, if that is another.
	operator answer
	// onlyOperator: an operator gets the answer operator, and everybody else the answer granted.
	onlyOperator bool
	// open: everybody gets the answer granted.
	open bool
}

// accessOf has an entry for every method of the API.
func accessOf() map[string]access {
	all := notifyAccess()
	maps.Copy(all, peopleAccess())
	maps.Copy(all, oauthAccess())
	maps.Copy(all, sourceAccess())
	maps.Copy(all, userLimitAccess())
	maps.Copy(all, historyAccess())
	maps.Copy(all, configAccess())
	for _, some := range []map[string]access{ledgerAccess(), aclAccess(), identityAccess(), clusterAccess(), projectAccess(), claimAccess(), usageAccess(), jobAccess(), bucketAccess(), driveAccess(), requestAccess()} {
		maps.Copy(all, some)
	}
	return all
}

// fixed gives a request that is good in each call.
func fixed(m proto.Message) func(int) proto.Message { return func(int) proto.Message { return m } }

func ledgerAccess() map[string]access {
	pay := func(n int) *pb.TransferRequest {
		return &pb.TransferRequest{Transfers: []*pb.Transfer{
			{Id: fmt.Sprint("auth", n), Debit: "/account/bank", Credit: "/account/a", Amount: "1.00"},
		}}
	}
	ofA := func(request proto.Message) access {
		return access{request: fixed(request), operation: "Read", path: "/account/a"}
	}
	followedBalance, err := anypb.New(&pb.BalanceRequest{Path: "/account/a"})
	if err != nil {
		panic(err)
	}
	return map[string]access{
		pb.Ledger_CreateAsset_FullMethodName: {
			request:   func(n int) proto.Message { return &pb.CreateAssetRequest{Code: fmt.Sprint("A", n)} },
			operation: "Admin", path: "/account",
		},
		pb.Ledger_OpenAccount_FullMethodName: {
			request: func(n int) proto.Message {
				return &pb.OpenAccountRequest{Path: fmt.Sprint("/account/team/", n), Asset: "USD"}
			},
			operation: "Write", path: "/account/team", nearest: "/",
		},
		pb.Ledger_Transfer_FullMethodName: {
			request:   func(n int) proto.Message { return pay(n) },
			operation: "Spend", path: "/account/bank",
		},
		pb.Ledger_ChangeAccount_FullMethodName: {
			request: fixed(&pb.ChangeAccountRequest{Path: "/account/a"}), operation: "Admin", path: "/account/a",
		},
		pb.Ledger_CloseAccount_FullMethodName: {
			request: fixed(&pb.CloseAccountRequest{Path: "/account/closed"}), operation: "Admin", path: "/account/closed",
			granted: answer{fault.Conflict, "account /account/closed is closed"},
		},
		pb.Ledger_Op_FullMethodName: {
			request:   func(n int) proto.Message { return stepsOf(fmt.Sprint("op", n)) },
			operation: "Spend", path: "/account/bank",
		},
		pb.Ledger_ClosePeriod_FullMethodName: {
			request:   func(n int) proto.Message { return &pb.ClosePeriodRequest{UntilUnixNanos: int64(n)} },
			operation: "Admin", path: "/account",
		},
		pb.Ledger_ExportAudit_FullMethodName: {request: fixed(&pb.ExportAuditRequest{UntilUnixNanos: 1}), operation: "Admin", path: "/"},
		pb.Ledger_DropAudit_FullMethodName: {
			request:   fixed(&pb.DropAuditRequest{Through: &pb.AuditPosition{Lines: 1, Hash: strings.Repeat("0", 64)}}),
			operation: "Admin", path: "/", granted: answer{fault.Conflict, "hash does not match"},
		},
		pb.Ledger_CheckpointAudit_FullMethodName: {
			request:   fixed(&pb.CheckpointAuditRequest{Through: &pb.AuditPosition{Lines: 1, Hash: strings.Repeat("0", 64)}}),
			operation: "Admin", path: "/", granted: answer{fault.Conflict, "is not archived"},
		},
		pb.Ledger_Lookup_FullMethodName: {
			request:   fixed(&pb.LookupRequest{Ids: []string{"t1"}, Under: "/account/a"}),
			operation: "Read", path: "/account/a",
		},
		pb.Live_Follow_FullMethodName: ofA(&pb.FollowRequest{Method: pb.Ledger_Balance_FullMethodName, Request: followedBalance}),
		pb.Ledger_Balance_FullMethodName: {
			request: fixed(&pb.BalanceRequest{Path: "/account/a"}), operation: "Read", path: "/account/a",
		},
		pb.Ledger_Statement_FullMethodName: {
			request: fixed(&pb.StatementRequest{Path: "/account/a"}), operation: "Read", path: "/account/a",
		},
		pb.Ledger_TrialBalance_FullMethodName: {
			request: fixed(&pb.TrialBalanceRequest{}), operation: "Read", path: "/account",
		},
		pb.Ledger_Asset_FullMethodName:     {request: fixed(&pb.AssetRequest{Code: "USD"})},
		pb.Ledger_Account_FullMethodName:   ofA(&pb.AccountRequest{Path: "/account/a"}),
		pb.Ledger_Accounts_FullMethodName:  {request: fixed(&pb.AccountsRequest{Under: "/account/a"}), operation: "View", path: "/account/a"},
		pb.Ledger_RollUp_FullMethodName:    ofA(&pb.RollUpRequest{Under: "/account/a"}),
		pb.Ledger_Holds_FullMethodName:     ofA(&pb.HoldsRequest{Account: "/account/a"}),
		pb.Ledger_Documents_FullMethodName: ofA(&pb.DocumentsRequest{Account: "/account/a"}),
		pb.Ledger_Journal_FullMethodName:   ofA(&pb.JournalRequest{Under: "/account/a"}),
		pb.Ledger_Audit_FullMethodName:     ofA(&pb.AuditRequest{Account: "/account/a"}),
		pb.Ledger_Periods_FullMethodName:   {request: fixed(&pb.PeriodsRequest{}), operation: "Read", path: "/account"},
		pb.Ledger_Verify_FullMethodName: {
			request: fixed(&pb.VerifyRequest{}), operation: "Read", path: "/account",
		},
		// Who has a part in a hold or a document may see it, and nobody else is told
		// that there is one.
		pb.Ledger_Hold_FullMethodName: {
			request: fixed(&pb.HoldRequest{Id: "none"}), granted: answer{fault.NotFound, `hold "none" not found`},
		},
		pb.Ledger_Document_FullMethodName: {
			request: fixed(&pb.DocumentRequest{Id: "none"}), granted: answer{fault.NotFound, `document "none" not found`},
		},
		pb.Ledger_DocumentKeys_FullMethodName: {request: fixed(&pb.DocumentKeysRequest{})},
		pb.Ledger_RotateDocumentKey_FullMethodName: {
			request: fixed(&pb.RotateDocumentKeyRequest{}), operation: "Admin", path: "/",
		},
		pb.Batch_Execute_FullMethodName: {
			request: func(n int) proto.Message {
				body, err := proto.Marshal(pay(n))
				if err != nil {
					panic(err)
				}
				return &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "ledger.transfer", RequestId: fmt.Sprint("auth", n), Body: body}}}
			},
			operation: "Spend", path: "/account/bank",
		},
		pb.Batch_Transact_FullMethodName: {
			request: func(n int) proto.Message {
				step, err := anypb.New(pay(n))
				if err != nil {
					panic(err)
				}
				return &pb.TransactRequest{Steps: []*anypb.Any{step}}
			},
			operation: "Spend", path: "/account/bank",
		},
		pb.Batch_Read_FullMethodName: ofA(&pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "ledger.balance", Body: []byte("\x0a\x0a/account/a")}}}),
	}
}

// projectAccess: what is asked of a project is not found by those whom its own clauses do not
// let View it, so it is asked of none. The tests of fsm/project say who may do what.
func projectAccess() map[string]access {
	const none = "/project/none"
	ofNone := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "nothing at " + none}}
	}
	return map[string]access{
		pb.Project_Create_FullMethodName: {
			request: func(n int) proto.Message {
				return &pb.CreateProjectRequest{Path: fmt.Sprint("/project/", n), Manager: someone}
			},
			operation: "Write", path: "/project",
		},
		pb.Project_AddMember_FullMethodName:        ofNone(&pb.AddMemberRequest{Project: none, Principal: someone}),
		pb.Project_RemoveMember_FullMethodName:     ofNone(&pb.RemoveMemberRequest{Project: none, Principal: someone}),
		pb.Project_AddMembers_FullMethodName:       ofNone(&pb.AddMembersRequest{Project: none, Members: []*pb.NewMember{{Principal: someone}}}),
		pb.Project_ChangeMember_FullMethodName:     ofNone(&pb.ChangeMemberRequest{Project: none, Principal: someone, Deputy: new(true)}),
		pb.Project_Invitations_FullMethodName:      ofNone(&pb.InvitationsRequest{Project: none}),
		pb.Project_RevokeInvitation_FullMethodName: ofNone(&pb.RevokeInvitationRequest{Project: none, Address: "a@example.org"}),
		pb.Project_InvitationLink_FullMethodName:   ofNone(&pb.InvitationLinkRequest{Project: none, Address: "a@example.org"}),
		pb.Project_Describe_FullMethodName:         ofNone(&pb.DescribeProjectRequest{Path: none}),
		pb.Project_Members_FullMethodName:          ofNone(&pb.ProjectMembersRequest{Project: none}),
		pb.Project_Projects_FullMethodName:         {request: fixed(&pb.ProjectsRequest{})},
		pb.Project_Change_FullMethodName:           ofNone(&pb.ChangeProjectRequest{Path: none, Title: new("x")}),
		pb.Project_Remove_FullMethodName:           ofNone(&pb.RemoveProjectRequest{Path: none}),
		pb.Project_GiveRole_FullMethodName:         ofNone(&pb.GiveRoleRequest{Project: none, Principal: someone, Role: "sysadmin"}),
		pb.Project_TakeRole_FullMethodName:         ofNone(&pb.TakeRoleRequest{Project: none, Principal: someone, Role: "sysadmin"}),
		pb.Project_RolesOf_FullMethodName:          ofNone(&pb.RolesOfRequest{Project: none}),
		pb.Project_SetPayer_FullMethodName:         ofNone(&pb.SetPayerRequest{Project: none}),
		pb.Project_ChangePayer_FullMethodName:      ofNone(&pb.ChangePayerRequest{Project: none, EndNow: true}),
		pb.Project_Payers_FullMethodName:           ofNone(&pb.PayersRequest{Project: none}),
		pb.Project_May_FullMethodName:              ofNone(&pb.MayRequest{Project: none}),
		pb.Project_Actions_FullMethodName:          {request: fixed(&pb.ActionsRequest{})},
		pb.Project_Fields_FullMethodName:           {request: fixed(&pb.FieldsRequest{})},
		pb.Usage_ByDepartment_FullMethodName:       {request: fixed(&pb.UsageByDepartmentRequest{})},
		pb.Project_PutField_FullMethodName: {
			request: fixed(&pb.PutFieldRequest{Name: "funder"}), operation: "Admin", path: "/project",
		},
		pb.Project_CreateReview_FullMethodName: ofNone(&pb.CreateProjectReviewRequest{Project: none, MembersVersion: "1", Summary: "x"}),
		pb.Project_ListReviews_FullMethodName:  {request: fixed(&pb.ListProjectReviewsRequest{})},
		pb.Project_ChangeReview_FullMethodName: {
			request: fixed(&pb.ChangeProjectReviewRequest{Project: none, Waive: true}), operation: "Admin", path: "/project",
			granted: answer{fault.NotFound, "nothing at"},
		},
		pb.Usage_CreateStatementMails_FullMethodName: {
			request: fixed(&pb.CreateStatementMailsRequest{MonthUnixNanos: 1}), operation: "Admin", path: "/project",
			granted: answer{fault.Invalid, "too long ago"},
		},
		pb.Project_PutActions_FullMethodName: {
			request: fixed(&pb.PutActionsRequest{Service: "ec2"}), operation: "Admin", path: "/project",
		},
		pb.Project_IssueCertificate_FullMethodName: ofNone(&pb.IssueCertificateRequest{
			Project: none, Request: certificateRequest(),
		}),
		pb.Project_Certificates_FullMethodName:       ofNone(&pb.CertificatesRequest{Project: none}),
		pb.Project_RevokeCertificates_FullMethodName: ofNone(&pb.RevokeCertificatesRequest{Project: none}),
	}
}

// claimAccess: whether a project, a resource or a claim is there is told to none who may not View
// it, so most is asked of what is not. The tests of fsm/claim say who may do what.
func claimAccess() map[string]access {
	items := []*pb.ClaimItem{{Resource: "/resource/none", Amount: 1}}
	nothing := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "nothing at /"}}
	}
	noClaim := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "claim none not found"}}
	}
	return map[string]access{
		pb.Claim_PutResource_FullMethodName: {
			request:   func(n int) proto.Message { return &pb.PutResourceRequest{Path: fmt.Sprint("/resource/", n)} },
			operation: "Write", path: "/resource", nearest: "/",
		},
		pb.Claim_RemoveResource_FullMethodName: nothing(&pb.RemoveResourceRequest{Path: "/resource/none/at-all"}),
		pb.Claim_SetLimit_FullMethodName:       nothing(&pb.SetLimitRequest{Project: "/project/none/at-all", Resource: "/resource/none", Total: "1"}),
		pb.Claim_Place_FullMethodName:          nothing(&pb.PlaceClaimsRequest{Project: "/project/none", Ids: []string{"a"}, Items: items}),
		pb.Claim_Change_FullMethodName:         noClaim(&pb.ChangeClaimRequest{Id: "none", Items: items}),
		pb.Claim_Keep_FullMethodName:           noClaim(&pb.KeepClaimsRequest{Ids: []string{"none"}}),
		pb.Claim_Release_FullMethodName:        noClaim(&pb.ReleaseClaimsRequest{Ids: []string{"none"}}),
		pb.Claim_Resources_FullMethodName:      {request: fixed(&pb.ResourcesRequest{})},
		pb.Claim_Claims_FullMethodName:         {request: fixed(&pb.ClaimsRequest{})},
		pb.Claim_Limits_FullMethodName:         nothing(&pb.LimitsRequest{Project: "/project/none"}),
		pb.Claim_Room_FullMethodName:           nothing(&pb.RoomRequest{Project: "/project/none", Items: items}),
		pb.Claim_ExportProjects_FullMethodName: nothing(&pb.ExportProjectsRequest{Under: "/project/none"}),
		pb.Claim_Fitting_FullMethodName:        nothing(&pb.FittingRequest{Project: "/project/none"}),
		pb.Claim_Verify_FullMethodName:         {request: fixed(&pb.VerifyClaimsRequest{}), operation: "Read", path: "/project"},
		pb.Project_SetLevels_FullMethodName: {
			request: fixed(&pb.SetLevelsRequest{Path: data, Levels: "low/low/low"}), operation: "Admin", path: data,
		},
		pb.Project_Levels_FullMethodName: {request: fixed(&pb.LevelsRequest{Path: data}), operation: "View", path: data},
	}
}

// usageAccess: as claimAccess. The tests of fsm/billing say who may do what.
func usageAccess() map[string]access {
	nothing := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "nothing at /"}}
	}
	noAllocation := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "allocation 1 not found"}}
	}
	const project, resource = "/project/none", "/resource/none"
	plan := &pb.UsagePlan{Resource: resource, Name: "a", Metrics: []*pb.UsageMetric{{Name: "a", Function: "sum"}}, WithoutPrice: "free"}
	record := &pb.UsageRecord{
		Id: "a", Project: project, Resource: resource, Plan: "a", Instance: "a", EndUnixNanos: 1e9, Measures: []*pb.UsageMeasure{{Name: "a", Quantity: "1"}},
	}
	price := &pb.CorrectPriceRequest{Resource: resource, Name: "a", Metric: "a", Price: "1", FromUnixNanos: 31 * 24 * int64(time.Hour), Reason: "a"}
	return map[string]access{
		pb.Usage_PutPlan_FullMethodName:           nothing(&pb.PutPlanRequest{Plan: plan}),
		pb.Usage_SetPrice_FullMethodName:          nothing(&pb.SetPriceRequest{Resource: resource, Prices: []*pb.PriceChange{{Price: "1"}}}),
		pb.Usage_Submit_FullMethodName:            nothing(&pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}}),
		pb.Usage_Reserve_FullMethodName:           nothing(&pb.ReserveRequest{Resource: resource, Authorization: "Bearer x"}),
		pb.Usage_Finish_FullMethodName:            {request: fixed(&pb.FinishRequest{Id: "sale-" + strings.Repeat("0", 32)}), granted: answer{fault.NotFound, "does not exist, or you do not have permission"}},
		pb.Usage_ReleaseSale_FullMethodName:       nothing(&pb.ReleaseSaleRequest{Resource: resource, Id: "sale-" + strings.Repeat("0", 32), Reason: "a"}),
		pb.Usage_Sales_FullMethodName:             nothing(&pb.SalesRequest{Project: project}),
		pb.Usage_Allow_FullMethodName:             nothing(&pb.AllowRequest{Resource: resource, Plan: "a", Measure: "a", Connector: "a"}),
		pb.Usage_Roster_FullMethodName:            nothing(&pb.RosterRequest{Resource: resource, Plan: "a", Measure: "a"}),
		pb.Usage_UnixNames_FullMethodName:         nothing(&pb.UnixNamesRequest{Resource: resource, Directory: "/user"}),
		pb.Usage_PinUnixNames_FullMethodName:      nothing(&pb.PinUnixNamesRequest{Resource: resource}),
		pb.Usage_SetMemberCap_FullMethodName:      nothing(&pb.SetMemberCapRequest{Project: project, Amount: "1"}),
		pb.Usage_RemoveMemberCap_FullMethodName:   nothing(&pb.RemoveMemberCapRequest{Project: project}),
		pb.Usage_MemberCaps_FullMethodName:        nothing(&pb.MemberCapsRequest{Project: project}),
		pb.Usage_Allowances_FullMethodName:        nothing(&pb.AllowancesRequest{Project: project}),
		pb.Usage_DropAllowances_FullMethodName:    nothing(&pb.DropAllowancesRequest{Resource: resource}),
		pb.Usage_Retry_FullMethodName:             nothing(&pb.RetryUsageRequest{Resource: resource}),
		pb.Usage_Discard_FullMethodName:           nothing(&pb.DiscardUsageRequest{Resource: resource, Ids: []string{"a"}, Reason: "a"}),
		pb.Usage_Settle_FullMethodName:            nothing(&pb.SettleUsageRequest{Project: project}),
		pb.Usage_Plans_FullMethodName:             nothing(&pb.PlansRequest{Resource: resource}),
		pb.Usage_Report_FullMethodName:            nothing(&pb.UsageReportRequest{Project: project}),
		pb.Usage_Bills_FullMethodName:             nothing(&pb.UsageBillsRequest{Project: project}),
		pb.Usage_Records_FullMethodName:           nothing(&pb.UsageRecordsRequest{Project: project}),
		pb.Usage_Receipt_FullMethodName:           nothing(&pb.UsageReceiptRequest{Project: project, Resource: resource}),
		pb.Usage_Statement_FullMethodName:         nothing(&pb.UsageStatementRequest{Project: project}),
		pb.Usage_Failed_FullMethodName:            nothing(&pb.FailedUsageRequest{Resource: resource}),
		pb.Usage_Running_FullMethodName:           nothing(&pb.RunningUsageRequest{Project: project}),
		pb.Usage_Void_FullMethodName:              nothing(&pb.VoidUsageRequest{Resource: resource, Ids: []string{"a"}, Reason: "a"}),
		pb.Usage_UndoImport_FullMethodName:        nothing(&pb.UndoImportRequest{Resource: resource, Name: "a", Reason: "a"}),
		pb.Usage_Imports_FullMethodName:           nothing(&pb.UsageImportsRequest{Resource: resource}),
		pb.Usage_ReportQueue_FullMethodName:       nothing(&pb.ReportQueueRequest{Resource: resource, Connector: "a", ReadUnixNanos: 1}),
		pb.Usage_SlurmJobs_FullMethodName:         nothing(&pb.SlurmJobsRequest{Project: project}),
		pb.Usage_RefundSlurmJobs_FullMethodName:   nothing(&pb.RefundSlurmJobsRequest{Resource: resource, Jobs: []string{"1"}, Reason: "a"}),
		pb.Usage_MoveSlurmJobs_FullMethodName:     nothing(&pb.MoveSlurmJobsRequest{Resource: resource, Jobs: []string{"1"}, To: project}),
		pb.Usage_Stop_FullMethodName:              nothing(&pb.StopUsageRequest{Resource: resource, Instance: "a", Reason: "a"}),
		pb.Usage_Import_FullMethodName:            nothing(&pb.ImportUsageRequest{Records: []*pb.UsageRecord{record}}),
		pb.Usage_WithdrawPlan_FullMethodName:      nothing(&pb.WithdrawPlanRequest{Resource: resource, Name: "a", Version: 1}),
		pb.Usage_CorrectPrice_FullMethodName:      nothing(price),
		pb.Usage_PreviewPrice_FullMethodName:      nothing(price),
		pb.Usage_WriteOff_FullMethodName:          nothing(&pb.WriteOffRequest{Project: project, Resource: resource, Reason: "a"}),
		pb.Usage_Credit_FullMethodName:            nothing(&pb.CreditRequest{Project: project, Resource: resource, Reason: "a"}),
		pb.Usage_PayDebts_FullMethodName:          nothing(&pb.PayDebtsRequest{Project: project, Allocation: "1"}),
		pb.Usage_Reassign_FullMethodName:          nothing(&pb.ReassignRequest{Project: project, Resource: resource, Reason: "a"}),
		pb.Usage_PreviewReassign_FullMethodName:   nothing(&pb.ReassignRequest{Project: project, Resource: resource}),
		pb.Usage_Classes_FullMethodName:           nothing(&pb.ClassesRequest{Project: project}),
		pb.Usage_Recharges_FullMethodName:         nothing(&pb.RechargesRequest{Project: project}),
		pb.Usage_SetClass_FullMethodName:          nothing(&pb.SetClassRequest{Project: project, Class: "a"}),
		pb.Allocation_Grant_FullMethodName:        nothing(&pb.GrantAllocationRequest{Project: project, Amount: "1", Source: "/account/none", EndUnixNanos: 8e18}),
		pb.Allocation_Change_FullMethodName:       noAllocation(&pb.ChangeAllocationRequest{Allocation: "1", Add: "1"}),
		pb.Allocation_Renew_FullMethodName:        noAllocation(&pb.RenewAllocationRequest{Allocation: "1"}),
		pb.Allocation_Cancel_FullMethodName:       noAllocation(&pb.CancelAllocationRequest{Allocation: "1"}),
		pb.Allocation_List_FullMethodName:         nothing(&pb.ListAllocationsRequest{Project: project}),
		pb.Usage_SchedulerAccounts_FullMethodName: {request: fixed(&pb.SchedulerAccountsRequest{Cluster: "a"})},
		pb.Usage_BindAccount_FullMethodName:       nothing(&pb.BindAccountRequest{Project: project, Account: "a", Cluster: "a"}),
		pb.Usage_EnforceProject_FullMethodName:    nothing(&pb.EnforceProjectRequest{Project: project, Cluster: "a"}),
		pb.Usage_SaveAssociations_FullMethodName:  nothing(&pb.SaveAssociationsRequest{Resource: resource}),
		pb.Usage_SavedAssociations_FullMethodName: nothing(&pb.SavedAssociationsRequest{Resource: resource}),
		pb.Usage_ConfirmHeld_FullMethodName:       nothing(&pb.ConfirmHeldRequest{Resource: resource}),
		pb.Usage_HoldMonth_FullMethodName: {
			request: fixed(&pb.HoldMonthRequest{}), operation: "Admin", path: "/resource", granted: answer{fault.NotFound, "is not held open"},
		},
		pb.Usage_SetTerms_FullMethodName: {
			request: fixed(&pb.SetUsageTermsRequest{SlackDays: 2, KeepDays: 100}), operation: "Admin", path: "/resource",
		},
		pb.Usage_Terms_FullMethodName:  {request: fixed(&pb.UsageTermsRequest{}), operation: "View", path: "/resource"},
		pb.Usage_Verify_FullMethodName: {request: fixed(&pb.VerifyUsageRequest{}), operation: "Read", path: "/project"},
	}
}

// jobAccess: whether a queue or a job is there is told to none who may not View it, so most is
// asked of what is not. The tests of fsm/job say who may do what.
func jobAccess() map[string]access {
	nothing := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "nothing at /"}}
	}
	noJob := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "job 1.7 not found"}}
	}
	noWorker := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "worker 7 of"}}
	}
	specs := []*pb.JobSpec{{Queue: "/queue/none", Command: []string{"true"}}}
	return map[string]access{
		pb.Job_CreateQueue_FullMethodName: {
			request:   func(n int) proto.Message { return &pb.CreateQueueRequest{Path: fmt.Sprint("/queue/", n)} },
			operation: "Write", path: "/queue", nearest: "/",
		},
		pb.Job_ChangeQueue_FullMethodName:    nothing(&pb.ChangeQueueRequest{Path: "/queue/none"}),
		pb.Job_RemoveQueue_FullMethodName:    nothing(&pb.RemoveQueueRequest{Path: "/queue/none/at-all"}),
		pb.Job_Drain_FullMethodName:          nothing(&pb.DrainHostRequest{Queue: "/queue/none", Host: "n1"}),
		pb.Job_AnnounceScaler_FullMethodName: nothing(&pb.AnnounceScalerRequest{Queue: "/queue/none", Name: "s"}),
		pb.Job_Follow_FullMethodName:         noJob(&pb.FollowJobRequest{Id: "1.7"}),
		pb.Job_Output_FullMethodName:         noJob(&pb.JobOutputRequest{Id: "1.7"}),
		pb.Job_Answers_FullMethodName:        noJob(&pb.JobAnswersRequest{Id: "1.7"}),
		pb.Job_Append_FullMethodName:         noJob(&pb.AppendOutputRequest{Id: "1.7"}),
		pb.Job_SetShare_FullMethodName:       nothing(&pb.SetShareRequest{Project: "/project/none/at-all", Weight: 1}),
		pb.Job_Submit_FullMethodName:         nothing(&pb.SubmitJobsRequest{Jobs: specs}),
		pb.Job_Quote_FullMethodName:          nothing(&pb.QuoteJobsRequest{Jobs: specs}),
		pb.Job_Cancel_FullMethodName:         noJob(&pb.CancelJobsRequest{Ids: []string{"1.7"}}),
		pb.Job_Retry_FullMethodName:          noJob(&pb.RetryJobsRequest{Ids: []string{"1.7"}}),
		pb.Job_Requeue_FullMethodName:        noJob(&pb.RequeueJobsRequest{Ids: []string{"1.7"}}),
		pb.Job_Receipt_FullMethodName:        noJob(&pb.JobReceiptRequest{Id: "1.7"}),
		pb.Job_Refund_FullMethodName:         noJob(&pb.RefundJobRequest{Id: "1.7", Reason: "a"}),
		pb.Job_Join_FullMethodName:           nothing(&pb.JoinWorkersRequest{Queues: []string{"/queue/none"}}),
		pb.Job_Take_FullMethodName:           noWorker(&pb.TakeJobsRequest{Worker: 7}),
		pb.Job_Complete_FullMethodName:       noJob(&pb.CompleteJobRequest{Id: "1.7", Token: 7}),
		pb.Job_GiveBack_FullMethodName:       noJob(&pb.GiveBackJobRequest{Id: "1.7", Token: 7}),
		pb.Job_Reclaim_FullMethodName:        noWorker(&pb.ReclaimJobRequest{Id: "1.7", Token: 7, Worker: 7}),
		pb.Job_ReportFault_FullMethodName:    noWorker(&pb.ReportWorkerFaultRequest{Worker: 7}),
		pb.Job_Leave_FullMethodName:          noWorker(&pb.LeaveWorkersRequest{Worker: 7}),
		pb.Job_Beat_FullMethodName:           noWorker(&pb.BeatRequest{Worker: 7}),
		pb.Job_Wait_FullMethodName:           noWorker(&pb.WaitForJobsRequest{Worker: 7}),
		pb.Job_Show_FullMethodName:           noJob(&pb.ShowJobRequest{Id: "1.7"}),
		pb.Job_List_FullMethodName:           {request: fixed(&pb.JobsRequest{})},
		pb.Job_Why_FullMethodName:            noJob(&pb.WhyJobRequest{Id: "1.7"}),
		pb.Job_Queues_FullMethodName:         {request: fixed(&pb.QueuesRequest{})},
		pb.Job_Workers_FullMethodName:        nothing(&pb.WorkersRequest{Queue: "/queue/none"}),
	}
}

// requestAccess: everybody may ask, and nobody is told of the requests of others. The tests of
// fsm/request say who may do what.
func requestAccess() map[string]access {
	command, err := anypb.New(&pb.CreateProjectRequest{Path: "/project/asked", Manager: someone})
	if err != nil {
		panic(err)
	}
	unknown := func(request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, "no request 1000"}}
	}
	return map[string]access{
		pb.Request_Make_FullMethodName:      {request: fixed(&pb.MakeRequestRequest{Command: command})},
		pb.Request_Approve_FullMethodName:   unknown(&pb.ApproveRequestRequest{Id: "1000"}),
		pb.Request_Deny_FullMethodName:      unknown(&pb.DenyRequestRequest{Id: "1000"}),
		pb.Request_Comment_FullMethodName:   unknown(&pb.CommentOnRequestRequest{Id: "1000", Text: "Why?"}),
		pb.Request_Policy_FullMethodName:    {request: fixed(&pb.RequestPolicyRequest{})},
		pb.Request_SetPolicy_FullMethodName: {request: fixed(&pb.SetRequestPolicyRequest{ReasonHelp: new("Why?")}), operation: "Admin", path: "/"},
		pb.Request_Withdraw_FullMethodName:  unknown(&pb.WithdrawRequestRequest{Id: "1000"}),
		pb.Request_Describe_FullMethodName:  unknown(&pb.DescribeRequestRequest{Id: "1000"}),
		pb.Request_Requests_FullMethodName:  {request: fixed(&pb.RequestsRequest{})},
	}
}

// stepsOf gives an op of one step.
func stepsOf(id string) *pb.OpRequest {
	return &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_Transfer{Transfer: &pb.Transfer{
		Id: id, Debit: "/account/bank", Credit: "/account/a", Amount: "1.00",
	}}}}}
}

// someone is the principal that the calls are about, and data what a data
// service keeps.
const someone, data = "/workload/someone", "/data/set"

func aclAccess() map[string]access {
	create := func(n int) *pb.ChangeRequest {
		return &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: fmt.Sprint("/data/", n)}}}}}
	}
	ofSomeone := func(request proto.Message) access {
		return access{request: fixed(request), operation: "Read", path: someone}
	}
	asAdmin := func(request proto.Message) access {
		return access{request: fixed(request), operation: "Admin", path: data}
	}
	return map[string]access{
		pb.Acl_Change_FullMethodName: {
			request: func(n int) proto.Message { return create(n) }, operation: "Write", path: "/data",
		},
		pb.Acl_Simulate_FullMethodName: {
			request: func(n int) proto.Message { return &pb.SimulateRequest{Change: create(n)} }, operation: "Write", path: "/data",
		},
		pb.Permission_Preview_FullMethodName: {
			request: func(n int) proto.Message {
				return &pb.PreviewPermissionsRequest{Proposal: &pb.PreviewPermissionsRequest_Change{Change: create(n)}}
			},
			operation: "Write", path: "/data",
		},
		pb.Permission_Grant_FullMethodName:   asAdmin(&pb.GrantPermissionRequest{Path: data, Operations: []string{"Backup"}, To: []string{"everyone"}}),
		pb.Permission_Revoke_FullMethodName:  asAdmin(&pb.RevokePermissionRequest{Path: data, Operations: []string{"Backup"}, To: []string{"everyone"}}),
		pb.Permission_Deny_FullMethodName:    asAdmin(&pb.DenyPermissionRequest{Path: data, Operations: []string{"Backup"}, To: []string{someone}}),
		pb.Permission_List_FullMethodName:    {request: fixed(&pb.ListPermissionsRequest{Path: data}), operation: "View", path: data},
		pb.Permission_Holders_FullMethodName: {request: fixed(&pb.PermissionHoldersRequest{Path: data}), operation: "View", path: data},

		pb.Acl_Check_FullMethodName:        ofSomeone(&pb.CheckRequest{Principal: someone, Operation: "Read", Path: "/data"}),
		pb.Acl_CheckMany_FullMethodName:    ofSomeone(&pb.CheckManyRequest{Principal: someone, Operations: []string{"Read"}, Paths: []string{"/data"}}),
		pb.Acl_CheckStream_FullMethodName:  ofSomeone(&pb.CheckManyRequest{Principal: someone, Operations: []string{"Read"}, Paths: []string{"/data"}}),
		pb.Acl_Explain_FullMethodName:      ofSomeone(&pb.ExplainRequest{Principal: someone, Operation: "Read", Path: "/data"}),
		pb.Acl_Capabilities_FullMethodName: ofSomeone(&pb.CapabilitiesRequest{Principal: someone, Path: "/data"}),
		pb.Acl_WhatCan_FullMethodName:      ofSomeone(&pb.WhatCanRequest{Principal: someone, Operation: "Read"}),
		pb.Acl_WhoCan_FullMethodName: {
			request: fixed(&pb.WhoCanRequest{Operation: "Read", Path: data}), operation: "View", path: data,
		},
		pb.Acl_List_FullMethodName:     {request: fixed(&pb.ListRequest{Path: "/data"}), operation: "View", path: "/data"},
		pb.Acl_Describe_FullMethodName: {request: fixed(&pb.DescribeRequest{Path: data}), operation: "View", path: data},
		pb.Acl_Export_FullMethodName:   {request: fixed(&pb.ExportRequest{Path: data}), operation: "View", path: data},
		pb.Acl_Watch_FullMethodName:    {request: fixed(&pb.WatchRequest{})},
		pb.Feed_Changes_FullMethodName: {request: fixed(&pb.FeedChangesRequest{Under: data}), operation: "View", path: data},
		pb.Feed_Follow_FullMethodName:  {request: fixed(&pb.FeedChangesRequest{Under: data}), operation: "View", path: data},
	}
}

func identityAccess() map[string]access {
	issuer := func(n int) proto.Message {
		return &pb.PutIssuerRequest{Keys: []byte(strings.Repeat("secret", 6)), Issuer: &pb.Issuer{
			Issuer: fmt.Sprint("https://issuer", n), Audience: "test", Algorithm: "HS256", Subject: "/user/outside/{sub}",
		}}
	}
	return map[string]access{
		pb.Identity_Whoami_FullMethodName: {request: fixed(&pb.WhoamiRequest{})},
		pb.Identity_Login_FullMethodName: {
			request: fixed(&pb.LoginRequest{Principal: someone}), open: true, granted: answer{fault.Unauthenticated, "login refused:"},
		},
		pb.Identity_Vouch_FullMethodName: {
			request: fixed(&pb.VouchRequest{Subject: someone}), operation: "VouchFor", path: someone,
		},
		pb.Identity_Delegate_FullMethodName: {
			request: fixed(&pb.DelegateRequest{Path: data, Operations: []string{"Read"}}), operation: "Read", path: data,
			operator: answer{fault.Denied, "an operator has no roles to delegate"},
		},
		pb.Identity_RenewCertificate_FullMethodName: {
			request: fixed(&pb.RenewCertificateRequest{}), onlyOperator: true, granted: answer{fault.Invalid, "not made with a client certificate"},
		},
		pb.Identity_Inspect_FullMethodName: {request: fixed(&pb.InspectRequest{Token: "x"})},
		pb.Identity_Authenticate_FullMethodName: {
			request: fixed(&pb.AuthenticateRequest{Resource: "/resource/none", Authorization: "Bearer x"}), granted: answer{fault.NotFound, "nothing at /resource/none"},
		},
		pb.Identity_Revoke_FullMethodName: {
			request: fixed(&pb.RevokeRequest{Principal: someone}), operation: "Admin", path: someone,
		},
		pb.Identity_ShowPrincipal_FullMethodName: {request: fixed(&pb.ShowPrincipalRequest{Principal: someone}), operation: "View", path: someone},
		pb.Identity_SetUnixName_FullMethodName: {
			request: fixed(&pb.SetUnixNameRequest{Principal: someone, Name: "someone"}), operation: "Admin", path: someone,
		},
		pb.Identity_Disable_FullMethodName: {
			request: fixed(&pb.DisableRequest{Principal: "/user/outside"}), operation: "Admin", path: "/user/outside",
			granted: answer{fault.Conflict, "is a directory"},
		},
		pb.Identity_Enable_FullMethodName:     {request: fixed(&pb.EnableRequest{Principal: someone}), operation: "Admin", path: someone},
		pb.Identity_Principals_FullMethodName: {request: fixed(&pb.PrincipalsRequest{})},
		pb.Identity_LoginSigned_FullMethodName: {
			request: fixed(&pb.LoginSignedRequest{}), granted: answer{fault.Unauthenticated, "the request is not signed"},
		},
		pb.Identity_SetSignatureVersions_FullMethodName: {
			request: fixed(&pb.SetSignatureVersionsRequest{Versions: []string{"v4"}}), operation: "Admin", path: "/",
		},
		pb.Identity_SignatureVersions_FullMethodName: {request: fixed(&pb.SignatureVersionsRequest{})},
		pb.Identity_RequireTwoFactor_FullMethodName: {
			request: fixed(&pb.RequireTwoFactorRequest{Role: "/role/none"}), operation: "Admin", path: "/", granted: answer{fault.NotFound, "/role/none"},
		},
		pb.Identity_TwoFactorStatus_FullMethodName: {request: fixed(&pb.TwoFactorStatusRequest{}), operation: "Admin", path: "/"},
		pb.Identity_CreateAccessKey_FullMethodName: {
			request: fixed(&pb.CreateAccessKeyRequest{Principal: someone}), operation: "Admin", path: someone,
		},
		pb.Identity_ExpiringAccessKeys_FullMethodName: {request: fixed(&pb.ExpiringAccessKeysRequest{})},
		pb.Identity_AccessKeys_FullMethodName: {
			request: fixed(&pb.AccessKeysRequest{Principal: someone}), operation: "Admin", path: someone,
		},
		pb.Identity_RemoveAccessKey_FullMethodName: {
			request: fixed(&pb.RemoveAccessKeyRequest{Principal: someone, Id: "none"}), operation: "Admin", path: someone,
			granted: answer{fault.NotFound, "no access key"},
		},
		pb.Identity_AddKeyPair_FullMethodName: {
			request: func(n int) proto.Message {
				return &pb.AddKeyPairRequest{Principal: someone, Name: fmt.Sprint(n), PublicKey: "t AAAAAXQA"}
			},
			operation: "Admin", path: someone,
		},
		pb.Identity_KeyPairs_FullMethodName: {request: fixed(&pb.KeyPairsRequest{Principal: someone}), operation: "Read", path: someone},
		pb.Identity_RemoveKeyPair_FullMethodName: {
			request: fixed(&pb.RemoveKeyPairRequest{Principal: someone, Name: "none"}), operation: "Admin", path: someone,
			granted: answer{fault.NotFound, "no key pair"},
		},
		pb.Identity_PutIssuer_FullMethodName: {request: issuer, operation: "Admin", path: "/", also: []string{"VouchFor"}},
		pb.Identity_RemoveIssuer_FullMethodName: {
			request: fixed(&pb.RemoveIssuerRequest{Issuer: "nobody"}), operation: "Admin", path: "/",
			granted: answer{fault.NotFound, `issuer "nobody" not found`},
		},
		pb.Identity_SetPassword_FullMethodName: {
			request: fixed(&pb.SetPasswordRequest{Principal: someone, Password: "correct horse battery staple"}), operation: "Admin", path: someone,
		},
		pb.Identity_Password_FullMethodName: {request: fixed(&pb.PasswordRequest{Principal: someone}), operation: "Admin", path: someone},
		pb.Identity_RemovePassword_FullMethodName: {
			request: fixed(&pb.RemovePasswordRequest{Principal: "/user/outside/someone"}), operation: "Admin", path: "/user/outside/someone",
			granted: answer{fault.NotFound, "no password"},
		},
		pb.Identity_NewCodes_FullMethodName: {request: fixed(&pb.NewCodesRequest{}), granted: answer{fault.Conflict, "has no password"}},
		pb.Identity_SetCodes_FullMethodName: {request: fixed(&pb.SetCodesRequest{Id: "x"}), granted: answer{fault.Invalid, "invalid id for two-factor codes"}},
		pb.Identity_LoginPassword_FullMethodName: {
			request: func(n int) proto.Message { // one name would be locked out
				return &pb.LoginPasswordRequest{Principal: fmt.Sprint("/user/nobody-", n)}
			},
			open: true, granted: answer{fault.Unauthenticated, "login refused:"},
		},
		pb.Identity_AskLogin_FullMethodName:    {request: fixed(&pb.AskLoginRequest{Label: "test"}), open: true},
		pb.Identity_AskedLogin_FullMethodName:  {request: fixed(&pb.AskedLoginRequest{Code: "none"}), granted: answer{fault.NotFound, "no pending login"}},
		pb.Identity_AnswerLogin_FullMethodName: {request: fixed(&pb.AnswerLoginRequest{Code: "none"}), granted: answer{fault.NotFound, "no pending login"}},
		pb.Identity_TakeLogin_FullMethodName: {
			request: fixed(&pb.TakeLoginRequest{Secret: "none"}), open: true, granted: answer{fault.Unauthenticated, "login refused:"},
		},
		pb.Identity_Issuers_FullMethodName:     {request: fixed(&pb.IssuersRequest{}), operation: "Read", path: "/"},
		pb.Identity_SigningKeys_FullMethodName: {request: fixed(&pb.SigningKeysRequest{}), operation: "Read", path: "/"},
		pb.Identity_RevokeSigningKey_FullMethodName: {
			request: fixed(&pb.RevokeSigningKeyRequest{Id: "none"}), operation: "Admin", path: "/",
			granted: answer{fault.NotFound, `signing key "none" not found`},
		},
	}
}

func clusterAccess() map[string]access {
	const observe, administer = "Read", "Admin"
	return map[string]access{
		pb.Cluster_Status_FullMethodName:  {request: fixed(&pb.StatusRequest{}), operation: observe, path: "/"},
		pb.Cluster_Members_FullMethodName: {request: fixed(&pb.MembersRequest{}), operation: observe, path: "/"},
		pb.Cluster_Hash_FullMethodName:    {request: fixed(&pb.HashRequest{}), operation: observe, path: "/"},
		pb.Cluster_Admit_FullMethodName:   {request: fixed(&pb.AdmitRequest{Id: "node9"}), operation: administer, path: "/"},
		pb.Cluster_Leave_FullMethodName: {
			request: fixed(&pb.LeaveRequest{Id: "node9"}), operation: administer, path: "/",
			granted: answer{fault.Conflict, "is not responding"},
		},
		pb.Cluster_Remove_FullMethodName: {
			request: fixed(&pb.RemoveRequest{Id: "node9"}), operation: administer, path: "/",
			granted: answer{fault.NotFound, "is not a member"},
		},
		pb.Cluster_TransferLeader_FullMethodName: {
			request: fixed(&pb.TransferLeaderRequest{Id: "node9"}), operation: administer, path: "/",
			granted: answer{fault.NotFound, "is not a voter"},
		},
		pb.Cluster_Upgrade_FullMethodName:        {request: fixed(&pb.UpgradeRequest{}), operation: administer, path: "/"},
		pb.Cluster_Doctor_FullMethodName:         {request: fixed(&pb.DoctorRequest{}), operation: administer, path: "/"},
		pb.Cluster_Debug_FullMethodName:          {request: fixed(&pb.DebugRequest{}), operation: administer, path: "/"},
		pb.Cluster_ReplaceRootKey_FullMethodName: {request: fixed(&pb.ReplaceRootKeyRequest{}), operation: administer, path: "/"},
		pb.Cluster_SaveSnapshot_FullMethodName:   {request: fixed(&pb.SaveSnapshotRequest{}), operation: administer, path: "/"},
		pb.Cluster_ConfirmBackup_FullMethodName:  {request: fixed(&pb.ConfirmBackupRequest{SnapshotIndex: 1}), operation: administer, path: "/"},
		pb.Cluster_PreviewRootKey_FullMethodName: {request: fixed(&pb.PreviewRootKeyRequest{}), operation: administer, path: "/"},
		pb.Cluster_Paused_FullMethodName:         {request: fixed(&pb.PausedRequest{}), operation: administer, path: "/"},
		pb.Cluster_Resume_FullMethodName:         {request: fixed(&pb.ResumeRequest{}), operation: administer, path: "/"},
		pb.Cluster_Callers_FullMethodName: {
			request: fixed(&pb.CallersRequest{}), granted: answer{fault.Denied, "only operators"}, onlyOperator: true,
		},
		pb.Cluster_BeginDrill_FullMethodName: {
			request: fixed(&pb.BeginDrillRequest{}), operation: administer, path: "/",
			granted: answer{fault.Conflict, "may be in use"},
		},
		pb.Cluster_PreviewRestore_FullMethodName: {
			request: fixed(&pb.SnapshotChunk{Data: []byte("x")}), operation: administer, path: "/",
			granted: answer{fault.Invalid, "snapshot"}, follower: answer{fault.Unavailable, "not the leader"},
		},
		pb.Cluster_RestoreSnapshot_FullMethodName: {
			request: fixed(&pb.SnapshotChunk{Data: []byte("x")}), operation: administer, path: "/",
			granted: answer{fault.Invalid, "snapshot"}, follower: answer{fault.Unavailable, "not the leader"},
		},
	}
}

// methodsIn gives the methods of a package as they are declared.
func methodsIn(name protoreflect.FullName) map[string]protoreflect.MethodDescriptor {
	methods := make(map[string]protoreflect.MethodDescriptor)
	protoregistry.GlobalFiles.RangeFilesByPackage(name, func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				m := service.Methods().Get(j)
				methods[fmt.Sprintf("/%s/%s", service.FullName(), m.Name())] = m
			}
		}
		return true
	})
	return methods
}

// caller is somebody who calls a node, and how.
type caller struct {
	name  string
	conn  *grpc.ClientConn
	pairs []string // headers
}

// call makes one call of any method and gives its fault.
func (c *caller) call(ctx context.Context, name string, m protoreflect.MethodDescriptor, request proto.Message) error {
	output, err := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(withHeaders(ctx, c.pairs...), 10*time.Second)
	defer cancel()
	stream, err := c.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: m.IsStreamingServer(), ClientStreams: true}, name)
	if err != nil {
		return fault.FromGRPC(err)
	}
	_ = stream.SendMsg(request) // the answer says what is wrong
	_ = stream.CloseSend()
	response := output.New().Interface()
	if err := stream.RecvMsg(response); err != nil {
		return fault.FromGRPC(err)
	}
	if batch, ok := response.(*pb.BatchResponse); ok && len(batch.Answers) > 0 {
		if f := batch.Answers[0].Fault; f != nil {
			return &fault.Fault{Kind: fault.Kind(f.Kind), Message: f.Message}
		}
	}
	return nil
}

// callers of a node that prove who they are in all possible ways.
type callers struct {
	nobody, powerless, operator, node *caller
	// withToken gives a workload.
	withToken func(name, token string) *caller
	// at is the node, holders are workloads by their paths.
	at      string
	holders map[string]*caller
}

func newCallers(t *testing.T, cluster *servertest.Cluster, node string) *callers {
	t.Helper()
	certificate := func(pair pki.Pair, err error) *pki.Pair {
		if err != nil {
			t.Fatal(err)
		}
		return &pair
	}
	anonymous := wireTo(t, cluster, node, nil)
	asOperator := wireTo(t, cluster, node, certificate(cluster.Authority().IssueOperator("operator", time.Now())))
	asNode := wireTo(t, cluster, node, certificate(cluster.Authority().IssueNode("node1", time.Now())))
	withToken := func(name, token string) *caller { return &caller{name, anonymous, bearer(token)} }
	return &callers{
		nobody:    &caller{"nobody", anonymous, nil},
		powerless: withToken("a workload without roles", workload(t, cluster, "/workload/powerless-"+node)),
		operator:  &caller{"an operator", asOperator, nil},
		node:      &caller{"a node", asNode, nil},
		withToken: withToken,
		at:        node,
		holders:   make(map[string]*caller),
	}
}

// TestWhoMayCallWhat goes through every method of the API and every sort of
// caller. What nobody thought of is refused, so a method must be listed above.
func TestWhoMayCallWhat(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		operator := cluster.Dial()
		prepareForEveryCall(t, cluster, operator)
		table, methods := accessOf(), methodsIn("acquired.v1")
		for name := range table {
			if methods[name] == nil {
				t.Errorf("%s is listed and is no method", name)
			}
		}
		calls := 0
		for _, node := range []string{leaderOf(t, operator), followerOf(t, cluster, operator)} {
			leads := node == leaderOf(t, operator)
			who := newCallers(t, cluster, node)
			for name, m := range methods {
				a, ok := table[name]
				if !ok {
					t.Errorf("%s is not listed: who may call it?", name)
					continue
				}
				for by, want := range a.answers(t, cluster, who, leads) {
					calls++
					if err := by.call(t.Context(), name, m, a.request(calls)); !want.is(err) {
						t.Errorf("%s by %s: %v (%s), want %v", name, by.name, err, fault.KindOf(err), want)
					}
				}
			}
		}
	})
}

// prepareForEveryCall creates what the requests of accessOf name.
func prepareForEveryCall(t *testing.T, cluster *servertest.Cluster, operator *client.Client) {
	t.Helper()
	seed(t, operator, "/account/a", "/account/team/a", "/account/closed")
	if _, err := operator.Ledger.CloseAccount(t.Context(), &pb.CloseAccountRequest{Path: "/account/closed"}); err != nil {
		t.Fatal(err)
	}
	govern(t, cluster)
	cluster.Principal(someone, roleFor("View"))
	cluster.Make("/user/outside/someone", data)
	cluster.Change(servertest.Text(data, "data-info", `{"delegatedAttributes":["/role/may/read"]}`))
	if _, err := operator.Cluster.Upgrade(t.Context(), &pb.UpgradeRequest{}); err != nil { // some need the newest format
		t.Fatal(err)
	}
	cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}})
	cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/resource", Directory: true}}})
	cluster.Change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/queue", Directory: true}}})
}

// answers says what each caller must be told.
func (a *access) answers(t *testing.T, cluster *servertest.Cluster, who *callers, leads bool) map[*caller]answer {
	t.Helper()
	granted := a.granted
	if !leads && a.follower != served {
		granted = a.follower
	}
	hidden := answer{fault.NotFound, "nothing at " + cmp.Or(a.nearest, a.path)}
	want := map[*caller]answer{
		who.nobody:    {fault.Unauthenticated, "neither a certificate nor a token"},
		who.node:      {fault.Denied, "on behalf of a caller"},
		who.operator:  granted,
		who.powerless: hidden,
	}
	switch {
	case a.onlyOperator:
		want[who.operator], want[who.powerless], want[who.holder(t, cluster, operations...)] = a.operator, granted, granted
		return want
	case a.operator != served:
		want[who.operator] = a.operator
	case a.open:
		want[who.nobody], want[who.node], want[who.powerless] = granted, granted, granted
		return want
	case a.operation == "":
		want[who.powerless] = granted
		return want
	}
	needed := append([]string{"View", a.operation}, a.also...)
	want[who.holder(t, cluster, needed...)] = granted
	want[who.holder(t, cluster, without(operations, "View")...)] = hidden
	if a.operation != "View" {
		want[who.holder(t, cluster, without(operations, a.operation)...)] = answer{fault.Denied, "may not " + a.operation + " " + a.path}
	}
	return want
}

func without(all []string, one string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(o string) bool { return o == one })
}

// holder gives a workload that holds the roles of the operations and no others.
func (who *callers) holder(t *testing.T, cluster *servertest.Cluster, operations ...string) *caller {
	t.Helper()
	operations = slices.Compact(slices.Sorted(slices.Values(operations)))
	path := "/workload/at/" + who.at + "/" + strings.ToLower(strings.Join(operations, "-"))
	if found, ok := who.holders[path]; ok {
		return found
	}
	found := who.withToken("a workload that may "+strings.Join(operations, ", "), workload(t, cluster, path, operations...))
	who.holders[path] = found
	return found
}

// TestWhoMayCallPeers: what nodes ask of nodes is for nodes.
func TestWhoMayCallPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		operator := cluster.Dial()
		who := newCallers(t, cluster, leaderOf(t, operator))
		forwarding := &caller{"a node for an operator", who.node.conn, forwarded(t, &statev1.Caller{Principal: "/user/x", Operator: true})}
		govern(t, cluster)
		all := who.holder(t, cluster, operations...)
		methods := methodsIn("acquired.state.v1")
		if len(methods) < 6 {
			t.Fatalf("the methods of nodes are %v", methods)
		}
		for name, m := range methods {
			for by, want := range map[*caller]answer{
				who.nobody:    {fault.Unauthenticated, "neither a certificate nor a token"},
				who.powerless: {fault.Denied, "only nodes"},
				all:           {fault.Denied, "only nodes"},
				who.operator:  {fault.Denied, "only nodes"},
				forwarding:    {fault.Denied, "only nodes"},
				who.node:      served,
			} {
				if by == who.node && name == statev1.Peer_Record_FullMethodName {
					want = answer{fault.Denied, "on its own"}
				}
				if err := by.call(t.Context(), name, m, &statev1.HelloRequest{}); !want.is(err) {
					t.Errorf("%s by %s: %v, want %v", name, by.name, err, want)
				}
			}
		}
	})
}

func forwarded(t *testing.T, c *statev1.Caller) []string {
	t.Helper()
	encoded, err := proto.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return []string{"acquired-caller-bin", string(encoded)}
}

// TestNodesSpeakForCallers: a forwarded call has the rights of its caller, and
// those only. What the caller proved must still count.
func TestNodesSpeakForCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		operator := cluster.Dial()
		seed(t, operator, "/account/a")
		govern(t, cluster)
		reader, viewer := proved(t, workload(t, cluster, "/workload/reader", "View", "Read")), proved(t, workload(t, cluster, "/workload/viewer", "View"))
		who := newCallers(t, cluster, leaderOf(t, operator))
		name := pb.Ledger_Balance_FullMethodName
		const gone = "the credential's principal no longer exists"
		with := func(of *statev1.Caller, change func(*statev1.Caller)) *statev1.Caller {
			changed := proto.CloneOf(of)
			change(changed)
			return changed
		}
		for _, test := range []struct {
			of   *statev1.Caller
			want answer
		}{
			{&statev1.Caller{Principal: "/user/x", Operator: true, Method: "certificate"}, served},
			{&statev1.Caller{Principal: "/user/x", Operator: true}, answer{fault.Unauthenticated, "has no valid credential"}},
			{&statev1.Caller{Principal: "/workload/x", Method: "certificate"}, answer{fault.Unauthenticated, gone}},
			{reader, served},
			{viewer, answer{fault.Denied, "/workload/viewer may not Read"}},
			{with(reader, func(c *statev1.Caller) { c.Born++ }), answer{fault.Unauthenticated, gone}},
			{with(reader, func(c *statev1.Caller) { c.Epoch++ }), answer{fault.Unauthenticated, "revoked"}},
			{with(reader, func(c *statev1.Caller) { c.Key = "another" }), answer{fault.Unauthenticated, "key"}},
			{with(reader, func(c *statev1.Caller) { c.ExpiresUnixNanos = 1 }), answer{fault.Unauthenticated, "expired"}},
			{with(reader, func(c *statev1.Caller) { c.Principal = "/workload/viewer" }), answer{fault.Unauthenticated, gone}},
		} {
			by := &caller{"a node", who.node.conn, forwarded(t, test.of)}
			if err := by.call(t.Context(), name, methodsIn("acquired.v1")[name], &pb.BalanceRequest{Path: "/account/a"}); !test.want.is(err) {
				t.Errorf("for %v: %v, want %v", test.of, err, test.want)
			}
		}
	})
}

// proved gives the caller that a credential is, as a node tells it to another.
func proved(t *testing.T, credential string) *statev1.Caller {
	t.Helper()
	parts := strings.Split(credential, ".")
	var header struct{ Kid string }
	var claims struct {
		Sub, Jti string
		Iat, Exp int64
		NodeID   uint64 `json:"born"`
		Epoch    uint64
		Amr      []string
	}
	for i, to := range []any{&header, &claims} {
		text, err := base64.RawURLEncoding.DecodeString(parts[i])
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(text, to); err != nil {
			t.Fatal(err)
		}
	}
	return &statev1.Caller{
		Principal: claims.Sub, Method: claims.Amr[0], IssuedUnixNanos: claims.Iat * 1e9, ExpiresUnixNanos: claims.Exp * 1e9,
		Born: claims.NodeID, Epoch: claims.Epoch, Session: claims.Jti, Key: header.Kid,
	}
}

// TestHealthIsOpenReflectionIsNot, and there is no other service than those that
// are tested here.
func TestHealthIsOpenReflectionIsNot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{})
		who := newCallers(t, cluster, "node1")
		for _, by := range []*caller{who.nobody, who.powerless, who.operator, who.node} {
			res, err := grpc_health_v1.NewHealthClient(by.conn).Check(withHeaders(t.Context(), by.pairs...), &grpc_health_v1.HealthCheckRequest{})
			if err != nil || res.Status != grpc_health_v1.HealthCheckResponse_SERVING {
				t.Errorf("health for %s is %v, %v", by.name, res, err)
			}
		}
		for by, want := range map[*caller]answer{
			who.nobody: {fault.Unauthenticated, "neither a certificate nor a token"}, who.node: {fault.Denied, "on behalf of a caller"},
			who.powerless: served, who.operator: served,
		} {
			services, err := by.services(t.Context())
			if !want.is(err) {
				t.Errorf("reflection for %s: %v, want %v", by.name, err, want)
			}
			if err == nil && !slices.Equal(services, knownServices) {
				t.Errorf("the services are %v, tested are %v", services, knownServices)
			}
		}
	})
}

var knownServices = []string{
	"acquired.state.v1.Peer", "acquired.v1.Acl", "acquired.v1.Allocation", "acquired.v1.Batch", "acquired.v1.Bucket", "acquired.v1.Claim", "acquired.v1.Cluster",
	"acquired.v1.Config", "acquired.v1.Drive", "acquired.v1.Feed", "acquired.v1.History", "acquired.v1.Identity", "acquired.v1.Job", "acquired.v1.Ledger", "acquired.v1.Live",
	"acquired.v1.Notify", "acquired.v1.Oauth", "acquired.v1.People", "acquired.v1.Permission", "acquired.v1.Project", "acquired.v1.Request", "acquired.v1.Source", "acquired.v1.Usage",
	"acquired.v1.UserLimit",
	"grpc.health.v1.Health", "grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection",
}

// services asks the node for its services.
func (c *caller) services(ctx context.Context) (names []string, err error) {
	ctx, cancel := context.WithCancel(withHeaders(ctx, c.pairs...))
	defer cancel()
	stream, err := reflectionv1.NewServerReflectionClient(c.conn).ServerReflectionInfo(ctx)
	if err != nil {
		return nil, fault.FromGRPC(err)
	}
	_ = stream.Send(&reflectionv1.ServerReflectionRequest{ // the answer says what is wrong
		MessageRequest: &reflectionv1.ServerReflectionRequest_ListServices{ListServices: "*"},
	})
	res, err := stream.Recv()
	if err != nil {
		return nil, fault.FromGRPC(err)
	}
	for _, s := range res.GetListServicesResponse().GetService() {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return names, nil
}
