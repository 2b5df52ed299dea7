package console_test

import (
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestConsoleRefusesAClashOfNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithDrive(t), "/user/mia")
		mia.uploadFiles("file", "").says(t, "Uploaded file.")
		form := mia.get("/do/create-folder?path=/drive/p/d/")
		mia.submit(form, "name", "file").want(t, http.StatusConflict, "is a file")
		mia.submit(form, "name", "folder").want(t, http.StatusOK, "Created the folder")
		refused := mia.uploadFiles("folder", "x")
		refused.says(t, `Not uploaded: "folder".`, "is a folder", "1 file, 0 B")
		refused.wantNo(t, "Uploaded ", `role="status"`) // the table has a column Uploaded
	})
}

func TestConsoleShowsOuterTrashOnlyToReadersOfTheInnerDrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const inner = "/drive/p/d/staff"
		cluster, must := startWithDrive(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		must(c.Drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{
			{Step: &pb.FileStep_Mkdir{Mkdir: inner + "/salaries"}}, {Step: &pb.FileStep_Remove{Remove: inner + "/salaries"}},
		}}))
		must(c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: inner}))
		must(c.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: inner, Operations: []string{"Read"}, To: []string{"/user/ann"}}))
		logIn(t, cluster, "/user/ann").get(trashOfTop).want(t, http.StatusOK, "The trash is empty")

		mia := logIn(t, cluster, "/user/mia")
		restore := regexp.MustCompile(`/do/restore-file[^"]*`).FindString(mia.get(trashOfTop).html)
		mia.submit(mia.get(html.UnescapeString(restore))).want(t, http.StatusOK, "Restored")
		must(c.Drive.Stat(ctx, &pb.StatFileRequest{Path: inner + "/salaries"}))
	})
}

// restoreForm opens the form that restores the first entry of the trash of /drive/p/d.
func (b *browser) restoreForm() page {
	b.t.Helper()
	return b.followLink(b.get(trashOfTop), "Restore")
}

func moveStep(from, to string) *pb.FileStep {
	return &pb.FileStep{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: from, To: to}}}
}

func TestConsoleKeepsRestrictedTrashAndVersionsHidden(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const vault, survey = "/drive/p/vault", "/drive/p/d/survey.txt"
		cluster, must := startWithDrive(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		must(c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: vault}))
		must(c.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: vault, Operations: []string{"Read"}, To: []string{"/user/ann"}}))
		mia.uploadFiles("pay.txt", "salaries", "survey.txt", "names", "clean.txt", "numbers")
		raw, err := c.Drive.Stat(ctx, &pb.StatFileRequest{Path: survey})
		must(raw, err)
		must(c.Drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{
			moveStep("/drive/p/d/pay.txt", "/drive/p/d/staff/pay.txt"),
			{Step: &pb.FileStep_Remove{Remove: "/drive/p/d/staff/pay.txt"}},
			moveStep(survey, vault+"/survey.txt"),
			{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: "/drive/p/d/clean.txt", To: vault + "/survey.txt", Replace: true}}},
			moveStep(vault+"/survey.txt", survey),
		}}))
		staleForm := ann.restoreForm()
		must(c.Drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{moveStep("/drive/p/d/staff", vault+"/staff")}}))

		ann.get(trashOfTop).says(t, "The trash is empty", "!pay.txt")
		ann.submit(staleForm, "to", "/drive/p/d/mine.txt").want(t, http.StatusNotFound, "not found in the trash")
		mia.submit(mia.restoreForm()).want(t, http.StatusConflict, "has moved to another drive")
		mia.submit(mia.restoreForm(), "to", vault+"/staff/pay.txt").says(t, "Restored")

		ofRaw := "path=" + survey + "&version=" + raw.Version
		mia.get("/files/?path="+survey).want(t, http.StatusOK, "Restore version "+raw.Version)
		ann.get("/files/?path="+survey).omits(t, "restore-version", "version="+raw.Version)
		ann.get("/files/download?"+ofRaw).want(t, http.StatusNotFound, "")
		ann.submit(ann.get("/do/restore-version?"+ofRaw)).want(t, http.StatusNotFound, "has no version")
	})
}

func TestConsoleSwitchesALinkOnOnlyOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: rawFolder, Link: true})
		mia := logIn(t, cluster, "/user/mia")
		mia.submit(mia.get("/do/remove-file?path="+rawFolder)).says(t, "to the trash")
		refused := mia.submit(mia.restoreForm())
		refused.want(t, http.StatusConflict, "would open these files again", `type="checkbox"`, "Switch its public links on again")
		mia.submit(refused, "keep_shares", "on").says(t, "Restored")
		mia.get(rawPage).says(t, "public")
	})
}

func TestConsoleDoesNotPublishAnotherFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithFolders(t), check(t)
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		must(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/ann", Password: password}))
		ann.post("/login", "principal", "ann", "password", password).want(t, http.StatusOK, "Log out")
		ann.submit(ann.get("/do/publish-file?path="+rawFolder)).says(t, "waiting for approval")
		swap := []*pb.FileStep{moveStep(rawFolder, topFolder+"raw2"), moveStep(topFolder+"other", rawFolder)}
		must(cluster.Operator().Drive.Op(t.Context(), &pb.DriveOpRequest{Steps: swap}))

		mia.get("/requests/1").says(t, "can no longer be approved", "is now another file or folder")
		mia.post("/requests/1", "answer", "approve").want(t, http.StatusConflict, "is outdated")
		mia.get(rawPage).says(t, "!public")
	})
}

func TestConsoleAnswersWhoCanWithSharesAndLinks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithDrive(t), check(t)
		must(cluster.As("/user/mia").Drive.Share(t.Context(), &pb.CreateShareRequest{Path: "/drive/p/d", Link: true}))
		mia := logIn(t, cluster, "/user/mia")
		readers := mia.get("/tree/drive/p/d?operation=Read")
		readers.want(t, http.StatusOK, "anyone with the link")
		if strings.Contains(readers.html, console+"/s/") {
			t.Error("the answer has the URL of the link")
		}
		if strings.Contains(mia.get("/tree/drive/p/d?operation=Write").html, "anyone with the link") {
			t.Error("a link for reading is listed for Write")
		}
		mia.get("/tree/drive/p?operation=Read").want(t, http.StatusOK, "/drive/p")
	})
}
