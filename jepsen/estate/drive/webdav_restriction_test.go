package drive

import (
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func restoreTo(path, to string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: path, To: to}}}
}

func TestWhatAMountRemovesOrReplacesStaysRestricted(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		const vault, davVault = "/drive/physics/vault", davRoot + "physics/vault/"
		testutil.Must(s.mia.Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: vault}))
		s.onlyManagersRead(vault)
		mia, rosa := s.davUser("/user/mia"), s.davUser("/user/rosa")

		mia.do("MKCOL", davRun7+"staff", "", 201)
		mia.do("PUT", davRun7+"staff/pay", "salaries", 201)
		mia.do("DELETE", davRun7+"staff/pay", "", 204)
		mia.do("MOVE", davRun7+"staff", "", 201, "Destination", davVault+"hr")
		s.want("the member restores", s.op(restoreTo(run7+"/staff/pay", run7+"/mine")), fault.NotFound)
		equal(s.t, "the manager's trash", s.pathsInTrash(), "staff/pay")
		testutil.Must(s.mia.Drive.Destroy(s.t.Context(), &pb.DestroyFileRequest{Path: vault + "/hr"}))
		equal(s.t, "the trash after destroy", s.pathsInTrash(), "")

		// An editor cleans the file in the vault, and saves it by replacing it.
		mia.do("PUT", davVault+"survey", "names", 201)
		raw := testutil.Must(s.mia.Drive.Stat(s.t.Context(), &pb.StatFileRequest{Path: vault + "/survey"})).Version
		mia.do("MOVE", davVault+"survey", "", 201, "Destination", davVault+"survey.tmp")
		mia.do("PUT", davVault+"survey", "numbers", 201)
		mia.do("DELETE", davVault+"survey.tmp", "", 204)
		mia.do("MOVE", davVault+"survey", "", 201, "Destination", davRun7+"survey")
		equal(s.t, "the versions that were kept", s.countVersions(run7+"/survey"), 2)
		equal(s.t, "the mount", rosa.do("GET", davRun7+"survey", "", 200).body, "numbers")
		rosa.do("GET", "https://node1:7404"+run7+"/survey?version="+raw, "", 404)
		s.want("the member downloads", errOf(s.rosa.Drive.Sign(s.t.Context(), &pb.SignDownloadRequest{Files: []*pb.StatFileRequest{{Path: raw}}})), fault.NotFound)
		equal(s.t, "the manager downloads", mia.do("GET", "https://node1:7404"+run7+"/survey?version="+raw, "", 200).body, "names")
		s.verify()
	})
}

func TestLinksAndRequestsNoticeChangesOnAMount(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		rosa := s.davUser("/user/rosa")
		rosa.do("MKCOL", davRun7+"survey", "", 201)
		rosa.do("PUT", davRun7+"survey/list", "names", 201)
		_, link := s.link(&pb.CreateShareRequest{Path: run7 + "/survey"})
		rosa.do("DELETE", davRun7+"survey", "", 204)
		s.want("restore", s.op(restoreTo(run7+"/survey", "")), fault.Conflict, "public link")
		s.http("GET", link+"list", "", 404)
		testutil.Must(s.rosa.Drive.Op(s.t.Context(), &pb.DriveOpRequest{Steps: []*pb.FileStep{restoreTo(run7+"/survey", "")}, KeepShares: true}))
		equal(s.t, "the kept link", s.http("GET", link+"list", "", 200).body, "names")

		wanted := testutil.Must(anypb.New(&pb.DestroyFileRequest{Path: run7 + "/survey"}))
		id := testutil.Must(s.rosa.Request.Make(s.t.Context(), &pb.MakeRequestRequest{Command: wanted})).Id
		rosa.do("PUT", davRun7+"survey/list", "numbers", 204)
		asked := testutil.Must(s.mia.Request.Describe(s.t.Context(), &pb.DescribeRequestRequest{Id: id}))
		equal(s.t, "the request", asked.State, "outdated")
	})
}
