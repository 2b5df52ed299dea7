package worklimit_test

import (
	"fmt"
	"strings"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/drive"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func bucketRequests(w *world) {
	w.putRootKey()
	w.change(create("/data/sky"))
	simple(w, operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store:    &pb.StoreSettings{Name: "lab", Endpoint: "https://s3.example.org", AccessKeyId: "id", RoleArn: "arn:aws:iam:::role/lend"},
		Features: &pb.StoreFeatures{LendsKeys: true}, SealedSecret: []byte{2}, Owner: "root/lab",
	})
	key := &statev1.SealedFileKey{Id: 7, Sealed: []byte{3}}
	simple(w, operator, bucket.RecordKey, &statev1.RecordFileKeyRequest{Key: key, RootKey: "root"})
	simple(w, cluster, bucket.ResealKeys, &statev1.ResealFileKeysRequest{Keys: []*statev1.SealedFileKey{key}, RootKey: "root"})
	simple(w, operator, bucket.Place, &pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky", Prefix: "survey/"})
	loan := func(id string) *statev1.RecordLoanRequest {
		return &statev1.RecordLoanRequest{
			Path: "/data/sky", Operations: []string{"Read", "Write"}, Store: "lab", Bucket: "sky", Prefix: "survey/",
			AccessKeyId: id, ExpiresUnixNanos: w.now + 600*calendar.Second,
		}
	}
	for _, id := range numbered("key", w.most(1000)) {
		prepare(w, member, bucket.RecordLoan, loan(id))
	}
	fits(w, "beside many others", member, bucket.RecordLoan, loan("last"))
	simple(w, operator, bucket.Scrub, &pb.ScrubStoreRequest{Store: "lab", DeleteUnknownSeconds: 60})
	simple(w, operator, bucket.Unplace, &pb.UnplaceDatasetRequest{Path: "/data/sky"})
	w.now += calendar.Day
	simple(w, operator, bucket.RemoveStore, &pb.RemoveStoreRequest{Name: "lab"})
}

const run7 = "/drive/physics/run7"

func (w *world) createDrive() {
	prepare(w, operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}, {Name: "cold"}}},
	})
	simple(w, member, drive.Create, &pb.CreateDriveRequest{Path: run7})
}

func mkdir(p string) *pb.FileStep { return &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: p}} }

// deepFolders creates n folders, each with 62 more nested in it.
func deepFolders(prefix string, n int) *pb.DriveOpRequest {
	return &pb.DriveOpRequest{Steps: each(numbered(run7+prefix, n), func(p string) *pb.FileStep { return mkdir(p + strings.Repeat("/a", 62)) })}
}

// saveRequests saves a copy of source as an editor on a mount does, with a backup.
func saveRequests(w *world, source, folder string) {
	file, backup := folder+"/s", folder+"/s~"
	prepare(w, member, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: source, To: file}}}}})
	save := []*pb.FileStep{
		{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: file, To: backup}}},
		{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: backup, To: file}}},
		{Step: &pb.FileStep_Remove{Remove: backup}},
	}
	fits(w, "a save in the deepest folder", member, drive.Op, &pb.DriveOpRequest{Mounted: true, Steps: save})
	extreme(w, "the most saves in the deepest folder", drive.Op, &pb.DriveOpRequest{
		Mounted: true, Steps: times(w.most(drive.MaxBatch), func(i int) *pb.FileStep { return save[i%len(save)] }),
	})
}

func driveRequests(w *world) {
	w.createDrive()
	n := w.most(drive.MaxBatch)
	steps := func(step func(i int) *pb.FileStep) *pb.DriveOpRequest {
		return &pb.DriveOpRequest{Steps: times(n, step)}
	}
	files := 0
	uploads := func(pathOf func(i int) string, size uint64) *pb.BeginUploadsRequest {
		return &pb.BeginUploadsRequest{Uploads: times(n, func(i int) *pb.NewUpload {
			files++
			return &pb.NewUpload{Path: pathOf(i), Size: size, Sha256: fmt.Sprintf("%064x", files)}
		})}
	}
	upload := func(what string, pathOf func(i int) string) *pb.DriveOpRequest {
		ids := each(fits(w, what, member, drive.Begin, uploads(pathOf, 10)).GetUploads(), (*pb.BegunUpload).GetId)
		arrived := each(ids, func(id string) *statev1.ArrivedUpload { return &statev1.ArrivedUpload{Upload: id} })
		fits(w, what, cluster, drive.Arrived, &statev1.UploadsArrivedRequest{Uploads: arrived})
		return &pb.DriveOpRequest{Steps: each(ids, func(id string) *pb.FileStep {
			return &pb.FileStep{Step: &pb.FileStep_Put{Put: &pb.PutFile{Upload: id}}}
		})}
	}
	usual := func(i int) string { return fmt.Sprintf("%s/src/a/b/c/d/e/f/%d/%d/file%d", run7, i/100, i/10, i) }
	fits(w, "put a source tree", member, drive.Op, upload("a source tree", usual))
	fits(w, "put new versions", member, drive.Op, upload("new versions", usual))
	fits(w, "another tier", member, drive.Op, steps(func(i int) *pb.FileStep {
		return &pb.FileStep{Step: &pb.FileStep_Tier{Tier: &pb.SetFileTier{Path: usual(i), Tier: "cold"}}}
	}))
	everyVersionRequests(w)
	deep := run7 + strings.Repeat("/"+strings.Repeat("d", 14), 63)
	extreme(w, "put into the deepest folder", drive.Op, upload("the deepest folder", func(i int) string { return fmt.Sprint(deep, "/", i) }))
	extreme(w, "create the deepest folders", drive.Op, deepFolders("/deep", n))
	extreme(w, "copy into the deepest folder", drive.Op, steps(func(i int) *pb.FileStep {
		return &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: usual(i), To: fmt.Sprint(deep, "/c", i)}}}
	}))
	prepare(w, member, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{mkdir(deep + "/m0")}})
	extreme(w, "move in the deepest folder", drive.Op, steps(func(i int) *pb.FileStep {
		return &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: fmt.Sprint(deep, "/m", i), To: fmt.Sprint(deep, "/m", i+1)}}}
	}))

	large := uploads(func(i int) string { return fmt.Sprint(run7, "/large", i) }, 1<<30)
	ids := each(prepare(w, member, drive.Begin, large).Uploads, (*pb.BegunUpload).GetId)
	opened := each(ids, func(id string) *statev1.OpenedUpload { return &statev1.OpenedUpload{Upload: id, Multipart: "parts"} })
	fits(w, "the most uploads", cluster, drive.Opened, &statev1.UploadsOpenedRequest{Uploads: opened})
	fits(w, "the most uploads", member, drive.Abandon, &pb.AbandonUploadsRequest{Ids: ids})
	simple(w, member, drive.RecordRead, &statev1.FileReadRequest{File: &pb.StatFileRequest{Path: usual(0)}})
	saveRequests(w, usual(0), deep)
	shareRequests(w, deep)

	fits(w, "remove the most files", member, drive.Op, steps(func(i int) *pb.FileStep { return &pb.FileStep{Step: &pb.FileStep_Remove{Remove: usual(i)}} }))
	fits(w, "restore the most files", member, drive.Op, steps(func(i int) *pb.FileStep {
		return &pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: usual(i)}}}
	}))
	checked := times(n, func(i int) *statev1.CheckedObject {
		return &statev1.CheckedObject{Object: uint64(i + 1), Damage: "missing"}
	})
	fits(w, "the most objects", cluster, drive.Checked, &statev1.ObjectsCheckedRequest{Objects: checked})
	simple(w, cluster, drive.Salvage, &statev1.SalvageObjectRequest{Object: 1 << 30, Tier: "hot", Path: run7 + "/found", Size: 70, Sha256: make([]byte, 32)})
	prepare(w, operator, drive.Remove, &pb.RemoveDriveRequest{Path: run7 + "/salvaged", Purge: true})
	simple(w, member, drive.Change, &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{Versions: new(uint32(1))}})
	simple(w, member, drive.EmptyTrash, &pb.EmptyTrashRequest{Path: run7})
	fits(w, "a large folder", member, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/src"})
	prepare(w, member, drive.Begin, large)
	fits(w, "with files and uploads", member, drive.Remove, &pb.RemoveDriveRequest{Path: run7, Purge: true})
	w.wait("files are purged", 0)
	swept := times(n, func(i int) *statev1.SweptObject {
		return &statev1.SweptObject{DueUnixNanos: w.now, Object: uint64(i + 1)}
	})
	fits(w, "the most objects", cluster, drive.Swept, &statev1.ObjectsSweptRequest{Objects: swept})
}

func shareRequests(w *world, folder string) {
	with := w.createAll("/user/guests/g", w.most(64))
	id := fits(w, "the most recipients", member, drive.Share, &pb.CreateShareRequest{Path: folder, With: with}).GetId()
	simple(w, member, drive.AdoptShare, &pb.AdoptShareRequest{Id: id})
	simple(w, member, drive.EndShare, &pb.EndShareRequest{Id: id})
	id = prepare(w, member, drive.Share, &pb.CreateShareRequest{Path: folder, Link: true, Permissions: []string{"Write"}}).Id
	simple(w, member, drive.RenewShare, &pb.RenewShareRequest{Id: id})
	simple(w, cluster, drive.LinkUpload, &statev1.LinkUploadRequest{
		Share: id, SecretUnixNanos: w.now, Nonce: []byte{1},
		Stage: &statev1.LinkUploadRequest_Begin{Begin: &pb.NewUpload{Path: "share:" + id + "/sent", Size: 60}},
	})
	linkRequests(w, folder)
}
