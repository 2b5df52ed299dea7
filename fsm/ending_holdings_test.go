package fsm_test

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const leaverSubproject = centreProject + "/own"

// A probe tries to use a holding, and reports whether that worked.
type probe func() bool

// holdings are the credentials and standing permissions, each with its row in the manual.
var holdings = []struct {
	row    string
	obtain func(*leaver) probe
}{
	{"password", (*leaver).password},
	{"SSH key", (*leaver).sshKey},
	{"client certificate", func(l *leaver) probe { return l.calls(l.certificate(false)) }},
	{"operator's certificate", func(l *leaver) probe { return l.calls(l.certificate(true)) }},
	{"login session", loginBy(command.ByPassword)},
	{"login session", loginBy(command.BySSH)},
	{"login session", loginBy(command.ByApproval)},
	{"login session", loginBy(command.BySource)},
	{"login session", loginBy(command.ByVouching)},
	{"token of an external issuer", (*leaver).externalToken},
	{"token of an OpenID application", (*leaver).applicationToken},
	{"credential that she vouched for", func(l *leaver) probe { return l.vouched(l.certificate(false)) }},
	{"credential that an operator vouched for", func(l *leaver) probe { return l.vouched(l.certificate(true)) }},
	{"access key", (*leaver).accessKey},
	{"project certificate", (*leaver).projectCertificate},
	{"a service's check of her access", (*leaver).checkByName},
	{"a service's check of her access", func(l *leaver) probe { return l.enters(centreProject, &l.path) }},
	{"a service's new claim for her", (*leaver).claimByName},
	{"running job", (*leaver).runningJob},
	{"waiting job", (*leaver).waitingJob},
	{"open request", (*leaver).openRequest},
	{"subproject that she gave herself", (*leaver).subproject},
	{"share or public link", (*leaver).sharedDrive},
	{"share or public link", func(l *leaver) probe { return l.link(l.herself()) }},
	{"invitation", func(l *leaver) probe { return l.invitation(l.herself()) }},
	{"cheque", func(l *leaver) probe { return l.cheque(l.herself()) }},
	{"an operator's link or invitation", func(l *leaver) probe { return l.link(l.asOperator()) }},
	{"an operator's link or invitation", func(l *leaver) probe { return l.invitation(l.asOperator()) }},
	{"an operator's cheque", func(l *leaver) probe { return l.cheque(l.asOperator()) }},
	{"member whom she added", (*leaver).addedMember},
}

func (l *leaver) prepareHoldings() {
	managers := tree.ProjectRoles + path.Path(strings.TrimPrefix(centreProject, "/project")) + "/+manager"
	l.Clause("/account/bank", command.Spend, managers)
	l.Clause(centreDrive, command.Share, managers)
	l.Clause(centreDrive, command.Publish, managers)
	l.Clause("/queue", command.Submit)
	fsmtest.Must(l.Cluster, identity.PutSigningKey, &statev1.PutSigningKeyRequest{
		Id: "key", Public: []byte("public"), Sealed: []byte("sealed"), RootKey: l.rootKey(),
		ActiveUnixNanos: l.Position().Time, ExpiresUnixNanos: l.Position().Time + calendar.Day,
	})
}

// certificate is backdated, like a real one.
func (l *leaver) certificate(isOperator bool) command.Caller {
	return command.Caller{Principal: l.path, Operator: isOperator, Method: command.ByCertificate, Issued: l.Position().Time - 60*calendar.Second}
}

func (l *leaver) herself() *fsmtest.Client    { return l.As(l.certificate(false)) }
func (l *leaver) asOperator() *fsmtest.Client { return l.As(l.certificate(true)) }

func (l *leaver) session(p path.Path, method string) command.Caller {
	if method == command.ByPassword && !l.isLocal {
		method = command.BySource
	}
	caller := command.Caller{
		Principal: p, NodeID: l.nodeID(p), Method: method, Issued: l.Position().Time, Key: "key", Session: strings.Repeat("a", identity.SessionDigits),
	}
	l.View(func(v *command.ReadView) { caller.Epoch = identity.CredentialEpoch(v, p, caller.NodeID) })
	return caller
}

func (l *leaver) calls(caller command.Caller) probe {
	return func() bool {
		_, err := fsmtest.Ask(l.As(caller), acl.Check, &pb.CheckRequest{Operation: "View", Path: "/"})
		return err == nil
	}
}

func (l *leaver) reads(works func(v *command.ReadView) bool) probe {
	return func() (ok bool) {
		l.View(func(v *command.ReadView) { ok = works(v) })
		return ok
	}
}

func loginBy(method string) func(*leaver) probe {
	return func(l *leaver) probe { return l.calls(l.session(l.path, method)) }
}

func (l *leaver) password() probe {
	if l.isLocal {
		req := &statev1.RecordPasswordRequest{Principal: leaverPath, Hash: []byte("hash")}
		l.View(func(v *command.ReadView) { req.Seed = seedOf(v) })
		fsmtest.Must(l.Operator, identity.RecordPassword, req)
	}
	return func() bool { return l.calls(l.session(l.path, command.ByPassword))() }
}

func (l *leaver) sshKey() probe {
	l.Annotate(l.path, &pb.Annotation{Tag: tree.TagSSHKey, Content: &pb.Annotation_Text{Text: "key"}})
	hasKey := l.reads(func(v *command.ReadView) bool { return slices.Contains(identity.SSHKeys(v, l.path, v.Time), "key") })
	return func() bool { return hasKey() && l.calls(l.session(l.path, command.BySSH))() }
}

func (l *leaver) externalToken() probe {
	l.putIssuer()
	at := l.Position()
	return l.calls(command.Caller{Principal: l.path, Method: command.ByIssuer, Issued: at.Time, Issuer: "ci", IssuerIndex: at.Index})
}

func (l *leaver) applicationToken() probe {
	l.putClient()
	token := l.session(l.path, command.ByOAuth)
	req := &statev1.StartGrantRequest{
		Id: token.Session, Principal: leaverPath, Born: token.NodeID, Epoch: token.Epoch, Scopes: []string{"openid"}, ExpiresUnixNanos: token.Issued + calendar.Day,
	}
	l.View(func(v *command.ReadView) {
		req.ClientBorn = wiki(v).Workload.NodeID
		req.ClientGeneration = wiki(v).Generation
	})
	fsmtest.Must(l.Cluster, identity.StartGrant, req)
	return l.calls(token)
}

func (l *leaver) vouched(by command.Caller) probe {
	caller := l.session("/workload/wiki", command.ByVouching)
	l.View(func(v *command.ReadView) { caller.Actors = identity.ActorsOf(v, &by) })
	return l.calls(caller)
}

func (l *leaver) accessKey() probe {
	key := fsmtest.Must(l.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: leaverPath})
	return func() bool {
		return l.calls(command.Caller{Principal: l.path, Method: command.ByAccessKey, Key: key.Id})()
	}
}

func (l *leaver) projectCertificate() probe {
	fsmtest.Must(l.herself(), project.IssueCertificate, &pb.IssueCertificateRequest{Project: centreProject, Request: []byte{1}})
	return l.reads(func(v *command.ReadView) bool {
		all := query(v, project.Certificates, &pb.CertificatesRequest{Project: centreProject, Principal: string(l.path)}).GetCertificates()
		return slices.ContainsFunc(all, func(c *pb.Certificate) bool { return c.RevokedUnixNanos == 0 })
	})
}

func (l *leaver) checkByName() probe {
	return l.reads(func(v *command.ReadView) bool {
		return query(v, acl.Check, &pb.CheckRequest{Principal: string(l.path), Operation: "Read", Path: centreDrive}).GetAllowed()
	})
}

func (l *leaver) enters(of string, who *path.Path) probe {
	return l.reads(func(v *command.ReadView) bool {
		return query(v, project.May, &pb.MayRequest{Project: of, Principal: string(*who)}).GetEnters()
	})
}

func (l *leaver) claimByName() probe {
	return func() bool {
		_, err := fsmtest.Do(l.Operator, claim.Place, &pb.PlaceClaimsRequest{
			Project: centreProject, Principal: string(l.path), Ids: []string{"vm"}, Items: []*pb.ClaimItem{{Resource: "/resource/cores", Amount: 1}},
		})
		return err == nil
	}
}

func (l *leaver) submit() (id string) {
	spec := &pb.JobSpec{Queue: "/queue/batch", Project: centreProject, Command: []string{"true"}}
	return fsmtest.Must(l.herself(), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}).Jobs[0].Id
}

func (l *leaver) runningJob() probe {
	id := l.submit()
	l.takeJobs(l.joinWorker())
	return l.reads(func(v *command.ReadView) bool {
		why := query(v, job.Why, &pb.WhyJobRequest{Id: id})
		return why.GetState() == "running" && why.Reason != "stopping"
	})
}

func (l *leaver) waitingJob() probe {
	l.submit()
	return func() bool { return len(l.takeJobs(l.joinWorker())) > 0 }
}

func (l *leaver) openRequest() probe {
	asked, _ := anypb.New(&pb.SetLimitRequest{Project: centreProject, Resource: "/resource/cores", Total: "1000"})
	made := fsmtest.Must(l.herself(), request.Make, &pb.MakeRequestRequest{Command: asked})
	return func() bool {
		_, err := fsmtest.Do(l.Operator, request.Approve, &pb.ApproveRequestRequest{Id: made.Id})
		return err == nil
	}
}

func (l *leaver) subproject() probe {
	fsmtest.Must(l.herself(), project.Create, &pb.CreateProjectRequest{Path: leaverSubproject, Manager: leaverPath})
	return l.enters(leaverSubproject, &l.path)
}

func (l *leaver) sharedDrive() probe {
	reader := l.Principal("/user/reader")
	share := fsmtest.Must(l.herself(), drive.Share, &pb.CreateShareRequest{Path: centreDrive, With: []string{"/user/reader"}})
	id := l.usedID("share", share.Id)
	return func() bool {
		_, err := fsmtest.Ask(reader, drive.List, &pb.ListFilesRequest{Path: drive.Link{ID: id}.Root()})
		return err == nil
	}
}

func (l *leaver) link(by *fsmtest.Client) probe {
	id := l.usedID("share", fsmtest.Must(by, drive.Share, &pb.CreateShareRequest{Path: centreDrive, Link: true}).Id)
	var link drive.Link
	l.View(func(v *command.ReadView) { link, _ = drive.FindLink(v, id) })
	return l.reads(func(v *command.ReadView) bool {
		access, err := drive.AccessByLink(v, v.Time, link)
		if err == nil {
			_, err = access.List(&pb.ListFilesRequest{Path: link.Root()})
		}
		return err == nil
	})
}

func (l *leaver) invitation(by *fsmtest.Client) probe {
	address := l.newName() + "@example.org"
	fsmtest.Must(by, project.AddMembers, &pb.AddMembersRequest{Project: centreProject, Members: []*pb.NewMember{{Address: address}}})
	id, err := fsmtest.Ask(by, project.OwnInvitation, &pb.InvitationLinkRequest{Project: centreProject, Address: address})
	if err != nil {
		l.t.Fatal(err)
	}
	return l.reads(func(v *command.ReadView) bool { return query(v, project.ShowInvitation, id) != nil })
}

func (l *leaver) cheque(by *fsmtest.Client) probe {
	write := &pb.WriteCheque{Id: l.newName(), Account: "/account/bank", Recipient: "/user/manager", Resource: "job", Ceiling: "5"}
	written := fsmtest.Must(by, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_WriteCheque{WriteCheque: write}}}})
	return func() bool {
		cash := &pb.CashCheque{Id: l.newName(), Cheque: write.Id, Hash: written.Results[0].Hash, Resource: "job", Amount: "1", Credit: "/account/revenue"}
		_, err := fsmtest.Do(l.manager(), ledger.Op, &pb.OpRequest{Steps: []*pb.Step{{Step: &pb.Step_CashCheque{CashCheque: cash}}}})
		return err == nil
	}
}

func (l *leaver) addedMember() probe {
	student := path.Path("/user/student")
	l.Leaf(student)
	fsmtest.Must(l.herself(), project.AddMember, &pb.AddMemberRequest{Project: centreProject, Principal: string(student)})
	return l.enters(centreProject, &student)
}
