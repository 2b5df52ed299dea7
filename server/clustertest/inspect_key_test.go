//go:build !quick

package clustertest

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

func (s *keySite) inspect(c *client.Client, key *pb.CreateAccessKeyResponse) *pb.InspectResponse {
	s.t.Helper()
	res, err := c.Identity.Inspect(s.t.Context(), &pb.InspectRequest{Token: key.Id + ":" + key.Secret})
	succeeds(s.t)(res, err)
	return res
}

func TestInspectDescribesEveryWorkingKey(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		s.cluster.Principal(rosa)
		under := []string{s.lab.drive}
		for _, test := range []struct {
			req   *pb.CreateAccessKeyRequest
			valid bool
			// public is what a caller without Admin on the owner learns.
			public *pb.AccessKey
		}{
			{&pb.CreateAccessKeyRequest{Name: "laptop", Project: s.lab.project}, true, &pb.AccessKey{Principal: keyOwner, Under: []string{s.lab.project}}},
			{&pb.CreateAccessKeyRequest{Name: "desktop"}, true, &pb.AccessKey{Principal: keyOwner}},
			{&pb.CreateAccessKeyRequest{Name: "dashboard", ReadOnly: true}, true, &pb.AccessKey{Principal: keyOwner, ReadOnly: true}},
			{&pb.CreateAccessKeyRequest{Name: "microscope", Under: under}, false, &pb.AccessKey{Principal: keyOwner, Under: under}},
			{&pb.CreateAccessKeyRequest{Name: "notebook", Resource: soldResource, Project: s.lab.project}, false, &pb.AccessKey{}},
		} {
			req, key := test.req, s.key(test.req)
			test.public.Id = key.Id
			whole := &pb.AccessKey{
				Id: key.Id, Principal: keyOwner, Name: req.Name, Project: req.Project, Resource: req.Resource, ReadOnly: req.ReadOnly, Under: test.public.Under,
			}
			for c, want := range map[*client.Client]*pb.AccessKey{s.operator: whole, s.as(s.ownKey): whole, s.cluster.As(rosa): test.public} {
				got := s.inspect(c, key)
				if got.Valid != test.valid || (got.Subject != "") != test.valid {
					t.Errorf("%s: got %v, want it valid and with a subject: %t", req.Name, got, test.valid)
				}
				if diff := cmp.Diff(want, got.AccessKey, protocmp.Transform(), protocmp.IgnoreFields(want, "created_unix_nanos")); diff != "" {
					t.Errorf("%s (-want +got):\n%s", req.Name, diff)
				}
			}
		}
	})
}

func TestInspectDescribesNoDeadKey(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		const resource = "/resource/trial"
		ok, ctx, c := succeeds(t), t.Context(), s.operator
		s.cluster.Principal(rosa)
		ok(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}))
		create := func(req *pb.CreateAccessKeyRequest) *pb.CreateAccessKeyResponse {
			req.Principal, req.ExpiresUnixNanos = rosa, time.Now().Add(time.Minute).UnixNano()
			key, err := c.Identity.CreateAccessKey(ctx, req)
			ok(key, err)
			return key
		}
		want := func(when string, works bool, keys ...*pb.CreateAccessKeyResponse) {
			t.Helper()
			for _, key := range keys {
				if got := s.inspect(c, key); got.Valid || (got.AccessKey != nil) != works {
					t.Errorf("%s: got %v, want a description: %t", when, got, works)
				}
			}
		}
		limited := create(&pb.CreateAccessKeyRequest{Under: []string{s.lab.drive}})
		removed := create(&pb.CreateAccessKeyRequest{Under: []string{s.lab.drive}})
		forService := create(&pb.CreateAccessKeyRequest{Resource: resource})
		want("a wrong secret", false, &pb.CreateAccessKeyResponse{Id: limited.Id, Secret: removed.Secret})
		ok(c.Identity.Disable(ctx, &pb.DisableRequest{Principal: rosa}))
		want("a disabled owner", false, limited, forService)
		ok(c.Identity.Enable(ctx, &pb.EnableRequest{Principal: rosa}))
		want("enabled again", true, limited, removed, forService)
		ok(c.Identity.RemoveAccessKey(ctx, &pb.RemoveAccessKeyRequest{Principal: rosa, Id: removed.Id}))
		want("removed", false, removed)
		ok(c.Claim.RemoveResource(ctx, &pb.RemoveResourceRequest{Path: resource}))
		ok(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}))
		want("a namesake of its service", false, forService)
		time.Sleep(2 * time.Minute) // of virtual time
		want("expired", false, limited)
	})
}
