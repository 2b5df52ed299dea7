package web_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestAccessReview(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		cluster.Principal("/user/auditor", "/role/auditor")
		cluster.Clause("/", "Audit", "/role/auditor")
		must(cluster.Operator().Project.RemoveMember(t.Context(), &pb.RemoveMemberRequest{Project: "/project/p", Principal: "/user/member"}))
		auditor, today := logIn(t, cluster, "/user/auditor"), time.Now().UTC().Format(time.DateOnly)

		auditor.get("/review").want(t, http.StatusOK, "Project or path")
		auditor.get("/review?path=p&at="+today).want(t, http.StatusOK, "Access at", "/role/in/p/&#43;manager", "Download CSV")
		auditor.get("/review?path=p&from="+today).want(t, http.StatusOK, "Changes from", "gained", "lost")
		auditor.get("/review.csv?path=p").want(t, http.StatusOK, "path,principal,role,", "/project/p,/user/manager,/role/in/p/+manager,")
		auditor.get("/review.csv?path=p&from="+today+"&until="+today).want(t, http.StatusOK, "time,change,changed_by,", ",lost,")
		auditor.get("/review?path=p&at=1999-03-03").want(t, http.StatusOK, "too early")
		logIn(t, cluster, "/user/manager").get("/review?path=p").want(t, http.StatusOK, "may not Audit")
	})
}
