package console_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
	"acquired/server/shared/frontend/person"
)

// reportSlurmJobs reports a queue of /resource/hpc, as its connector does.
func reportSlurmJobs(t *testing.T, cluster *servertest.Cluster, jobs ...*pb.QueuedJob) {
	const hpc = "/resource/hpc"
	c, ctx, must := cluster.Operator(), t.Context(), check(t)
	must(c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: hpc}))
	must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: hpc, Name: "basic", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "billing", Function: "sum"}},
	}}))
	must(c.Usage.Allow(ctx, &pb.AllowRequest{Resource: hpc, Plan: "basic", Measure: "billing", Connector: "a"}))
	must(c.Usage.ReportQueue(ctx, &pb.ReportQueueRequest{Resource: hpc, Connector: "a", ReadUnixNanos: 2, Last: true, Jobs: jobs}))
}

func TestRemovingAndDisablingNameWhatIsLeft(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithData(t), check(t)
		cluster.Clause("/user", "Admin", "/role/admin")
		share := func(path string) string {
			created, err := cluster.As("/user/ann").Drive.Share(t.Context(), &pb.CreateShareRequest{Path: path, With: []string{"/user/sam"}})
			must(created, err)
			return created.Id
		}
		makeFolders(t, cluster, rawFolder)
		share(topFolder)
		adopted := share(rawFolder)
		must(cluster.As("/user/bo").Drive.AdoptShare(t.Context(), &pb.AdoptShareRequest{Id: adopted}))
		grantTo(t, cluster, "/data/lab", "Read", "/user/ann")
		reportSlurmJobs(t, cluster,
			&pb.QueuedJob{Id: "71", Project: "/project/p", User: "ann", State: "RUNNING", StartUnixNanos: 1},
			&pb.QueuedJob{Id: "72", Project: "/project/p", User: "ann", State: "PENDING"},
			&pb.QueuedJob{Id: "73", Project: "/project/p", User: "bo", State: "RUNNING", StartUnixNanos: 1})

		mia, admin := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/admin")
		mia.submit(mia.get("/do/remove-member?project=/project/p&principal=/user/ann")).says(t,
			"stop working: share (/drive/p/d/);", "keep working: share (/drive/p/d/raw/).", "!acquired drive", "Slurm jobs continue: 71 on /resource/hpc;", "!/data/lab")
		admin.submit(admin.get("/do/disable-user?principal=/user/ann")).says(t, "enabled, on /data/lab;", "that you cannot see", "!/drive/p", "!Slurm jobs continue")

		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		got := person.WarningsAfterRemoval(cancelled, cluster.Operator(), person.InBrowser, "/user/ann", "/project/p", nil)
		if !strings.Contains(strings.Join(got, "\n"), "is incomplete") {
			t.Errorf("a failed search gives %q, want a warning that it is incomplete", got)
		}
	})
}

func TestAGrantOnADriveLeadsToTheShare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		mia, sam := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/sam")
		form := mia.followLink(mia.get("/do/grant-permission?path=/drive/p/d"), "Share the drive instead")
		mia.submit(form, "with", "sam").says(t, "Shared with sam.")

		refused := sam.get("/files/?path=/drive/p/d/")
		refused.want(t, http.StatusNotFound)
		sam.followLink(refused, "Shared with you").want(t, http.StatusOK, "path=share")
		sam.get("/files/?path=/drive/no/such/").want(t, http.StatusNotFound, "Shared with you")

		mia.get("/do/grant-permission?path=/drive/p").says(t, "Choose files to share instead")
		mia.get(grantOnLab).says(t, "!on a drive")
	})
}
