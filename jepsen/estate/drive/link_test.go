package drive

import (
	"strings"
	"testing"

	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
	"acquired/server"
)

func TestLinks(t *testing.T) {
	onFolder(t, 3, func(s *site) {
		s.put(run7+"/secret", []byte("secret"))
		s.put(run7+"/public/<b>plot.png", []byte("picture"))
		s.put(run7+"/inner/x", []byte("x"))
		testutil.Must(s.mia.Drive.Create(s.t.Context(), &pb.CreateDriveRequest{Path: run7 + "/inner"}))

		id, file := s.link(&pb.CreateShareRequest{Path: run7 + "/public/<b>plot.png"})
		picture := s.http("GET", file, "", 200)
		equal(s.t, "picture", picture.Header.Get("Content-Type")+" "+picture.body, "image/png picture")
		s.http("PUT", file, "defaced", 403)
		s.http("GET", strings.Replace(file, id+"-", id+"-a", 1), "", 404)
		testutil.Must(s.mia.Drive.RenewShare(s.t.Context(), &pb.RenewShareRequest{Id: id}))
		renewed := testutil.Must(s.mia.Drive.Link(s.t.Context(), &pb.DriveLinkRequest{Id: id})).Url
		for _, node := range s.IDs() {
			s.http("GET", onNode(file, node), "", 404)
			s.http("GET", onNode(renewed, node), "", 200)
		}

		_, folder := s.link(&pb.CreateShareRequest{Path: run7 + "/public"})
		page := s.http("GET", folder, "", 200, "Accept", "text/html").body
		if !strings.Contains(page, "&lt;b&gt;plot.png") || strings.Contains(page, "run7") || strings.Contains(page, "rosa") {
			s.t.Fatalf("the page must escape its names, and reveal no others:\n%s", page)
		}
		s.http("GET", folder+"%3Cb%3Eplot.png", "", 200)
		s.http("GET", folder+"%2e%2e%2fsecret", "", 404)
		s.http("GET", folder+"%ff", "", 404)
		up := s.http("GET", folder+"../secret", "", 307)
		s.http("GET", "https://node1:7404"+up.Header.Get("Location"), "", 404)
		_, whole := s.link(&pb.CreateShareRequest{Path: run7})
		s.http("GET", whole+"secret", "", 200)
		s.http("GET", whole+"inner/x", "", 404)
	})
}

func TestDropLink(t *testing.T) {
	onFolder(t, 3, func(s *site) {
		s.want("mkdir", s.op(&pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: run7 + "/in"}}), "")
		testutil.Must(s.mia.Drive.Change(s.t.Context(), &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{SizeBytes: new(uint64(20))}}))
		id, url := s.link(&pb.CreateShareRequest{Path: run7 + "/in", Permissions: []string{"Write"}})
		for _, node := range s.IDs() {
			s.http("PUT", onNode(url, node)+"a.pdf", node, 201)
		}
		if refusal := s.http("PUT", url+"b.pdf", "too large", 422).body; strings.Contains(refusal, "physics") {
			s.t.Fatalf("the refusal names the drive: %s", refusal)
		}
		s.http("GET", url, "", 404)
		s.http("GET", url+"a.pdf", "", 404)
		s.verify()
		files := testutil.Must(s.mia.Drive.List(s.t.Context(), &pb.ListFilesRequest{Path: run7 + "/in"})).Files
		equal(s.t, "files", len(files), 3)
		equal(s.t, "author", files[0].By, "link#"+id)
		s.wantContent(run7+"/in/a.pdf", []byte("node1"))
	})
}

func TestUploadForm(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		post := func(url, name, content string, wantStatus int) string {
			body := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"" + name + "\"\r\n\r\n" + content + "\r\n--b--\r\n"
			return s.http("POST", url, body, wantStatus, "Content-Type", "multipart/form-data; boundary=b").body
		}
		s.put(run7+"/in/earlier", []byte("x"))
		testutil.Must(s.mia.Drive.Change(s.t.Context(), &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{SizeBytes: new(uint64(10))}}))
		for permissions, want := range map[string][2]bool{"Read": {true, false}, "Write": {false, true}, "Read,Write": {true, true}} {
			_, url := s.link(&pb.CreateShareRequest{Path: run7 + "/in", Permissions: strings.Split(permissions, ",")})
			page := s.http("GET", url, "", 200, "Accept", "text/html").body
			equal(s.t, permissions+": listing and form", [2]bool{strings.Contains(page, "earlier"), strings.Contains(page, "<form")}, want)
			if !want[1] {
				post(url, "a", "no", 403)
			}
		}
		id, url := s.link(&pb.CreateShareRequest{Path: run7 + "/in", Permissions: []string{"Write"}})
		equal(s.t, "confirmed", strings.Contains(post(url, "../<a>", "sent", 201), "Uploaded &lt;a&gt;."), true)
		s.wantContent(run7+"/in/<a>", []byte("sent"))
		equal(s.t, "explained", strings.Contains(post(url, "b", "too large", 422), "no space"), true)
		post(url, "..", "x", 400)
		s.http("GET", url+"earlier", "", 404, "Accept", "text/html")
		testutil.Must(s.mia.Drive.EndShare(s.t.Context(), &pb.EndShareRequest{Id: id}))
		s.http("GET", url, "", 404, "Accept", "text/html")
		post(url, "c", "x", 404)
		equal(s.t, "files", len(testutil.Must(s.mia.Drive.List(s.t.Context(), &pb.ListFilesRequest{Path: run7 + "/in"})).Files), 2)
	})
}

func TestFilesHaveTheirOwnHost(t *testing.T) {
	const console = "console.example.org"
	onFolder(t, 1, func(s *site) {
		s.put(run7+"/a.txt", []byte("a"))
		_, link := s.link(&pb.CreateShareRequest{Path: run7 + "/a.txt"})
		for _, url := range []string{link + "?x=1", s.sign(run7 + "/a.txt").Url} {
			equal(s.t, "content", s.http("GET", url, "", 200).body, "a")
			equal(s.t, "redirect", s.http("GET", url, "", 307, "Host", console).Header.Get("Location"), url)
		}
		for _, path := range []string{"/login", "/.well-known/acquired.json"} {
			s.http("GET", "https://node1:7404"+path, "", 404)
			s.http("GET", "https://node1:7404"+path, "", 200, "Host", console)
		}
		s.http("GET", "https://node1:7404/healthz", "", 200)
	}, func(c *server.Config) {
		c.HTTPS.URL, c.HTTPS.Files, c.HTTPS.TrustedProxies = "https://"+console, "node1:7404", []string{"192.0.2.1"}
	})
}

func TestUploadsCannotRunScripts(t *testing.T) {
	onFolder(t, 1, func(s *site) {
		token := "Bearer " + s.Credential("/user/rosa").Token
		for name, wantType := range map[string]string{
			"a.svg": "application/octet-stream", "a.HTML": "application/octet-stream", "a.js": "application/octet-stream",
			"a": "application/octet-stream", "a.png": "image/png", "a.txt": "text/plain; charset=utf-8",
		} {
			s.put(run7+"/"+name, []byte(`<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`))
			_, url := s.link(&pb.CreateShareRequest{Path: run7 + "/" + name})
			for _, res := range []response{
				s.http("GET", url, "", 200), s.http("GET", url+".html", "", 200), s.http("GET", s.sign(run7+"/"+name).Url, "", 200),
				s.http("GET", "https://node1:7404"+run7+"/"+name, "", 200, "Authorization", token),
			} {
				equal(s.t, name+": type", res.Header.Get("Content-Type"), wantType)
				equal(s.t, name+": attachment", strings.HasPrefix(res.Header.Get("Content-Disposition"), "attachment"), wantType == "application/octet-stream")
				equal(s.t, name+": sniffing", res.Header.Get("X-Content-Type-Options"), "nosniff")
				equal(s.t, name+": sandbox", strings.HasPrefix(res.Header.Get("Content-Security-Policy"), "sandbox;"), true)
			}
		}
	})
}
