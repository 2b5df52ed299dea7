//go:build !quick

package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
)

func TestANewcomerIsShownWithoutHisNamesakesActs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const login, herAct = "/user/jsmith", "/account/travel"
		cluster := startCentre(t)
		cluster.Principal(login, "/role/admin")
		cluster.Clause("/", "Audit", "/role/admin")
		her, must := cluster.As(login), check(t)
		must(cluster.Operator().Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/p", Principal: login}))
		must(her.Ledger.OpenAccount(t.Context(), &pb.OpenAccountRequest{Path: herAct, Asset: "EUR"}))
		asked, _ := anypb.New(&pb.ChangeProjectRequest{Path: "/project/p", Manager: login})
		must(her.Request.Make(t.Context(), &pb.MakeRequestRequest{Command: asked, Reason: "a sabbatical"}))
		admin := logIn(t, cluster, "/user/admin")
		cluster.Change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: login}}})
		admin.get("/audit?principal="+login).want(t, http.StatusOK, herAct)

		cluster.Principal(login)
		his := admin.get("/audit?principal=" + login)
		his.want(t, http.StatusOK, "No entries")
		admin.get("/audit?namesakes=on&principal="+login).want(t, http.StatusOK, herAct, "(removed)")
		request := admin.get("/requests/1")
		request.want(t, http.StatusOK, "jsmith (removed) asked on")
		if strings.Contains(request.html, `href="/users/jsmith`) {
			t.Error("her request links to the newcomer")
		}
	})
}
