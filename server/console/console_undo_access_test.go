package console_test

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

func TestStopSharingWithOneOfTwo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{
			Path: rawFolder, With: []string{"/user/bo", "/user/sam"}, Permissions: []string{"Read", "Write"}, ExpiresUnixNanos: inDays(7),
		})
		mia := logIn(t, cluster, "/user/mia")
		access := mia.get(rawAccess)
		access.says(t, "bo can read and write; share of /drive/p/d/raw/", "sam can read and write; share of /drive/p/d/raw/")
		form := mia.followLink(access, "Stop sharing")
		form.says(t, "Stop sharing with bo", "Stays shared with sam", "Stop sharing with all of them")
		mia.submit(form).says(t, "Stopped sharing /drive/p/d/raw/ with bo.", "still open to bo, who can open the whole drive")

		left, err := cluster.Operator().Drive.Shares(t.Context(), &pb.DriveSharesRequest{Path: "/drive/p/d"})
		check(t)(left, err)
		if s := left.Shares[0]; len(left.Shares) != 1 || strings.Join(append(s.With, s.Permissions...), " ") != "/user/sam Read Write" || s.ExpiresUnixNanos != inDays(7) {
			t.Errorf("got %v, want the same share for sam alone", left.Shares)
		}
		mia.submit(mia.followLink(mia.get(rawAccess), "Stop sharing")).says(t, "with sam.", "!still open")

		// A member cannot check the permissions of another.
		shareAs(t, cluster, "/user/ann", &pb.CreateShareRequest{Path: rawFolder, With: []string{"/user/bo"}})
		ann := logIn(t, cluster, "/user/ann")
		ann.submit(ann.followLink(ann.get(rawAccess), "Stop sharing")).says(t, "still open to bo")
	})
}

func TestNobodyLocksHerselfOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		for _, operation := range []string{"View", "Admin"} {
			refused := mia.submit(mia.get("/do/deny-permission?path=/drive/p/d"), "to", "ann, mia", "operations", operation)
			refused.refusesField(t, "to", "You cannot deny yourself "+operation)
		}
		denial := &pb.DenyPermissionRequest{Path: "/drive/p/d", Operations: []string{"View"}, To: []string{"am://user/mia"}}
		_, err := cluster.As("/user/mia").Permission.Deny(t.Context(), denial)
		if !errors.Is(err, fault.Conflict) || !strings.Contains(err.Error(), "deny yourself") {
			t.Errorf("through the API: got %v, want the same refusal", err)
		}
		mia.submit(mia.get("/do/deny-permission?path=/drive/p/d"), "to", "mia", "operations", "Write").says(t, "Denied Write to mia")
	})
}

func TestLoggingOutAManagerSaysWhatEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithUnit(t), check(t)
		makeFolders(t, cluster, rawFolder)
		must(cluster.Operator().Project.ChangeMember(t.Context(), &pb.ChangeMemberRequest{Project: "/project/p", Principal: "/user/ann", Deputy: new(true)}))
		must(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/mia", Password: zoePassword}))
		must(cluster.As("/user/mia").Project.AddMembers(t.Context(), &pb.AddMembersRequest{Project: "/project/p", Members: []*pb.NewMember{{Address: "guest@example.org"}}}))
		shareAs(t, cluster, "/user/mia", withSam(rawFolder))
		time.Sleep(time.Second) // of virtual time

		admin := logIn(t, cluster, "/user/admin")
		form := admin.get("/do/log-out-user?principal=/user/mia")
		form.says(t, "End logins instead")
		admin.submit(form).says(t, "Logged out mia everywhere.", "invitations, uncollected payments and open requests no longer work", "Share again")
		time.Sleep(time.Second)

		mia := logIn(t, cluster, "/user/mia")
		mia.submit(mia.get("/do/invitation-link?project=/project/p&address=guest@example.org")).want(t, http.StatusConflict, "no longer works")
		project := mia.get("/projects/p")
		project.says(t, "logged out everywhere", "Invite again")
		project.omits(t, "invitation-link")
		mia.submit(mia.followLink(project, "Invite again"), "address", "guest@example.org").says(t, "can accept until")

		ann := logIn(t, cluster, "/user/ann")
		access := ann.get(rawAccess)
		access.says(t, "inactive", "logged out everywhere", "!backer")
		ann.submit(ann.followLink(access, "Share again")).says(t, "sam can read", "!inactive")
	})
}

func TestEndingAManagersLoginsKeepsHerShares(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		makeFolders(t, cluster, rawFolder)
		shareAs(t, cluster, "/user/mia", withSam(rawFolder))
		before := logIn(t, cluster, "/user/mia")

		admin := logIn(t, cluster, "/user/admin")
		form := admin.followLink(admin.get("/do/log-out-user?principal=/user/mia"), "End logins instead")
		admin.submit(form).says(t, "Ended the logins of mia.")

		before.get(rawAccess).says(t, "Log in", "!sam")
		logIn(t, cluster, "/user/mia").get(rawAccess).says(t, "sam", "!inactive")
	})
}

func TestARolesPageListsAndChangesItsHolders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		cluster.Clause("/role", "ApplyRole", "/role/admin")
		grantTo(t, cluster, "/role", "Admin", "/user/admin")
		cluster.Make("/role/crew")
		brief := &pb.Annotation{Tag: "applied-role", Content: &pb.Annotation_Role{Role: &pb.RoleName{Path: "/role/crew"}}, EndUnixNanos: time.Now().Add(8 * time.Hour).UnixNano()}
		cluster.Change(servertest.Annotate("/user/bo", brief), servertest.Apply("/user/unit", "/role/crew"))
		admin := logIn(t, cluster, "/user/admin")
		role := admin.get("/tree/role/crew")
		role.says(t, "crew role", "Holders bo until 1 Jan 2000, 08:00 UTC Revoke role Everybody in /user/unit", "!leaf", "!clauses", "!Grant access")
		admin.get("/users/bo").says(t, "/role/crew until 1 Jan 2000, 08:00 UTC")

		grant := admin.followLink(role, "Grant this role")
		admin.submit(grant, "principal", "sam", "end", "1999-12-30").refusesField(t, "end", "This date is in the past")
		admin.submit(grant, "principal", "sam", "end", "2000-03-31").says(t, "Granted /role/crew to sam until 31 Mar 2000.", "sam until 31 Mar 2000", "!for longer")
		admin.submit(admin.get("/do/grant-role?principal=/user/unit/zoe"), "role", "crew", "end", "2000-03-31").says(t, "already held this role for longer")
		admin.submit(admin.followLink(role, "Revoke role")).says(t, "Revoked the role.", "Holders sam")

		manage := admin.followLink(role, "Let others manage it")
		manage.says(t, "It does not give them the role.")
		admin.submit(manage, "to", "ann", "operations", "Read").says(t, "does not give anybody the role", "!Gained access")
	})
}

func TestUsersAreListedWithTheirRolesAndLogins(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithUnit(t)
		cluster.Principal("/user/unit/zoe", "/role/crew")
		lockOut(t, cluster, "/user/unit/zoe")
		logInWithPassword(t, cluster, "/user/sam")
		admin := logIn(t, cluster, "/user/admin")
		admin.get("/users/").says(t, "unit/zoe /role/crew locked until")
		admin.get("/users/?q=sam").says(t, "1 Jan 2000")
		logIn(t, cluster, "/user/ann").get("/users/?q=zoe").says(t, "unit/zoe", "!locked", "!none known")

		form := admin.get("/do/create-user")
		admin.submit(form, "principal", "chen", "email", "not an address").refusesField(t, "email", "")
		admin.submit(form, "principal", "wei", "display_name", "Wei Chen", "email", "wei@example.org").says(t, "Created /user/wei.", "Wei Chen", "e-mail wei@example.org")

		makeFolders(t, cluster, rawFolder)
		ann := logIn(t, cluster, "/user/ann")
		share := ann.get("/do/share-file?path=" + rawFolder)
		refused := ann.submit(share, "with", "Chen")
		refused.want(t, http.StatusBadRequest, "is not a whole name or login", "Wei Chen")
		refused.omits(t, "No user")
		ann.submit(share, "with", "wei@example.org").want(t, http.StatusBadRequest, "try a name or a login")
	})
}

func TestKeysAskForARecentLoginFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ann, _ := logInWithPassword(t, startWithUnit(t), "/user/ann")
		const ofAnn = "?principal=%2Fuser%2Fann"
		key, ssh := ann.get("/do/create-access-key"+ofAnn), ann.get("/do/add-ssh-key"+ofAnn)
		ann.submit(key, "under", "p, p/d").says(t, "Secret")
		ann.get("/me/keys").says(t, "/drive/p/d", "/project/p")
		ann.submit(key, "under", "q").refusesField(t, "under", "No project or drive")

		time.Sleep(11 * time.Minute) // of virtual time
		for _, refused := range []page{ann.submit(key), ann.submit(ssh, "key", sampleSSHKey)} {
			refused.want(t, http.StatusForbidden, "Log in again")
			refused.omits(t, "needs approval")
		}
		var login page
		for _, form := range []string{"create-service-key", "create-access-key", "add-ssh-key"} {
			login = ann.get("/do/" + form + ofAnn)
			login.says(t, "Please log in again")
		}
		ann.submitTo(login, "/login", "principal", "ann", "password", zoePassword).says(t, "Add an SSH key", "!Log in again")
	})
}

func TestTheAuditLogFindsPeopleAndTheEndsOfShares(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithFolders(t), check(t)
		cluster.Principal("/user/auditor", "/role/auditor")
		cluster.Clause("/", "Audit", "/role/auditor")
		cluster.Change(servertest.Text("/user/mia", "display-name", "Mia Chen"))
		drive := cluster.As("/user/mia").Drive
		end := func(folder string) string {
			share, err := drive.Share(t.Context(), withSam(folder))
			must(share, err)
			must(drive.EndShare(t.Context(), &pb.EndShareRequest{Id: share.Id}))
			return "end share " + share.Id + "<"
		}
		beside := end(topFolder + "other/")
		var ends []string
		for range 60 {
			ends = append(ends, end(rawFolder))
		}
		auditor := logIn(t, cluster, "/user/auditor")
		for _, order := range []string{"", "&oldest=on"} {
			first := auditor.get("/audit?path=" + rawFolder + order)
			both := first.html + auditor.followLink(first, "Next page").html
			for _, line := range ends {
				if n := strings.Count(both, line); n != 1 || strings.Contains(both, beside) {
					t.Fatalf("%q is listed %d times, want once, and no share of another folder: %s", line, n, both)
				}
			}
		}

		name := url.QueryEscape("Mia Chen")
		auditor.get("/audit?principal="+name).says(t, "end share")
		for _, typed := range []string{name, "mia"} {
			auditor.get("/audit?path="+typed).want(t, http.StatusOK, `name="path" value="/user/mia"`, "<td>vouch for /user/mia")
		}
		auditor.followLink(auditor.get("/audit?q="+name), "done by").says(t, "end share")
	})
}
