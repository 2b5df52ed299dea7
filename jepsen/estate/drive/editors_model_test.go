package drive

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"acquired/client"
	"acquired/jepsen/internal/testutil"
	pb "acquired/proto/acquired/v1"
)

// The scripts below are WebDAV requests in the folder of the file "doc". PUT sends the new text, and TOUCH an empty file.

// saves must have the same result as a PUT of the document, apart from a backup "doc~".
var saves = []string{
	"PUT doc",
	"PUT new; MOVE new doc",
	"DELETE doc; PUT doc",
	"DELETE doc; TOUCH doc; PUT doc",
	"PUT new; DELETE doc; MOVE new doc",
	"TOUCH 1.tmp; PUT 1.tmp; MOVE doc 2.tmp; MOVE 1.tmp doc; DELETE 2.tmp",
	"MOVE doc 2.tmp; MOVE 2.tmp doc; PUT doc",
	"MOVE doc previous; TOUCH doc; PUT doc; DELETE previous",
	"MOVE doc previous; DELETE previous; PUT doc",
	"MOVE doc doc.bak; PUT doc; DELETE doc.bak",
	"MOVE doc doc~; PUT doc",
	"PUT new; MOVE doc doc~; MOVE new doc",
	"MKCOL safe; PUT safe/new; MOVE doc safe/doc; MOVE safe/new doc; DELETE safe",
}

// replacements put an unrelated file at the name. The old one ends in the trash, or under the name "kept".
var replacements = []string{
	"MOVE doc kept; PUT doc",
	"PUT other; MOVE doc swap; MOVE other doc; MOVE swap kept",
	"DELETE doc; wait; PUT doc",
	"DELETE doc; mia; PUT doc",
	"DELETE doc; mia; PUT other; rosa; MOVE other doc",
	"rm doc; PUT doc",
	"MOVE doc previous; rm previous; PUT doc",
	"MOVE doc previous; DELETE previous; PUT previous; wait; MOVE previous doc",
	"MOVE doc previous; PUT doc; wait; DELETE previous",
	"MOVE doc previous; PUT doc; mia; DELETE previous",
	"PUT other; wait; DELETE doc; MOVE other doc",
	"PUT other; wait; COPY other new; DELETE doc; MOVE new doc",
	"PUT other; wait; DELETE doc; COPY other doc",
	"PUT other; wait; MOVE doc previous; COPY other doc; DELETE previous",
}

// editors is one document on a mount, and what it must hold.
type editors struct {
	*site
	users map[string]*davUser
	// olderVersions is the setting of the drive.
	olderVersions int
	folder, link  string
	// texts are the versions of the document, the current one last.
	texts []string
}

func runEditorsHistory(s *site, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	m := &editors{site: s, users: map[string]*davUser{"rosa": s.davUser("/user/rosa"), "mia": s.davUser("/user/mia")}}
	for _, i := range random.Perm(len(replacements)) {
		m.create(fmt.Sprint(i, "/"), 1+random.IntN(4))
		for range random.IntN(16) {
			m.save(saves[random.IntN(len(saves))], fmt.Sprint(random.Int64()))
		}
		m.replace(replacements[i])
		s.verify()
	}
}

func (m *editors) path(name string) string { return run7 + "/" + m.folder + name }

func (m *editors) create(folder string, olderVersions int) {
	m.folder, m.olderVersions, m.texts = folder, olderVersions, []string{"first"}
	testutil.Must(m.mia.Drive.Change(m.t.Context(), &pb.ChangeDriveRequest{Path: run7, Settings: &pb.DriveSettings{Versions: new(uint32(olderVersions))}}))
	source := m.local([]byte(m.texts[0]))
	m.want("chmod", os.Chmod(source, 0o700), "")
	testutil.Must(m.tryPut(m.rosa, m.path("doc"), source))
	_, m.link = m.site.link(&pb.CreateShareRequest{Path: m.path("doc")})
}

func (m *editors) run(script, text string) {
	user, folder := m.users["rosa"], davRun7+m.folder
	statusOfWriting := func(name string) int {
		if _, err := m.rosa.Drive.Stat(client.WithRead(m.t.Context(), client.Latest), &pb.StatFileRequest{Path: m.path(name)}); err == nil {
			return 204
		}
		return 201
	}
	for request := range strings.SplitSeq(script, "; ") {
		switch words := strings.Fields(request); words[0] {
		case "rosa", "mia":
			user = m.users[words[0]]
		case "wait":
			time.Sleep(31 * time.Second) // virtual
		case "rm":
			m.want(request, m.op(remove(m.path(words[1]))), "")
		case "PUT":
			user.do("PUT", folder+words[1], text, statusOfWriting(words[1]))
		case "TOUCH":
			user.do("PUT", folder+words[1], "", 201)
		case "MOVE", "COPY":
			user.do(words[0], folder+words[1], "", statusOfWriting(words[2]), "Destination", folder+words[2])
		default:
			user.do(words[0], folder+words[1], "", statusOfWriting(words[1]))
		}
	}
}

func (m *editors) save(script, text string) {
	ctx := client.WithRead(m.t.Context(), client.Latest)
	trashBytes := func() uint64 {
		return testutil.Must(m.mia.Drive.Describe(ctx, &pb.DrivePathRequest{Path: run7})).TrashBytes
	}
	before := trashBytes()
	m.run(script, text)
	if strings.Contains(script, "doc~") {
		m.wantContent(m.path("doc~"), []byte(m.texts[len(m.texts)-1]))
	}
	m.texts = append(m.texts[max(0, len(m.texts)-m.olderVersions):], text)
	m.wantVersions(script, "doc", m.texts...)
	equal(m.t, script+": the link", m.http("GET", m.link, "", 200).body, text)
	equal(m.t, script+": executable", testutil.Must(m.mia.Drive.Stat(ctx, &pb.StatFileRequest{Path: m.path("doc")})).Executable, true)
	equal(m.t, script+": bytes in the trash", trashBytes(), before)
}

func (m *editors) replace(script string) {
	m.run(script, "unrelated")
	m.wantVersions(script, "doc", "unrelated")
	if !strings.Contains(script, "kept") {
		m.http("GET", m.link, "", 404)
		return
	}
	m.wantVersions(script, "kept", m.texts...)
	equal(m.t, script+": the link", m.http("GET", m.link, "", 200).body, m.texts[len(m.texts)-1])
}

func (m *editors) wantVersions(script, name string, want ...string) {
	var got []string
	for _, v := range testutil.Must(m.mia.Drive.Versions(client.WithRead(m.t.Context(), client.Latest), &pb.DrivePageRequest{Path: m.path(name)})).Files {
		got = append(got, m.users["mia"].do("GET", davRun7+m.folder+name+"?version="+v.Version, "", 200).body)
	}
	equal(m.t, script+": versions of "+name, fmt.Sprintf("%q", got), fmt.Sprintf("%q", want))
}
