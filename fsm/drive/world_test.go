package drive_test

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	run7 = "/drive/physics/run7"
	day  = calendar.Day
)

// world has the project physics with the drive run7. Mia manages it, Rosa is a member, and Bo is not.
// Every test also replays its log and restores a snapshot, and must reach the same state (fsmtest.New).
type world struct {
	*fsmtest.Machine
	t             testing.TB
	mia, rosa, bo *fsmtest.Client
}

func newWorld(t testing.TB) *world { return newWorldOfFormat(t, system.Format) }

func newWorldOfFormat(t testing.TB, format uint32) *world {
	w := &world{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(w.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: format})
	w.Clause("/", command.View)
	w.mia, w.rosa, w.bo = w.Principal("/user/mia"), w.Principal("/user/rosa"), w.Principal("/user/guests/bo")
	fsmtest.Must(w.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store:    &pb.StoreSettings{Name: "local", Folder: true, GraceSeconds: 14 * 24 * 60 * 60, Tiers: []*pb.StorageTier{{Name: "hot"}, {Name: "cold"}}},
		Features: &pb.StoreFeatures{}, Owner: "test",
	})
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/mia", Members: []string{"/user/rosa"}})
	w.create(run7, nil)
	t.Cleanup(func() {
		if !t.Failed() {
			w.verify()
		}
	})
	return w
}

func (w *world) create(p string, settings *pb.DriveSettings) {
	w.t.Helper()
	fsmtest.Must(w.mia, drive.Create, &pb.CreateDriveRequest{Path: p, Settings: settings})
}

func (w *world) verify() {
	w.t.Helper()
	for _, d := range must(fsmtest.Ask(w.Operator, drive.Drives, &pb.DrivesRequest{})).Drives {
		if res := must(fsmtest.Ask(w.Operator, drive.Verify, &pb.DrivePathRequest{Path: d.Path})); len(res.Problems) > 0 {
			w.t.Fatalf("verify %s: %q", d.Path, res.Problems)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func errOf[T any](_ T, err error) error { return err }

func (w *world) want(what string, err error, kind fault.Kind, parts ...string) {
	w.t.Helper()
	if kind == "" && err != nil || kind != "" && !errors.Is(err, kind) {
		w.t.Fatalf("%s: got %v (%s), want %q", what, err, fault.KindOf(err), kind)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			w.t.Fatalf("%s: got %q, want it to contain %q", what, err, part)
		}
	}
}

func equal[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

func hashOf(content string) string {
	sum := sha256.Sum256([]byte(content))
	return hex.EncodeToString(sum[:])
}

func begin(c *fsmtest.Client, p, content string, size uint64) (id string, err error) {
	res, err := fsmtest.Do(c, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: p, Size: size, Sha256: hashOf(content)}}})
	if err != nil {
		return "", err
	}
	return res.Uploads[0].Id, nil
}

func (w *world) arrive(ids ...string) {
	req := &statev1.UploadsArrivedRequest{}
	for _, id := range ids {
		req.Uploads = append(req.Uploads, &statev1.ArrivedUpload{Upload: id})
	}
	fsmtest.Must(w.Cluster, drive.Arrived, req)
}

// upload returns an upload that is ready to be put.
func (w *world) upload(c *fsmtest.Client, p, content string) string {
	id := must(begin(c, p, content, uint64(len(content))))
	w.arrive(id)
	return id
}

func (w *world) put(c *fsmtest.Client, p, content string) (version string) {
	w.t.Helper()
	id := w.upload(c, p, content)
	w.want("put "+p, do(c, put(&pb.PutFile{Upload: id})), "")
	return id
}

func do(c *fsmtest.Client, steps ...*pb.FileStep) error {
	return errOf(fsmtest.Do(c, drive.Op, &pb.DriveOpRequest{Steps: steps}))
}

func doKeepingShares(c *fsmtest.Client, steps ...*pb.FileStep) error {
	return errOf(fsmtest.Do(c, drive.Op, &pb.DriveOpRequest{Steps: steps, KeepShares: true}))
}

func put(p *pb.PutFile) *pb.FileStep { return &pb.FileStep{Step: &pb.FileStep_Put{Put: p}} }
func mkdir(p string) *pb.FileStep    { return &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: p}} }
func rm(p string) *pb.FileStep       { return &pb.FileStep{Step: &pb.FileStep_Remove{Remove: p}} }

func mv(from, to string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: from, To: to}}}
}

func cp(from, to string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Copy{Copy: &pb.MoveFile{From: from, To: to}}}
}

func restore(p, to string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Restore{Restore: &pb.RestoreFile{Path: p, To: to}}}
}

func revert(p, version string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Revert{Revert: &pb.StatFileRequest{Path: p, Version: version}}}
}

func tier(p, name string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Tier{Tier: &pb.SetFileTier{Path: p, Tier: name}}}
}

func stat(c *fsmtest.Client, p string) (*pb.DriveFile, error) {
	return fsmtest.Ask(c, drive.Stat, &pb.StatFileRequest{Path: p})
}

// names lists everything below a folder, in pages of two.
func names(c *fsmtest.Client, folder string) (all []string) {
	for req := (&pb.ListFilesRequest{Path: folder, Recursive: true, Limit: 2}); ; {
		page := must(fsmtest.Ask(c, drive.List, req))
		for _, f := range page.Files {
			all = append(all, strings.TrimPrefix(f.Path, folder+"/"))
		}
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return all
		}
	}
}

func (w *world) versions(p string) (ids []string) {
	for req := (&pb.DrivePageRequest{Path: p, Limit: 2}); ; {
		page := must(fsmtest.Ask(w.Operator, drive.Versions, req))
		for _, f := range page.Files {
			ids = append(ids, f.Version)
		}
		if req.Cursor = page.Cursor; req.Cursor == "" {
			return ids
		}
	}
}

func (w *world) info(p string) *pb.DriveInfo {
	return must(fsmtest.Ask(w.Operator, drive.Describe, &pb.DrivePathRequest{Path: p}))
}

// pass lets time pass, and ticks as the leader would until nothing is due.
func (w *world) pass(nanos int64) {
	w.Wait(nanos)
	for due := true; due; {
		fsmtest.Must(w.Cluster, system.Tick, &statev1.TickRequest{})
		w.View(func(v *command.ReadView) {
			at, ok := drive.Due(v, v.Time)
			due = ok && at <= v.Time+1
		})
	}
}

// sweep reports all garbage that is due as deleted, and returns it.
func (w *world) sweep() (all []drive.Garbage) {
	req := &statev1.ObjectsSweptRequest{}
	w.View(func(v *command.ReadView) {
		for g := range drive.DueGarbage(v, v.Time) {
			all, req.Objects = append(all, g), append(req.Objects, &statev1.SweptObject{DueUnixNanos: g.Due, Object: g.Object})
		}
	})
	fsmtest.Must(w.Cluster, drive.Swept, req)
	return all
}

func (w *world) objects() (all []drive.Object) {
	w.View(func(v *command.ReadView) {
		for o := range drive.Objects(v, 0) {
			all = append(all, o)
		}
	})
	return all
}

// deny narrows an operation on a node to managers, until the returned function is called.
func (w *world) deny(p path.Path, o command.Operation) (undo func()) {
	managers := []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: "/role/in/physics/+manager"}}}}
	made := w.Annotate(p, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: &pb.Clause{Operation: o.String(), Sets: managers}}})
	return func() { w.Unannotate(p, "clause", made.Unique) }
}
