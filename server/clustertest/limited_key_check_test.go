//go:build !quick

package clustertest

import (
	"errors"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestCheckNamesTheLimitOfAKey(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		s.cluster.Principal(rosa)
		forLab := s.as(s.keyUnder(s.lab.dataset, "/user"))
		readOnly := s.as(s.key(&pb.CreateAccessKeyRequest{ReadOnly: true}))
		var (
			yes     = &pb.CheckResponse{Allowed: true, Visible: true}
			hidden  = &pb.CheckResponse{}
			outside = &pb.CheckResponse{Reason: "key_limit"}
		)
		for name, test := range map[string]struct {
			asker                      *client.Client
			principal, operation, path string
			want                       *pb.CheckResponse
		}{
			"within the limits":          {forLab, keyOwner, "Read", s.lab.dataset, yes},
			"missing within the limits":  {forLab, keyOwner, "Read", s.lab.dataset + "/none", hidden},
			"refused within the limits":  {forLab, rosa, "Admin", s.lab.dataset, nil},
			"a reader outside":           {forLab, keyOwner, "Read", s.zeta.dataset, outside},
			"no reader outside":          {forLab, rosa, "Read", s.zeta.dataset, outside},
			"the key itself outside":     {forLab, "", "Read", s.zeta.dataset, outside},
			"missing outside":            {forLab, keyOwner, "Read", "/data/none", outside},
			"a project outside":          {forLab, "", "View", s.zeta.project, outside},
			"a missing project outside":  {forLab, "", "View", "/project/none", outside},
			"an account outside":         {forLab, "", "View", s.zeta.account, outside},
			"a missing account outside":  {forLab, "", "View", "/account/none", outside},
			"a read-only key reads":      {readOnly, "", "Read", s.lab.dataset, yes},
			"a read-only key writes":     {readOnly, "", "Write", s.lab.dataset, &pb.CheckResponse{Visible: true}},
			"a read-only key, no path":   {readOnly, "", "Write", "/data/none", hidden},
			"a read-only key's owner":    {readOnly, keyOwner, "Write", s.lab.dataset, yes},
			"missing without any limits": {s.as(s.ownKey), "", "Read", "/data/none", hidden},
		} {
			req := &pb.CheckRequest{Principal: test.principal, Operation: test.operation, Path: test.path}
			want := test.want
			if want == nil { // the answer that a caller without limits gets
				want, _ = s.operator.Acl.Check(t.Context(), req)
			}
			for call, got := range checkInEveryWay(t, test.asker, req) {
				if !proto.Equal(got, want) {
					t.Errorf("%s, by %s: got %v, want %v", name, call, got, want)
				}
			}
		}
	})
}

// checkInEveryWay asks one question with each call that answers checks.
func checkInEveryWay(t *testing.T, c *client.Client, req *pb.CheckRequest) map[string]*pb.CheckResponse {
	ok, ctx := succeeds(t), t.Context()
	single, err := c.Acl.Check(ctx, req)
	ok(single, err)

	body, err := proto.Marshal(req)
	ok(body, err)
	batch, err := pb.NewBatchClient(c).Read(ctx, &pb.BatchRequest{Calls: []*pb.BatchCall{{Command: "acl.check", Body: body}}})
	ok(batch, err)
	batched := new(pb.CheckResponse)
	ok(batched, proto.Unmarshal(batch.Answers[0].Body, batched))

	manyReq := &pb.CheckManyRequest{Principal: req.Principal, Operations: []string{req.Operation}, Paths: []string{req.Path}}
	many, err := c.Acl.CheckMany(ctx, manyReq)
	ok(many, err)

	stream, err := c.Acl.CheckStream(ctx)
	ok(stream, err)
	ok(nil, stream.Send(manyReq))
	streamed, err := stream.Recv()
	ok(streamed, err)
	ok(nil, stream.CloseSend())

	first := func(res *pb.CheckManyResponse) *pb.CheckResponse {
		one := &pb.CheckResponse{Allowed: res.Allowed[0] != 0, Visible: res.Visible[0]}
		if len(res.Reasons) > 0 {
			one.Reason = res.Reasons[0]
		}
		return one
	}
	return map[string]*pb.CheckResponse{"Check": single, "Batch.Read": batched, "CheckMany": first(many), "CheckStream": first(streamed)}
}

func TestCheckManyHasAReasonForEachPathOrNone(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		c := s.as(s.key(&pb.CreateAccessKeyRequest{ReadOnly: true, Under: []string{s.lab.dataset}}))
		in, out := s.lab.dataset, s.zeta.dataset
		for _, test := range []struct{ operations, paths, want []string }{
			{[]string{"Read"}, []string{in, in + "/none"}, nil},
			{[]string{"Read"}, []string{in, out, in}, []string{"", "key_limit", ""}},
			{nil, []string{out, in}, []string{"key_limit", ""}},
			{[]string{"Write", "Read"}, []string{in}, nil},
			{[]string{"Read", "Write"}, []string{in, out}, []string{"", "key_limit"}},
		} {
			res, err := c.Acl.CheckMany(t.Context(), &pb.CheckManyRequest{Operations: test.operations, Paths: test.paths})
			if err != nil || !slices.Equal(res.Reasons, test.want) {
				t.Errorf("%v on %v: got %v and %v, want the reasons %q", test.operations, test.paths, res, err, test.want)
			}
		}
	})
}

func TestRefusedQuestionsNameTheLimitOfAKey(t *testing.T) {
	testKeySite(t, func(t *testing.T, s *keySite) {
		c := s.as(s.keyUnder(s.lab.dataset))
		want := func(what string, err error, kind fault.Kind, reason string) {
			if f, ok := errors.AsType[*fault.Fault](err); !ok || f.Kind != kind || f.Details["reason"] != reason {
				t.Errorf("%s: got %#v, want %s with the reason %q", what, err, kind, reason)
			}
		}
		for path, reason := range map[string]string{s.zeta.dataset: "key_limit", "/data/none": "key_limit", s.lab.dataset + "/none": ""} {
			_, err := c.Acl.Capabilities(t.Context(), &pb.CapabilitiesRequest{Path: path})
			want("Capabilities of "+path, err, fault.NotFound, reason)
			_, err = c.Acl.Explain(t.Context(), &pb.ExplainRequest{Operation: "Read", Path: path})
			want("Explain of "+path, err, fault.Denied, "key_limit")
		}
	})
}
