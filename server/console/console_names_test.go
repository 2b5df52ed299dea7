package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
)

func TestResourcesExplainTheNamesOfDrives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithDrive(t), check(t)
		must(cluster.Operator().Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: "/drive/p/sized", Settings: &pb.DriveSettings{SizeBytes: new(uint64(1000))}}))
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadFiles("a.txt", "a")
		mia.get("/claims/").says(t, "drive-files The number of file versions", "Storage space in all tiers", "Storage space in the tier main")
		mia.get("/claims/drive-files").says(t, "folders and unfinished uploads in drives.", "Held by a drive")
	})
}

func TestRequestSaysWhatItsApprovalCreated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		asked, err := anypb.New(&pb.GrantAllocationRequest{Project: "/project/p", Source: pool, Amount: "9", EndUnixNanos: inDays(30)})
		must(nil, err)
		must(cluster.As("/user/manager").Request.Make(t.Context(), &pb.MakeRequestRequest{Command: asked, Reason: "a thesis"}))
		admin := logIn(t, cluster, "/user/admin")
		admin.get("/requests/1").says(t, "!The approval")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		must(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/admin", Password: password}))
		admin.post("/login", "principal", "admin", "password", password).want(t, http.StatusOK, "Log out")
		admin.post("/requests/1", "answer", "approve").want(t, http.StatusOK, "is approved")
		admin.get("/requests/1").says(t, "The approval created allocation 1.")
	})
}
