//go:build !quick

package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestConsoleSaysWhatHasNoEffectYet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		api := cluster.Operator()
		must(api.Claim.PutResource(t.Context(), &pb.PutResourceRequest{Path: "/resource/cloud", Unit: new("cores")}))
		must(api.Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: "/queue/q"}))
		cluster.Clause("/resource", "Read", "/role/admin")
		cluster.Make("/role/netadmin")
		cluster.Clause("/project", "Admin", "/role/cloudadmin")
		cluster.Clause("/role/netadmin", "ApplyRole", "/role/admin")
		admin := logIn(t, cluster, "/user/admin")
		setQuota := func(total string) page {
			return admin.submit(admin.get("/do/set-quota?project=/project/p"), "resource", "cloud", "total", total)
		}
		setQuota("8").want(t, http.StatusConflict, "would have no effect", "queue change /queue/q --count-cores /resource/cloud")
		setQuota("none").says(t, "Removed the quota", "!change-queue")
		must(api.Job.ChangeQueue(t.Context(), &pb.ChangeQueueRequest{Path: "/queue/q", CountCores: new("/resource/cloud")}))
		setQuota("4").says(t, "Set the quota", "!change-queue")
		must(api.Job.CreateQueue(t.Context(), &pb.CreateQueueRequest{Path: "/queue/other"}))
		setQuota("6").says(t, "Set the quota", "queue change /queue/other --count-cores /resource/cloud")

		admin.submit(admin.get("/do/grant-role?principal=/user/member"), "role", "netadmin").says(t, "project role give")
	})
}
