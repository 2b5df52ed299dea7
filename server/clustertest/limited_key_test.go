//go:build !quick

package clustertest

import (
	"slices"
	"testing"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func (s *keySite) wantAnswer(what string, want answer) func(any, error) {
	return func(_ any, err error) {
		s.t.Helper()
		if !want.is(err) {
			s.t.Errorf("%s: got %v, want %v", what, err, want)
		}
	}
}

var (
	outsideLimits = answer{fault.Denied, "outside the limits of the access key"}
	isReadOnly    = answer{fault.Denied, "the access key is read-only"}
)

func TestKeyForAProjectDoesItsWork(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ok, ctx, key := succeeds(t), t.Context(), s.keyUnder(s.lab.project)
		c := s.as(key)
		s.wantStatus(key, 201, "PUT", davPath(s.lab.file+".2"))
		s.wantStatus(key, 200, "GET", davPath(s.lab.file+".2"))
		s.wantStatus(key, 207, "PROPFIND", "/dav/lab/", "Depth", "1")
		submit := func(spec *pb.JobSpec) (*pb.SubmitJobsResponse, error) {
			spec.Queue, spec.Command = "/queue/q", []string{"true"}
			return c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
		}
		ok(submit(&pb.JobSpec{Project: s.lab.project, Inputs: []string{s.lab.file}, Output: s.lab.drive}))
		s.wantAnswer("a job without a project", outsideLimits)(submit(&pb.JobSpec{}))
		s.wantAnswer("a job that uses a dataset", outsideLimits)(submit(&pb.JobSpec{Project: s.lab.project, Uses: []string{s.zeta.dataset}}))
		s.wantAnswer("another payer", outsideLimits)(submit(&pb.JobSpec{Project: s.lab.project, Payer: s.zeta.account}))
		s.wantAnswer("an input in zeta", answer{fault.NotFound, "within the limits"})(submit(&pb.JobSpec{Project: s.lab.project, Inputs: []string{s.zeta.file}}))
		ok(c.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{s.lab.job}}))
		ok(c.Job.Retry(ctx, &pb.RetryJobsRequest{Ids: []string{s.lab.job}}))
		spec := &pb.JobSpec{Queue: "/queue/q", Project: s.lab.project, Command: []string{"true"}, Output: s.zeta.drive}
		owners, err := s.as(s.ownKey).Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
		ok(owners, err)
		ok(s.operator.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{owners.Jobs[0].Id}}))
		hidden := answer{fault.NotFound, "job " + owners.Jobs[0].Id + " not found"}
		s.wantAnswer("showing a job that writes to zeta", hidden)(c.Job.Show(ctx, &pb.ShowJobRequest{Id: owners.Jobs[0].Id}))
		s.wantAnswer("retrying it", hidden)(c.Job.Retry(ctx, &pb.RetryJobsRequest{Ids: []string{owners.Jobs[0].Id}}))
		if res, err := c.Usage.Report(ctx, &pb.UsageReportRequest{Project: s.lab.project}); len(res.GetRows()) == 0 {
			t.Errorf("the usage of lab: got %v and %v, want rows", res, err)
		}
		if me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{}); !slices.Equal(me.GetUnder(), []string{s.lab.project}) {
			t.Errorf("Whoami: got %v and %v, want the key's limits", me, err)
		}
	})
}

func TestKeysForAnAccountAndAResource(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ok, ctx := succeeds(t), t.Context()
		pay := func(c *client.Client, id, from, to string) (*pb.TransferResponse, error) {
			return c.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: id, Debit: from, Credit: to, Amount: "1.00"}}})
		}
		ok(pay(s.operator, "fill", "/account/pool", s.lab.account))
		payer := s.as(s.keyUnder(s.lab.account))
		ok(pay(payer, "out", s.lab.account, s.zeta.account))
		s.wantAnswer("paying from zeta", outsideLimits)(pay(payer, "back", s.zeta.account, s.lab.account))

		service := s.as(s.keyUnder(soldResource))
		if res, err := service.Usage.Submit(ctx, tokensUsed(s.zeta.project, "more")); err != nil || res.Results[0].State != "counted" {
			t.Errorf("metering: got %v and %v", res, err)
		}
		reserve := func(key *pb.CreateAccessKeyResponse, project string) (*pb.ReserveResponse, error) {
			return service.Usage.Reserve(ctx, &pb.ReserveRequest{Authorization: bearerHeader(key), Resource: soldResource, Project: project, AtMost: oneToken})
		}
		forLab, readOnly := s.keyUnder(s.lab.project), s.key(&pb.CreateAccessKeyRequest{ReadOnly: true})
		sale, err := reserve(forLab, "lab")
		ok(sale, err)
		ok(service.Usage.Finish(ctx, &pb.FinishRequest{Id: sale.Sale.Id, Measures: oneToken}))
		s.wantAnswer("the funds of zeta", answer{fault.Denied, "do not allow spending"})(reserve(forLab, "zeta"))
		s.wantAnswer("a read-only customer", answer{fault.Denied, "read-only"})(reserve(readOnly, "lab"))
		identify := func(key *pb.CreateAccessKeyResponse) (*pb.AuthenticateResponse, error) {
			return service.Identity.Authenticate(ctx, &pb.AuthenticateRequest{Authorization: bearerHeader(key), Resource: soldResource})
		}
		s.wantAnswer("identifying a key for lab", answer{fault.Denied, "limited to paths"})(identify(forLab))
		if shown := tokenShown(t, s.cluster, forLab.Id+":"+forLab.Secret); shown.Valid {
			t.Errorf("inspecting a key for lab: got %v, want it invalid", shown)
		}
		if user, err := identify(readOnly); !user.GetReadOnly() {
			t.Errorf("identifying a read-only key: got %v and %v, want it read-only", user, err)
		}
	})
}

func TestLimitedKeyObtainsNothingLarger(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ctx := t.Context()
		readOnly, forLab := s.key(&pb.CreateAccessKeyRequest{ReadOnly: true}), s.keyUnder(s.lab.project, s.lab.dataset)
		lend := func(key *pb.CreateAccessKeyResponse, dataset, operation string) (*pb.LendResponse, error) {
			return s.as(key).Bucket.Lend(ctx, &pb.LendRequest{Path: dataset, Operations: []string{operation}})
		}
		authorized := answer{fault.Conflict, "is not placed"}
		s.wantAnswer("S3 keys for reading", authorized)(lend(readOnly, s.lab.dataset, "Read"))
		s.wantAnswer("S3 keys for writing", isReadOnly)(lend(readOnly, s.lab.dataset, "Write"))
		s.wantAnswer("S3 keys for administering", isReadOnly)(lend(readOnly, s.lab.dataset, "Admin"))
		s.wantAnswer("S3 keys for lab", authorized)(lend(forLab, s.lab.dataset, "Write"))
		s.wantAnswer("S3 keys for zeta", outsideLimits)(lend(forLab, s.zeta.dataset, "Read"))

		login := func(key *pb.CreateAccessKeyResponse, project string) (*pb.LoginSignedResponse, error) {
			return s.operator.Identity.LoginSigned(ctx, &pb.LoginSignedRequest{Request: signedBy(t, key.Id+project, key.Secret, false)})
		}
		if res, err := login(forLab, ":/project/lab"); res.GetProject() != s.lab.project || res.Credential != nil {
			t.Errorf("a signature for lab: got %v and %v, want the project and no credential", res, err)
		}
		refused := answer{fault.Unauthenticated, "limited access key"}
		s.wantAnswer("a signature for zeta", refused)(login(forLab, ":/project/zeta"))
		s.wantAnswer("a signature without a project", refused)(login(forLab, ""))
		s.wantAnswer("a read-only signature", refused)(login(readOnly, ":/project/lab"))
	})
}

func TestProjectKeyIsLimitedAndServicesAcceptIt(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ok, ctx := succeeds(t), t.Context()
		key := s.key(&pb.CreateAccessKeyRequest{Project: s.lab.project})
		s.wantStatus(key, 200, "GET", davPath(s.lab.file))
		s.wantStatus(key, 404, "GET", davPath(s.zeta.file))
		s.wantStatus(key, 404, "DELETE", davPath(s.zeta.file))

		user, err := s.operator.Identity.Authenticate(ctx, &pb.AuthenticateRequest{Authorization: bearerHeader(key), Resource: soldResource})
		if user.GetPrincipal() != keyOwner || user.GetProject() != s.lab.project {
			t.Errorf("Authenticate: got %v and %v, want the owner in lab", user, err)
		}
		reserve := func(project string) (*pb.ReserveResponse, error) {
			return s.operator.Usage.Reserve(ctx, &pb.ReserveRequest{Authorization: bearerHeader(key), Resource: soldResource, Project: project, AtMost: oneToken})
		}
		ok(reserve(""))
		s.wantAnswer("the funds of zeta", answer{fault.Denied, "do not allow spending"})(reserve("zeta"))

		login := func(project string) (*pb.LoginSignedResponse, error) {
			return s.operator.Identity.LoginSigned(ctx, &pb.LoginSignedRequest{Request: signedBy(t, key.Id+project, key.Secret, false)})
		}
		if res, err := login(""); res.GetProject() != s.lab.project || res.Credential != nil {
			t.Errorf("a signature: got %v and %v, want the project and no credential", res, err)
		}
		s.wantAnswer("a signature for zeta", answer{fault.Unauthenticated, "limited access key"})(login(":/project/zeta"))
		another := &pb.CreateAccessKeyRequest{Principal: keyOwner, Project: s.lab.project}
		s.wantAnswer("creating a key", answer{fault.Denied, "limited to paths"})(s.as(key).Identity.CreateAccessKey(ctx, another))
	})
}

func TestLimitsFollowTheNodeAndTheOwner(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		ctx := t.Context()
		s.cluster.Make("/data/set/part")
		key := s.keyUnder("/data/set")
		c := s.as(key)
		want := func(path string, allowed bool, listed string) {
			t.Helper()
			if res, err := c.Acl.Check(ctx, &pb.CheckRequest{Operation: "Write", Path: path}); err != nil || res.Allowed != allowed {
				t.Errorf("Write on %s: got %v and %v, want %t", path, res, err, allowed)
			}
			res, err := s.operator.Identity.AccessKeys(ctx, &pb.AccessKeysRequest{Principal: keyOwner})
			if !slices.ContainsFunc(res.GetKeys(), func(k *pb.AccessKey) bool { return slices.Equal(k.Under, []string{listed}) }) {
				t.Errorf("got the keys %v and %v, want one under %s", res, err, listed)
			}
		}
		want("/data/set/part", true, "/data/set")
		s.cluster.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: "/data/set", Name: "new"}}})
		s.cluster.Make("/data/set/part")
		want("/data/set/part", false, "/data/set (moved)")
		want("/data/new/part", true, "/data/set (moved)")
		s.cluster.Clause("/data/new/part", "Write", "/role/itsec")
		want("/data/new/part", false, "/data/set (moved)")
		s.cluster.Change(servertest.Remove("/data/new/part"), servertest.Remove("/data/new"))
		s.cluster.Make("/data/new/part")
		want("/data/new/part", false, "/data/set (removed)")
	})
}

func TestJobOfALimitedKeyMissesTheNamesakeOfItsDrive(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		const drive = "/drive/lab/raw"
		ok, ctx, owner := succeeds(t), t.Context(), s.as(s.ownKey)
		ok(owner.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{s.lab.job, s.zeta.job}}))
		ok(owner.Drive.Create(ctx, &pb.CreateDriveRequest{Path: drive}))
		spec := &pb.JobSpec{Queue: "/queue/q", Command: []string{"true"}, Inputs: []string{drive}}
		limited := s.as(s.keyUnder(drive, spec.Queue))
		ok(limited.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}))
		size := &pb.JobSize{CoreThousandths: 1000}
		joined, err := s.operator.Job.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{spec.Queue}, Size: size, Host: "node"})
		ok(joined, err)
		taken, err := s.operator.Job.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size})
		ok(taken, err)
		input := &pb.ListFilesRequest{Path: taken.Jobs[0].Inputs[0].Share}
		ok(s.operator.Drive.List(ctx, input))

		ok(owner.Drive.Remove(ctx, &pb.RemoveDriveRequest{Path: drive}))
		ok(owner.Drive.Create(ctx, &pb.CreateDriveRequest{Path: drive}))
		s.wantAnswer("the input in the new drive", answer{fault.NotFound, ""})(s.operator.Drive.List(ctx, input))
		ok(limited.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{taken.Jobs[0].Id}}))
	})
}

func TestExplainNamesTheLimitOfAKey(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		c := s.as(s.key(&pb.CreateAccessKeyRequest{ReadOnly: true}))
		for operation, want := range map[string]string{"Read": "allowed", "Write": "key-limit", "Admin": "key-limit"} {
			res, err := c.Acl.Explain(t.Context(), &pb.ExplainRequest{Operation: operation, Path: s.lab.dataset})
			if res.GetReason() != want || res.Allowed != (want == "allowed") {
				t.Errorf("%s: got %v and %v, want the reason %s", operation, res, err, want)
			}
		}
	})
}

func TestBadLimitsAreRefused(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		s.cluster.Principal(rosa)
		asRosa := s.cluster.DialConfig(withCertificate(t, s.cluster, s.cluster.Authority(), rosa, time.Hour))
		for _, test := range []struct {
			req  *pb.CreateAccessKeyRequest
			want answer
		}{
			{&pb.CreateAccessKeyRequest{Under: []string{""}}, answer{fault.Invalid, ""}},
			{&pb.CreateAccessKeyRequest{Under: []string{"/data/none"}}, answer{fault.NotFound, "/data/none"}},
			{&pb.CreateAccessKeyRequest{Under: []string{s.zeta.project}}, answer{fault.NotFound, s.zeta.project}},
			{&pb.CreateAccessKeyRequest{Under: []string{rosa}}, answer{fault.Invalid, "name a directory"}},
			{&pb.CreateAccessKeyRequest{Under: slices.Repeat([]string{"/data"}, 65)}, answer{fault.Invalid, "at most 64"}},
			{&pb.CreateAccessKeyRequest{Under: []string{"/data"}, Resource: soldResource}, answer{fault.Invalid, "one service"}},
		} {
			test.req.Principal, test.req.ExpiresUnixNanos = rosa, time.Now().Add(time.Minute).UnixNano()
			s.wantAnswer(test.req.String(), test.want)(asRosa.Identity.CreateAccessKey(t.Context(), test.req))
		}
	})
}

func TestExpiringKeys(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		s.cluster.Principal(rosa)
		create := func(principal string, days int) string {
			req := &pb.CreateAccessKeyRequest{Principal: principal, ReadOnly: true, ExpiresUnixNanos: time.Now().AddDate(0, 0, days).UnixNano()}
			key, err := s.operator.Identity.CreateAccessKey(t.Context(), req)
			succeeds(t)(key, err)
			return key.Id
		}
		late, third, first, second := create(rosa, 40), create(rosa, 20), create(rosa, 1), create(keyOwner, 2)
		want := func(key *pb.CreateAccessKeyResponse, before int64, want ...string) {
			t.Helper()
			var got []string
			req, c := &pb.ExpiringAccessKeysRequest{BeforeUnixNanos: before, Limit: 2}, s.as(key)
			for more := true; more; more = req.Cursor != "" {
				res, err := c.Identity.ExpiringAccessKeys(t.Context(), req)
				succeeds(t)(res, err)
				for _, k := range res.Keys {
					got = append(got, k.Id)
				}
				req.Cursor = res.Cursor
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		want(s.ownKey, 0, first, second, third)
		want(newAccessKey(t, s.operator, rosa), time.Now().AddDate(1, 0, 0).UnixNano(), first, third, late)
	})
}

func TestLimitedKeyHasItsOwnRequestIDs(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		owner, forLab := s.as(s.ownKey), s.as(s.keyUnder(s.lab.project))
		submit := func(c *client.Client, id, project string) (string, error) {
			spec := &pb.JobSpec{Queue: "/queue/q", Project: project, Command: []string{"true"}}
			res, err := c.Job.Submit(client.WithRequestID(t.Context(), id), &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
			if err != nil {
				return "", err
			}
			return res.Jobs[0].Id, nil
		}
		s.wantAnswer("the owner", served)(submit(owner, "one", s.zeta.project))
		s.wantAnswer("the key after her", outsideLimits)(submit(forLab, "one", s.zeta.project))
		s.wantAnswer("the key", outsideLimits)(submit(forLab, "two", s.zeta.project))
		s.wantAnswer("the owner after it", served)(submit(owner, "two", s.zeta.project))
		first, _ := submit(forLab, "three", s.lab.project)
		if again, err := submit(forLab, "three", s.lab.project); err != nil || again != first {
			t.Errorf("a retry got job %s and %v, want job %s", again, err, first)
		}
	})
}

func TestWhatALimitedKeyCan(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		s.cluster.Make("/data/set/a", "/data/set/b", "/data/set-2")
		c := s.as(s.keyUnder(s.lab.project, "/data/set/b", "/data/set", s.lab.account))
		for under, want := range map[string][]string{
			"":            {s.lab.account, "/data/set", "/data/set/a", "/data/set/b", s.lab.drive, s.lab.project},
			"/data/set/a": {"/data/set/a"},
			"/queue":      nil,
		} {
			var got []string
			req := &pb.WhatCanRequest{Operation: "View", Under: under, Limit: 1}
			for more := true; more; more = req.Cursor != "" {
				res, err := c.Acl.WhatCan(t.Context(), req)
				succeeds(t)(res, err)
				got, req.Cursor = append(got, res.Paths...), res.Cursor
			}
			if !slices.Equal(got, want) {
				t.Errorf("under %q: got %q, want %q", under, got, want)
			}
		}
	})
}
