package clustertest

import (
	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// driveAccess asks about things that do not exist. The tests of fsm/drive say who may do what.
func driveAccess() map[string]access {
	missing := func(says string, request proto.Message) access {
		return access{request: fixed(request), granted: answer{fault.NotFound, says}}
	}
	const drive, file = "/drive/none/at-all", "/drive/none/at-all/f"
	nothing := func(request proto.Message) access { return missing("/none", request) } // the drive, or its project
	onDrive, page, stat := &pb.DrivePathRequest{Path: drive}, &pb.DrivePageRequest{Path: drive}, &pb.StatFileRequest{Path: file}
	const noShare = "share 1.7 not found"
	return map[string]access{
		pb.Drive_Create_FullMethodName:     nothing(&pb.CreateDriveRequest{Path: drive}),
		pb.Drive_Change_FullMethodName:     nothing(&pb.ChangeDriveRequest{Path: drive, Settings: &pb.DriveSettings{Relay: new(true)}}),
		pb.Drive_Remove_FullMethodName:     nothing(&pb.RemoveDriveRequest{Path: drive}),
		pb.Drive_Drives_FullMethodName:     {request: fixed(&pb.DrivesRequest{})},
		pb.Drive_Describe_FullMethodName:   nothing(onDrive),
		pb.Drive_Verify_FullMethodName:     nothing(onDrive),
		pb.Drive_Begin_FullMethodName:      nothing(&pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: file}}}),
		pb.Drive_SignUpload_FullMethodName: missing("upload 1.7 not found", &pb.SignUploadRequest{Parts: []*pb.UploadPart{{Upload: "1.7"}}}),
		pb.Drive_Uploads_FullMethodName:    nothing(page),
		pb.Drive_Abandon_FullMethodName:    missing("upload 1.7 not found", &pb.AbandonUploadsRequest{Ids: []string{"1.7"}}),
		pb.Drive_Op_FullMethodName:         nothing(&pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: file}}}}),
		pb.Drive_EmptyTrash_FullMethodName: nothing(&pb.EmptyTrashRequest{Path: drive}),
		pb.Drive_Destroy_FullMethodName:    nothing(&pb.DestroyFileRequest{Path: file}),
		pb.Drive_Copies_FullMethodName:     nothing(&pb.FileCopiesRequest{Path: file}),
		pb.Drive_Prune_FullMethodName:      nothing(&pb.PruneVersionsRequest{Path: file}),
		pb.Drive_Retier_FullMethodName:     nothing(&pb.RetierVersionsRequest{Path: file, Tier: "none"}),
		pb.Drive_Stat_FullMethodName:       nothing(stat),
		pb.Drive_List_FullMethodName:       nothing(&pb.ListFilesRequest{Path: drive}),
		pb.Drive_Versions_FullMethodName:   nothing(page),
		pb.Drive_Trash_FullMethodName:      nothing(page),
		pb.Drive_Sign_FullMethodName:       nothing(&pb.SignDownloadRequest{Files: []*pb.StatFileRequest{stat}}),
		pb.Drive_Warm_FullMethodName:       nothing(&pb.WarmFileRequest{Path: file}),
		pb.Drive_Share_FullMethodName:      nothing(&pb.CreateShareRequest{Path: file, Link: true}),
		pb.Drive_AdoptShare_FullMethodName: missing(noShare, &pb.AdoptShareRequest{Id: "1.7"}),
		pb.Drive_RenewShare_FullMethodName: missing(noShare, &pb.RenewShareRequest{Id: "1.7"}),
		pb.Drive_EndShare_FullMethodName:   missing(noShare, &pb.EndShareRequest{Id: "1.7"}),
		pb.Drive_Shares_FullMethodName:     {request: fixed(&pb.DriveSharesRequest{})},
		pb.Drive_Link_FullMethodName:       missing(noShare, &pb.DriveLinkRequest{Id: "1.7"}),
	}
}
