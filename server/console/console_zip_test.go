package console_test

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestZipHasOnlyWhatTheUserMayRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithDrive(t)
		check(t)(cluster.Operator().Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: "/drive/p/d/inner"}))
		cluster.Principal("/user/stranger")
		mia := logIn(t, cluster, "/user/mia")
		for _, folder := range []string{"/drive/p/d", "/drive/p/d/inner"} {
			var body bytes.Buffer
			form := multipart.NewWriter(&body)
			file, _ := form.CreateFormFile("file", "a.txt") // a buffer cannot fail
			fmt.Fprint(file, "in ", folder)
			form.Close()
			mia.read(mia.Post(console+"/files/upload?path="+folder, form.FormDataContentType(), &body)).want(t, http.StatusOK, "Uploaded")
		}

		const address = "/files/zip?path=/drive/p/d/"
		download := logIn(t, cluster, "/user/ann").get(address).html
		archive, err := zip.NewReader(strings.NewReader(download), int64(len(download)))
		if err != nil {
			t.Fatalf("%v: %s", err, download)
		}
		content, err := fs.ReadFile(archive, "d/a.txt")
		if err != nil || string(content) != "in /drive/p/d" || len(archive.File) != 1 {
			t.Errorf("got %q, %v and %d files, want only the outer drive's file", content, err, len(archive.File))
		}
		if got := logIn(t, cluster, "/user/stranger").get(address).status; got != http.StatusForbidden && got != http.StatusNotFound {
			t.Errorf("a stranger gets status %d, want a refusal", got)
		}
	})
}

func TestASecondZipDoesNotWaitForAStalledOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithDrive(t), "/user/mia")
		content := make([]byte, 4<<20) // more than the connection buffers
		check(t)(rand.NewChaCha8([32]byte{}).Read(content))
		forms := mia.uploadFiles("large.bin", string(content)).shownForms(t, "post")
		selected := forms[len(forms)-1].with("selected", "large.bin")

		stalled, err := mia.PostForm(console+selected.action, selected.values)
		check(t)(stalled, err)
		defer stalled.Body.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		second, err := mia.postOnly(ctx, selected.action, selected)
		if err != nil || second.Status != http.StatusOK || len(second.Body) < len(content) {
			t.Errorf("got status %d, %d bytes and %v, want the whole zip", second.Status, len(second.Body), err)
		}
	})
}
