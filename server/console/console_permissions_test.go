package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const (
	labPage, drivePermissions = "/tree/data/lab", "/tree/drive/p/d"
	grantOnLab, denyOnLab     = "/do/grant-permission?path=/data/lab", "/do/deny-permission?path=/data/lab"
)

// startWithData adds to startWithDrive an administrator, the stranger sam, and /data/lab. By default only
// /role/staff may Read and Write /data. Only /role/admin can see its member /user/secret/zed.
func startWithData(t *testing.T) *servertest.Cluster {
	cluster := startWithDrive(t)
	cluster.Principal("/user/admin", "/role/admin")
	cluster.Principal("/user/sam")
	cluster.Principal("/user/secret/zed", "/role/staff")
	cluster.Make("/data/lab/set", "/role/lab")
	cluster.Clause("/user/secret", "View", "/role/admin", "/role/staff")
	cluster.Clause("/user", "Read", "/role/admin")
	cluster.Clause("/role", "UseRole", "/role/admin")
	cluster.Clause("/", "VouchFor", "/role/admin")
	defaultClause(cluster, "/data", "Admin", "/role/admin")
	defaultClause(cluster, "/data", "Read", "/role/staff")
	defaultClause(cluster, "/data", "Write", "/role/staff")
	return cluster
}

func defaultClause(cluster *servertest.Cluster, path, operation, role string) {
	clause := &pb.Clause{Operation: operation, Sets: []*pb.RoleSet{{Roles: []*pb.RoleName{{Path: role}}}}, IsDefault: new(true)}
	cluster.Change(servertest.Annotate(path, &pb.Annotation{Tag: "clause", Content: &pb.Annotation_Clause{Clause: clause}}))
}

func grantTo(t *testing.T, cluster *servertest.Cluster, path, operation string, to ...string) {
	t.Helper()
	check(t)(cluster.Operator().Permission.Grant(t.Context(), &pb.GrantPermissionRequest{Path: path, Operations: []string{operation}, To: to}))
}

func wantAllowed(t *testing.T, cluster *servertest.Cluster, principal, operation, path string, want bool) {
	t.Helper()
	res, err := cluster.Operator().Acl.Check(t.Context(), &pb.CheckRequest{Principal: principal, Operation: operation, Path: path})
	if err != nil || res.Allowed != want {
		t.Fatalf("may %s %s %s: got %v, %v, want %v", principal, operation, path, res.GetAllowed(), err, want)
	}
}

// followLink opens the first link with a text.
func (b *browser) followLink(from page, text string) page {
	b.t.Helper()
	link := regexp.MustCompile(`href="([^"]*)"[^>]*>` + regexp.QuoteMeta(text) + `</a>`).FindStringSubmatch(from.html)
	if link == nil {
		b.t.Fatalf("there is no link %q on %s", text, from.html)
	}
	return b.get(html.UnescapeString(link[1]))
}

// omits checks the whole markup of a page, including its attributes and suggestions.
func (p page) omits(t testing.TB, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(p.html, text) {
			t.Errorf("the page has %q: %s", text, p.html)
		}
	}
}

func TestADrivesPageNamesItsReaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		mia, ann, sam := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann"), logIn(t, cluster, "/user/sam")
		mia.submit(mia.get("/do/create-folder?path=/drive/p/d/"), "name", "raw").want(t, http.StatusOK)

		managers := mia.followLink(mia.followLink(mia.get("/files/?path=/drive/p/d/"), "Who has access"), "Grants and rules")
		managers.says(t, "ann , bo by the access rules for members of /project/p", "Grant access", "can be incomplete", "Shares and public links", "!everyone", "!sam")
		managers.omits(t, `?operation=Spend`, `?operation=VouchFor`)
		answer := mia.get(drivePermissions + "?operation=Read")
		answer.says(t, "Those who may Read /drive/p/d ann , bo")
		answer.want(t, http.StatusOK, "?operation=Read&amp;principal=%2Fuser%2Fann")
		mia.get(drivePermissions+"?operation=Read&principal=/user/ann").says(t, "/user/ann may Read", "are left out")
		mia.get(drivePermissions+"?operation=Read&principal=/user/sam").want(t, http.StatusForbidden, "may not Read")
		answer.want(t, http.StatusOK, "?operation=Read&amp;principal=%2Fuser%2Fmia")

		ann.followLink(ann.get("/files/access?path=/drive/p/d/"), "Grants and rules").says(t, "can be incomplete", "Request access", "!Grant access", "!Deny access", "!everyone")
		sam.get(drivePermissions).want(t, http.StatusNotFound, "There is nothing here")

		check(t)(cluster.As("/user/mia").Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: "/drive/p/d/inner"}))
		inner := mia.get("/files/?path=/drive/p/d/inner/")
		inner.says(t, "Shares and links")
		mia.followLink(inner, "Who has access").want(t, http.StatusOK, `href="/tree/drive/p/d/inner"`)

		share, err := cluster.As("/user/mia").Drive.Share(t.Context(), &pb.CreateShareRequest{Path: "/drive/p/d/raw/", With: []string{"/user/sam"}})
		check(t)(share, err)
		sam.get("/files/?path=share:"+share.Id+"/").says(t, "This folder is empty", "!New folder", "!Who has access")

		mia.submit(mia.followLink(managers, "Deny access"), "to", "bo", "operations", "Read").says(t, "Denied Read to bo. Lost access: bo.", "bo denied Read this path")
		wantAllowed(t, cluster, "/user/bo", "Read", "/drive/p/d", false)
		ann.get(drivePermissions).says(t, "!denied")

		// A drive's clauses are not defaults.
		form := mia.followLink(managers, "Grant access")
		form.says(t, "Grant access to /drive/p/d A grant on a drive gives nothing")
		mia.submit(form, "to", "sam", "operations", "Read").want(t, http.StatusConflict, "would give nothing", "Share the drive instead")

		check(t)(cluster.Operator().Identity.Disable(t.Context(), &pb.DisableRequest{Principal: "/user/ann"}))
		mia.get(drivePermissions).says(t, "ann (disabled)")
	})
}

func TestGrantingAndRevokingInTheConsole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		admin, sam := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/sam")
		admin.get(labPage).says(t, "View everyone", "Read , Write zed by the access rules for /role/staff", "None apply", "Read, Write /role/staff default /data")

		form, lastDay := admin.get(grantOnLab), time.Now().UTC().AddDate(0, 0, 7)
		form.want(t, http.StatusOK, `value="Read" checked`, `value="/role/lab"`)
		form.omits(t, `value="Submit"`)
		cluster.Clause("/data/lab/set", "Submit", "/role/staff")
		admin.get(grantOnLab+"/set").want(t, http.StatusOK, `value="Submit"`)
		admin.submit(form, "to", "sam").want(t, http.StatusBadRequest, "Choose at least one")
		admin.submit(form, "to", "nobody-at-all", "operations", "Read").want(t, http.StatusBadRequest, "nobody-at-all", `value="Read" checked`)
		admin.submit(form, "to", "/data", "operations", "Read").want(t, http.StatusBadRequest, "is not the path of a role")
		admin.submit(form, "to", "sam", "operations", "Read", "end", "1999-01-01").want(t, http.StatusBadRequest, "is in the past")
		admin.submit(form, "to", "sam", "operations", "Read", "preview", "on").says(t, "Nothing has been changed yet", "Would gain access: 1.", "sam gains Read")
		wantAllowed(t, cluster, "/user/sam", "Read", "/data/lab", false)

		checked := url.Values{"once": {"1"}, "path": {"/data/lab"}, "to": {"sam"}, "operations": {"Read", "Write"}, "end": {lastDay.Format(time.DateOnly)}}
		until := "until " + lastDay.AddDate(0, 0, 1).Format("2 Jan 2006")
		granted := admin.read(admin.PostForm(console+"/do/grant-permission", checked))
		granted.says(t, "Granted Read, Write to sam. Gained access: sam.", "sam by a grant on /data/lab, "+until, "sam Read, Write "+until)
		wantAllowed(t, cluster, "/user/sam", "Write", "/data/lab/set", true)
		admin.get(labPage+"/set").says(t, "sam Read, Write "+until, "!Revoke")
		admin.get(labPage+"?operation=Read&principal=sam").says(t, "/user/sam may Read", "/data/lab grants Read to sam "+until, "requires /role/staff default waived by a grant")
		sam.get("/me").says(t, "Grants and denials /data/lab "+until)
		admin.get("/users/sam").says(t, "Grants and denials /data/lab")
		logIn(t, cluster, "/user/bo").get("/users/sam").says(t, "!/data/lab")

		revoke := admin.followLink(granted, "Revoke")
		revoke.says(t, "Would lose access: 1.", "sam loses Read, Write")
		admin.submit(revoke, "operations", "Write").says(t, "Revoked Write from sam. Lost access: sam.")
		admin.read(admin.PostForm(console+"/do/grant-permission", checked)).says(t, "Granted Read, Write to sam") // the first form again
		wantAllowed(t, cluster, "/user/sam", "Write", "/data/lab", false)
		wantAllowed(t, cluster, "/user/sam", "Read", "/data/lab", true)

		admin.submit(admin.get(grantOnLab), "to", "everyone", "operations", "Read").says(t, "Granted Read to everyone.", "Gained access: admin, ann, bo, mia.")
		admin.submit(admin.get(grantOnLab), "to", "everyone", "operations", "Read").says(t, "Nothing was changed")
		admin.submit(revoke, "operations", "Read").says(t, "/user/sam keeps Read on /data/lab through a grant", "!Lost access")
	})
}

func TestDenialsInTheConsole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		grantTo(t, cluster, "/data/lab", "Read", "/project/p")
		grantTo(t, cluster, "/data/lab", "Admin", "/user/mia")
		admin, mia := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/mia")
		admin.submit(admin.get(denyOnLab), "to", "/role/staff", "operations", "Read").want(t, http.StatusBadRequest, "A denial must name a user or a workload")

		denied := mia.submit(mia.get(denyOnLab), "to", "ann", "operations", "Read")
		denied.says(t, "Lost access: ann.", "bo , mia by a grant to members of /project/p on /data/lab")
		logIn(t, cluster, "/user/ann").get(labPage+"?operation=Read&principal=ann").
			says(t, "may not Read", "A denial of Read overrides", "/data/lab denies Read to ann", "!Remove denial")

		removal := mia.followLink(denied, "Remove denial")
		removal.says(t, "ann gains Read")
		mia.submit(removal, "operations", "Read").says(t, "Removed the denial of Read to ann. Gained access: ann.")
		wantAllowed(t, cluster, "/user/ann", "Read", "/data/lab", true)

		mia.submit(mia.followLink(mia.get(labPage+"?to=/project/p"), "Revoke"), "operations", "Read").says(t, "Revoked Read from members of /project/p. Lost access: ann, bo, mia.")
	})
}

func TestAPathsPageHidesNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		grantTo(t, cluster, "/data/lab", "Admin", "/user/mia")
		grantTo(t, cluster, "/data/lab", "Read", "/user/secret/zed", "/user/bo", "/project/p")
		mia, sam := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/sam")
		for _, address := range []string{labPage, labPage + "?operation=Read", labPage + "?operation=Read&principals_cursor=", grantOnLab, denyOnLab} {
			for _, b := range []*browser{mia, sam} {
				got := b.get(address)
				got.want(t, http.StatusOK, "/data/lab")
				got.omits(t, "zed", "secret")
			}
		}
		mia.get(labPage).says(t, "a hidden user Read this path")
		mia.get(labPage).omits(t, "to=%2Fuser%2F~hidden")
		strangers := sam.get(labPage)
		strangers.says(t, "a hidden role Read", "Nobody that you can see has Read")
		strangers.omits(t, "/user/bo", "/user/mia", "/project/p", "/role/in/p", "Revoke")
	})
}

func TestRequestingAccessInTheConsole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		admin, sam := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/sam")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/sam", Password: password}))
		sam.post("/login", "principal", "sam", "password", password).want(t, http.StatusOK, "Log out")

		for _, name := range []string{"grant-permission", "revoke-permission", "deny-permission", "remove-denial"} {
			sam.post("/do/"+name, "path", "/data/lab", "to", "/user/sam", "operations", "Read").want(t, http.StatusForbidden, "This needs approval")
		}
		form := sam.followLink(sam.get(labPage), "Request access")
		form.says(t, "This needs approval", "!Preview")
		sam.submit(form, "to", "/user/sam", "operations", "Read").says(t, "waiting for approval")
		wantAllowed(t, cluster, "/user/sam", "Read", "/data/lab", false)
		admin.get("/requests/1").says(t, "Read on /data/lab to")
		admin.post("/requests/1", "answer", "approve").says(t, "is approved")
		wantAllowed(t, cluster, "/user/sam", "Read", "/data/lab", true)
	})
}

func TestAPathWithManyGrants(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		for hundred := range 3 {
			var users []string
			for i := range 100 {
				users = append(users, fmt.Sprintf("/user/u%d%02d", hundred, i))
			}
			cluster.Make(users...)
			grantTo(t, cluster, "/data/lab", "Read", users...)
		}
		admin := logIn(t, cluster, "/user/admin")
		first := admin.get(labPage)
		first.says(t, "and 289 others", "Next page")
		revocable := 0
		for p := first; ; p = admin.followLink(p, "Next page") {
			if revocable += strings.Count(p.html, ">Revoke</a>"); !strings.Contains(p.html, "Next page") {
				break
			}
		}
		if revocable != 300 {
			t.Errorf("the pages have %d grants, want 300", revocable)
		}
		admin.get(labPage+"?to=u299").says(t, "u299 Read this path Revoke", "!u298", "!Next page")
		admin.get(labPage+"?operation=Read").says(t, "u198", "and 101 others List all")
		admin.followLink(admin.get(labPage+"?operation=Read&principals_cursor="), "Next page").says(t, "/user/ u299")
	})
}

func TestRoleFormsAndGrants(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		cluster.Change(servertest.Apply("/user/sam", "/role/staff"))
		admin, mia := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/mia")
		admin.submit(admin.get("/do/grant-role?principal=/data/lab"), "role", "lab").want(t, http.StatusBadRequest, "choose Grant access")
		admin.submit(admin.get("/do/create-user"), "principal", "/data/x", "role", "lab").want(t, http.StatusBadRequest, "choose Grant access")

		grantTo(t, cluster, "/role/lab", "ApplyRole", "/user/mia")
		mia.get("/users/sam").says(t, "!Grant a role")
		grantTo(t, cluster, "/user", "ApplyRole", "/user/mia")
		form := mia.followLink(mia.get("/users/sam"), "Grant a role")
		form.says(t, "!needs approval")
		mia.submit(form, "role", "admin").want(t, http.StatusForbidden, "This needs approval")
		given := mia.submit(form, "role", "lab")
		given.says(t, "Granted /role/lab to sam", "/role/lab Revoke", "!/role/staff Revoke", "!Set password")
		mia.submit(mia.followLink(given, "Revoke")).says(t, "Revoked the role", "!/role/lab Revoke")
	})
}

func TestAReviewNamesTheGrant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithData(t)
		cluster.Clause("/", "Audit", "/role/admin")
		grantTo(t, cluster, "/data/lab", "Read", "/user/sam", "/project/p")
		logIn(t, cluster, "/user/admin").get("/review?path=/data/lab").says(t, "grant on /data/lab", "grant to members of /project/p on /data/lab")
	})
}
