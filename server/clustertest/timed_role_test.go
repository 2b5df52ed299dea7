//go:build !quick

package clustertest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func grantBetween(principal, role string, start, end int64) *pb.Change {
	return servertest.Annotate(principal, &pb.Annotation{
		Tag: "applied-role", StartUnixNanos: start, EndUnixNanos: end, Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: role}},
	})
}

func TestTokensExpireWithTimedRoles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		dataTree(t, cluster)
		cluster.Make("/role/unrelated", "/user/subject")
		start := time.Now().Truncate(time.Second)
		minute := func(n time.Duration) int64 { return start.Add(n * time.Minute).UnixNano() }
		const w = "/workload/team/w"
		caller := cluster.DialConfig(cluster.Bearer(workload(t, cluster, w, "View")))
		request := &pb.DelegateRequest{Path: "/data/roles", Operations: []string{"Read"}}
		readForNobody := &pb.Annotation{Tag: "clause", StartUnixNanos: minute(3), Content: &pb.Annotation_Clause{Clause: &pb.Clause{
			Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/other"}}}},
		}}}
		for _, step := range []struct {
			name   string
			change *pb.Change
			want   int64
		}{
			{"the permission ends", grantBetween(w, roleFor("Read"), 0, minute(20)), minute(20)},
			{"an unrelated role ends", grantBetween(w, "/role/unrelated", 0, minute(1)), minute(20)},
			{"a stated role ends", grantBetween(w, "/role/held", 0, minute(5)), minute(5)},
			{"the directory continues it", grantBetween("/workload/team", "/role/held", minute(5), minute(9)), minute(9)},
			{"a clause starts", servertest.Annotate("/data/roles", readForNobody), minute(3)},
		} {
			cluster.Change(step.change)
			res, err := caller.Identity.Delegate(t.Context(), request)
			if err != nil {
				t.Fatal(err)
			}
			if got := tokenShown(t, cluster, res.Token).ExpiresUnix; got != step.want/1e9 {
				t.Errorf("%s: the delegation expires at %d, want %d", step.name, got, step.want/1e9)
			}
		}

		cluster.Change(grantBetween(w, roleFor("VouchFor"), 0, minute(2)))
		vouched, err := caller.Identity.Vouch(t.Context(), &pb.VouchRequest{Subject: "/user/subject"})
		if want := minute(2) / 1e9; err != nil || vouched.ExpiresUnix != want {
			t.Errorf("the vouched credential expires at %d (%v), want %d", vouched.GetExpiresUnix(), err, want)
		}

		lastSecond := time.Now().Add(3 * time.Second).Truncate(time.Second)
		cluster.Change(grantBetween(w, "/role/other", 0, lastSecond.Add(900*time.Millisecond).UnixNano()))
		time.Sleep(time.Until(lastSecond))
		if _, err := caller.Identity.Delegate(t.Context(), request); !errors.Is(err, fault.Conflict) {
			t.Errorf("a delegation in a role's last second: %v, want a conflict", err)
		}
	})
}

func TestIDTokenExpiresWithItsGroups(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		s.Make("/role/wiki/editor", "/role/unrelated")
		settings := &pb.ClientSettings{Id: wiki}
		a := s.register(settings)
		settings.Groups = []string{"/role/wiki"}
		s.check(s.operator.Oauth.PutClient(t.Context(), &pb.PutClientRequest{Client: settings}))
		end := time.Now().Add(3 * time.Minute)
		s.Change(grantBetween(rosa, "/role/wiki/editor", 0, end.UnixNano()), grantBetween(rosa, "/role/unrelated", 0, end.Add(-time.Minute).UnixNano()))
		for _, scope := range []string{"openid groups", "openid"} {
			claims, _ := s.idClaims(s.tokens(a.redeem(a.code("scope", scope))).ID)
			endsWithRole := claims["exp"] == float64(end.Unix())
			if endsWithRole != (scope == "openid groups") {
				t.Errorf("the scope %q gave %v, and the role ends at %d", scope, claims, end.Unix())
			}
		}
	})
}

func TestTokensExpireWithMemberships(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		dataTree(t, cluster)
		cluster.Make("/user/manager", "/data/members", "/role/timed")
		cluster.Change(
			&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}},
			servertest.Text("/data/members", "data-info", `{"delegatedAttributes":["/role/in/stated/+member"]}`),
		)
		const w = "/workload/w"
		operator, caller := cluster.Operator(), cluster.DialConfig(cluster.Bearer(workload(t, cluster, w, "View")))
		start := time.Now().Truncate(time.Second)
		minute := func(n time.Duration) int64 { return start.Add(n * time.Minute).UnixNano() }
		for project, end := range map[string]int64{"/project/unrelated": minute(1), "/project/stated": minute(5), "/project/readers": minute(3)} {
			if _, err := operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: project, Manager: "/user/manager"}); err != nil {
				t.Fatal(err)
			}
			if _, err := operator.Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: project, Principal: w, EndUnixNanos: end}); err != nil {
				t.Fatal(err)
			}
		}
		cluster.Change(grantBetween(w, "/role/timed", 0, minute(2)), grantBetween(w, roleFor("Read"), 0, 0))
		readers := &pb.Clause{Operation: "Read", Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/readers/+member"}, {Path: "/role/timed"}}}}}
		cluster.Change(servertest.Annotate("/data/members", &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: readers}}))
		for _, test := range []struct {
			name       string
			operations []string
			want       int64
		}{
			{"the stated membership ends", nil, minute(5)},
			{"the membership that gives the permission ends", []string{"Read"}, minute(3)},
		} {
			res, err := caller.Identity.Delegate(t.Context(), &pb.DelegateRequest{Path: "/data/members", Operations: test.operations})
			if err != nil || res.ExpiresUnix != test.want/1e9 {
				t.Errorf("%s: the delegation expires at %d (%v), want %d", test.name, res.GetExpiresUnix(), err, test.want/1e9)
			}
		}
	})
}

func TestIDTokenExpiresWithItsMemberships(t *testing.T) {
	testProvider(t, func(t *testing.T, s *openIDSite) {
		settings := &pb.ClientSettings{Id: wiki}
		a := s.register(settings)
		settings.Groups = []string{"/role/in/visit"}
		end := time.Now().Add(3 * time.Minute)
		for project, end := range map[string]time.Time{"/project/visit": end, "/project/unreported": end.Add(-time.Minute)} {
			s.check(s.operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: project, Manager: "/user/manager"}))
			s.check(s.operator.Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: project, Principal: rosa, EndUnixNanos: end.UnixNano()}))
		}
		s.check(s.operator.Oauth.PutClient(t.Context(), &pb.PutClientRequest{Client: settings}))
		for _, scope := range []string{"openid groups", "openid"} {
			claims, _ := s.idClaims(s.tokens(a.redeem(a.code("scope", scope))).ID)
			endsWithMembership := claims["exp"] == float64(end.Unix())
			if endsWithMembership != (scope == "openid groups") {
				t.Errorf("the scope %q gave %v, and the membership ends at %d", scope, claims, end.Unix())
			}
		}
	})
}
