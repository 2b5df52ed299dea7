package drive

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

func TestFolderAsZip(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		large := randomBytes(1, mebibyte)
		s.put(run7+"/results/é/large", large)
		s.put(run7+"/results/empty", nil)
		s.put(run7+"/inner/secret", []byte("secret"))
		testutil.Must(s.mia.Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: run7 + "/inner"}))
		_, link := s.link(&pb.CreateShareRequest{Path: run7})
		equal(s.t, "the page offers it", strings.Contains(s.http("GET", link, "", 200, "Accept", "text/html").body, `href="?zip"`), true)
		body := s.http("GET", link+"?zip=", "", 200).body
		archive := testutil.Must(zip.NewReader(strings.NewReader(body), int64(len(body))))
		var names []string
		for _, file := range archive.File {
			names = append(names, file.Name)
		}
		equal(s.t, "names", strings.Join(names, " "), "run7/results/ run7/results/empty run7/results/é/ run7/results/é/large")
		equal(s.t, "content", bytes.Equal(testutil.Must(fs.ReadFile(archive, "run7/results/é/large")), large), true)
		_, drop := s.link(&pb.CreateShareRequest{Path: run7, Permissions: []string{"Write"}})
		s.http("GET", drop+"?zip", "", 404)

		s.put(run7+`/odd/..\..\x`, nil)
		s.http("GET", link+"odd/?zip", "", 409)
		s.want("remove", s.op(remove(run7+"/odd")), "")

		// The first download finds the damage and breaks off. The next one is refused.
		for _, object := range testutil.Must(filepath.Glob(s.folder + "/local/o/*/*")) {
			if testutil.Must(os.Stat(object)).Size() == mebibyte {
				s.want("damage", os.WriteFile(object, randomBytes(2, mebibyte), 0o600), "")
			}
		}
		res := testutil.Must(s.transport.RoundTrip(testutil.Must(http.NewRequestWithContext(s.t.Context(), "GET", link+"?zip", nil))))
		defer res.Body.Close()
		_, err := io.Copy(io.Discard, res.Body)
		equal(s.t, "it broke off", err != nil, true)
		equal(s.t, "the file is named", strings.Contains(s.http("GET", link+"?zip", "", 409).body, "large is damaged"), true)
	})
}
