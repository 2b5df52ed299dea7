//go:build !quick

package web_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestANewcomerIsShownWithoutHisNamesakesActs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const login, herAct = "/user/qzyxw", "/account/travel"
		cluster := startCentre(t)
		actAsQuilla(t, cluster)
		admin := logIn(t, cluster, "/user/admin")
		cluster.Change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: login}}})
		admin.get("/audit?principal="+login).want(t, http.StatusOK, herAct)

		cluster.Principal(login)
		his := admin.get("/audit?principal=" + login)
		his.want(t, http.StatusOK, "No entries")
		admin.get("/audit?namesakes=on&principal="+login).want(t, http.StatusOK, herAct, "(removed)")
		request := admin.get("/requests/1")
		request.want(t, http.StatusOK, "qzyxw (removed) asked on")
		if strings.Contains(request.html, `href="/users/qzyxw`) {
			t.Error("her request links to the newcomer")
		}
	})
}
