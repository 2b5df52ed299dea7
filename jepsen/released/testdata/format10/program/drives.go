package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/client/drive"
	pb "acquired/proto/acquired/v1"
)

type driveProgram struct {
	*client.Client
	config  client.Config
	name    string
	project string
}

func useDrives(ctx context.Context, name, contextFile string) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	p := driveProgram{Client: c, config: config, name: name, project: "/project/drives-" + name}
	if _, err := c.Project.Create(ctx, &pb.CreateProjectRequest{Path: p.project, Manager: "/user/ada"}); err != nil {
		return err
	}
	return errors.Join(p.allocations(ctx), p.drives(ctx), p.arrays(ctx), p.identities(ctx))
}

func (p driveProgram) allocations(ctx context.Context) error {
	asset, pool := strings.ToUpper(p.name)+"-H", "/account/pool-"+p.name
	if _, err := p.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: asset}); err != nil {
		return err
	}
	if _, err := p.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: pool, Asset: asset, Overdraft: "unlimited"}); err != nil {
		return err
	}
	end := time.Now().AddDate(1, 0, 0).Truncate(time.Hour).UnixNano()
	if _, err := p.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: p.project, Amount: "500", Source: pool, EndUnixNanos: end}); err != nil {
		return err
	}
	listed, err := p.Allocation.List(ctx, &pb.ListAllocationsRequest{Project: p.project})
	return errors.Join(err, want("allocations", len(listed.GetAllocations()), 1))
}

func (p driveProgram) drives(ctx context.Context) error {
	store := &pb.StoreSettings{Name: "store-" + p.name, Folder: true}
	if _, err := p.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: store}); err != nil {
		return err
	}
	path := "/drive/" + strings.TrimPrefix(p.project, "/project/") + "/data"
	if _, err := p.Drive.Create(ctx, &pb.CreateDriveRequest{Path: path, Tier: store.Name}); err != nil {
		return err
	}
	files := drive.New(p.Drive, drive.Options{Cluster: p.config.Cluster, CA: p.config.CA})
	defer files.Close()
	if _, err := files.Put(ctx, drive.Each(drive.Upload{Path: path + "/results"})); err != nil {
		return err
	}
	folder, err := p.Drive.Stat(ctx, &pb.StatFileRequest{Path: path + "/results"})
	if err != nil {
		return err
	}
	exported, err := p.Acl.Export(ctx, &pb.ExportRequest{Path: path})
	if err != nil {
		return err
	}
	mayShare := slices.ContainsFunc(exported.Nodes[0].Annotations, func(a *pb.Annotation) bool { return a.GetClause().GetOperation() == "Share" })
	return errors.Join(want("a folder", folder.Folder, true), want("a clause for Share", mayShare, true))
}

func (p driveProgram) arrays(ctx context.Context) error {
	queue := "/queue/arrays-" + p.name
	if _, err := p.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
		return err
	}
	submitted, err := p.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Payload: []byte("word"), Array: "1-3", TimeLimitSeconds: 60}}})
	if err != nil {
		return err
	}
	_, err = p.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{submitted.Jobs[0].Id}})
	return err
}

func (p driveProgram) identities(ctx context.Context) error {
	workload, email := "/workload/wiki-"+p.name, p.name+"@example.org"
	create := &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: workload}}}
	if _, err := p.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{create}}); err != nil {
		return err
	}
	settings := &pb.ClientSettings{Id: workload, Redirects: []string{"https://wiki.example.org/back"}}
	if _, err := p.Oauth.PutClient(ctx, &pb.PutClientRequest{Client: settings}); err != nil {
		return err
	}
	if _, err := p.Notify.SetContact(ctx, &pb.SetContactRequest{Principal: workload, Email: proto.String(email)}); err != nil {
		return err
	}
	if _, err := p.Identity.Disable(ctx, &pb.DisableRequest{Principal: workload}); err != nil {
		return err
	}
	contact, err := p.Notify.Contact(ctx, &pb.ContactRequest{Principal: workload})
	return errors.Join(err, want("address", contact.GetEmail(), email))
}
