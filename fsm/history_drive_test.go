package fsm_test

import (
	"strings"

	"acquired/fsm/acl"
	"acquired/fsm/bucket"
	"acquired/fsm/drive"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

var bucketLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{create("/data/sky"), create("/data/gone")}}},
	{identity.PutRootKey.Name, &statev1.PutRootKeyRequest{Id: "root", KeyEncryptionKey: "outside", Wrapped: []byte{1}}},
	{bucket.RecordStore.Name, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{
			Name: "lab", Endpoint: "https://s3.example.org", AccessKeyId: "id", RoleArn: "arn:aws:iam:::role/lend", Bucket: "drives", Prefix: "in/",
			Tiers: []*pb.StorageTier{{Name: "hot"}, {Name: "cold", WaitSeconds: 3600}},
		},
		Features: &pb.StoreFeatures{LendsKeys: true, DirectUploads: true, BlockCopies: true}, SealedSecret: []byte{2}, Owner: "root/lab",
	}},
	{bucket.RecordStore.Name, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "gone", Folder: true, Encrypt: true}}},
	{bucket.RemoveStore.Name, &pb.RemoveStoreRequest{Name: "gone"}},
	{bucket.RecordKey.Name, &statev1.RecordFileKeyRequest{Key: &statev1.SealedFileKey{Id: 7, Sealed: []byte{3}}, RootKey: "root"}},
	{bucket.ResealKeys.Name, &statev1.ResealFileKeysRequest{Keys: []*statev1.SealedFileKey{{Id: 7, Sealed: []byte{4}}}, RootKey: "root"}},
	{bucket.Place.Name, &pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky", Prefix: "survey/"}},
	{bucket.Place.Name, &pb.PlaceDatasetRequest{Path: "/data/gone", Store: "lab", Bucket: "gone"}},
	{bucket.Unplace.Name, &pb.UnplaceDatasetRequest{Path: "/data/gone"}},
	{bucket.RecordLoan.Name, &statev1.RecordLoanRequest{
		Path: "/data/sky", Operations: []string{"Read", "Write"}, Store: "lab", Bucket: "sky", Prefix: "survey/", AccessKeyId: "lent", ExpiresUnixNanos: 1000,
	}},
	{bucket.Scrub.Name, &pb.ScrubStoreRequest{Store: "lab", DeleteUnknownSeconds: 60}},
}

const logDrive = "/drive/physics/run7"

func logUpload(name, digit string, size uint64) *pb.NewUpload {
	return &pb.NewUpload{Path: logDrive + name, Size: size, Sha256: strings.Repeat(digit, 64), ModifiedUnixNanos: 3}
}

// driveLog names uploads and shares by the index of the entry that made them. Objects are numbered from 1.
var driveLog = []step{
	{system.RaiseFormat.Name, &statev1.RaiseFormatRequest{Format: 3}},
	{acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{
		create("/user/ada"), create("/user/bo"),
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/project", Directory: true}}},
		{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: "/resource", Directory: true}}},
	}}},
	{project.Create.Name, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/ada"}},
	{bucket.RecordStore.Name, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}, {Name: "cold"}}}}},
	{drive.Create.Name, &pb.CreateDriveRequest{Path: logDrive}},
	{drive.Change.Name, &pb.ChangeDriveRequest{Path: logDrive, Settings: &pb.DriveSettings{SizeBytes: new(uint64(1 << 30)), Versions: new(uint32(5)), Relay: new(true)}}},
	{drive.Begin.Name, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{
		logUpload("/d/a", "1", 10), logUpload("/d/a", "2", 20), logUpload("/doomed", "3", 30), logUpload("/large", "4", 40<<20), logUpload("/abandoned", "5", 50),
	}}},
	{drive.Opened.Name, &statev1.UploadsOpenedRequest{Uploads: []*statev1.OpenedUpload{{Upload: "7.4", Multipart: "parts"}}}},
	{drive.Arrived.Name, &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: "7.1"}, {Upload: "7.2"}, {Upload: "7.3"}}}},
	{drive.Abandon.Name, &pb.AbandonUploadsRequest{Ids: []string{"7.5"}}},
	{drive.Op.Name, &pb.DriveOpRequest{Steps: []*pb.FileStep{
		{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: "7.1", New: true}}},
		{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: "7.2", IfVersion: "7.1"}}},
		{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: "7.3"}}},
		{Step: &pb.FileStep_Mkdir{Mkdir: logDrive + "/in"}},
		{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: logDrive + "/d/a", To: logDrive + "/copy"}}},
		{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: logDrive + "/d", To: logDrive + "/e"}}},
		{Step: &pb.FileStep_Revert{Revert: &pb.StatFileRequest{Path: logDrive + "/e/a", Version: "7.1"}}},
		{Step: &pb.FileStep_Remove{Remove: logDrive + "/e"}},
		{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: logDrive + "/e", To: logDrive + "/f"}}},
		{Step: &pb.FileStep_Remove{Remove: logDrive + "/copy"}},
	}}},
	{drive.Op.Name, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Tier{Tier: &pb.SetFileTier{Path: logDrive + "/f/a", Tier: "cold"}}}}}},
	{drive.Arrived.Name, &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: "12.1"}}}},
	{drive.Share.Name, &pb.CreateShareRequest{Path: logDrive + "/f/a", Version: "7.2", With: []string{"/user/bo"}, ExpiresUnixNanos: 1000}},
	{drive.Share.Name, &pb.CreateShareRequest{Path: logDrive + "/in", Link: true, Permissions: []string{"Write"}}},
	{drive.Share.Name, &pb.CreateShareRequest{Path: logDrive, Link: true}},
	{drive.EndShare.Name, &pb.EndShareRequest{Id: "16.1"}},
	{drive.AdoptShare.Name, &pb.AdoptShareRequest{Id: "14.1"}},
	{drive.RenewShare.Name, &pb.RenewShareRequest{Id: "15.1"}},
	{drive.LinkUpload.Name, &statev1.LinkUploadRequest{
		Share: "15.1", SecretUnixNanos: 18, Nonce: []byte{1}, Stage: &statev1.LinkUploadRequest_Begin{Begin: &pb.NewUpload{Path: "share:15.1/b", Size: 60}},
	}},
	{drive.Arrived.Name, &statev1.UploadsArrivedRequest{Uploads: []*statev1.ArrivedUpload{{Upload: "20.1", Sha256: make([]byte, 32)}}}},
	{drive.LinkUpload.Name, &statev1.LinkUploadRequest{Share: "15.1", SecretUnixNanos: 18, Nonce: []byte{1}, Stage: &statev1.LinkUploadRequest_Commit{Commit: true}}},
	{drive.EmptyTrash.Name, &pb.EmptyTrashRequest{Path: logDrive}},
	{drive.Destroy.Name, &pb.DestroyFileRequest{Path: logDrive + "/doomed"}},
	{system.Tick.Name, &statev1.TickRequest{}},
	{drive.Swept.Name, &statev1.ObjectsSweptRequest{Objects: []*statev1.SweptObject{{DueUnixNanos: 24, Object: 3}}}},
	{drive.Checked.Name, &statev1.ObjectsCheckedRequest{Objects: []*statev1.CheckedObject{{Object: 2, Damage: "missing"}}}},
	{drive.Salvage.Name, &statev1.SalvageObjectRequest{Object: 99, Tier: "hot", Path: logDrive + "/found", Size: 70, Sha256: make([]byte, 32)}},
	{drive.Op.Name, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Remove{Remove: logDrive + "/found"}}}}},
	{drive.Create.Name, &pb.CreateDriveRequest{Path: "/drive/physics/gone", Tier: "cold"}},
	{drive.Remove.Name, &pb.RemoveDriveRequest{Path: "/drive/physics/gone"}},
	{project.SetLevels.Name, &pb.SetLevelsRequest{Path: logDrive, Levels: "high/none/none"}},
	{drive.RecordRead.Name, &statev1.FileReadRequest{File: &pb.StatFileRequest{Path: logDrive + "/f/a"}}},
}
