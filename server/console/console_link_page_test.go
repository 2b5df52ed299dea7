package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
)

// request sends a request without a body, with pairs of header names and values.
func (b *browser) request(method, url string, headers ...string) page {
	b.t.Helper()
	r, err := http.NewRequest(method, url, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return b.read(b.Do(r))
}

func TestAPublicLinkHasPagesForBrowsersOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, ctx, must := startWithDrive(t), t.Context(), check(t)
		drive, b := cluster.As("/user/mia").Drive, logIn(t, cluster, "/user/mia")
		b.uploadFiles("a.bin", strings.Repeat("x", 40_000))
		must(drive.Op(ctx, &pb.DriveOpRequest{Steps: []*pb.FileStep{
			{Step: &pb.FileStep_Mkdir{Mkdir: "/drive/p/d/undisclosed/<i>plots/inner"}},
			{Step: &pb.FileStep_Move{Move: &pb.MoveFile{From: "/drive/p/d/a.bin", To: "/drive/p/d/undisclosed/<i>plots/a.bin"}}},
		}}))
		share, err := drive.Share(ctx, &pb.CreateShareRequest{Path: "/drive/p/d/undisclosed/<i>plots", Link: true})
		must(share, err)
		link, err := drive.Link(ctx, &pb.DriveLinkRequest{Id: share.Id})
		must(link, err)
		open := func(method, below string) page { return b.request(method, link.Url+below, "Accept", "text/html") }

		top := open("GET", "")
		top.want(t, http.StatusOK, "<title>&lt;i&gt;plots</title>", "<h1>&lt;i&gt;plots</h1>", "39.1 KiB")
		top.wantNo(t, "undisclosed", "<i>", "Parent folder")
		for _, below := range []string{"inner", "inner/"} {
			open("GET", below).want(t, http.StatusOK, "<h1>inner</h1>", `href="`+strings.TrimPrefix(link.Url, console)+`">Parent folder`)
		}
		b.request("GET", link.Url+"inner/", "User-Agent", "Wget/1.21").wantNo(t, "href")
		b.request("GET", link.Url).want(t, http.StatusOK, `{"files":[{"name":"a.bin","size":40000,`)
		open("POST", "").want(t, http.StatusBadRequest, "<h1>", "Choose one file to upload.")

		missing := open("GET", "none")
		must(drive.EndShare(ctx, &pb.EndShareRequest{Id: share.Id}))
		for _, method := range []string{"GET", "POST"} {
			ended := open(method, "")
			ended.want(t, http.StatusNotFound, "<h1>This link does not work</h1>")
			if ended != missing {
				t.Errorf("an ended link shows %v, want the same as a missing file: %v", ended, missing)
			}
		}
		const problem = `{"type":"urn:acquired:fault:not_found"`
		b.request("GET", link.Url).want(t, http.StatusNotFound, problem)
		b.request("GET", link.Url, "User-Agent", "Wget/1.21").want(t, http.StatusNotFound, problem)
		open("PUT", "a").want(t, http.StatusNotFound, problem)
	})
}
