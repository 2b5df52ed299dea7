package fsm_test

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// step is a command of an old log.
type step struct {
	name string
	req  proto.Message
}

var ledgerLog = []step{
	{system.Tick.Name, &statev1.TickRequest{}},
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 1}},
	{system.RemoveNode.Name, &pb.RemoveRequest{Id: "node-1"}},
	{system.RemoveNode.Name, &pb.RemoveRequest{Id: "node-2"}},
	{system.AdmitNode.Name, &pb.AdmitRequest{Id: "node-1"}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/a", Asset: "USD", Overdraft: "10", Ceiling: "1000"}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/team/x", Asset: "USD"}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/team", Asset: "USD"}},
	{ledger.Transfer.Name, &pb.TransferRequest{Transfers: []*pb.Transfer{
		{Id: "1", Debit: "/account/bank", Credit: "/account/a", Amount: "12.50"},
		{Id: "2", Debit: "/account/a", Credit: "/account/bank", Amount: "20"},
	}}},
	{ledger.ChangeAccount.Name, &pb.ChangeAccountRequest{
		Path: "/account/a", Overdraft: proto.String("100"), Ceiling: proto.String(""), HoldOverdraft: proto.Bool(true),
		Owner: proto.String("/user/alice"), Metadata: []*pb.Metadatum{{Key: "cost-centre", Value: "7"}, {Key: "grant", Value: "x"}},
	}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/brief", Asset: "USD", Kind: "ephemeral"}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/through", Asset: "USD", Kind: "transient"}},
	{ledger.Transfer.Name, &pb.TransferRequest{Chains: true, Transfers: []*pb.Transfer{
		{Id: "3", Debit: "/account/bank", Credit: "/account/brief", Amount: "5", Linked: true, EffectiveUnixNanos: 3, Description: "back-dated"},
		{Id: "4", Debit: "/account/brief", Credit: "/account/team", Amount: "6", UpTo: true},
		{Id: "5", Debit: "/account/team", Credit: "/account/a", Amount: "1000"},
		{Id: "6", Debit: "/account/team", ThenDebit: []string{"/account/bank"}, Amount: "10", Shares: []*pb.Share{
			{Credit: "/account/a", Amount: "1"}, {Credit: "/account/through", Weight: 1}, {Credit: "/account/team/x", Weight: 2},
		}, Linked: true},
		{Id: "7", Debit: "/account/through", Credit: "/account/team", Amount: "3"},
	}}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/workload/meter")}}},
	{ledger.Op.Name, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Guard{Guard: &pb.Guard{Guard: &pb.Guard_NotAfterUnixNanos{NotAfterUnixNanos: 1000}}}},
		{Step: &pb.Step_Transfer{Transfer: &pb.Transfer{Id: "8", Debit: "/account/bank", Credit: "/account/team", Amount: "50"}}},
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
			Id: "h1", Debit: "/account/team", Credit: "/account/a", Amount: "30", ExpiresUnixNanos: 500, Delegate: "/workload/meter", Description: "job 1",
		}}},
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: "h2", Debit: "/account/a", Credit: "/account/team", Amount: "20", ExpiresUnixNanos: 17}}},
		{Step: &pb.Step_Extend{Extend: &pb.ExtendHold{Id: "9", Hold: "h1", Amount: "5", ExpiresUnixNanos: 600}}},
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: "10", Hold: "h1", Amount: "12", Shares: []*pb.Share{
			{Credit: "/account/a", Weight: 2}, {Credit: "/account/team/x", Weight: 1},
		}}}},
		{Step: &pb.Step_Release{Release: &pb.ReleaseHold{Id: "11", Hold: "h1", Amount: "3"}}},
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: "12", Hold: "h1", Amount: "1", Final: true, EffectiveUnixNanos: 4, Description: "the rest"}}},
	}}},
	{system.Tick.Name, &statev1.TickRequest{}},
	{ledger.ChangeAccount.Name, &pb.ChangeAccountRequest{Path: "/account/through", Frozen: proto.Bool(true), IfVersion: 2}},
	{ledger.CloseAccount.Name, &pb.CloseAccountRequest{Path: "/account/through"}},
	{ledger.ClosePeriod.Name, &pb.ClosePeriodRequest{UntilUnixNanos: 10, Name: "the first"}},
	{ledger.PutDocumentKey.Name, &statev1.PutDocumentKeyRequest{Verifier: "cluster+12345678+AAAA", Sealed: []byte{5, 6}, RootKey: "root"}},
	{ledger.RotateDocumentKey.Name, &pb.RotateDocumentKeyRequest{}},
	{ledger.PutDocumentKey.Name, &statev1.PutDocumentKeyRequest{Verifier: "cluster+87654321+BBBB", Sealed: []byte{7}, RootKey: "root"}},
}

// documentLog is by an operator, /user/bob: cheques are cashed by who is named.
var documentLog = []step{
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/workload/meter"), create("/workload/x"), create("/user/bob")}}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "HOUR", Scale: 3}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited, DailyLimit: "5000"}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/shop", Asset: "USD", Metadata: []*pb.Metadatum{{Key: "name", Value: "shop"}}}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/hours/broker", Asset: "HOUR", Overdraft: ledger.Unlimited}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/hours/team", Asset: "HOUR"}},
	{ledger.Op.Name, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Transfer{Transfer: &pb.Transfer{Id: "funds", Debit: "/account/bank", Credit: "/account/shop", Amount: "100"}}},
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: "hold", Debit: "/account/shop", Credit: "/account/bank", Amount: "30", Delegate: "/workload/meter"}}},
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: "capture", Hold: "hold", Amount: "7"}}},
		{Step: &pb.Step_IssueReceipt{IssueReceipt: &pb.IssueReceipt{Id: "receipt", Hold: "hold"}}},
		{Step: &pb.Step_Refund{Refund: &pb.Refund{Id: "refund", Of: "capture", Amount: "2.50", Description: "too \"much\"", EffectiveUnixNanos: 1}}},
		{Step: &pb.Step_Exchange{Exchange: &pb.Exchange{
			Id: "exchange", Debit: "/account/shop", BrokerCredit: "/account/bank", BrokerDebit: "/account/hours/broker", Credit: "/account/hours/team",
			Amount: "10", RateNumerator: 3, RateDenominator: 7, Description: "for the night",
		}}},
		{Step: &pb.Step_WriteCheque{WriteCheque: &pb.WriteCheque{
			Id: "cheque", Account: "/account/shop", Recipient: "/user/bob", Resource: "job 1", Ceiling: "20", Uses: 3, ExpiresUnixNanos: 100, Description: "ünï",
		}}},
		{Step: &pb.Step_WriteCheque{WriteCheque: &pb.WriteCheque{Id: "cheque2", Account: "/account/bank", Recipient: "/workload/x", Resource: "job 2", Ceiling: "1"}}},
		{Step: &pb.Step_CancelCheque{CancelCheque: &pb.CancelCheque{Id: "cancel", Cheque: "cheque2"}}},
		{Step: &pb.Step_IssueInvoice{IssueInvoice: &pb.IssueInvoice{
			Id: "invoice", Receivable: "/account/bank", Revenue: "/account/shop", Payer: "/user/alice", DueUnixNanos: 50, Description: "October",
			Lines: []*pb.InvoiceLine{{Description: "storage", Amount: "8.50"}, {Description: "compute", Amount: "31"}},
		}}},
		{Step: &pb.Step_CreditInvoice{CreditInvoice: &pb.CreditInvoice{Id: "credit", Invoice: "invoice", Amount: "0.50", Description: "goodwill"}}},
		{Step: &pb.Step_IssueInvoice{IssueInvoice: &pb.IssueInvoice{
			Id: "invoice2", Receivable: "/account/bank", Revenue: "/account/shop", Lines: []*pb.InvoiceLine{{Description: "nothing", Amount: "1"}},
		}}},
		{Step: &pb.Step_VoidInvoice{VoidInvoice: &pb.VoidInvoice{Id: "void", Invoice: "invoice2", Description: "by mistake"}}},
	}}},
	{ledger.Op.Name, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Guard{Guard: &pb.Guard{Guard: &pb.Guard_Document{Document: &pb.DocumentGuard{Document: "cheque", State: "open"}}}}},
		{Step: &pb.Step_CashCheque{CashCheque: &pb.CashCheque{
			Id: "cash", Cheque: "cheque", Hash: "01dc0f2da8b9fcd1faf98caa19606dd2e01011dc38f77f936915188819962e89", Resource: "job 1", Amount: "5", Credit: "/account/bank",
		}}},
		{Step: &pb.Step_CashCheque{CashCheque: &pb.CashCheque{
			Id: "cash-hold", Cheque: "cheque", Hash: "01dc0f2da8b9fcd1faf98caa19606dd2e01011dc38f77f936915188819962e89", Resource: "job 1", Amount: "6", Credit: "/account/bank", Hold: true,
		}}},
	}}},
	{ledger.Op.Name, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Transfer{Transfer: &pb.Transfer{Id: "more", Debit: "/account/bank", Credit: "/account/shop", Amount: "100"}}},
		{Step: &pb.Step_PayInvoice{PayInvoice: &pb.PayInvoice{
			Id: "pay", Invoice: "invoice", Hash: "7b550dddd6d5cafe2c4b80d845268002428a8275b0730096e46f48594ede2987", Debit: "/account/shop", Amount: "20", Description: "a part",
		}}},
	}}},
	{ledger.ChangeAccount.Name, &pb.ChangeAccountRequest{Path: "/account/shop", DailyLimit: proto.String("400")}},
	{ledger.Transfer.Name, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "last", Debit: "/account/shop", Credit: "/account/bank", Amount: "1"}}}},
}

var identityLog = []step{
	{acl.Change.Name, &pb.ChangeRequest{Demo: proto.Bool(true), Changes: []*pb.Change{
		create("/user/team/alice"), create("/user/team/bob"), create("/workload/x"), create("/role/a"), create("/role/b"), create("/data/drive"),
	}}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{
		annotate("/", &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: "View"}}}),
		annotate("/data", &pb.Annotation{Tag: "clause", EndUnixNanos: 1000, Content: &pb.Annotation_Clause{Clause: &pb.Clause{
			Operation: "Read", Local: true, EndWidens: true, Sets: []*pb.RoleSet{
				{Roles: []*pb.RoleName{{Path: "/role/a"}, {Path: "/role/b"}}}, {},
			},
		}}}),
		annotate("/user/team", fsmtest.AppliedRole("/role/a")),
		annotate("/user/team/alice", fsmtest.AppliedRole("/role/b")),
		annotate("/user/team/alice", &pb.Annotation{Tag: "ssh-pubkey", StartUnixNanos: 5, Content: &pb.Annotation_Text{Text: "ssh-ed25519 AAAA"}}),
		annotate("/data/drive", &pb.Annotation{Tag: "note", Unique: 7, Content: &pb.Annotation_Text{Text: "mine"}}),
		annotate("/data/drive", &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{Text: "yours"}}),
	}}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{
		{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: "/data/drive", Tag: "note", Unique: 7}}},
		{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/user/team", Name: "crew"}}},
		{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: "/user/crew/bob"}}},
	}}},
	{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root", KeyEncryptionKey: "outside", Wrapped: []byte{1, 2}}},
	{identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{
		Id: "key-1", Public: []byte{3}, Sealed: []byte{4}, RootKey: "root", ActiveUnixNanos: 10, ExpiresUnixNanos: 1000,
	}},
	{identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{Id: "key-2", RootKey: "root", ActiveUnixNanos: 20, ExpiresUnixNanos: 2000}},
	{identity.RevokeSigningKey.Name, &pb.RevokeSigningKeyRequest{Id: "key-1"}},
	{identity.Revoke.Name, &pb.RevokeRequest{Principal: "/user/crew/alice"}},
	{identity.Revoke.Name, &pb.RevokeRequest{Principal: "/workload/x", Session: "0123456789abcdef0123456789abcdef"}},
	{identity.RecordIssuer.Name, &statev1.RecordIssuerRequest{Keys: []byte("sealed"), RootKey: "root", Issuer: &pb.Issuer{
		Issuer: "https://ci", Audience: "acquired", Algorithm: "HS256", Subject: "/workload/{sub}",
		Scopes: []*pb.ScopeRoles{{Scope: "deploy", Roles: []string{"/role/a", "/role/b"}}, {Scope: "none"}},
	}}},
	{identity.RecordIssuer.Name, &statev1.RecordIssuerRequest{Keys: []byte("{}"), Issuer: &pb.Issuer{
		Issuer: "gone", Audience: "acquired", Algorithm: "EdDSA", Subject: "/user/{sub}",
	}}},
	{identity.RemoveIssuer.Name, &pb.RemoveIssuerRequest{Issuer: "gone"}},
}

// secretsLog seals under another root key what was sealed under the one before.
var secretsLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}},
	{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root", KeyEncryptionKey: "outside", Wrapped: []byte{1}}},
	{identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{Id: "key-1", Sealed: []byte{2}, RootKey: "root", ActiveUnixNanos: 10, ExpiresUnixNanos: 1000}},
	{identity.PutSigningKey.Name, &statev1.PutSigningKeyRequest{Id: "key-2", Sealed: []byte{3}, RootKey: "root", ActiveUnixNanos: 20, ExpiresUnixNanos: 2000}},
	{identity.RecordIssuer.Name, &statev1.RecordIssuerRequest{Keys: []byte("sealed"), RootKey: "root", Issuer: &pb.Issuer{
		Issuer: "kept", Audience: "acquired", Algorithm: "HS256", Subject: "/workload/{sub}",
	}}},
	{identity.RecordIssuer.Name, &statev1.RecordIssuerRequest{Keys: []byte("lost"), RootKey: "root", Issuer: &pb.Issuer{
		Issuer: "lost", Audience: "acquired", Algorithm: "HS256", Subject: "/user/{sub}",
	}}},
	{ledger.PutDocumentKey.Name, &statev1.PutDocumentKeyRequest{Verifier: "cluster+12345678+AAAA", Sealed: []byte{4}, RootKey: "root"}},
	{identity.ReplaceRootKey.Name, &statev1.ReplaceRootKeyRequest{
		RootKey: &statev1.PutRootKeyRequest{Id: "next", KeyEncryptionKey: "other", Wrapped: []byte{5}}, Before: "root", Forget: true,
		SigningKeys: []*statev1.SealedSecret{{Owner: "key-1", Sealed: []byte{6}}}, Issuers: []*statev1.SealedSecret{{Owner: "kept", Sealed: []byte{7}}},
	}},
	{ledger.SealDocumentKey.Name, &statev1.SealDocumentKeyRequest{Verifier: "cluster+12345678+AAAA", Sealed: []byte{8}, RootKey: "next"}},
}

// keysLog is about keys that principals have.
var keysLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}},
	{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root", KeyEncryptionKey: "outside", Wrapped: []byte{1}}},
	{identity.PutSeed.Name, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{2}, RootKey: "root"}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/alice")}}},
	{identity.CreateAccessKey.Name, &pb.CreateAccessKeyRequest{Principal: "/user/alice", ExpiresUnixNanos: 1000}},
	{identity.CreateAccessKey.Name, &pb.CreateAccessKeyRequest{Principal: "/user/alice"}},
	{identity.RemoveAccessKey.Name, &pb.RemoveAccessKeyRequest{Principal: "/user/alice", Id: "4F4PGYNV6HLERRNCCF7I"}},
	{identity.AddKeyPair.Name, &pb.AddKeyPairRequest{Principal: "/user/alice", Name: "old", PublicKey: "t AAAAAXQA"}},
	{identity.AddKeyPair.Name, &pb.AddKeyPairRequest{Principal: "/user/alice", Name: "new", PublicKey: "t AAAAAXQB alice"}},
	{identity.RemoveKeyPair.Name, &pb.RemoveKeyPairRequest{Principal: "/user/alice", Name: "old"}},
}

// passwordLog is about logins of people.
var passwordLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}},
	{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root", KeyEncryptionKey: "outside", Wrapped: []byte{1}}},
	{identity.PutSeed.Name, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{2}, RootKey: "root"}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/alice"), create("/user/bob")}}},
	{identity.RecordPassword.Name, &statev1.RecordPasswordRequest{Principal: "/user/alice", Hash: []byte{3}, Seed: 7}},
	{identity.RecordPassword.Name, &statev1.RecordPasswordRequest{Principal: "/user/bob", Hash: []byte{4}, Seed: 7}},
	{identity.RecordCodes.Name, &statev1.RecordCodesRequest{Principal: "/user/alice", Id: "0123456789abcdef0123456789abcdef", Seed: 7, Step: 10}},
	{identity.TakeCode.Name, &statev1.TakeCodeRequest{Principal: "/user/alice", Id: "0123456789abcdef0123456789abcdef", Step: 11}},
	{identity.TakeCode.Name, &statev1.TakeCodeRequest{Principal: "/user/alice", Id: "0123456789abcdef0123456789abcdef", Recovery: 3}},
	{identity.RemovePassword.Name, &pb.RemovePasswordRequest{Principal: "/user/bob"}},
	{identity.RecordAskedLogin.Name, &statev1.RecordAskedLoginRequest{Code: "BCDF-GHJK", Secret: []byte{5}, Label: "alice@laptop", Source: "127.0.0.1"}},
	{identity.RecordAskedLogin.Name, &statev1.RecordAskedLoginRequest{Code: "LMNP-QRST", Secret: []byte{6}, Label: "alice@desk", Source: "127.0.0.1"}},
	{identity.AnswerLogin.Name, &pb.AnswerLoginRequest{Code: "LMNP-QRST", Deny: true}},
}

// archiveLog drops archived audit lines.
var archiveLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2}},
	{ledger.DropAudit.Name, &pb.DropAuditRequest{Through: &pb.AuditPosition{Lines: 1, Hash: "0b489622b68432ad25c598be15f64895de01deae59803fb77b470574cce718dd"}}},
}

// lockoutLog is about failed logins and disabled principals.
var lockoutLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/alice"), create("/user/bob")}}},
	{identity.RecordLogin.Name, &statev1.RecordLoginRequest{Principal: "/user/alice", Failure: "wrong password", Source: "192.0.2.1"}},
	{identity.RecordLogin.Name, &statev1.RecordLoginRequest{Principal: "/user/alice", Remembered: true, Failure: "wrong password"}},
	{identity.RecordLogin.Name, &statev1.RecordLoginRequest{Principal: "/user/alice"}},
	{identity.RecordLogin.Name, &statev1.RecordLoginRequest{Principal: "/user/nobody", Failure: "no such principal"}},
	{identity.Disable.Name, &pb.DisableRequest{Principal: "/user/alice", Reason: "on leave"}},
	{identity.Disable.Name, &pb.DisableRequest{Principal: "/user/bob"}},
	{identity.Enable.Name, &pb.EnableRequest{Principal: "/user/bob"}},
	{identity.RecordVouch.Name, &pb.VouchRequest{Subject: "/user/bob"}},
}

// clientLog has an OpenID client with a grant that is refreshed, one that is ended, and a revoked consent.
var clientLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/ada"), create("/workload/wiki"), create("/workload/old")}}},
	putClient("/workload/wiki"),
	putClient("/workload/old"),
	{identity.RemoveClient.Name, &pb.RemoveClientRequest{Id: "/workload/old"}},
	startGrant("a", 0),
	{identity.EndGrant.Name, &statev1.EndGrantRequest{Id: "a", Reason: "logout"}},
	{identity.RevokeConsent.Name, &pb.RevokeConsentRequest{Client: "/workload/wiki", Principal: "/user/ada"}},
	startGrant("b", 1),
	{identity.RefreshGrant.Name, &statev1.RefreshGrantRequest{Id: "b"}},
	{identity.SpendAssertion.Name, &statev1.SpendAssertionRequest{Digest: "digest", ExpiresUnixNanos: 1000}},
	{identity.PutIDTokenKey.Name, &statev1.PutIDTokenKeyRequest{SigningKey: "key", Seed: 1, Sealed: []byte("sealed")}},
}

func putClient(id string) step {
	return step{identity.PutClient.Name, &pb.PutClientRequest{Client: &pb.ClientSettings{Id: id, Redirects: []string{"https://wiki.example.org/"}}}}
}

// startGrant names ada and the wiki by their place among the nodes that entry 2 of clientLog creates.
func startGrant(id string, revocations uint64) step {
	return step{identity.StartGrant.Name, &statev1.StartGrantRequest{
		Id: id, Principal: "/user/ada", Born: 2<<20 | 2, ClientBorn: 2<<20 | 4, ClientGeneration: 5, Scopes: []string{"openid"}, ExpiresUnixNanos: 1000,
		Revocations: revocations,
	}}
}

// approvalLog has a vouching, and requests that are denied, withdrawn and open.
var approvalLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/user/ada"), annotate("/user/ada", &pb.Annotation{Tag: "note"})}}},
	{identity.RecordVouch.Name, &pb.VouchRequest{Subject: "/user/ada"}},
	askFor(create("/user/bo")),
	askFor(create("/user/cy")),
	askFor(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: "/user/ada", Tag: "note", Unique: 1}}}),
	{request.Deny.Name, &pb.DenyRequestRequest{Id: "1", Reason: "no"}},
	{request.Withdraw.Name, &pb.WithdrawRequestRequest{Id: "2"}},
}

func askFor(change *pb.Change) step {
	message, err := anypb.New(&pb.ChangeRequest{Changes: []*pb.Change{change}})
	if err != nil {
		panic(err)
	}
	return step{request.Make.Name, &pb.MakeRequestRequest{Command: message}}
}

// projectLog is about a project, one in it, and one that is gone.
var projectLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 2}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{
		create("/user/ada"), create("/user/bo"), create("/user/cy"), create("/role/sysadmin"),
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}},
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/resource", Directory: true}}},
	}}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada", Members: []string{"/user/bo"}, Title: "Physics"}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/physics/lab", Manager: "/user/cy"}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/art", Manager: "/user/cy", Description: "gone"}},
	{project.AddMember.Name, &pb.AddMemberRequest{Project: "/project/physics", Principal: "/user/cy"}},
	{project.RemoveMember.Name, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: "/user/bo"}},
	{project.Change.Name, &pb.ChangeProjectRequest{Path: "/project/physics", Manager: "/user/bo", Title: proto.String("ünï")}},
	{project.GiveRole.Name, &pb.GiveRoleRequest{Project: "/project/physics", Principal: "/user/ada", Role: "sysadmin"}},
	{project.GiveRole.Name, &pb.GiveRoleRequest{Project: "/project/physics", Principal: "/user/cy", Role: "netadmin"}},
	{project.TakeRole.Name, &pb.TakeRoleRequest{Project: "/project/physics", Principal: "/user/cy", Role: "netadmin"}},
	{project.PutActions.Name, &pb.PutActionsRequest{Service: "ec2", Actions: []*pb.Action{
		{Name: "RunInstances", Guards: []*pb.ActionGuard{{Names: []string{"sysadmin", "manager"}}, {Deny: true, Names: []string{"none"}}}},
	}}},
	{ledger.CreateAsset.Name, &pb.CreateAssetRequest{Code: "USD", Scale: 2}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/a", Asset: "USD"}},
	{ledger.OpenAccount.Name, &pb.OpenAccountRequest{Path: "/account/b", Asset: "USD"}},
	{project.SetPayer.Name, &pb.SetPayerRequest{Project: "/project/physics", Accounts: []string{"/account/a"}, Resources: []string{"/resource"}, Most: "10"}},
	{project.SetPayer.Name, &pb.SetPayerRequest{Project: "/project/physics", Accounts: []string{"/account/b", "/account/a"}, Resources: []string{"/resource"}, Most: "20.5"}},
	{project.Remove.Name, &pb.RemoveProjectRequest{Path: "/project/art"}},
}

func create(path string) *pb.Change {
	return &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: path, Parents: true}}}
}

func annotate(path string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: path, Annotation: a}}}
}

// TestAnOldLogGivesItsOldState: what a command does, and the bytes of the
// records it makes, are a promise to the logs and the states that are out there.
// New behaviour is a new command; new fields of a record are appended to it, and
// are not written while they are zero.
func TestAnOldLogGivesItsOldState(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, want string
		caller     command.Caller
		log        []step
	}{
		{"ledger", "ccced8eb3ede9754e1651ecf764ae02fe42c2bcb807be1ae8b42f71fbae4a117", command.Caller{Principal: command.System}, ledgerLog},
		{"documents", "f58cf81623174677e16e3351f799071c38d7cb1443845d1a3db285b3413cec85", command.Caller{Principal: "/user/bob", Operator: true, Method: command.ByCertificate}, documentLog},
		{"identity", "d782a6c60f052d6a7e1eb94fa432a214b12c226f11cb4c383ed0272a38d3754b", command.Caller{Principal: command.System}, identityLog},
		{"secrets", "61fa5a296c7464a019d055d568620c3111edcdb00b899f42f8440de94c162ced", command.Caller{Principal: command.System}, secretsLog},
		{"keys", "2038b2f92a08e5a9cacdce9566017d34b46ec15040ece91f75705fcad8459129", command.Caller{Principal: command.System}, keysLog},
		{"passwords", "1522cc25140efa8191f36e524ae1e757aa69b3bf9ba42e27355f1e2e5c4678bc", command.Caller{Principal: command.System}, passwordLog},
		{"signatures", "79757f7f9777a29cee43a419e853d095b013650b98f4fa070f341e6a6d7d56e9", command.Caller{Principal: command.System}, signatureLog},
		{"lockouts", "dd579537710ce67f68897d6d06cc92a896c24c63a8fe431308e006016a4f6778", command.Caller{Principal: command.System}, lockoutLog},
		{"archives", "05cdbf12f8a589b91831f2ecdee843bfa12332b716043c490f3ef29848d5c05c", command.Caller{Principal: command.System}, archiveLog},
		{"clients", "2a98fac8fe549a9a795ff218d05cf963f47714a43152d89cb2abe1f576a0e332", command.Caller{Principal: command.System}, clientLog},
		{"sources", "d72b3a756758fd93d806e8599cfba456208fc458996ae7b783ea356f2f9a3b94", command.Caller{Principal: command.System}, sourceLog},
		{"links", "aa1733738b3cc8db795ac3c1f8313615cffdb56d77bdfc794d9c43f3a157be98", command.Caller{Principal: command.System, Operator: true}, linkLog},
		{"approvals", "60ee8c7a0f381302d5d38d1d7e1e04c7f82d6b12d3d9e956ce8a0a5b3593cf95", command.Caller{Principal: command.System}, approvalLog},
		{"projects", "5faf475d2bdd5763b8ca21147c4cc712461de5c1d644306c4fcf00d0f50ce0ea", command.Caller{Principal: command.System}, projectLog},
		{"claims", "3a4dac74e3610ba14917a3291865530cfad511bff08070e33630079f5ef77c78", command.Caller{Principal: command.System}, claimLog},
		{"usage", "fe0cc19f46f3f4b2e18d5d88d3cda523133474333faf6bbbe26aa060d6f7fe47", command.Caller{Principal: command.System}, usageLog},
		{"intervals", "6f7c2e90029bfcca14c16e3bd9ea1c1c533bb9a3455786b81089df80fabff948", command.Caller{Principal: command.System}, intervalLog},
		{"corrections", "f2e455d092d25652e2210ed118f08c1b3efec7ad3411a0ad7500ef59a7972446", command.Caller{Principal: command.System}, correctionLog},
		{"allocations", "f313eb4998f7861e18b4a289d71c9042b5a35cb79f8525a15ba504839f808571", command.Caller{Principal: command.System}, allocationLog},
		{"Unix names", "6a3cd2d73a0cfa8d517ebc9a620641d8d14cf48698364380f82da31ed3e59f69", command.Caller{Principal: command.System}, unixNameLog},
		{"people", "3924e4d34d2467c019e730ce26a37512d38c9f8ee5f4a5893c2031b7a16ada6f", command.Caller{Principal: command.System, Operator: true}, peopleLog},
		{"member caps", "03a514e45219539a271504810513c71f1268413d25d11ecf9aab9b6271c40623", command.Caller{Principal: command.System, Operator: true}, memberCapLog},
		{"allowances", "c9ca3e04f4399fcc2cf0de786b743e1cb5560fd681d95450d8dbf0d001bff2f9", command.Caller{Principal: command.System}, allowanceLog},
		{"jobs", "f060fa22df639ce2ff54b888fd87f5240c3f0eb843b968f986fc1e9b8f37d9da", command.Caller{Principal: command.System}, jobLog},
		{"workers", "efd54e4d710127e750dc3861a6d04e3067a9216914a4aa0b68c02de65977fb88", command.Caller{Principal: command.System}, workerLog},
		{"arrays", "47a0c1611693ccda4c1d9c01c114f479c45a02dcc55b803b5681c08d2f10b436", command.Caller{Principal: command.System}, arrayLog},
		{"refunds", "70888d7f026770246326ebd67b9accd84f8fb53e24602cd82957cf852f5ba972", command.Caller{Principal: command.System, Operator: true}, refundLog},
		{"storing", "3351b45dd4d476fec181042ecfd066619f08cb43e06a11283731e2f3c0ef7ee6", command.Caller{Principal: command.System, Operator: true}, storingLog},
		{"Slurm jobs", "224d9998c3b480ce1347bebc892389b6ac1807546cc091b4cd57a58f5a8c2bed", command.Caller{Principal: command.System, Operator: true}, slurmJobsLog},
		{"versions", "9602cd98c0209ac614c9b3b9e7f5f829039f135bb504a8c8703d684879e77f4b", command.Caller{Principal: command.System, Operator: true}, versionsLog},
		{"buckets", "2bb365d15b4680b73cda1f542b002fba57a04776cf95e9028b8015a90bc660eb", command.Caller{Principal: command.System}, bucketLog},
		{"renewals and comments", "9f5e8228870f1bf015ee5609ba9b40bdbe702f18e5aec1703b31ece8229dd16c", command.Caller{Principal: command.System, Operator: true}, renewalLog},
		{"drives", "a910bccea69c8670fa4f37c7772225aa2b01c35252c9340359f05fff067b9a7b", command.Caller{Principal: command.System, Operator: true}, driveLog},
		{"WebDAV", "2417d135d85504c962dd8a790e25663586e3a0ab958b8427e80b457021d2b639", command.Caller{Principal: command.System, Operator: true}, webdavLog},
		{"units and fields", "9685c714f961afaf088d218261edea400670cfeef59031e932411b258921e7e9", command.Caller{Principal: command.System, Operator: true}, fieldLog},
		{"file modes and names", "8a7bf838b495bdd06d45c896523ecaa6af5f2fe78d97021668b1c58675d5969a", command.Caller{Principal: command.System, Operator: true}, fileModeLog},
		{"operations", "8b9d2fc02e7ef8a786f9326488f444f5a1121c9c7361fc0939658d3eb6779e10", operationsCaller, slices.Concat(operationsLog, pastLog)},
		{"upgrade", "d6357c1fac178cdaf9e9942fc7ff7887ef5bdbd4ade60f8881b4fef7d091da59", operationsCaller, upgradeLog},
		{"funds", "3da44ff795405ae34db603eb550a238826f6b6ad0e22e060dbebd590ce8a7a38", command.Caller{Principal: command.System}, fundsLog},
		{"scheduler", "0d3bda02a5d7f6098e5790c1dc3bb7db5352dc87714a7fceac750fb967b20dc1", command.Caller{Principal: command.System}, schedulerLog},
		{"providers", "d4d3bdf6763a142c3c088b57bde9310d258c5385c6a3463b3f169f2093720c2a", command.Caller{Principal: command.System}, providerLog},
	} {
		machine := fsm.New(kv.NewMemory())
		for i, step := range test.log {
			body, err := proto.Marshal(step.req)
			if err != nil {
				t.Fatal(err)
			}
			apply(t, machine, uint64(i+1), int64(i), &statev1.Command{
				Name: step.name, Caller: fsm.EncodeCaller(&test.caller), Body: body,
			})
		}
		if got := machine.Position().Hash.String(); got != test.want {
			t.Errorf("the log of %s makes a state with the hash %s, it was %s", test.name, got, test.want)
		}
	}
}

// TestEveryCommandIsInAnOldLog: what is not can change without a word.
func TestEveryCommandIsInAnOldLog(t *testing.T) {
	t.Parallel()
	logged := make(map[string]bool)
	for _, step := range slices.Concat(renewalLog, pastLog, versionsLog, ledgerLog, documentLog, identityLog, signatureLog, secretsLog, keysLog, passwordLog, approvalLog, lockoutLog, archiveLog, clientLog, sourceLog, linkLog, allowanceLog, unixNameLog, memberCapLog, jobLog, providerLog, refundLog, slurmJobsLog, workerLog, arrayLog, bucketLog, driveLog, webdavLog, schedulerLog, fundsLog, operationsLog, upgradeLog) {
		logged[step.name] = true
	}
	for _, set := range []*command.Set{&system.Commands, &identity.Commands, &acl.Commands, &ledger.Commands, &claim.Commands, &usage.Commands, &job.Commands, &bucket.Commands, &drive.Commands, &source.Commands} {
		for _, c := range set.Commands {
			if !logged[c.Name] {
				t.Errorf("%s is in none of the logs: add it to one", c.Name)
			}
		}
	}
}

// TestEveryStepIsInAnOldLog: of ops it is the steps that make records.
func TestEveryStepIsInAnOldLog(t *testing.T) {
	t.Parallel()
	logged := make(map[protoreflect.Name]bool)
	for _, step := range slices.Concat(ledgerLog, documentLog) {
		op, ok := step.req.(*pb.OpRequest)
		if !ok {
			continue
		}
		for _, s := range op.Steps {
			m := s.ProtoReflect()
			logged[m.WhichOneof(m.Descriptor().Oneofs().Get(0)).Name()] = true
		}
	}
	kinds := (&pb.Step{}).ProtoReflect().Descriptor().Oneofs().Get(0).Fields()
	for i := range kinds.Len() {
		if kind := kinds.Get(i).Name(); !logged[kind] {
			t.Errorf("a step %s is in none of the logs: add it to one", kind)
		}
	}
}
