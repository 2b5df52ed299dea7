package console_test

import (
	"bytes"
	"html"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// uploadFiles sends pairs of names and contents to /drive/p/d in one form.
func (b *browser) uploadFiles(files ...string) page {
	b.t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for i := 0; i < len(files); i += 2 {
		file, _ := form.CreateFormFile("file", files[i]) // a buffer cannot fail
		_, _ = io.WriteString(file, files[i+1])
	}
	form.Close()
	return b.read(b.Post(console+"/files/upload?path=/drive/p/d", form.FormDataContentType(), &body))
}

func (p page) wantNo(t testing.TB, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(p.html, text) {
			t.Errorf("the page has %q", text)
		}
	}
}

var previewImage = regexp.MustCompile(`<img src="([^"]+)" alt="Preview`)

func TestPreviewsShowContentAsContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const folder, markup = "/files/?path=/drive/p/d/", `<svg onload="alert(1)"><span data-person="/user/bo">x</span>`
		cluster := startWithDrive(t)
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadFiles(
			"a.txt", markup, "a.svg", markup, "a.html", markup, "a.PNG", markup, "program", "\x7fELF\x00", "empty.txt", "",
			"long.log", "\x1b[31mred\x1b[0m\n"+strings.Repeat("123456789\n", 7000)+"the end",
			"rain.csv", "\uFEFFday;mm\n\"<b>1;2\";0,5\n"+strings.Repeat("x;y\n", 99)+"last;row\n",
			"ragged.csv", "a,b\n1,2,3\n", "huge.png", strings.Repeat("x", 20<<20+1),
		).want(t, http.StatusOK, "Uploaded 10 files.")

		mia.get(folder+"a.txt").want(t, http.StatusOK, html.EscapeString(markup))
		for _, name := range []string{"a.svg", "a.html", "program", "empty.txt", "huge.png"} {
			shown := mia.get(folder + name)
			shown.want(t, http.StatusOK, "SHA-256")
			shown.wantNo(t, "onload", "ELF", "Preview")
		}
		mia.get(folder+"huge.png").want(t, http.StatusOK, "up to 20.0 MiB")
		long := mia.get(folder + "long.log")
		long.want(t, http.StatusOK, "\nred\n123456789", "123456789\n</pre>", "first 64.0 KiB")
		long.wantNo(t, "the end")
		table := mia.get(folder + "rain.csv")
		table.want(t, http.StatusOK, "<th>day</th><th>mm</th>", "<td>&lt;b&gt;1;2</td><td>0,5</td>", "first 100 rows")
		table.wantNo(t, "<td>last")
		mia.get(folder+"ragged.csv").want(t, http.StatusOK, "a,b\n1,2,3\n</pre>")

		res, err := mia.Get(html.UnescapeString(previewImage.FindStringSubmatch(mia.get(folder + "a.PNG").html)[1]))
		mia.read(res, err).want(t, http.StatusOK, markup)
		if h := res.Header; h.Get("Content-Type") != "image/png" || h.Get("X-Content-Type-Options") != "nosniff" {
			t.Errorf("an image is served with %v", h)
		}
	})
}

func TestAPreviewIsADownload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const folder = "/files/?path=/drive/p/d/"
		store := t.TempDir()
		cluster := startWithDrive(t, func(c *server.Config) { c.HTTPS.Files, c.FilesFolder = "files.localhost:7404", store })
		c, ctx, must := cluster.Operator(), t.Context(), check(t)
		cluster.Principal("/user/stranger")
		ann := logIn(t, cluster, "/user/ann")
		ann.uploadFiles("a.txt", "patient 1", "a.png", "scan", "a.bam", "reads").want(t, http.StatusOK, "Uploaded 3 files.")
		logIn(t, cluster, "/user/stranger").get(folder+"a.txt").wantNo(t, "patient 1")

		must(c.Drive.Share(ctx, &pb.CreateShareRequest{Path: "/drive/p/d/a.txt", With: []string{"/user/stranger"}}))
		stranger := logIn(t, cluster, "/user/stranger")
		shared := regexp.MustCompile(`/files/\?path=share[^"]+`).FindString(stranger.get("/files/").html)
		stranger.get(html.UnescapeString(shared)).want(t, http.StatusOK, "patient 1")

		must(c.Project.SetLevels(ctx, &pb.SetLevelsRequest{Path: "/drive/p/d", Levels: "high/none/none"}))
		ann.get(folder+"a.txt").want(t, http.StatusOK, "patient 1")
		ann.get(folder+"a.bam").want(t, http.StatusOK, "SHA-256")
		res, err := ann.Get(console + folder + "a.png")
		ann.read(res, err).want(t, http.StatusOK, `<img src="http://files.localhost:7404/o/`)
		if policy := res.Header.Get("Content-Security-Policy"); !strings.Contains(policy, "img-src 'self' http://files.localhost:7404;") {
			t.Errorf("the policy %q does not admit the host of files", policy)
		}
		wantAuditedReads(t, cluster, 2)

		// The page of a damaged file still opens, so that it can be restored.
		must(nil, filepath.WalkDir(store, func(name string, _ fs.DirEntry, err error) error {
			if content, _ := os.ReadFile(name); string(content) == "patient 1" {
				return os.WriteFile(name, []byte("patient 2"), 0o600)
			}
			return err
		}))
		damaged := ann.get(folder + "a.txt")
		damaged.want(t, http.StatusOK, "There is no preview", "SHA-256")
		damaged.wantNo(t, "patient")
	})
}

func wantAuditedReads(t *testing.T, cluster *servertest.Cluster, want int) {
	t.Helper()
	audit, err := cluster.Operator().Ledger.Audit(client.WithRead(t.Context(), client.Latest), &pb.AuditRequest{Principal: "/user/ann", All: true})
	if got := strings.Count(audit.String(), "read version"); err != nil || got != want {
		t.Errorf("got %d audited reads and %v, want %d: %v", got, err, want, audit)
	}
}
