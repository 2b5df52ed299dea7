package billing_test

import (
	"errors"
	"testing"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// keyOfBo creates an access key, and returns the caller who uses it.
func (s *shop) keyOfBo(req *pb.CreateAccessKeyRequest) *statev1.Caller {
	s.t.Helper()
	fsmtest.Must(s.Cluster, identity.PutRootKey, &statev1.PutRootKeyRequest{Id: "root"})
	fsmtest.Must(s.Cluster, identity.PutSeed, &statev1.PutSeedRequest{Id: 7, Sealed: []byte("seed"), RootKey: "root"})
	req.Principal = bo
	key := fsmtest.Must(s.Operator, identity.CreateAccessKey, req)
	return &statev1.Caller{Principal: bo, Method: command.ByAccessKey, Key: key.Id}
}

// verdicts returns what Authenticate and Reserve answer: "ok", "read_only" or the reason of the refusal.
func (s *shop) verdicts(user *statev1.Caller) string {
	verdict := func(err error, isReadOnly bool) string {
		if refusal, ok := errors.AsType[*fault.Fault](err); ok {
			return refusal.Details["reason"]
		}
		if isReadOnly {
			return "read_only"
		}
		return "ok"
	}
	var authenticated string
	s.View(func(v *command.ReadView) {
		caller := fsm.CallerOf(user)
		res, err := billing.AdmitUser(v, &caller, llm)
		authenticated = verdict(err, res.GetReadOnly())
	})
	_, err := fsmtest.Do(s.cloud, billing.Reserve, &statev1.ReserveSale{User: user, Resource: llm, Project: physics, AtMost: tokens(1)})
	return authenticated + " " + verdict(err, false)
}

func (s *shop) denyView() {
	fsmtest.Must(s.Operator, acl.Deny, &pb.DenyPermissionRequest{Path: llm, Operations: []string{"View"}, To: []string{bo}})
}

func TestWhoMayUseAService(t *testing.T) {
	t.Parallel()
	leave := func(s *shop) {
		fsmtest.Must(s.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: physics, Principal: bo})
	}
	archive := func(s *shop) {
		fsmtest.Must(s.Operator, project.Change, &pb.ChangeProjectRequest{Path: physics, Archived: new(true)})
	}
	for _, c := range []struct {
		name    string
		arrange func(*shop)
		// The verdicts for a key that names the project, and for one that does not.
		withProject, withoutProject string
	}{
		{"member", func(*shop) {}, "ok ok", "ok ok"},
		{"denied", (*shop).denyView, "resource resource", "resource resource"},
		{"hidden by a clause", func(s *shop) { s.Clause(llm, command.View, "/role/provider") }, "resource resource", "resource resource"},
		{"former member", leave, "membership membership", "ok membership"},
		{"archived", archive, "read_only archived", "ok archived"},
		{"former member of an archived project", func(s *shop) { leave(s); archive(s) }, "membership membership", "ok membership"},
		{"levels", func(s *shop) {
			fsmtest.Must(s.Operator, project.SetLevels, &pb.SetLevelsRequest{Path: physics, Levels: "high/low/low"})
		}, "ok levels", "ok levels"},
	} {
		for kind, key := range map[string]*pb.CreateAccessKeyRequest{
			"service key":                {Resource: llm, Project: physics},
			"project key":                {Project: physics},
			"service key for no project": {Resource: llm},
		} {
			t.Run(c.name+"/"+kind, func(t *testing.T) {
				s := budgetShopAt(t, system.Format)
				user := s.keyOfBo(key)
				c.arrange(s)
				want := c.withProject
				if key.Project == "" {
					want = c.withoutProject
				}
				wantText(t, "Authenticate and Reserve", s.verdicts(user), want)
			})
		}
	}
}

func TestBuyersNeedViewFromFormat11(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, 10)
	user := s.keyOfBo(&pb.CreateAccessKeyRequest{Resource: llm, Project: physics})
	s.denyView()
	wantText(t, "at format 10", s.verdicts(user), "ok ok")
	open := s.reserve("open", 100)

	s.Upgrade()
	wantText(t, "at format 11", s.verdicts(user), "resource resource")
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "open", 100))
	wantText(t, "a repeated order", err.Error(), "/user/bo may not use this service: that requires View on its resource")
	wantText(t, "what the work under way paid", s.finish(open, 100).Paid, "1.00")
}
