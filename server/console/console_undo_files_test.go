package console_test

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

const topPage, trashOfTop = "/files/?path=" + topFolder, "/files/trash?path=/drive/p/d"

// inOrder checks that the page has the texts, one after another.
func (p page) inOrder(t testing.TB, texts ...string) {
	t.Helper()
	_, rest, _ := strings.Cut(p.html, "<main")
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("want %q in this order, but %q is missing or early: %s", texts, text, p.html)
		}
	}
}

// withSelected presses a button below the listing of a page.
func (b *browser) withSelected(listing page, action string, names ...string) page {
	b.t.Helper()
	forms := listing.shownForms(b.t, "post")
	form := forms[len(forms)-1].with("selected", "")
	form.action, form.values["selected"] = action, names
	return b.sendForm("", form)
}

func TestUndoRestoresAFolderWithItsLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: rawFolder, Link: true})
		mia := logIn(t, cluster, "/user/mia")
		mia.get(topPage).says(t, "other/ 0 B", "raw/ public", "!Undo")
		removed := mia.moveToTrash(rawFolder)
		removed.says(t, "to the trash. Undo")
		for range 2 {
			mia.submitTo(removed, "/files/undo").says(t, "Restored 1 item")
		}
		mia.get(topPage).says(t, "raw/ public", "!Undo")

		removed = mia.moveToTrash(rawFolder)
		makeFolders(t, cluster, rawFolder)
		mia.submitTo(removed, "/files/undo").says(t, "Nothing was restored", "already exists", "Find in the trash")
	})
}

func TestTheTrashIsListedNewestFirstAndEmptied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		var steps []*pb.FileStep
		for i := range 52 {
			folder := fmt.Sprintf("%srun-%02d", topFolder, i)
			steps = append(steps, &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: folder}}, &pb.FileStep{Step: &pb.FileStep_Remove{Remove: folder}})
		}
		check(t)(cluster.Operator().Drive.Op(t.Context(), &pb.DriveOpRequest{Steps: steps}))
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		trash := mia.followLink(mia.get(topPage), "Trash")
		trash.inOrder(t, "run-51", "run-50", "run-02")
		mia.followLink(trash, "Next page").says(t, "run-01", "run-00", "!run-02", "!Next page")
		mia.get(trashOfTop+"&q=RUN-00").says(t, "run-00", "!run-01")

		ann.followLink(ann.get(trashOfTop), "Ask to empty the trash").says(t, "This needs approval")
		mia.submit(mia.followLink(trash, "Empty the trash")).says(t, "Emptied the trash.", "The trash is empty.")
		mia.submit(mia.followLink(mia.get(topPage), "Remove drive")).says(t, "Removed /drive/p/d.", "No drives")
	})
}

func TestRenamingAndMoving(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadFiles("tpyo.txt", "1", "taken.txt", "2")
		rename := mia.followLink(mia.get(topPage+"tpyo.txt"), "Rename")
		for name, refusal := range map[string]string{
			"tpyo.txt": "It has this name already", "a/b": "A name cannot contain a slash", "taken.txt": "The folder already has", "raw": "is a folder",
		} {
			refused := mia.submit(rename, "name", name)
			if back := refused.shownForms(t, "post")[0]; !back.field("name").invalid || !strings.Contains(back.refusal, refusal) {
				t.Errorf("renaming to %s: got %q, want %q beside the field", name, back.refusal, refusal)
			}
		}
		for range 2 {
			mia.submit(rename, "name", "typo.txt").says(t, "Renamed /drive/p/d/tpyo.txt to typo.txt.", "typo.txt 1 B")
		}
		mia.submit(mia.followLink(mia.get(rawPage), "Rename"), "name", "cooked").says(t, "cooked/")

		move := mia.followLink(mia.get(topPage+"typo.txt"), "Move")
		move.want(t, http.StatusOK, `<option value="/drive/p/d/cooked/march/">`)
		mia.submit(move, "folder", topFolder+"coked").refusesField(t, "folder", "There is no such folder")
		mia.submit(move, "folder", topFolder+"cooked").says(t, "Moved /drive/p/d/typo.txt to /drive/p/d/cooked/.", "march/", "typo.txt 1 B")

		// A share follows into another drive only on request.
		id := shareAs(t, cluster, "/user/mia", withSam(topFolder+"cooked/", "Read", "Write"))
		check(t)(cluster.Operator().Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: "/drive/p/e"}))
		refused := mia.submit(mia.get("/do/move-file?path="+topFolder+"cooked/"), "folder", "/drive/p/e")
		refused.want(t, http.StatusConflict, "tick this box")
		mia.submit(refused, "folder", "/drive/p/e", "keep_shares", "on").says(t, "cooked/ shared")

		sam := logIn(t, cluster, "/user/sam")
		move = sam.followLink(sam.get("/files/?path=share:"+id+"/typo.txt"), "Move")
		move.want(t, http.StatusOK, `<option value="cooked/march/">`)
		sam.submit(move, "folder", "cooked/march/").says(t, "Moved cooked/typo.txt to cooked/march/.", "typo.txt 1 B")
		sam.get("/search?q=typo").says(t, "typo.txt cooked/march/ shared", "!/drive")
	})
}

func TestSortingAndSelectingFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithFolders(t), "/user/mia")
		mia.uploadInto(rawFolder+"march/", "deep")
		listing := mia.uploadFiles("a.txt", "22", "b.txt", "55555", "c.txt", "1")
		bySize := mia.followLink(listing, "Size")
		bySize.inOrder(t, ">b.txt<", ">raw/<", ">a.txt<", ">c.txt<")
		mia.followLink(bySize, "Size").inOrder(t, ">c.txt<", ">a.txt<", ">b.txt<")
		mia.followLink(listing, "Name").inOrder(t, ">raw/<", ">c.txt<", ">a.txt<")
		mia.get(topPage+"&sort=colour").want(t, http.StatusBadRequest, "can be sorted by name, size or uploaded")

		sent := mia.withSelected(listing, "/files/zip", "raw/", "raw/march/deep", "b.txt")
		archive, err := zip.NewReader(strings.NewReader(sent.html), int64(len(sent.html)))
		check(t)(archive, err)
		var names []string
		for _, file := range archive.File {
			names = append(names, file.Name)
		}
		if want := []string{"d/b.txt", "d/raw/", "d/raw/march/", "d/raw/march/deep"}; !slices.Equal(names, want) {
			t.Errorf("the zip has %q, want %q", names, want)
		}

		mia.withSelected(listing, "/files/trash").says(t, "select at least one")
		mia.withSelected(listing, "/files/trash", "a.txt", "gone.txt").says(t, "Nothing was done", "a.txt 2 B")
		var removed page
		for range 2 {
			removed = mia.withSelected(listing, "/files/trash", "a.txt", "raw/")
			removed.says(t, "Moved 2 items to the trash. Undo", "2 files")
		}
		mia.submitTo(removed, "/files/undo").says(t, "Restored 2 items")
		mia.get(topPage).says(t, "4 files")
	})
}

func TestARecipientCannotTrashWithoutConfirmationOrUndo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		logIn(t, cluster, "/user/mia").get("/files/?path="+rawFolder).says(t, "Trash selected")
		shared := "share:" + shareAs(t, cluster, "/user/mia", withSam(rawFolder, "Read", "Write")) + "/"
		sam := logIn(t, cluster, "/user/sam")
		listing := sam.get("/files/?path=" + shared)
		listing.says(t, "Download selected", "!Trash selected")
		sam.withSelected(listing, "/files/trash", "march/").says(t, "Nothing was done", "open each file or folder", "march/ 0 B")
		sam.moveToTrash(shared+"march/").says(t, "to the trash", "This folder is empty")
	})
}

func TestDownloadSavesAFileThatABrowserCouldShow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithDrive(t), "/user/mia")
		mia.uploadFiles("notes.txt", "text")
		res, err := mia.Get(console + "/files/download?path=/drive/p/d/notes.txt")
		mia.read(res, err).want(t, http.StatusOK, "text")
		if got, want := res.Header.Get("Content-Disposition"), "attachment; filename=notes.txt"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestAnUploadOverQuotaIsReadAndExplained(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadFiles("old", strings.Repeat("x", 700<<10))
		mia.moveToTrash(topFolder + "old")
		check(t)(cluster.Operator().Claim.SetLimit(t.Context(), &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/storage", Total: "1048576"}))
		mia.uploadFiles("new", strings.Repeat("x", 600<<10)).says(t,
			"not enough space for 600.0 KiB: the project uses 700.0 KiB of its quota of 1.0 MiB", "This drive's trash (700.0 KiB)", "empty it")

		// A browser reads no answer until it has sent everything.
		form := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"large\"\r\n\r\n" + strings.Repeat("x", 40<<20) + "\r\n--b--\r\n"
		body := bytes.NewBufferString(form)
		req, err := http.NewRequest(http.MethodPost, console+"/files/upload?path="+topFolder, io.NopCloser(body))
		check(t)(req, err)
		req.ContentLength = int64(len(form))
		req.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		mia.read(mia.Do(req)).says(t, "not enough space for 40.0 MiB")
		if body.Len() > 0 {
			t.Errorf("the node answered with %d bytes unread", body.Len())
		}
	})
}

func TestOnlyPagesWithScriptsMayRunThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithDrive(t), "/user/mia")
		res, err := mia.Get(console + topPage)
		mia.read(res, err)
		_, sources, _ := strings.Cut(res.Header.Get("Content-Security-Policy"), "script-src ")
		var all string
		for source := range strings.FieldsSeq(sources) {
			script, err := url.Parse(source)
			check(t)(script, err)
			all += mia.get(script.Path).html
		}
		if !strings.Contains(all, "The MIT License") || !strings.Contains(all, "new Dropzone") || strings.Contains(sources, "'") {
			t.Errorf("the policy allows %q, want exactly the page's scripts, with the library's licence", sources)
		}
		mia.get(trashOfTop).omits(t, "<script")
	})
}
