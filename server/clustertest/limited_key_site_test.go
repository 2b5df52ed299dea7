//go:build !quick

package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
	"acquired/server/shared/accessfile"
)

// keyOwner may do everything in a keySite.
const keyOwner = "/user/admin"

// A keySite has two tenants, lab and zeta. Each has a project with funds, usage and a job, a drive with
// a file, a trashed file and an open upload, a dataset and an account.
type keySite struct {
	t        *testing.T
	cluster  *servertest.Cluster
	operator *client.Client
	rest     *rester
	wire     *caller
	// ownKey has no limits.
	ownKey    *pb.CreateAccessKeyResponse
	lab, zeta tenant
}

type tenant struct {
	project, drive, file, dataset, account string
	job, upload, version, share            string
}

func testKeySite(t *testing.T, test func(*testing.T, *keySite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ok, ctx := succeeds(t), t.Context()
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: withHTTPS})
		s := &keySite{t: t, cluster: cluster, operator: cluster.Operator(), rest: overHTTPS(t, cluster, "node1", nil)}
		starter, err := accessfile.Starter().Changes()
		ok(starter, err)
		cluster.Change(starter.Changes...)
		cluster.Change(servertest.Apply(keyOwner, "/role/auditor"))
		cluster.Clause("/account", "Spend", "/role/admin")
		cluster.Clause("/account", "Read", "/role/admin")
		cluster.Clause("/resource", "Meter", "/role/admin")
		cluster.Clause("/queue", "Submit", "/role/admin")
		c := s.operator
		ok(c.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}}))
		ok(c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "USD", Scale: 2}))
		ok(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/pool", Asset: "USD", Overdraft: "unlimited"}))
		ok(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/revenue", Asset: "USD"}))
		ok(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: soldResource}))
		ok(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: soldResource, Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/revenue"},
			Metrics: []*pb.UsageMetric{{Name: "tokens", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "USD", Amount: "0.01"}}}},
		}}))
		ok(c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/q"}))
		s.wire = newCallers(t, cluster, "node1").nobody
		s.ownKey = s.key(&pb.CreateAccessKeyRequest{})
		s.lab, s.zeta = s.addTenant("lab"), s.addTenant("zeta")
		test(t, s)
	})
}

func (s *keySite) addTenant(name string) tenant {
	ok, ctx, owner := succeeds(s.t), s.t.Context(), s.as(s.ownKey)
	n := tenant{project: "/project/" + name, drive: "/drive/" + name + "/d", dataset: "/data/" + name, account: "/account/" + name}
	n.file = n.drive + "/" + name + ".txt"
	s.cluster.Make(n.dataset)
	ok(owner.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: n.account, Asset: "USD"}))
	ok(owner.Project.Create(ctx, &pb.CreateProjectRequest{Path: n.project, Manager: keyOwner}))
	ok(s.operator.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: n.project, Amount: "100", Source: "/account/pool", Renews: "none", EndUnixNanos: time.Now().AddDate(1, 0, 0).UnixNano(),
	}))
	ok(owner.Usage.Submit(ctx, tokensUsed(n.project, name)))
	ok(owner.Drive.Create(ctx, &pb.CreateDriveRequest{Path: n.drive}))
	s.wantStatus(s.ownKey, 201, "PUT", davPath(n.file))
	s.wantStatus(s.ownKey, 201, "PUT", davPath(n.file+".old"))
	s.wantStatus(s.ownKey, 204, "DELETE", davPath(n.file+".old"))

	file, err := owner.Drive.Stat(ctx, &pb.StatFileRequest{Path: n.file})
	ok(file, err)
	begun, err := owner.Drive.Begin(ctx, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: n.file + ".new", Size: 1, Sha256: strings.Repeat("a", 64)}}})
	ok(begun, err)
	share, err := owner.Drive.Share(ctx, &pb.CreateShareRequest{Path: n.file, With: []string{keyOwner}})
	ok(share, err)
	jobs, err := owner.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/q", Project: n.project, Command: []string{name}}}})
	ok(jobs, err)
	n.version, n.upload, n.share, n.job = file.Version, begun.Uploads[0].Id, "share:"+share.Id, jobs.Jobs[0].Id
	return n
}

func tokensUsed(project, id string) *pb.SubmitUsageRequest {
	return &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Id: id, Project: project, Resource: soldResource, Plan: "basic", Instance: id, EndUnixNanos: time.Now().UnixNano(),
		Measures: []*pb.UsageMeasure{{Name: "tokens", Quantity: "5"}},
	}}}
}

// key creates an access key for keyOwner.
func (s *keySite) key(req *pb.CreateAccessKeyRequest) *pb.CreateAccessKeyResponse {
	s.t.Helper()
	req.Principal = keyOwner
	key, err := s.operator.Identity.CreateAccessKey(s.t.Context(), req)
	succeeds(s.t)(key, err)
	return key
}

func (s *keySite) keyUnder(paths ...string) *pb.CreateAccessKeyResponse {
	s.t.Helper()
	return s.key(&pb.CreateAccessKeyRequest{Under: paths})
}

func (s *keySite) as(key *pb.CreateAccessKeyResponse) *client.Client {
	return s.cluster.DialConfig(s.cluster.Bearer(key.Id + ":" + key.Secret))
}

func davPath(file string) string { return "/dav" + strings.TrimPrefix(file, "/drive") }

func (s *keySite) askHTTP(key *pb.CreateAccessKeyResponse, verb, path string, headers ...string) reply {
	s.t.Helper()
	var body []byte
	if verb == "PUT" {
		body = []byte("content")
	}
	return s.rest.ask(verb, path, body, append(headers, "Authorization", basicHeader(key))...)
}

func (s *keySite) wantStatus(key *pb.CreateAccessKeyResponse, status int, verb, path string, headers ...string) {
	s.t.Helper()
	if got := s.askHTTP(key, verb, path, headers...); got.status != status {
		s.t.Fatalf("%s %s: got %v, want %d", verb, path, got, status)
	}
}

// observe returns what an operator sees of a tenant.
func (s *keySite) observe(n tenant) string {
	s.t.Helper()
	var seen strings.Builder
	add := func(res proto.Message, err error) {
		s.t.Helper()
		succeeds(s.t)(res, err)
		if index := res.ProtoReflect().Descriptor().Fields().ByName("index"); index != nil {
			res.ProtoReflect().Clear(index)
		}
		fmt.Fprintln(&seen, res)
	}
	ctx, c := s.t.Context(), s.operator
	add(c.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: n.project}))
	add(c.Drive.Describe(ctx, &pb.DrivePathRequest{Path: n.drive}))
	add(c.Drive.List(ctx, &pb.ListFilesRequest{Path: n.drive}))
	add(c.Drive.Uploads(ctx, &pb.DrivePageRequest{Path: n.drive}))
	add(c.Drive.Trash(ctx, &pb.DrivePageRequest{Path: n.drive}))
	add(c.Drive.Shares(ctx, &pb.DriveSharesRequest{Path: n.drive}))
	add(c.Job.List(ctx, &pb.JobsRequest{Project: n.project}))
	add(c.Usage.Records(ctx, &pb.UsageRecordsRequest{Project: n.project}))
	add(c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: n.account}))
	add(c.Acl.Describe(ctx, &pb.DescribeRequest{Path: n.dataset}))
	return seen.String()
}
