package fsm_test

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	centreProject = "/project/physics"
	centreDrive   = "/drive/physics/data"
)

var centreUsers = []path.Path{"/user/uni/a", "/user/uni/b", "/user/uni/c"}

func funcName(hook command.RestoreHook) string {
	return strings.TrimPrefix(runtime.FuncForPC(reflect.ValueOf(hook).Pointer()).Name(), "acquired/fsm/")
}

// attempt applies a command that may be refused, and logs it.
func attempt[Req, Res proto.Message](c *centre, by *fsmtest.Client, of command.Command[Req, Res], req Req) (Res, bool) {
	res, err := fsmtest.Do(by, of, req)
	c.log = append(c.log, fmt.Sprintf("%d %s %v: %v", c.Position().Index, of.Name, req, err))
	return res, err == nil
}

// query asks as an operator. A refusal is a nil response.
func query[Req, Res proto.Message](v *command.ReadView, q command.Query[Req, Res], req Req) Res {
	v.Caller = command.Caller{Principal: "/user/operator", Operator: true, Method: command.ByCertificate, Issued: 1}
	res, _ := fsm.Ask(v, q, req)
	return res
}

func seedOf(v *command.ReadView) uint64 {
	seed, _ := identity.CurrentSeed(v)
	return seed.ID
}

// form gives a new cluster its format and its keys.
func (c *centre) form(format uint32) {
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	fsmtest.Must(c.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: c.newName()})
	c.putSeed()
	c.replaceDocumentKey()
}

func (c *centre) furnish() {
	c.Clause("/", command.View)
	c.Clause("/data", command.Read)
	for _, p := range []path.Path{"/project", "/resource", "/user/uni"} {
		c.Directory(p)
	}
	c.Principal("/workload/admin", "/role/cloudadmin")
	c.Leaf("/user/manager")
	c.Leaf("/workload/wiki")
	fsmtest.Must(c.Operator, project.Create, &pb.CreateProjectRequest{Path: centreProject, Manager: "/user/manager"})
	fsmtest.Must(c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}})
	fsmtest.Must(c.Operator, drive.Create, &pb.CreateDriveRequest{Path: centreDrive})
	fsmtest.Must(c.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: "/queue/batch"})
	fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "USD", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/revenue", Asset: "USD"})
	fsmtest.Must(c.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/cores"})
	c.announcePrice()
	for range centreUsers {
		c.createUser()
	}
}

func (c *centre) steps() []func() {
	return []func(){
		c.createUser, c.createUser, c.renameUser, c.removeUser, c.disableUser, c.revokeUser,
		c.addAccessKey, c.addSSHKey, c.addKeyPair, c.setPassword, c.addCertificate, c.removeOneSecret, c.removeOneSecret, c.removeOneSecret,
		c.putClient, c.consent, c.putIssuer, c.putSource, c.linkAccount, c.putWebhook, c.putStore, c.removeService,
		c.share, c.share, c.endShare, c.makeRequest, c.withdrawRequest, c.rotateKeys, c.removeMember, c.addRule, c.toggleGrant,
		c.eraseGuest, c.inviteGuest, c.runJob, c.upload, c.grantAllocation, c.announcePrice,
	}
}

func (c *centre) user() string { return string(pick(c, centreUsers...)) }

// issuedTo adds a credential of a user, which follows the user through renames.
func (c *centre) issuedTo(user, kind, name string, works func(v *command.ReadView, p path.Path) bool) {
	var nodeID uint64
	c.View(func(v *command.ReadView) { nodeID = tree.RefTo(v, path.Path(user)).NodeID })
	if nodeID == 0 {
		return
	}
	c.issued(kind, name+" of "+user, func(v *command.ReadView) bool {
		i := slices.IndexFunc(centreUsers, func(p path.Path) bool { return tree.RefTo(v, p).NodeID == nodeID })
		return i >= 0 && !identity.Disabled(v, centreUsers[i]) && works(v, centreUsers[i])
	})
}

func (c *centre) change(change *pb.Change) bool {
	_, ok := attempt(c, c.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	return ok
}

func (c *centre) createUser() {
	user := c.user()
	if !c.change(create(user)) {
		return
	}
	c.View(func(v *command.ReadView) { c.used("subject", command.ID{Index: tree.Find(v, path.Path(user)).NodeID}) })
	c.issuedTo(user, "users and workloads", fmt.Sprint("the account created at ", c.Position().Index), func(*command.ReadView, path.Path) bool { return true })
}

func (c *centre) renameUser() {
	c.change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: c.user(), Name: path.Path(c.user()).Base()}}})
}

func (c *centre) removeUser() {
	c.change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: c.user()}}})
}

func (c *centre) disableUser() {
	if c.random.IntN(3) == 0 {
		attempt(c, c.Operator, identity.Disable, &pb.DisableRequest{Principal: c.user()})
		return
	}
	attempt(c, c.Operator, identity.Enable, &pb.EnableRequest{Principal: c.user()})
}

// revokeUser revokes everything of a user, who then gets a new client certificate.
func (c *centre) revokeUser() {
	user := c.user()
	if _, ok := attempt(c, c.Operator, identity.Revoke, &pb.RevokeRequest{Principal: user}); !ok {
		return
	}
	issued := c.Position().Time + 1
	c.issuedTo(user, "", fmt.Sprint("the login at ", c.Position().Index), func(v *command.ReadView, p path.Path) bool {
		return identity.RevokedAt(v, p) < issued
	})
}

func (c *centre) addAccessKey() {
	user := c.user()
	if key, ok := attempt(c, c.Operator, identity.CreateAccessKey, &pb.CreateAccessKeyRequest{Principal: user}); ok {
		c.issuedTo(user, "access keys", "access key "+key.Id, func(v *command.ReadView, p path.Path) bool {
			return identity.CheckCredential(v, &command.Caller{Principal: p, Method: command.ByAccessKey, Key: key.Id}, v.Time) == nil
		})
	}
}

func (c *centre) addSSHKey() {
	user, key := c.user(), c.newName()
	if c.change(annotate(user, &pb.Annotation{Tag: tree.TagSSHKey, Content: &pb.Annotation_Text{Text: key}})) {
		c.issuedTo(user, "SSH keys", "SSH key "+key, func(v *command.ReadView, p path.Path) bool {
			return slices.Contains(identity.SSHKeys(v, p, v.Time), key)
		})
	}
}

func keyPairsOf(v *command.ReadView, p path.Path) []*pb.KeyPair {
	return query(v, identity.KeyPairs, &pb.KeyPairsRequest{Principal: string(p)}).GetKeyPairs()
}

func (c *centre) addKeyPair() {
	user, name := c.user(), c.newName()
	line := "t " + base64.StdEncoding.EncodeToString([]byte("\x00\x00\x00\x01t"+name))
	if _, ok := attempt(c, c.Operator, identity.AddKeyPair, &pb.AddKeyPairRequest{Principal: user, Name: name, PublicKey: line}); ok {
		c.issuedTo(user, "key pairs", "key pair "+name, func(v *command.ReadView, p path.Path) bool {
			return slices.ContainsFunc(keyPairsOf(v, p), func(k *pb.KeyPair) bool { return k.Name == name })
		})
	}
}

func (c *centre) setPassword() {
	req := &statev1.RecordPasswordRequest{Principal: c.user(), Hash: []byte(c.newName())}
	c.View(func(v *command.ReadView) { req.Seed = seedOf(v) })
	if _, ok := attempt(c, c.Operator, identity.RecordPassword, req); ok {
		c.issuedTo(req.Principal, "passwords", "password "+string(req.Hash), func(v *command.ReadView, p path.Path) bool {
			password, ok := identity.PasswordOf(v, p)
			return ok && string(password.Hash) == string(req.Hash)
		})
	}
}

// derived adds a credential whose secret is derived from the seed.
func (c *centre) derived(kind, name string, works func(v *command.ReadView) bool) {
	var seed uint64
	c.View(func(v *command.ReadView) { seed = seedOf(v) })
	c.issued(kind, name, func(v *command.ReadView) bool { return seedOf(v) == seed && works(v) })
}

func (c *centre) addCertificate() {
	user := c.user()
	attempt(c, c.Operator, project.AddMember, &pb.AddMemberRequest{Project: centreProject, Principal: user})
	if res, ok := attempt(c, c.Operator, project.IssueCertificate, &pb.IssueCertificateRequest{Project: centreProject, Principal: user, Request: []byte{1}}); ok {
		c.derived("", "certificate "+res.Serial, func(v *command.ReadView) bool {
			all := query(v, project.Certificates, &pb.CertificatesRequest{Project: centreProject, Principal: user}).GetCertificates()
			return slices.ContainsFunc(all, func(one *pb.Certificate) bool { return one.Serial == res.Serial && one.RevokedUnixNanos == 0 })
		})
	}
}

// inviteGuest invites an address, or revokes its invitation.
func (c *centre) inviteGuest() {
	const address = "guest@example.org"
	if _, revoked := attempt(c, c.Operator, project.RevokeInvitation, &pb.RevokeInvitationRequest{Project: centreProject, Address: address}); revoked {
		return
	}
	attempt(c, c.Operator, project.AddMembers, &pb.AddMembersRequest{Project: centreProject, Members: []*pb.NewMember{{Address: address}}})
	var id *statev1.InvitationId
	c.View(func(v *command.ReadView) {
		id = query(v, project.OwnInvitation, &pb.InvitationLinkRequest{Project: centreProject, Address: address})
	})
	c.derived("invitations", "invitation "+id.Id, func(v *command.ReadView) bool { return query(v, project.ShowInvitation, id) != nil })
}

// removeOneSecret revokes one credential of a user.
func (c *centre) removeOneSecret() {
	user := c.user()
	p := path.Path(user)
	removals := []func(){
		func() { attempt(c, c.Operator, identity.RemovePassword, &pb.RemovePasswordRequest{Principal: user}) },
		func() {
			attempt(c, c.Operator, project.RevokeCertificates, &pb.RevokeCertificatesRequest{Project: centreProject, Principal: user})
		},
	}
	c.View(func(v *command.ReadView) {
		for _, key := range identity.AccessKeysOf(v, p) {
			removals = append(removals, func() {
				attempt(c, c.Operator, identity.RemoveAccessKey, &pb.RemoveAccessKeyRequest{Principal: user, Id: key.ID})
			})
		}
		for _, key := range identity.SSHKeyAnnotations(v, p, v.Time) {
			removals = append(removals, func() {
				c.change(&pb.Change{Change: &pb.Change_Unannotate{Unannotate: &pb.Unannotate{Path: user, Tag: key.Tag, Unique: key.Unique}}})
			})
		}
		for _, pair := range keyPairsOf(v, p) {
			removals = append(removals, func() {
				attempt(c, c.Operator, identity.RemoveKeyPair, &pb.RemoveKeyPairRequest{Principal: user, Name: pair.Name})
			})
		}
	})
	pick(c, removals...)()
}

func wiki(v *command.ReadView) identity.Client {
	client, _ := identity.RegisteredClient(v, "/workload/wiki")
	return client
}

func (c *centre) putClient() {
	settings := &pb.ClientSettings{Id: "/workload/wiki", Redirects: []string{"https://wiki.example.org/"}}
	attempt(c, c.Operator, identity.PutClient, &pb.PutClientRequest{Client: settings, NewSecret: true})
	var generation int64
	c.View(func(v *command.ReadView) { generation = wiki(v).Generation })
	c.derived("OpenID clients", fmt.Sprint("client secret ", generation), func(v *command.ReadView) bool { return wiki(v).Generation == generation })
}

// consent has the manager log in to the wiki with a new scope, or revoke its access.
func (c *centre) consent() {
	const user = "/user/manager"
	if c.random.IntN(3) == 0 {
		attempt(c, c.Operator, identity.RevokeConsent, &pb.RevokeConsentRequest{Client: "/workload/wiki", Principal: user})
		return
	}
	req := &statev1.StartGrantRequest{Id: c.newName(), Principal: user, Scopes: []string{c.newName()}}
	c.View(func(v *command.ReadView) {
		client := wiki(v)
		req.ClientBorn, req.ClientGeneration, req.Born = client.Workload.NodeID, client.Generation, tree.Find(v, user).NodeID
		req.ExpiresUnixNanos, req.Revocations = v.Time+30*calendar.Day, client.Revocations(v, req.Born)
	})
	if _, ok := attempt(c, c.Cluster, identity.StartGrant, req); !ok {
		return
	}
	c.issued("OpenID consents", "the consent to "+req.Scopes[0], func(v *command.ReadView) bool {
		client := wiki(v)
		return client.HasConsent(v, req.Born, req.Scopes)
	})
	c.issued("", "grant "+req.Id, func(v *command.ReadView) bool {
		_, _, err := identity.ActiveGrant(v, req.Id, v.Time)
		return err == nil
	})
}

func (c *centre) putIssuer() {
	keys := c.newName()
	attempt(c, c.Operator, identity.RecordIssuer, &statev1.RecordIssuerRequest{Keys: []byte(keys), Issuer: &pb.Issuer{
		Issuer: "ci", Audience: "acquired", Algorithm: "EdDSA", Subject: "/user/{sub}",
	}})
	c.issued("external issuers", "issuer key "+keys, func(v *command.ReadView) bool {
		issuer, _ := identity.IssuerNamed(v, "ci")
		return string(issuer.Keys) == keys
	})
}

func (c *centre) putSource() {
	secret := c.newName()
	config := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni"}
	attempt(c, c.Operator, source.Record, &statev1.RecordSourceRequest{Source: config, SealedSecret: []byte(secret)})
	c.derived("identity sources", "source secret "+secret, func(v *command.ReadView) bool {
		s, err := source.Find(v, "uni")
		return err == nil && string(s.Secret) == secret
	})
}

// linkAccount links a user to an account of the directory, or unlinks it.
func (c *centre) linkAccount() {
	user, account := c.user(), c.newName()
	if _, ok := attempt(c, c.Operator, source.Unlink, &pb.UnlinkSourceRequest{Name: "uni", Principal: user}); ok {
		return
	}
	var directory *source.Source
	c.View(func(v *command.ReadView) {
		if tree.Find(v, path.Path(user)) != nil {
			directory, _ = source.Find(v, "uni")
		}
	})
	if directory == nil {
		return
	}
	users := []*statev1.SourceUser{{Id: account, Name: path.Path(user).Base()}}
	attempt(c, c.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: directory.Version, Users: users})
	c.issuedTo(user, "", "directory account "+account, func(v *command.ReadView, p path.Path) bool { return directory.Account(v, p) == account })
}

func (c *centre) putWebhook() {
	attempt(c, c.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: "tickets", Url: "https://tickets.example.org/", NewSecret: true})
	var put notify.Destination
	c.View(func(v *command.ReadView) { put, _ = notify.FindDestination(v, "tickets") })
	c.used("notification", command.ID{Index: put.Version})
	c.derived("webhooks and mail servers", fmt.Sprint("webhook secret ", put.SecretID), func(v *command.ReadView) bool {
		d, _ := notify.FindDestination(v, "tickets")
		return d.SecretID == put.SecretID
	})
}

func (c *centre) putStore() {
	key := c.newName()
	attempt(c, c.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "lab", Endpoint: "https://s3.example.org", AccessKeyId: key},
	})
	c.derived("keys of S3 stores", "store key "+key, func(v *command.ReadView) bool {
		s, _ := bucket.StoreNamed(v, "lab")
		return s.AccessKeyID == key
	})
}

func (c *centre) removeService() {
	pick(c,
		func() { attempt(c, c.Operator, identity.RemoveClient, &pb.RemoveClientRequest{Id: "/workload/wiki"}) },
		func() { attempt(c, c.Operator, identity.RemoveIssuer, &pb.RemoveIssuerRequest{Issuer: "ci"}) },
		func() { attempt(c, c.Operator, source.Remove, &pb.RemoveSourceRequest{Name: "uni"}) },
		func() {
			attempt(c, c.Operator, notify.RemoveDestination, &pb.RemoveDestinationRequest{Name: "tickets"})
		},
	)()
}

func (c *centre) usedID(kind, text string) command.ID {
	id, _ := command.ParseID(text)
	c.used(kind, id)
	return id
}

func (c *centre) share() {
	req := pick(c, &pb.CreateShareRequest{Path: centreDrive, Link: true}, &pb.CreateShareRequest{Path: centreDrive, With: []string{"/user/manager"}})
	res := fsmtest.Must(c.Operator, drive.Share, req)
	c.log = append(c.log, fmt.Sprintf("share %s: %v", res.Id, req))
	c.shares = append(c.shares, res.Id)
	id := c.usedID("share", res.Id)
	if req.Link {
		c.publish(id)
		return
	}
	c.issued("drive shares", "share "+res.Id, func(v *command.ReadView) bool {
		all := query(v, drive.Shares, &pb.DriveSharesRequest{Path: centreDrive}).GetShares()
		return slices.ContainsFunc(all, func(s *pb.DriveShare) bool { return s.Id == res.Id })
	})
}

// publish adds the current URL of a link to the model.
func (c *centre) publish(id command.ID) {
	var link drive.Link
	c.View(func(v *command.ReadView) { link, _ = drive.FindLink(v, id) })
	c.derived("public links", fmt.Sprintf("link %s with secret %d", id, link.Secret), func(v *command.ReadView) bool {
		_, err := drive.AccessByLink(v, v.Time, link)
		return err == nil
	})
}

func (c *centre) endShare() {
	text := pick(c, c.shares...)
	if c.random.IntN(2) == 0 {
		attempt(c, c.Operator, drive.EndShare, &pb.EndShareRequest{Id: text})
		return
	}
	if _, ok := attempt(c, c.Operator, drive.RenewShare, &pb.RenewShareRequest{Id: text}); ok {
		id, _ := command.ParseID(text)
		c.publish(id)
	}
}

func (c *centre) manager() *fsmtest.Client {
	return c.As(command.Caller{Principal: "/user/manager", Method: command.ByCertificate, Issued: c.Position().Time})
}

func (c *centre) usedNumber(kind, text string) {
	n, _ := strconv.ParseUint(text, 10, 64)
	c.used(kind, command.ID{Index: n})
}

func (c *centre) makeRequest() {
	asked, _ := anypb.New(&pb.ChangeProjectRequest{Path: centreProject, Title: new(c.newName())})
	res := fsmtest.Must(c.manager(), request.Make, &pb.MakeRequestRequest{Command: asked})
	c.log = append(c.log, "make request "+res.Id)
	c.requests = append(c.requests, res.Id)
	c.usedNumber("request", res.Id)
	c.issued("open requests", "request "+res.Id, func(v *command.ReadView) bool {
		return query(v, request.Describe, &pb.DescribeRequestRequest{Id: res.Id}).GetState() == "open"
	})
}

func (c *centre) withdrawRequest() {
	attempt(c, c.manager(), request.Withdraw, &pb.WithdrawRequestRequest{Id: pick(c, c.requests...)})
}

func (c *centre) rootKey() (id string) {
	c.View(func(v *command.ReadView) {
		root, _ := identity.CurrentRootKey(v)
		id = root.ID
	})
	return id
}

func (c *centre) putSeed() {
	c.ids++
	fsmtest.Must(c.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: uint64(c.ids), Sealed: []byte{1}, RootKey: c.rootKey()})
	c.derived("seeds, if stolen", fmt.Sprint("seed ", c.ids), func(*command.ReadView) bool { return true })
}

// replaceDocumentKey does what the leader does when a new document key is wanted.
func (c *centre) replaceDocumentKey() {
	verifier := c.newName()
	if _, err := fsmtest.Do(c.Cluster, ledger.PutDocumentKey, &statev1.PutDocumentKeyRequest{Verifier: verifier, Sealed: []byte{1}, RootKey: c.rootKey()}); err != nil {
		return
	}
	c.issued("", "document key "+verifier, func(v *command.ReadView) bool {
		key, _ := ledger.CurrentDocumentKey(v)
		return key.Verifier == verifier && !ledger.DocumentKeyWanted(v)
	})
}

// rotateKeys rotates the document key, or replaces the root key and the seed, as after a theft.
func (c *centre) rotateKeys() {
	if c.random.IntN(3) > 0 {
		attempt(c, c.Operator, ledger.RotateDocumentKey, &pb.RotateDocumentKeyRequest{})
		c.replaceDocumentKey()
		return
	}
	attempt(c, c.Cluster, identity.ReplaceRootKey, &statev1.ReplaceRootKeyRequest{
		Before: c.rootKey(), RootKey: &statev1.PutRootKeyRequest{Id: c.newName()}, GiveUpSeed: true,
	})
	c.putSeed()
}

// removeMember removes a node from the cluster. A new cluster has other nodes.
func (c *centre) removeMember() {
	node, root := c.newName(), c.rootKey()
	c.issued("", "node "+node, func(v *command.ReadView) bool {
		key, _ := identity.CurrentRootKey(v)
		return key.ID == root && !system.Removed(v, node)
	})
	attempt(c, c.Operator, system.RemoveNode, &pb.RemoveRequest{Id: node})
}

func (c *centre) addRule() {
	c.Clause("/data", command.Write, path.Path("/role/"+c.newName()))
	c.rules = c.ids
}

func (c *centre) toggleGrant() {
	operations, to := []string{"Share"}, []string{"/user/manager"}
	if c.hasGrant() {
		attempt(c, c.Operator, acl.Revoke, &pb.RevokePermissionRequest{Path: "/data", Operations: operations, To: to})
		return
	}
	attempt(c, c.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data", Operations: operations, To: to})
}

func (c *centre) hasGrant() (found bool) {
	c.View(func(v *command.ReadView) {
		found = len(query(v, acl.Permissions, &pb.ListPermissionsRequest{}).GetPermissions()) > 0
	})
	return found
}

func (c *centre) runJob() {
	submitted := fsmtest.Must(c.Operator, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/batch", Command: []string{"true"}}}})
	c.usedID("job", submitted.Jobs[0].Id)
	c.View(func(v *command.ReadView) { // these numbers wrap around, so each is a kind that is given out once
		number := query(v, job.Show, &pb.ShowJobRequest{Id: submitted.Jobs[0].Id}).GetNumber()
		c.used(fmt.Sprint("job number ", number), command.ID{Index: 1})
	})
	size := &pb.JobSize{CoreThousandths: 4000, MemoryMib: 1 << 16}
	worker := fsmtest.Must(c.Operator, job.Join, &pb.JoinWorkersRequest{Queues: []string{"/queue/batch"}, Size: size}).Worker
	taken := fsmtest.Must(c.Operator, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: size}).Jobs[0]
	c.used("fencing token", command.ID{Index: taken.Token})
	fsmtest.Must(c.Operator, job.Complete, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token})
	fsmtest.Must(c.Operator, job.Leave, &pb.LeaveWorkersRequest{Worker: worker})
}

func (c *centre) upload() {
	file := &pb.NewUpload{Path: centreDrive + "/" + c.newName(), Size: 1, Sha256: strings.Repeat("1", 64)}
	id := fsmtest.Must(c.Operator, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{file}}).Uploads[0].Id
	c.usedID("file version", id)
	c.View(func(v *command.ReadView) {
		u, _ := drive.FindUpload(v, id)
		c.used("object", command.ID{Index: u.Object})
	})
}

func (c *centre) grantAllocation() {
	res := fsmtest.Must(c.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
		Project: centreProject, Amount: "1", Source: "/account/bank", EndUnixNanos: c.Position().Time + 300*calendar.Day,
	})
	c.usedNumber("allocation", res.Allocation.Id)
	c.View(func(v *command.ReadView) {
		all := query(v, billing.Allocations, &pb.ListAllocationsRequest{}).GetAllocations()
		if len(all) == 0 || all[len(all)-1].Id != res.Allocation.Id {
			c.violated("the list of allocations does not end with %s", res.Allocation.Id)
		}
	})
}

func (c *centre) announcePrice() {
	c.ids++
	plan := &pb.UsagePlan{
		Resource: "/resource/cores", Name: "basic", WithoutPrice: "free", Revenue: []string{"/account/revenue"},
		Metrics: []*pb.UsageMetric{{Name: "core", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: strconv.Itoa(c.ids)}}}},
	}
	if res, ok := attempt(c, c.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: plan}); ok {
		c.used("plan version", command.ID{Index: uint64(res.Version)})
	}
}

// eraseGuest erases the guest, or creates one. Unlike a removed user, she must not even come back disabled.
func (c *centre) eraseGuest() {
	const at = "/user/guest"
	created := c.change(create(at))
	var guest tree.Ref
	c.View(func(v *command.ReadView) { guest = tree.RefTo(v, at) })
	if created {
		c.issued("", fmt.Sprint("guest ", guest.NodeID), func(v *command.ReadView) bool { return guest.Find(v) != nil })
		return
	}
	attempt(c, c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: guest.NodeID})
}
