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
		const drivePage, inner = "/files/?path=/drive/p/d/", "/drive/p/d/staff"
		cluster, must := startWithDrive(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		must(c.Drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{
			{Step: &pb.FileStep_Mkdir{Mkdir: inner + "/salaries"}}, {Step: &pb.FileStep_Remove{Remove: inner + "/salaries"}},
		}}))
		must(c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: inner}))
		must(c.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: inner, Operations: []string{"Read"}, To: []string{"/user/ann"}}))
		logIn(t, cluster, "/user/ann").get(drivePage).want(t, http.StatusOK, "The trash is empty")

		mia := logIn(t, cluster, "/user/mia")
		restore := regexp.MustCompile(`/do/restore-file[^"]*`).FindString(mia.get(drivePage).html)
		mia.submit(mia.get(html.UnescapeString(restore))).want(t, http.StatusOK, "Restored")
		must(c.Drive.Stat(ctx, &pb.StatFileRequest{Path: inner + "/salaries"}))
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
