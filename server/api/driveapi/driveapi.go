// Package driveapi connects drives to their stores: it signs transfers, completes uploads, and serves
// files and links over HTTP.
package driveapi

import (
	"context"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/secrets"
	"acquired/server/files/blob"
	"acquired/server/files/dav"
	"acquired/server/files/filestore"
	"acquired/server/rpc"
	"acquired/server/transport/call"
	"acquired/server/transport/limit"
)

// Config configures the service.
type Config struct {
	// URL returns the address of this node's HTTPS port, or "" if it has none.
	URL func() string
	// DemoProject creates /project/demo when an operator first creates a drive in it.
	DemoProject bool
}

// API implements the calls that need a store or a secret.
type API struct {
	pb.UnimplementedDriveServer
	config  Config
	server  *rpc.Server
	keyring *secrets.Keyring
	stores  *filestore.Registry
	zips    *limit.Budget

	failedPuts dav.FailedPuts

	suspects suspects
}

// New returns the API of drives, and lets it authorize the registry's transfers.
func New(config Config, server *rpc.Server, keyring *secrets.Keyring, registry *filestore.Registry) *API {
	a := &API{config: config, server: server, keyring: keyring, stores: registry, zips: limit.NewBudget(maxZips, maxZipsPerSource)}
	registry.Authorize = a.authorize
	return a
}

// Service returns what the node registers.
func (a *API) Service() rpc.Service {
	s := rpc.Service{
		Register:       func(to grpc.ServiceRegistrar) { pb.RegisterDriveServer(to, a) },
		InsideCalls:    []string{pb.Drive_Op_FullMethodName, pb.Drive_Sign_FullMethodName, pb.Drive_Link_FullMethodName},
		SystemCommands: []string{drive.Arrived.Name, drive.LinkUpload.Name, drive.LinkOp.Name},
		Annotations:    map[string]func(proto.Message){drive.Copies.Name: a.notePausedDeletions},
		Guards:         map[string]rpc.Guard{drive.Destroy.Name: a.guardDestroy, request.Approve.Name: a.guardApproval},
		// Approvals of every kind have this guard, and transactions must go on accepting them.
		StepGuards: []string{request.Approve.Name},
	}
	if a.config.DemoProject {
		s.Guards[drive.Create.Name] = a.createDemoProject
		s.OptionalGuards = []string{drive.Create.Name}
	}
	return s
}

// notePausedDeletions tells a caller who is about to destroy a file that its bytes will stay.
func (a *API) notePausedDeletions(copies proto.Message) {
	copies.(*pb.ListFilesResponse).DeletionsPaused = a.stores.DeletionsPaused()
}

// createDemoProject creates /project/demo when an operator creates the first drive in it. The project is not created
// earlier, because it would get in the way of loading another access tree into a new cluster.
func (a *API) createDemoProject(ctx context.Context, req proto.Message) error {
	const demo = tree.Projects + "/demo"
	v := a.server.View(command.Caller{})
	defer v.Close()
	if !call.Of(ctx).Caller.Operator || path.Path(req.(*pb.CreateDriveRequest).Path).Parent() != tree.Drives+"/demo" || tree.Find(v, demo) != nil {
		return nil
	}
	return a.server.ProposeSystem(project.Create.Name, &pb.CreateProjectRequest{Path: string(demo), Manager: "/user/admin"})
}

// latest returns the newest state for a caller whose credential is valid in it. Signed URLs are
// credentials, so none may be issued from a state in which a revoked permission still exists.
func (a *API) latest(ctx context.Context, caller command.Caller) (*command.ReadView, error) {
	v, err := a.server.LatestView(ctx, caller)
	if err != nil {
		return nil, err
	}
	if err := identity.CheckCredential(v, &v.Caller, v.Time); err != nil {
		v.Close()
		return nil, err
	}
	return v, nil
}

// tiers caches the tiers (the classes of storage within stores) that one call has opened.
type tiers struct {
	registry *filestore.Registry
	view     *command.ReadView
	open     map[string]*filestore.Tier
}

func (a *API) tiers(v *command.ReadView) *tiers {
	return &tiers{a.stores, v, make(map[string]*filestore.Tier)}
}

func (t *tiers) get(name string) (tier *filestore.Tier, err error) {
	if tier = t.open[name]; tier == nil {
		if tier, err = t.registry.Tier(t.view, name); err == nil {
			t.open[name] = tier
		}
	}
	return tier, err
}

func (t *tiers) writable(ctx context.Context, name string) (*filestore.Tier, error) {
	tier, err := t.get(name)
	if err != nil {
		return nil, err
	}
	return tier, tier.Accepts(ctx)
}

// maxStoreRequests is how many requests one call sends to stores at a time.
const maxStoreRequests = 16

// inParallel runs all tasks, also after one has failed, and returns the first error.
func inParallel(tasks []func() error) error {
	var group errgroup.Group
	group.SetLimit(maxStoreRequests)
	for _, task := range tasks {
		group.Go(task)
	}
	return group.Wait()
}

func transferOf(signed blob.Request) *pb.DriveTransfer {
	t := &pb.DriveTransfer{Url: signed.URL, ExpiresUnixNanos: signed.Expires.UnixNano()}
	for key := range signed.Header {
		t.Headers = append(t.Headers, &pb.DriveHeader{Key: key, Value: signed.Header.Get(key)})
	}
	return t
}

func encodeGrant(v *command.ReadView, grant *statev1.DriveGrant) []byte {
	grant.Caller = fsm.EncodeCaller(&v.Caller)
	b, _ := proto.Marshal(grant) // all its strings came from messages
	return b
}

// authorize checks that the caller for whom a URL was signed still has the permission that the URL grants.
func (a *API) authorize(ctx context.Context, encoded []byte) error {
	var grant statev1.DriveGrant
	if err := proto.Unmarshal(encoded, &grant); err != nil {
		return err
	}
	v, err := a.latest(ctx, fsm.CallerOf(grant.Caller))
	if err == nil {
		defer v.Close()
		err = checkGrant(drive.AccessOf(v), &grant)
	}
	if err != nil && fault.KindOf(err) != fault.Unavailable {
		return fault.Denied.New("this URL is no longer valid")
	}
	return err
}

func checkGrant(access *drive.Access, grant *statev1.DriveGrant) error {
	if grant.Upload != "" {
		_, _, err := access.Upload(grant.Upload, "")
		return err
	}
	version, _ := command.ParseID(grant.Version)
	share, _ := command.ParseID(grant.Share)
	return access.MayStillRead(version, share)
}
