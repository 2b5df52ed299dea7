package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

func TestALargeFileIsUploadedAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const refusal = `Not uploaded: "large". A file over 32.0 MiB must be uploaded alone.`
		mia, large := logIn(t, startWithDrive(t), "/user/mia"), strings.Repeat("x", 32<<20+1)
		mia.get("/files/?path=/drive/p/d/").want(t, http.StatusOK, "over 32 MiB")
		mia.uploadFiles("one", "1", "large", large, "two", "2").says(t, `Uploaded "one", "two".`, refusal, "2 files, 2 B")
		mia.uploadFiles("large", large, "three", "3").says(t, `Uploaded "three".`, refusal, "3 files, 3 B")
		mia.uploadFiles("large", large).says(t, "Uploaded large.", "4 files", "!Not uploaded")
	})
}

func TestARefusedUploadReturnsToItsFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		size := &pb.DriveSettings{SizeBytes: new(uint64(10))}
		check(t)(cluster.Operator().Drive.Change(t.Context(), &pb.ChangeDriveRequest{Path: "/drive/p/d", Settings: size}))
		mia, tooMuch := logIn(t, cluster, "/user/mia"), strings.Repeat("x", 11)
		mia.uploadFiles().says(t, "Choose one file to upload.", "This folder is empty.")
		mia.uploadFiles("<b>", tooMuch).says(t, `Not uploaded: "<b>".`, "!Uploaded", "This folder is empty.")
		mia.uploadFiles("\xff", "1", "a", "1", "b", tooMuch, "c", "1").says(t,
			`Uploaded "a", "c".`, `Not uploaded: "\xff". The name of the file is not valid UTF-8.`, `Not uploaded: "b".`, "2 files, 2 B")
		mia.uploadFiles("large", strings.Repeat("x", 32<<20+1), "d", "1").says(t, `The upload stopped at "large":`, "2 files, 2 B")

		// Every file is named or counted, although the report must fit in a cookie.
		var files []string
		for i := range 40 {
			files = append(files, fmt.Sprint(i, strings.Repeat("é", 100)), strings.Repeat("x", 11+i), fmt.Sprint(i, strings.Repeat("ü", 100)), "")
		}
		mia.uploadFiles(files...).says(t, `Uploaded "0üü`, "and 37 more.", `Not uploaded: "0éé`, "Other files that were not uploaded:", "!command line", "42 files")

		cluster.Principal("/user/stranger")
		logIn(t, cluster, "/user/stranger").uploadFiles("a", "1").want(t, http.StatusNotFound, "There is nothing here")
	})
}

func TestAnUploadKeepsAQuoteInAName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithDrive(t), "/user/mia")
		mia.uploadFiles("quo%22te.txt", "1").says(t, `Uploaded quo"te.txt.`, "Browsers send")
		mia.get("/files/?path=/drive/p/d/quo%22te.txt").says(t, `quo"te.txt`, "SHA-256")
		mia.uploadFiles("50%25 a%0Ab%20", "1").says(t, "Uploaded 50%25 a%0Ab%20.", "!Browsers send")
	})
}
