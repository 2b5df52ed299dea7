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

func TestADeputyFollowsRequestsUntilSheIsRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const reason = "a summer school"
		cluster, must := startCentre(t), check(t)
		must(cluster.Operator().Project.ChangeMember(t.Context(), &pb.ChangeMemberRequest{Project: "/project/p", Principal: "/user/member", Deputy: new(true)}))
		asked, _ := anypb.New(&pb.GrantAllocationRequest{Project: "/project/p", Source: pool, Amount: "5", EndUnixNanos: 4e18})
		must(cluster.As("/user/manager").Request.Make(t.Context(), &pb.MakeRequestRequest{Command: asked, Reason: reason}))
		manager, deputy := logIn(t, cluster, "/user/manager"), logIn(t, cluster, "/user/member")

		deputy.get("/projects/p").want(t, http.StatusOK, "Open requests", reason)
		request := deputy.get("/requests/1")
		request.want(t, http.StatusOK, reason)
		if strings.Contains(request.html, ">Approve<") || strings.Contains(deputy.get("/requests/").html, reason) {
			t.Error("she is asked to approve a request that she can only read")
		}

		her := cluster.As("/user/member")
		must(her.Request.Make(t.Context(), &pb.MakeRequestRequest{Command: asked, Reason: "her own"}))
		must(her.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/p/own", Manager: "/user/member"}))
		form := manager.get("/do/remove-member?project=/project/p&principal=/user/member")
		manager.submit(form).want(t, http.StatusOK, "Request 2 is revoked", "takes over /project/p/own")
		deputy.get("/requests/2").want(t, http.StatusOK, "This request was revoked: its asker has left")
	})
}
