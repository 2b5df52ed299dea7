package erasure_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/pause"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/drive"
	"acquired/fsm/erasure"
	"acquired/fsm/feed"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/people"
	"acquired/fsm/project"
	"acquired/fsm/projectreview"
	"acquired/fsm/request"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	"acquired/fsm/tree/grants"
	manage "acquired/fsm/userlimit"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	physics = "/project/physics"
	cluster = "/resource/hpc"
	files   = "/drive/physics/data"
	bank    = "/account/bank"
	revenue = "/account/revenue"
	wiki    = "/workload/wiki"
	hour    = 3600 * calendar.Second
)

// centre is a machine with something of every domain, in which users may do everything.
type centre struct {
	*fsmtest.Machine
	t             testing.TB
	manager       *fsmtest.Client
	sourceVersion uint64
	ids           int
}

func newMachine(t testing.TB) *centre {
	c := &centre{Machine: fsmtest.New(t), t: t}
	c.Upgrade()
	return c
}

func newCentre(t testing.TB) *centre {
	c := newMachine(t)
	fsmtest.Must(c.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(c.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte{1}, RootKey: "root"})
	for _, o := range command.Operations() {
		c.Clause("/", o)
	}
	for _, p := range []path.Path{"/project", "/resource", "/queue", "/drive"} {
		c.Directory(p)
	}
	for _, p := range []path.Path{wiki, "/data/sky"} {
		c.Leaf(p)
	}
	c.manager = c.Principal("/user/pat")
	op := c.Operator
	fsmtest.Must(op, notify.RecordMailServer, &statev1.RecordMailServerRequest{Address: "localhost:25", From: "centre@example.org"})
	fsmtest.Must(op, people.SetTerms, &pb.SetTermsRequest{Text: "Be fair."})
	fsmtest.Must(op, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(op, ledger.OpenAccount, &pb.OpenAccountRequest{Path: bank, Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	fsmtest.Must(op, ledger.OpenAccount, &pb.OpenAccountRequest{Path: revenue, Asset: "USD"})
	fsmtest.Must(op, project.Create, &pb.CreateProjectRequest{Path: physics, Manager: "/user/pat"})
	fsmtest.Must(op, project.SetPayer, &pb.SetPayerRequest{Project: physics, Accounts: []string{bank}, Resources: []string{"/resource"}})
	fsmtest.Must(op, claim.PutResource, &pb.PutResourceRequest{Path: cluster})
	fsmtest.Must(op, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: cluster, Name: "basic", WithoutPrice: "free", Revenue: []string{revenue},
		Metrics: []*pb.UsageMetric{{Name: "start", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "1"}}}},
	}})
	fsmtest.Must(op, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/batch"})
	fsmtest.Must(op, job.ChangeQueue, &pb.ChangeQueueRequest{Path: "/queue/batch", Resource: new(cluster), Plan: new("basic")})
	fsmtest.Must(op, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}})
	fsmtest.Must(op, drive.Create, &pb.CreateDriveRequest{Path: files})
	fsmtest.Must(op, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "lab", Endpoint: "https://localhost:1", AccessKeyId: "id"}})
	fsmtest.Must(op, bucket.Place, &pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky"})
	fsmtest.Must(op, identity.PutClient, &pb.PutClientRequest{Client: &pb.ClientSettings{Id: wiki, Redirects: []string{"https://wiki.example.org/"}}})
	directory := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni"}
	c.sourceVersion = fsmtest.Must(op, source.Record, &statev1.RecordSourceRequest{Source: directory}).Index
	c.Leaf("/role/cloudadmin")
	c.Annotate("/user", fsmtest.AppliedRole("/role/cloudadmin"))
	return c
}

// user is an entry of the centre's directory.
type user struct {
	entry, login, unixName, name, address string
	id                                    uint64
	// postscript ends each mention.
	postscript string
}

func (u *user) path() string { return "/user/uni/" + u.login }

// signature is what the user writes into free texts, and mention what others write about the user.
func (u *user) signature() string { return u.mention() + ", login " + u.login }

func (u *user) mention() string { return fmt.Sprintf("%s <%s>%s", u.name, u.address, u.postscript) }

func (c *centre) now() int64 { return c.Position().Time }

func (c *centre) as(u *user) *fsmtest.Client {
	return c.As(command.Caller{Principal: path.Path(u.path()), Method: command.ByCertificate, Issued: c.now() + 1, Session: "0a"})
}

func (c *centre) newID() string {
	c.ids++
	return fmt.Sprint("id", c.ids)
}

func (c *centre) idAt(p string) (id uint64) {
	c.View(func(v *command.ReadView) { id = tree.RefTo(v, path.Path(p)).NodeID })
	return id
}

// sync creates, renames or updates the user.
func (c *centre) sync(u *user) {
	entry := &statev1.SourceUser{Id: u.entry, Name: u.login, DisplayName: u.name, Email: u.address, SshKeys: []string{"ssh-ed25519 AAAA " + u.login + "@laptop"}}
	fsmtest.Must(c.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: c.sourceVersion, Users: []*statev1.SourceUser{entry}})
}

// uses has an entry for each of fsm.Domains. kind is among the records that an export must then have.
var uses = []struct {
	schema *kv.Schema
	kind   string
	use    func(*centre, *user)
}{
	{&source.Schema, "accounts at identity sources", (*centre).useSource},
	{&system.Schema, "restores", (*centre).restoreBackup},
	{&pause.Schema, "", (*centre).restoreBackup},
	{&erasure.Schema, "", (*centre).eraseSomebody},
	{&tree.Schema, "annotations", (*centre).annotate},
	{&acl.Schema, "", (*centre).setUnixName},
	{&grants.Schema, "grants and denials", (*centre).changePermissions},
	{&history.Schema, "", (*centre).grantRole},
	{&feed.Schema, "", (*centre).grantRole},
	{&identity.Schema, "logins to applications", (*centre).logIn},
	{&audit.Schema, "audit lines", (*centre).beRefused},
	{&people.Schema, "terms of use", (*centre).acceptTerms},
	{&userlimit.Schema, "per-user limits", (*centre).raiseLimit},
	{&project.Schema, "project certificates", (*centre).joinProject},
	{&notify.Schema, "notifications", (*centre).invite},
	{&ledger.Schema, "refused payments", (*centre).pay},
	{&claim.Schema, "claims", (*centre).placeClaim},
	{&billing.Schema, "usage records", (*centre).compute},
	{&job.Schema, "jobs", (*centre).submitJob},
	{&bucket.Schema, "keys for datasets", (*centre).borrowKey},
	{&drive.Schema, "files", (*centre).storeFile},
	{&request.Schema, "requests", (*centre).askAndDecide},
	{&projectreview.Schema, "project reviews", (*centre).reviewProject},
}

func (c *centre) useEverything(u *user) {
	for _, domain := range uses {
		domain.use(c, u)
	}
}

func (c *centre) useSource(u *user) {
	c.sync(u)
	u.id = c.idAt(u.path())
	fsmtest.Must(c.Cluster, source.RecordSync, &statev1.RecordSyncRequest{
		Source: "uni", Version: c.sourceVersion, ProblemCount: 1, Problems: []*pb.SourceProblem{{Subject: u.path(), Message: "a key of " + u.login + " is malformed"}},
	})
}

func (c *centre) restoreBackup(u *user) {
	operator := c.Operator
	c.Operator = c.as(u)
	c.Restore(c.Save())
	c.Operator = operator
}

func (c *centre) eraseSomebody(u *user) {
	other := "/user/" + c.newID()
	c.Leaf(path.Path(other))
	fsmtest.Must(c.as(u), erasure.Erase, &pb.ErasePersonRequest{Id: c.idAt(other)})
	c.finishErasures()
}

func annotation(p string, a *pb.Annotation) *pb.Change {
	return &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: p, Annotation: a}}}
}

func text(tag, content string) *pb.Annotation {
	return &pb.Annotation{Tag: tag, Content: &pb.Annotation_Text{Text: content}}
}

func (c *centre) annotate(u *user) {
	dataset := "/data/" + c.newID()
	fsmtest.Must(c.as(u), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: dataset}}},
		annotation(dataset, text("contact", u.mention())),
		annotation(u.path(), text("note", u.signature())),
	}})
}

func (c *centre) changePermissions(u *user) {
	dataset, self := "/data/"+c.newID(), []string{u.path()}
	c.Leaf(path.Path(dataset))
	fsmtest.Must(c.as(u), acl.Grant, &pb.GrantPermissionRequest{Path: dataset, Operations: []string{"Read", "Write"}, To: self})
	fsmtest.Must(c.as(u), acl.Revoke, &pb.RevokePermissionRequest{Path: dataset, Operations: []string{"Write"}, To: self})
	fsmtest.Must(c.as(u), acl.Deny, &pb.DenyPermissionRequest{Path: dataset, Operations: []string{"Publish"}, To: self})
	fsmtest.Must(c.as(u), acl.Grant, &pb.GrantPermissionRequest{Path: u.path(), Operations: []string{"Read"}, To: []string{"/user/pat"}})
}

func (c *centre) setUnixName(u *user) {
	fsmtest.Must(c.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: u.path(), Name: u.unixName})
}

func (c *centre) grantRole(u *user) {
	role := path.Path("/role/" + c.newID())
	c.Leaf(role)
	fsmtest.Must(c.as(u), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{
		annotation(u.path(), fsmtest.AppliedRole(role)), annotation("/user/pat", fsmtest.AppliedRole(role)),
	}})
}

func (c *centre) logIn(u *user) {
	fsmtest.Must(c.Operator, identity.Revoke, &pb.RevokeRequest{Principal: u.path()})
	fsmtest.Must(c.Operator, identity.Revoke, &pb.RevokeRequest{Principal: u.path(), Session: strings.Repeat("a", identity.SessionDigits)})
	fsmtest.Must(c.as(u), identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: u.path(), Name: "laptop of " + u.login})
	fsmtest.Must(c.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: wiki, ReadOnly: true, Name: "for " + u.name})
	helper := path.Path("/user/" + c.newID())
	c.Leaf(helper)
	fsmtest.Must(c.as(u), identity.Disable, &pb.DisableRequest{Principal: string(helper), Reason: "worked for " + u.name})
	fsmtest.Must(c.Cluster, identity.RecordLogin, &statev1.RecordLoginRequest{Principal: u.path(), Failure: "wrong password", Source: "192.0.2.1"})

	serial := fmt.Sprintf("%x", c.now())
	renewing := c.As(command.Caller{Principal: path.Path(u.path()), Method: command.ByCertificate, Issued: c.now(), Session: serial})
	fsmtest.Must(renewing, identity.RecordRenewal, &statev1.RecordRenewalRequest{Serial: serial, ExpiresUnixNanos: c.now() + calendar.Day})

	code := strings.Map(func(digit rune) rune { return rune("BCDFGHJKLM"[digit-'0']) }, fmt.Sprintf("%04d", c.ids)) + "-GHJK"
	fsmtest.Must(c.Cluster, identity.RecordAskedLogin, &statev1.RecordAskedLoginRequest{Code: code, Secret: []byte{5}, Label: "laptop of " + u.login, Source: "192.0.2.1"})
	fsmtest.Must(c.as(u), identity.AnswerLogin, &pb.AnswerLoginRequest{Code: code})
	c.logInToWiki(u)
}

func (c *centre) logInToWiki(u *user) {
	grant := &statev1.StartGrantRequest{
		Id: c.newID(), Principal: u.path(), Born: u.id, ClientBorn: c.idAt(wiki), Scopes: []string{"openid"}, ExpiresUnixNanos: c.now() + calendar.Day,
	}
	c.View(func(v *command.ReadView) {
		client, _ := identity.RegisteredClient(v, wiki)
		grant.ClientGeneration = client.Generation
		grant.Epoch = identity.CredentialEpoch(v, path.Path(u.path()), u.id)
	})
	fsmtest.Must(c.Cluster, identity.StartGrant, grant)
}

func (c *centre) beRefused(u *user) {
	again := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: u.path()}}}
	if _, err := fsmtest.Do(c.as(u), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{again}}); err == nil {
		c.t.Fatalf("%s was created twice", u.path())
	}
}

func (c *centre) acceptTerms(u *user) {
	terms := mustAsk(c, people.Terms, &pb.TermsRequest{})
	fsmtest.Must(c.as(u), people.AcceptTerms, &pb.AcceptTermsRequest{Version: terms.Version})
}

func (c *centre) raiseLimit(u *user) {
	fsmtest.Must(c.Operator, manage.Set, &pb.SetUserLimitRequest{Name: "jobs", Principal: u.path(), Limit: new(uint64(10))})
}

func (c *centre) joinProject(u *user) {
	member := &pb.NewMember{Principal: u.path(), EndUnixNanos: c.now() + 100*calendar.Day}
	fsmtest.Must(c.manager, project.AddMembers, &pb.AddMembersRequest{Project: physics, Members: []*pb.NewMember{member}})
	fsmtest.Must(c.as(u), project.IssueCertificate, &pb.IssueCertificateRequest{Project: physics, Principal: u.path(), Request: []byte{1}})
}

func (c *centre) invite(u *user) {
	thesis := "/project/" + c.newID()
	fsmtest.Must(c.manager, project.Create, &pb.CreateProjectRequest{Path: thesis, Manager: "/user/pat", Title: "Thesis of " + u.name, Description: "Ask " + u.mention()})
	for _, award := range []string{"Fellowship of " + u.name, "None"} { // the second turns the first into an earlier value
		fsmtest.Must(c.manager, project.Change, &pb.ChangeProjectRequest{Path: thesis, Fields: []*pb.ProjectField{{Name: "award", Value: award}}})
	}
	fsmtest.Must(c.manager, project.AddMembers, &pb.AddMembersRequest{Project: thesis, Members: []*pb.NewMember{{Address: u.address}}})
	fsmtest.Must(c.as(u), project.AddMembers, &pb.AddMembersRequest{Project: thesis, Members: []*pb.NewMember{{Address: "guest@example.net"}}})

	workshop, privateAddress := "/project/"+c.newID(), u.entry+"@home.example"
	fsmtest.Must(c.manager, project.Create, &pb.CreateProjectRequest{Path: workshop, Manager: "/user/pat"})
	fsmtest.Must(c.manager, project.AddMembers, &pb.AddMembersRequest{Project: workshop, Members: []*pb.NewMember{{Address: privateAddress}}})
	invitation, _ := fsmtest.Ask(c.manager, project.OwnInvitation, &pb.InvitationLinkRequest{Project: workshop, Address: privateAddress})
	fsmtest.Must(c.as(u), project.RecordAcceptance, &statev1.InvitationId{Id: invitation.Id})
}

func (c *centre) reviewProject(u *user) {
	fsmtest.Must(c.Operator, request.SetPolicy, &pb.SetRequestPolicyRequest{ProjectReviewMonths: new(uint32(12))})
	for _, author := range []*fsmtest.Client{c.manager, c.as(u)} {
		p, summary := "/project/"+c.newID(), u.signature()
		if author == c.manager {
			summary = u.mention()
		}
		fsmtest.Must(c.manager, project.Create, &pb.CreateProjectRequest{Path: p, Manager: "/user/pat", Title: "Lab of " + u.name})
		version := mustAsk(c, projectreview.List, &pb.ListProjectReviewsRequest{Project: p}).Reviews[0].MembersVersion
		fsmtest.Must(author, projectreview.Create, &pb.CreateProjectReviewRequest{
			Project: p, MembersVersion: version, Summary: summary, Publications: []string{"By " + u.name}, Grants: []string{"For " + u.name},
		})
		fsmtest.Must(c.Operator, projectreview.Change, &pb.ChangeProjectReviewRequest{Project: p, Ask: true, Note: "Ask " + u.mention()})
	}
}

func (c *centre) pay(u *user) {
	own := "/account/" + c.newID()
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: own, Asset: "USD", Owner: u.path(), Metadata: []*pb.Metadatum{{Key: "contact", Value: u.mention()}}})
	transfer := func(debit, credit, amount string) *pb.TransferRequest {
		return &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: c.newID(), Debit: debit, Credit: credit, Amount: amount, Description: u.signature()}}}
	}
	fsmtest.Must(c.as(u), ledger.Transfer, transfer(bank, own, "10"))
	if _, err := fsmtest.Do(c.as(u), ledger.Transfer, transfer(own, bank, "11")); err == nil {
		c.t.Fatalf("%s was overdrawn", own)
	}
	fsmtest.Must(c.as(u), ledger.Op, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: c.newID(), Debit: own, Credit: revenue, Amount: "1", Delegate: u.path(), Description: u.signature()}}},
		{Step: &pb.Step_WriteCheque{WriteCheque: &pb.WriteCheque{Id: c.newID(), Account: own, Recipient: "/user/pat", Resource: "r", Ceiling: "1"}}},
	}})
}

func (c *centre) placeClaim(u *user) {
	fsmtest.Must(c.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: physics, Resource: cluster, Principal: u.path(), Total: "10"})
	fsmtest.Must(c.as(u), claim.Place, &pb.PlaceClaimsRequest{Project: physics, Principal: u.path(), Ids: []string{c.newID()}, Items: []*pb.ClaimItem{{Resource: cluster, Amount: 1}}})
}

func (c *centre) compute(u *user) {
	at := c.now() / 1e6 * 1e6
	for _, consumer := range []string{u.path(), u.unixName} {
		fsmtest.Must(c.Operator, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
			Id: c.newID(), Project: physics, Resource: cluster, Plan: "basic", Instance: "cpu", Consumer: consumer,
			StartUnixNanos: at, EndUnixNanos: at, Measures: []*pb.UsageMeasure{{Name: "start", Quantity: "3"}},
		}}})
	}
	fsmtest.Must(c.Operator, billing.Settle, &pb.SettleUsageRequest{Project: physics})
}

func (c *centre) submitJob(u *user) {
	fsmtest.Must(c.as(u), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{
		Queue: "/queue/batch", Project: physics, Name: u.login + "-" + c.newID(),
		Command: []string{"/home/" + u.unixName + "/run"}, Tags: []*pb.Metadatum{{Key: "mail", Value: u.address}},
	}}})
}

func (c *centre) borrowKey(u *user) {
	fsmtest.Must(c.as(u), bucket.RecordLoan, &statev1.RecordLoanRequest{
		Path: "/data/sky", Operations: []string{"Read"}, Store: "lab", Bucket: "sky", AccessKeyId: c.newID(), ExpiresUnixNanos: c.now() + hour/2,
	})
}

func (c *centre) storeFile(u *user) {
	folder := files + "/" + c.newID()
	begun := fsmtest.Must(c.as(u), drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{
		{Path: folder + "/results", Size: 10, Sha256: fmt.Sprintf("%064x", c.ids)},
		{Path: folder + "/unfinished", Size: 20, Sha256: fmt.Sprintf("%064x", c.ids+1)},
	}}).Uploads
	fsmtest.Must(c.Cluster, drive.Arrived, &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: begun[0].Id}}})
	fsmtest.Must(c.as(u), drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{
		{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: begun[0].Id}}},
		{Step: &pb.FileStep_Mkdir{Mkdir: folder + "/old"}},
		{Step: &pb.FileStep_Remove{Remove: folder + "/old"}},
		{Step: &pb.FileStep_Lock{Lock: &pb.LockFile{Path: folder + "/results", Token: c.newID(), Owner: u.signature(), Seconds: 600}}},
	}})
	fsmtest.Must(c.as(u), drive.Op, &pb.DriveOpRequest{Mounted: true, Steps: []*pb.FileStep{
		{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: folder + "/results", To: folder + "/results~"}}},
	}})
	fsmtest.Must(c.as(u), drive.Share, &pb.CreateShareRequest{Path: folder, With: []string{"/user/pat"}})
	received := fsmtest.Must(c.manager, drive.Share, &pb.CreateShareRequest{Path: folder, With: []string{u.path()}})
	fsmtest.Must(c.manager, drive.EndShare, &pb.EndShareRequest{Id: received.Id})
}

func (c *centre) askAndDecide(u *user) {
	ask := func(by *fsmtest.Client, what proto.Message, reason string) string {
		packed, _ := anypb.New(what)
		return fsmtest.Must(by, request.Make, &pb.MakeRequestRequest{Command: packed, Reason: reason}).Id
	}
	own := ask(c.as(u), &pb.CreateProjectRequest{Path: "/project/" + c.newID(), Manager: u.path(), Description: u.signature()}, u.signature())
	fsmtest.Must(c.manager, request.Comment, &pb.CommentOnRequestRequest{Id: own, Text: "Dear " + u.name})
	others := ask(c.manager, &pb.ChangeProjectRequest{Path: physics, Title: new(c.newID())}, "as agreed with "+u.mention())
	fsmtest.Must(c.as(u), request.Deny, &pb.DenyRequestRequest{Id: others, Reason: u.signature()})
	c.payOnRequest(c.as(u), c.manager, "for "+u.unixName)
}

func (c *centre) payOnRequest(asker, approver *fsmtest.Client, description string) {
	payment := &pb.Transfer{Id: c.newID(), Debit: bank, Credit: revenue, Amount: "1", Description: description}
	packed, _ := anypb.New(&pb.TransferRequest{Transfers: []*pb.Transfer{payment}})
	asked := fsmtest.Must(asker, request.Make, &pb.MakeRequestRequest{Command: packed})
	fsmtest.Must(approver, request.Approve, &pb.ApproveRequestRequest{Id: asked.Id})
}
