package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// TestAFoldersPageTellsWhoCanOpenIt: on a random drive, somebody can open a folder exactly if the folder's page lists
// a reason for her, and ending all of those reasons with the forms that the page offers shuts her out.
func TestAFoldersPageTellsWhoCanOpenIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		site := startSharingSite(t)
		// A *testing.T does not tell its deadline in virtual time.
		rapid.Check(struct{ testing.TB }{t}, func(rt *rapid.T) {
			d := site.drawDrive(rt)
			for _, folder := range driveFolders {
				d.checkPage(rt, folder)
			}
			folder := rapid.SampledFrom(driveFolders).Draw(rt, "folder")
			user := rapid.SampledFrom(sharingUsers).Draw(rt, "user")
			// Ending one reason can remove or suspend others, so each is taken from a new copy of the page.
			for ended := 0; ; ended++ {
				reasons := d.reasonsFor(user, d.accessPage(folder))
				if len(reasons) == 0 {
					break
				}
				if ended > 30 {
					rt.Fatalf("the reasons of %s do not end: %v", user, reasons)
				}
				d.end(rt, reasons[0])
			}
			if d.canOpen(user, folder) || d.opensByLink(folder) {
				rt.Fatalf("%s still opens %q", user, folder)
			}
			d.checkPage(rt, folder)
		})
	})
}

var (
	// driveFolders are relative to the drive. "ab/" is there because its name starts like that of "a/".
	driveFolders = []string{"", "a/", "a/b/", "a/b/c/", "ab/"}
	sharingUsers = []string{"/user/ann", "/user/bo", "/user/guests/sam"}
	// groupsOf has the recipients that stand for a user.
	groupsOf = map[string][]string{
		"/user/ann":        {"/role/lab"},
		"/user/bo":         {"/project/partners"},
		"/user/guests/sam": {"/user/guests", "/role/lab", "/project/partners"},
	}
)

// sharingSite is a cluster on which each random case makes a project of its own, with the manager mia.
type sharingSite struct {
	t        *testing.T
	cluster  *servertest.Cluster
	operator *client.Client
	clients  map[string]*client.Client
	browsers map[string]*browser
	projects int
}

func startSharingSite(t *testing.T) *sharingSite {
	cluster := startWithDrive(t)
	s := &sharingSite{t: t, cluster: cluster, operator: cluster.Operator(), clients: map[string]*client.Client{}, browsers: map[string]*browser{}}
	cluster.Principal("/user/guests/sam", "/role/lab")
	cluster.Change(servertest.Apply("/user/ann", "/role/lab"))
	cluster.Make("/role/desk")
	cluster.Change(servertest.Apply("/user/mia", "/role/desk"))
	cluster.Clause("/user", "Read", "/role/desk") // so that mia is told of holders of /role/lab
	check(t)(s.operator.Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/partners", Manager: "/user/bo", Members: []string{"/user/guests/sam"}}))
	return s
}

// logInAll gives everybody new credentials, because the cases together outlast one.
func (s *sharingSite) logInAll() {
	for _, user := range append([]string{"/user/mia"}, sharingUsers...) {
		s.browsers[user] = logIn(s.t, s.cluster, user)
		if s.clients[user] == nil {
			s.clients[user] = s.cluster.As(user)
		}
	}
}

// randomDrive is one case.
type randomDrive struct {
	*sharingSite
	project, path string
	members       []string
	shares        []madeShare
}

type madeShare struct{ id, folder, url string }

func (s *sharingSite) drawDrive(rt *rapid.T) *randomDrive {
	ctx, must := s.t.Context(), check(s.t)
	s.projects++
	s.logInAll()
	d := &randomDrive{sharingSite: s, project: fmt.Sprint("/project/r", s.projects), path: fmt.Sprintf("/drive/r%d/d", s.projects)}
	d.members = rapid.SliceOfDistinct(rapid.SampledFrom(sharingUsers), rapid.ID).Draw(rt, "members")
	must(s.operator.Project.Create(ctx, &pb.CreateProjectRequest{Path: d.project, Manager: "/user/mia", Members: d.members}))
	must(s.operator.Drive.Create(ctx, &pb.CreateDriveRequest{Path: d.path}))
	makeFolders(s.t, s.cluster, d.path+"/a/b/c", d.path+"/ab")
	if rapid.Bool().Draw(rt, "grants work") {
		d.markRulesAsDefaults()
	}
	drives := []string{d.path}
	for range rapid.IntRange(3, 10).Draw(rt, "steps") {
		user := rapid.SampledFrom(sharingUsers).Draw(rt, "user")
		at := rapid.SampledFrom(drives).Draw(rt, "drive")
		var end int64
		if rapid.IntRange(0, 3).Draw(rt, "expires") == 3 {
			end = time.Now().Add(2 * time.Second).UnixNano()
		}
		switch rapid.SampledFrom([]string{"share", "share", "share", "grant", "deny", "link", "inner drive", "leave"}).Draw(rt, "step") {
		case "share":
			recipients := slices.Concat(sharingUsers, []string{"/user/guests", "/role/lab", "/project/partners", d.project})
			with := rapid.SliceOfNDistinct(rapid.SampledFrom(recipients), 1, 2, rapid.ID).Draw(rt, "with")
			d.drawShare(rt, rapid.SampledFrom([]string{"/user/mia", user}).Draw(rt, "by"), &pb.CreateShareRequest{With: with, ExpiresUnixNanos: end})
		case "link":
			d.drawShare(rt, "/user/mia", &pb.CreateShareRequest{Link: true, ExpiresUnixNanos: end})
		case "grant":
			to := rapid.SampledFrom([]string{user, "/role/lab", "/project/partners"}).Draw(rt, "to")
			must(s.operator.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: at, To: []string{to}, Operations: []string{"View", "Read"}, EndUnixNanos: end, RemoveEnd: true}))
		case "deny":
			operation := rapid.SampledFrom([]string{"Read", "View", "Write", "Share"}).Draw(rt, "operation")
			must(s.operator.Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: at, To: []string{user}, Operations: []string{operation}}))
		case "inner drive":
			if len(drives) < 3 {
				inner := drives[len(drives)-1] + []string{"/a", "/b"}[len(drives)-1]
				must(s.operator.Drive.Create(ctx, &pb.CreateDriveRequest{Path: inner, KeepShares: true}))
				drives = append(drives, inner)
			}
		case "leave":
			if slices.Contains(d.members, user) {
				must(s.operator.Project.RemoveMember(ctx, &pb.RemoveMemberRequest{Project: d.project, Principal: user}))
				d.members = slices.DeleteFunc(d.members, func(member string) bool { return member == user })
			}
		}
	}
	time.Sleep(3 * time.Second) // virtual time, past every expiry
	return d
}

// markRulesAsDefaults lets grants waive the drive's access rules.
func (d *randomDrive) markRulesAsDefaults() {
	node, err := d.operator.Acl.Describe(d.t.Context(), &pb.DescribeRequest{Path: d.path})
	check(d.t)(node, err)
	for _, a := range node.Annotations {
		if clause := a.GetClause(); clause != nil && (clause.Operation == "View" || clause.Operation == "Read") {
			clause.IsDefault = new(true)
			for _, set := range clause.Sets {
				set.Roles = slices.DeleteFunc(set.Roles, func(role *pb.RoleName) bool { return role.Dangling })
			}
			d.cluster.Change(servertest.Annotate(d.path, &pb.Annotation{Tag: a.Tag, Unique: a.Unique, Content: a.Content}))
		}
	}
}

// drawShare shares a random folder, if the principal may.
func (d *randomDrive) drawShare(rt *rapid.T, by string, req *pb.CreateShareRequest) {
	made := madeShare{folder: rapid.SampledFrom(driveFolders).Draw(rt, "shared")}
	req.Path = d.path + "/" + made.folder
	req.Permissions = rapid.SampledFrom([][]string{{"Read"}, {"Read", "Write"}, {"Read"}, {"Write"}}).Draw(rt, "permissions")
	share, err := d.clients[by].Drive.Share(d.t.Context(), req)
	if err != nil && by != "/user/mia" {
		return
	}
	check(d.t)(share, err)
	made.id = share.Id
	if req.Link {
		link, err := d.clients[by].Drive.Link(d.t.Context(), &pb.DriveLinkRequest{Id: share.Id})
		check(d.t)(link, err)
		made.url = link.Url
	}
	// The page of a drop link opens too, but shows only a form for uploads.
	if !req.Link || req.Permissions[0] == "Read" {
		d.shares = append(d.shares, made)
	}
}

// canOpen reports whether a user can open a folder by its path in the drive, or through any share that was ever made.
func (d *randomDrive) canOpen(user, folder string) bool {
	paths := []string{d.path + "/" + folder}
	for _, s := range d.shares {
		if below, ok := strings.CutPrefix(folder, s.folder); ok {
			paths = append(paths, "share:"+s.id+"/"+below)
		}
	}
	return slices.ContainsFunc(paths, func(path string) bool {
		opened := d.browsers[user].get("/files/?path=" + url.QueryEscape(path))
		return opened.status == http.StatusOK && strings.Contains(opened.html, "Find below this folder")
	})
}

func (d *randomDrive) opensByLink(folder string) bool {
	visitor := &browser{d.t, http.Client{Transport: d.browsers["/user/mia"].Transport}}
	return slices.ContainsFunc(d.shares, func(s madeShare) bool {
		below, ok := strings.CutPrefix(folder, s.folder)
		return ok && s.url != "" && visitor.read(visitor.Get(strings.TrimSuffix(s.url, "/")+"/"+below)).status == http.StatusOK
	})
}

func (d *randomDrive) accessPage(folder string) page {
	access := d.browsers["/user/mia"].get("/files/access?path=" + url.QueryEscape(d.path+"/"+folder))
	access.want(d.t, http.StatusOK, "Who has access")
	return access
}

// listedReason is a row of the page that lets somebody read.
type listedReason struct {
	who string
	// forms are the addresses that the row offers for ending it.
	forms []string
}

func (r listedReason) isLink() bool { return r.who == "Anyone with the link" }

var (
	reasonRow  = regexp.MustCompile(`(?s)<li><span class="what"><strong>([^\n]*)</strong>\s*<small class="whole">can read(.*?)</li>`)
	shownUser  = regexp.MustCompile(`<bdi title="([^"]*)">[^<]*</bdi>`)
	exceptions = regexp.MustCompile(`Not for (.*?): denied`)
	endingForm = regexp.MustCompile(`class="act danger" href="([^"]*)"`)
)

// reasonsFor reads from a page the rows that apply to a user, including those of links.
func (d *randomDrive) reasonsFor(user string, access page) (reasons []listedReason) {
	names := append([]string{user}, groupsOf[user]...)
	if slices.Contains(d.members, user) {
		names = append(names, d.project)
	}
	isHers := func(name string) bool { return slices.Contains(names, name) }
	listed, _, _ := strings.Cut(shownUser.ReplaceAllString(access.html, "$1"), "Shared inside this folder")
	for _, row := range reasonRow.FindAllStringSubmatch(listed, -1) {
		reason := listedReason{who: row[1]}
		for _, form := range endingForm.FindAllStringSubmatch(row[2], -1) {
			reason.forms = append(reason.forms, html.UnescapeString(form[1]))
		}
		except := exceptions.FindStringSubmatch(row[2])
		isExcepted := except != nil && slices.Contains(strings.Split(except[1], ", "), user)
		if reason.isLink() || !isExcepted && slices.ContainsFunc(strings.Split(reason.who, ", "), isHers) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

func (d *randomDrive) checkPage(rt *rapid.T, folder string) {
	access := d.accessPage(folder)
	_, main, _ := strings.Cut(access.html, "<main")
	isPublic := d.opensByLink(folder)
	for _, user := range sharingUsers {
		reasons := d.reasonsFor(user, access)
		if listed := slices.ContainsFunc(reasons, listedReason.isLink); listed != isPublic {
			rt.Fatalf("%q opens by a link: %v, but its page says %v: %s", folder, isPublic, listed, main)
		}
		listed := len(slices.DeleteFunc(reasons, listedReason.isLink)) > 0
		if opens := d.canOpen(user, folder); opens != listed {
			rt.Fatalf("%s opens %q: %v, but its page says %v: %s", user, folder, opens, listed, main)
		}
	}
}

var (
	checkedBox   = regexp.MustCompile(`name="operations" value="(\w+)" checked`)
	subjectInput = regexp.MustCompile(`<input type="text" name="to"[^>]* value="([^"]*)"`)
)

// end submits the first form of a reason as it opens.
func (d *randomDrive) end(rt *rapid.T, reason listedReason) {
	if len(reason.forms) == 0 {
		rt.Fatalf("the page offers no way to end the access of %s", reason.who)
	}
	mia := d.browsers["/user/mia"]
	form := mia.get(reason.forms[0])
	var operations []string
	for _, box := range checkedBox.FindAllStringSubmatch(form.html, -1) {
		operations = append(operations, box[1])
	}
	typed := []string{"operations", strings.Join(operations, ",")}
	if to := subjectInput.FindStringSubmatch(form.html); to != nil {
		typed = append(typed, "to", to[1])
	}
	mia.submit(form, typed...).want(d.t, http.StatusOK, `class="notice"`)
	if strings.HasPrefix(reason.forms[0], "/do/remove-recipient") {
		d.noteReplacement(form)
	}
	if strings.HasPrefix(reason.forms[0], "/do/remove-member") {
		d.members = slices.DeleteFunc(d.members, func(member string) bool { return member == reason.who })
	}
}

var sharedFolder = regexp.MustCompile(`Shared</th><td>([^<]*)`)

// noteReplacement records the share that the form remove-recipient has created for the other recipients.
func (d *randomDrive) noteReplacement(form page) {
	folder := sharedFolder.FindStringSubmatch(form.html)[1]
	res, err := d.operator.Drive.Shares(d.t.Context(), &pb.DriveSharesRequest{Path: folder, Covering: true})
	check(d.t)(res, err)
	newest := res.Shares[len(res.Shares)-1]
	d.shares = append(d.shares, madeShare{id: newest.Id, folder: strings.TrimPrefix(folder, d.path+"/")})
}
