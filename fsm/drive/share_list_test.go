package drive_test

import (
	"testing"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// listedIDs returns the ids of the shares that a request lists, in pages of one.
func listedIDs(c *fsmtest.Client, req *pb.DriveSharesRequest) (ids []string) {
	req.Limit = 1
	for {
		res := must(fsmtest.Ask(c, drive.Shares, req))
		for _, s := range res.Shares {
			ids = append(ids, s.Id)
		}
		if req.Cursor = res.Cursor; req.Cursor == "" {
			return ids
		}
	}
}

func (w *world) shareWith(file, recipient string, permissions ...string) (id string) {
	return fsmtest.Must(w.mia, drive.Share, &pb.CreateShareRequest{Path: file, With: []string{recipient}, Permissions: permissions}).Id
}

func TestListingTheSharesThatCoverAFile(t *testing.T) {
	const bo = "/user/guests/bo"
	w := newWorld(t)
	w.put(w.mia, run7+"/a/b/c.txt", "c")
	w.put(w.mia, run7+"/ab/c.txt", "c")
	b, top, file := w.shareWith(run7+"/a/b", bo), w.shareWith(run7, bo), w.shareWith(run7+"/a/b/c.txt", bo)
	w.shareWith(run7+"/ab", bo)
	equal(t, "a folder", listedIDs(w.rosa, &pb.DriveSharesRequest{Path: run7 + "/a/b/", Covering: true}), []string{b, top})
	equal(t, "a file", listedIDs(w.rosa, &pb.DriveSharesRequest{Path: run7 + "/a/b/c.txt", Covering: true}), []string{b, top, file})
	equal(t, "by id", listedIDs(w.rosa, &pb.DriveSharesRequest{Path: run7, Id: top}), []string{top})
	equal(t, "by id, for its recipient", listedIDs(w.bo, &pb.DriveSharesRequest{Id: top}), []string{top})
	equal(t, "by id, for somebody else", listedIDs(w.rosa, &pb.DriveSharesRequest{Id: top}), nil)
	w.want("an outsider", errOf(fsmtest.Ask(w.bo, drive.Shares, &pb.DriveSharesRequest{Path: run7 + "/a/", Covering: true})), fault.NotFound)
	w.want("through a share", errOf(fsmtest.Ask(w.bo, drive.Shares, &pb.DriveSharesRequest{Path: "share:" + b, Covering: true})), fault.Denied)
	w.want("without a path", errOf(fsmtest.Ask(w.mia, drive.Shares, &pb.DriveSharesRequest{Covering: true})), fault.Invalid)
}

func TestListingTheSharesOfAPrincipal(t *testing.T) {
	const bo = "/user/guests/bo"
	w := newWorld(t)
	fsmtest.Must(w.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/hidden", Manager: "/user/rosa"})
	named, directory := w.shareWith(run7, bo, "Read", "Write"), w.shareWith(run7, "/user/guests")
	hidden := w.shareWith(run7, "/project/hidden")
	w.shareWith(run7, "/project/physics")
	w.shareWith(run7, "/user/rosa")
	ofBo := func(c *fsmtest.Client) []string {
		return listedIDs(c, &pb.DriveSharesRequest{Path: run7, Principal: bo})
	}
	equal(t, "for an operator", ofBo(w.Operator), []string{named, directory})
	equal(t, "without knowing the project's members", ofBo(w.mia), []string{named, directory, hidden})

	deny := func(operation string) {
		fsmtest.Must(w.mia, acl.Deny, &pb.DenyPermissionRequest{Path: run7, Operations: []string{operation}, To: []string{bo}})
	}
	deny("Write")
	equal(t, "suspended", must(fsmtest.Ask(w.bo, drive.Shares, &pb.DriveSharesRequest{Id: named})).Shares[0].Suspended, []string{"Write"})
	deny("Read")
	equal(t, "after a denial", ofBo(w.mia), nil)
	equal(t, "without knowing of the denial", ofBo(w.rosa), []string{named, directory})

	w.Clause("/user/guests", command.View, "/role/in/physics/+manager")
	w.want("a hidden principal", errOf(fsmtest.Ask(w.rosa, drive.Shares, &pb.DriveSharesRequest{Path: run7, Principal: bo})), fault.NotFound)
}
