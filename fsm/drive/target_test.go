package drive_test

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/fsmtest"
	"acquired/fsm/request"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func ask(asker *fsmtest.Client, wanted proto.Message) (id string) {
	return fsmtest.Must(asker, request.Make, &pb.MakeRequestRequest{Command: must(anypb.New(wanted))}).Id
}

func approve(c *fsmtest.Client, id string) error {
	return errOf(fsmtest.Do(c, request.Approve, &pb.ApproveRequestRequest{Id: id}))
}

func stateOf(c *fsmtest.Client, id string) string {
	return must(fsmtest.Ask(c, request.Describe, &pb.DescribeRequestRequest{Id: id})).State
}

// wantDecision checks that Mia can approve a request or, if a reason is given, that it is outdated.
func (w *world) wantDecision(id, reason string) {
	w.t.Helper()
	if reason == "" {
		equal(w.t, "the state", stateOf(w.mia, id), "open")
		w.want("approve", approve(w.mia, id), "")
		return
	}
	equal(w.t, "the state", stateOf(w.mia, id), "outdated")
	w.want("approve", approve(w.mia, id), fault.Conflict, "is outdated", reason)
	w.want("a stranger approves", approve(w.bo, id), fault.NotFound)
	fsmtest.Must(w.mia, request.Deny, &pb.DenyRequestRequest{Id: id})
}

const (
	wasReplaced   = "is now another file or folder"
	wasMoved      = "was renamed or moved"
	hasNewContent = "has new content"
)

func TestRequestsAboutAFolder(t *testing.T) {
	const aside = run7 + "/aside"
	steps := func(steps ...*pb.FileStep) func(*world) { return func(w *world) { w.does(w.rosa, steps...) } }
	for name, c := range map[string]struct {
		meanwhile          func(*world)
		toDestroy, toShare string
		isInTrash          bool
	}{
		"nothing happens":        {meanwhile: func(*world) {}},
		"an upload elsewhere":    {meanwhile: func(w *world) { w.put(w.rosa, staff+"2/new", "new") }},
		"a rename inside":        {meanwhile: steps(mv(staff+"/a/raw", staff+"/b/raw"))},
		"a removal inside":       {meanwhile: steps(rm(staff + "/a/raw"))},
		"a file is moved out":    {meanwhile: steps(mv(staff+"/a/raw", aside))},
		"a move to another tier": {meanwhile: func(w *world) { w.does(w.rosa, tier(staff+"/a/raw", "cold")); w.finishMoves() }},
		"removed and restored":   {meanwhile: steps(rm(staff), restore(staff, ""))},
		"a backup is restored":   {meanwhile: func(w *world) { w.Restore(w.Save()) }},
		"removed":                {meanwhile: steps(rm(staff)), isInTrash: true},

		"renamed":             {meanwhile: steps(mv(staff, aside)), toDestroy: wasMoved, toShare: wasMoved},
		"renamed and removed": {meanwhile: steps(mv(staff, aside), rm(aside)), toDestroy: wasMoved, toShare: wasMoved},
		"made a drive":        {meanwhile: func(w *world) { w.create(staff, nil) }, toDestroy: wasMoved, toShare: wasMoved},
		"replaced":            {meanwhile: steps(mv(staff, aside), mkdir(staff)), toDestroy: wasReplaced, toShare: wasReplaced},
		"a file of its name":  {meanwhile: steps(cp(run7+"/old/file", staff)), toDestroy: wasReplaced, toShare: wasReplaced},
		"replaced, and both are removed": {
			meanwhile: steps(rm(staff), mv(run7+"/old", staff), rm(staff)), toDestroy: wasReplaced, isInTrash: true,
		},

		"a new file":         {meanwhile: func(w *world) { w.put(w.rosa, staff+"/a/clean", "new") }, toDestroy: hasNewContent},
		"a new version":      {meanwhile: func(w *world) { w.put(w.rosa, staff+"/a/raw", "new") }, toDestroy: hasNewContent},
		"a copy":             {meanwhile: steps(cp(run7+"/old/file", staff+"/file")), toDestroy: hasNewContent},
		"a file is moved in": {meanwhile: steps(mv(run7+"/old/file", staff+"/a/file")), toDestroy: hasNewContent},
		"a new file, and then removed": {
			meanwhile: steps(cp(run7+"/old/file", staff+"/file"), rm(staff)), toDestroy: hasNewContent, isInTrash: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.put(w.rosa, run7+"/old/file", "old")
			w.put(w.rosa, staff+"/a/raw", "names")
			toDestroy := ask(w.rosa, &pb.DestroyFileRequest{Path: staff})
			toShare := ask(w.rosa, &pb.CreateShareRequest{Path: staff, Link: true})
			c.meanwhile(w)
			if c.isInTrash {
				w.want("approve the link", approve(w.mia, toShare), fault.NotFound)
			} else {
				w.wantDecision(toShare, c.toShare)
			}
			w.wantDecision(toDestroy, c.toDestroy)
		})
	}
}

func TestRequestsToDestroyAFile(t *testing.T) {
	const file = staff + "/list"
	var first, begun string
	for name, c := range map[string]struct {
		meanwhile func(*world)
		reason    string
	}{
		"its folder is removed":     {func(w *world) { w.does(w.rosa, rm(staff)) }, ""},
		"a new file beside it":      {func(w *world) { w.put(w.rosa, file+"2", "new") }, ""},
		"its folder is renamed":     {func(w *world) { w.does(w.rosa, mv(staff, run7+"/hr")) }, wasMoved},
		"an earlier upload ends":    {func(w *world) { w.does(w.rosa, put(&pb.PutFile{Upload: begun})) }, hasNewContent},
		"the clean version is back": {func(w *world) { w.does(w.rosa, revert(file, first)) }, hasNewContent},
		"an editor saves":           {func(w *world) { w.want("save", onMount(w.rosa, rm(file), w.putStep(file, "new")), "") }, hasNewContent},
		"a new file is removed too": {func(w *world) { w.does(w.rosa, rm(file), w.putStep(file, "new"), rm(file)) }, hasNewContent},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			first = w.put(w.rosa, file, "clean")
			w.put(w.rosa, file, "names")
			begun = w.upload(w.rosa, file, "slow")
			id := ask(w.rosa, &pb.DestroyFileRequest{Path: file})
			c.meanwhile(w)
			w.wantDecision(id, c.reason)
		})
	}
}

func TestRequestsAboutTrashAndVersions(t *testing.T) {
	const file = run7 + "/list"
	w := newWorld(t)
	w.put(w.rosa, file, "names")
	w.does(w.rosa, rm(file))
	byPath, again := ask(w.rosa, &pb.DestroyFileRequest{Path: file}), ask(w.rosa, &pb.DestroyFileRequest{Path: file})
	equal(t, "the state of a request for the trash", stateOf(w.mia, again), "open")
	byID := ask(w.rosa, &pb.DestroyFileRequest{Path: run7, Id: trashOf(w.rosa)[0].Id})
	version := w.put(w.rosa, file, "more names")
	byVersion := ask(w.rosa, &pb.DestroyFileRequest{Path: file, Version: version})
	toPrune := ask(w.rosa, &pb.PruneVersionsRequest{Path: file})
	w.put(w.rosa, file, "clean")
	w.wantDecision(byPath, wasReplaced)
	w.wantDecision(byID, "")
	w.wantDecision(byVersion, "")
	w.does(w.rosa, mv(file, file+"2"), cp(file+"2", file))
	w.wantDecision(toPrune, wasReplaced)
}

func TestARequestToPurgeADrive(t *testing.T) {
	w := newWorld(t)
	w.put(w.rosa, run7+"/old", "old")
	id := ask(w.rosa, &pb.RemoveDriveRequest{Path: run7, Purge: true})
	w.put(w.rosa, run7+"/new", "new")
	w.wantDecision(id, hasNewContent)
	w.wantDecision(ask(w.rosa, &pb.RemoveDriveRequest{Path: run7, Purge: true}), "")
}

func TestARequestDoesNotWatchUnreadableFiles(t *testing.T) {
	w := newWorldWithVault(t, system.Format)
	w.put(w.mia, vault+"/staff/pay", "1")
	id := ask(w.rosa, &pb.DestroyFileRequest{Path: vault + "/staff"})
	w.put(w.mia, vault+"/staff/pay", "2")
	equal(t, "the asker's state", stateOf(w.rosa, id), "open")
	w.wantDecision(id, hasNewContent)
}

func TestRequestsRecordTheirFileAfterAnUpgrade(t *testing.T) {
	w := newWorldOfFormat(t, 10)
	w.put(w.rosa, staff+"/a/raw", "names")
	w.put(w.rosa, run7+"/untouched/raw", "names")
	before := ask(w.rosa, &pb.DestroyFileRequest{Path: staff})
	w.Upgrade()
	after, untouched := ask(w.rosa, &pb.DestroyFileRequest{Path: staff}), ask(w.rosa, &pb.DestroyFileRequest{Path: run7 + "/untouched"})
	w.put(w.rosa, staff+"/a/raw", "clean")
	w.wantDecision(after, hasNewContent)
	w.wantDecision(untouched, "")
	w.wantDecision(before, "")
}

func TestARequestToEmptyTheTrashSparesLaterEntries(t *testing.T) {
	const hasGrown = "more was moved to the trash"
	empty := &pb.EmptyTrashRequest{Path: run7}
	w := newWorldOfFormat(t, 10)
	w.put(w.rosa, run7+"/thesis", "text")
	w.does(w.rosa, mkdir(staff), rm(staff))
	beforeUpgrade := ask(w.rosa, empty)
	w.Upgrade()
	refused, approved := ask(w.rosa, empty), ask(w.rosa, empty)

	w.does(w.mia, rm(run7+"/thesis"))
	w.wantDecision(beforeUpgrade, hasGrown)
	w.wantDecision(refused, hasGrown)
	equal(t, "the entries after a refusal", len(trashOf(w.rosa)), 2)

	w.does(w.mia, restore(run7+"/thesis", ""))
	w.wantDecision(approved, "")
	equal(t, "the entries after the approval", len(trashOf(w.rosa)), 0)
}
