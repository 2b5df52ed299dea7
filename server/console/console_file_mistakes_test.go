package console_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestEmptyingSparesWhatWasTrashedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		mia := logIn(t, cluster, "/user/mia")
		ann, _ := logInWithPassword(t, cluster, "/user/ann") // the operator cannot vouch for both asker and approver
		ann.uploadFiles("junk", "1", "thesis", "22")
		ann.moveToTrash(topFolder + "junk")
		ann.submit(ann.followLink(ann.get(trashOfTop), "Ask to empty the trash")).says(t, "waiting for approval")
		mia.get("/requests/1").says(t, "This cannot be undone", "junk 1 B, removed on")
		form := mia.followLink(mia.get(trashOfTop), "Empty the trash")

		ann.moveToTrash(topFolder + "thesis")
		mia.post("/requests/1", "answer", "approve").want(t, http.StatusConflict, "Nothing was changed", "more was moved to the trash")
		refused := mia.submit(form)
		refused.want(t, http.StatusConflict, "somebody changed the trash of /drive/p/d", "thesis")
		mia.get(trashOfTop).says(t, "junk", "thesis")
		mia.submit(refused).says(t, "Emptied the trash.", "The trash is empty.")
	})
}

func TestARetryThatIsCancelledInTheQueueHasNotRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startJobSite(t)
		id, run := s.start(&pb.JobSpec{Name: "fit", Output: "/drive/p/d"})
		s.complete(run, "done")
		time.Sleep(10 * time.Minute) // in virtual time
		form := s.mia.get("/do/retry-job?id=" + id)
		form.says(t, "reuses the job", "same folder")
		s.mia.submit(form, "time", "9000h").refusesField(t, "time", "A time limit can be at most 30 days")
		s.mia.submit(form, "time", "2-01:00:00", "preview", "on").says(t, "time limit: 49:00:00")
		s.mia.submit(form).says(t, "fit queued", "node7 (earlier run)")
		cancelled := s.mia.submit(s.mia.get("/do/cancel-job?id=" + id))
		cancelled.says(t, "fit cancelled", "It did not run again", "node7 (earlier run)", "Results", "!elapsed")
		s.mia.get("/jobs/").says(t, "acquired job submit", "!0:10:00")
	})
}

func TestARequestForALinkSaysThatLaterUploadsAreServed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		request := requestAsAnn(t, cluster, &pb.CreateShareRequest{Path: rawFolder, Link: true})
		logIn(t, cluster, "/user/mia").get(request).says(t, "ann asks for a public link to "+rawFolder, "added or changed later")
	})
}

func TestAWrongUploadIsTakenBackAndDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		mia := logIn(t, cluster, "/user/mia")
		ann, _ := logInWithPassword(t, cluster, "/user/ann") // the operator cannot vouch for both asker and approver
		ann.uploadFiles("notes", "1", "wrong", "22", "other", "333").says(t, "!Replaced")
		replaced := ann.uploadFiles("notes", "55555")
		replaced.says(t, `Replaced "notes"; the earlier version is kept.`)
		restore := ann.followLink(replaced, "Undo")
		restore.says(t, "Size 1 B Uploaded 1 Jan 2000")
		ann.submit(restore).says(t, "size 1 B", "5 B")
		mia.submit(mia.followLink(mia.get(topPage+"notes"), "Delete")).says(t, "Deleted the version", "size 1 B", "!5 B")

		ann.moveToTrash(topFolder + "other")
		ann.moveToTrash(topFolder + "wrong")
		ann.submit(ann.followLink(ann.get(trashOfTop+"&q=wrong"), "Delete")).says(t, "waiting for approval")
		mia.get("/requests/1").says(t, "cannot be undone", "/drive/p/d/wrong 2 B")
		mia.post("/requests/1", "answer", "approve").says(t, "is approved")
		ann.get(trashOfTop).says(t, "other", "!wrong")
	})
}

func TestALinkIsEndedWhileItsFolderIsInTheTrash(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: rawFolder + "march/", Link: true})
		mia := logIn(t, cluster, "/user/mia")
		mia.get("/do/remove-file?path="+rawFolder).says(t, "Stops working the public link to /drive/p/d/raw/march/")
		mia.moveToTrash(rawFolder)
		refused := mia.submit(mia.restoreForm())
		refused.want(t, http.StatusConflict, "tick this box")
		mia.submit(mia.followLink(refused, "Stop sharing")).says(t, "Ended the public link")
		mia.submit(mia.restoreForm()).says(t, "Restored /drive/p/d/raw/")
	})
}

func TestMovingToAShortPathAndBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		check(t)(cluster.Operator().Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: "/drive/p/e"}))
		makeFolders(t, cluster, topFolder+"march")
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadInto(rawFolder, "a")
		form := mia.get("/do/move-file?path=" + rawFolder + "a")
		mia.submit(form, "folder", "march").refusesField(t, "folder", "This can mean /drive/p/d/raw/march/ or /drive/p/d/march/")
		moved := mia.submit(form, "folder", "p/e")
		moved.says(t, "Everybody who can read /drive/p/e can now read it")
		mia.sendForm("", mia.followLink(moved, "Undo").shownForms(t, "post")[0]).says(t, "Moved /drive/p/e/a to /drive/p/d/raw/.")
		mia.submit(mia.get("/do/move-file?path="+rawFolder+"a"), "folder", "other").says(t, "to /drive/p/d/other/.", "!can now read")
	})
}

func TestAFixedSizeIsShownAndChanged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		check(t)(cluster.Operator().Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/storage", Total: "21990232555520"}))
		logIn(t, cluster, "/user/ann").get("/do/create-drive").says(t, "This needs approval")
		mia := logIn(t, cluster, "/user/mia")
		form := mia.get("/do/create-drive")
		form.says(t, "!This needs approval")
		mia.submit(form, "path", "p/big", "size_bytes", "100 TiB").want(t, http.StatusUnprocessableEntity, "not enough space for 100.0 TiB", "its quota of 20.0 TiB")
		mia.submit(form, "path", "p/big", "tier", "mian").refusesField(t, "tier", "There is no such tier: enter one such as main")
		mia.submit(form, "path", "p/big", "size_bytes", "1 TiB", "paid_until", "2000-02-01").refusesField(t, "paid_until", "This storage tier has no price")

		created := mia.submit(form, "path", "p/big", "size_bytes", "10 TiB")
		created.says(t, "fixed size of 10.0 TiB")
		resize, stale := mia.followLink(created, "Change the size"), mia.followLink(created, "Change the size")
		mia.submit(resize, "size_bytes", "5").refusesField(t, "size_bytes", "5 needs a unit")
		mia.submit(resize, "size_bytes", "5 TiB").says(t, "fixed size of 5.0 TiB")
		refused := mia.submit(stale, "size_bytes", "0")
		refused.want(t, http.StatusConflict, "nothing was saved", "5.0 TiB")
		mia.submit(refused, "size_bytes", "0").says(t, "Changed the size", "!fixed size of")
	})
}

func TestAPrepaidTermIsQuotedAndItsReleaseReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		c.prepareMoneyForms(t)
		term := []string{"size_bytes", "100 GiB", "paid_until", "2000-01-10", "payer", "grant"}
		preview := c.admin.submit(c.admin.get("/do/prepay-drive?path=/drive/p/spare"), append(term, "preview", "on")...)
		preview.says(t, "Cost 9.99 EUR", "Reserved from /account/grant")
		c.admin.get("/files/?path=/drive/p/spare/").says(t, "!is prepaid")
		c.admin.submit(preview, term...).says(t, "The term costs 9.99 EUR")
		removal := c.admin.get("/do/remove-drive?path=/drive/p/spare")
		removal.says(t, "the rest is released to /account/grant")
		c.admin.submit(removal).says(t, "Removed /drive/p/spare. Of the reserved 9.99 EUR")
	})
}

func TestADenialOfWriteIsShownAndRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		check(t)(cluster.Operator().Permission.Deny(t.Context(), &pb.DenyPermissionRequest{Path: "/drive/p/d", To: []string{"/user/ann"}, Operations: []string{"Write"}}))
		mia := logIn(t, cluster, "/user/mia")
		access := mia.get(rawAccess)
		access.says(t, "denied ann Write on all of /drive/p/d")
		mia.submit(mia.followLink(access, "Remove denial"), "operations", "Write").says(t, "Removed the denial")
		mia.get(rawAccess).says(t, "!denied")
	})
}

func TestChangingTheLastDayLeavesOneShare(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		old := shareAs(t, cluster, "/user/mia", withSam(rawFolder, "Read", "Write"))
		mia, sam := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/sam")
		form := mia.followLink(mia.get(rawAccess), "Change last day")
		mia.submit(form).says(t, "Nothing was changed.")
		mia.submit(form, "expires", "2000-03-01").says(t, "now lasts until 1 Mar 2000", "can read and write; share of /drive/p/d/raw/, until 1 Mar 2000")
		sam.get("/files/?path=share:"+old).want(t, http.StatusNotFound, "Shared with you")
		sam.get("/files/").says(t, "Shared with you raw from mia until 1 Mar 2000")
	})
}
