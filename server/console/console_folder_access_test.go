package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

const (
	topFolder, rawFolder = "/drive/p/d/", "/drive/p/d/raw/"
	rawPage, rawAccess   = "/files/?path=" + rawFolder, "/files/access?path=" + rawFolder
)

// startWithFolders adds the folders raw, raw/march and other to startWithData.
func startWithFolders(t *testing.T) *servertest.Cluster {
	cluster := startWithData(t)
	makeFolders(t, cluster, rawFolder+"march", topFolder+"other")
	return cluster
}

func makeFolders(t *testing.T, cluster *servertest.Cluster, folders ...string) {
	t.Helper()
	req := &pb.DriveOpRequest{}
	for _, folder := range folders {
		req.Steps = append(req.Steps, &pb.FileStep{Step: &pb.FileStep_Mkdir{Mkdir: folder}})
	}
	check(t)(cluster.Operator().Drive.Op(t.Context(), req))
}

func shareAs(t *testing.T, cluster *servertest.Cluster, principal string, req *pb.CreateShareRequest) (id string) {
	t.Helper()
	share, err := cluster.As(principal).Drive.Share(t.Context(), req)
	check(t)(share, err)
	return share.Id
}

func withSam(path string, permissions ...string) *pb.CreateShareRequest {
	return &pb.CreateShareRequest{Path: path, With: []string{"/user/sam"}, Permissions: permissions}
}

func TestAFoldersPageListsEveryReason(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		mia.get(rawPage).says(t, "!shared", "!public")
		own := shareAs(t, cluster, "/user/ann", withSam(rawFolder))
		above := shareAs(t, cluster, "/user/mia", withSam(topFolder))
		inside := shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: rawFolder + "march", Link: true})
		beside := shareAs(t, cluster, "/user/mia", withSam(topFolder+"other"))
		mia.get(rawPage).says(t, "0 B shared New folder", "march/ public")
		ann.get(rawPage+"march/").says(t, "shared public")

		access := mia.followLink(mia.get(rawPage), "Who has access")
		access.says(t, "Who has access to raw", "Shared inside this folder", "public link to /drive/p/d/raw/march/", "!"+own,
			"ann can read and write; one of the members of /project/p Remove from the project")
		access.inOrder(t, "?id="+own+"&", "?id="+above+"&", "Shared inside", "?id="+inside+"&")
		access.omits(t, "?id="+beside+"&", "deny-permission", "grant-permission")
		ann.get(rawAccess).says(t, "can be incomplete", "Stop sharing", "Ask to stop sharing all of d", "!Remove from the project")
		logIn(t, cluster, "/user/sam").get(rawAccess).want(t, http.StatusNotFound, "There is nothing here")

		higher := mia.followLink(access, "Stop sharing all of d")
		higher.says(t, "This ends access to all of /drive/p/d/, not only to raw")
		form := mia.followLink(access, "Stop sharing")
		form.says(t, "!not only")
		mia.submit(form).says(t, "Stopped sharing /drive/p/d/raw/ with sam.", "still open to sam through another share of /drive/p/d/", "Who has access to raw")
		mia.submit(higher).says(t, "Stopped sharing /drive/p/d/ with sam.", "!still open")

		// A denial on a folder requires a drive of its own, and leaves the outer drive alone.
		refused := mia.submit(mia.followLink(access, "Make it a drive"))
		refused.want(t, http.StatusConflict, "would still open these files")
		deny := mia.followLink(mia.submit(refused, "keep_shares", "on"), "Deny access")
		mia.submit(deny, "to", "ann", "operations", "Read").says(t, "Denied Read to ann.", "/drive/p/d/raw/march/ stays open to anyone with the link")
		ann.get(rawPage).want(t, http.StatusForbidden, "may not Read")
		ann.get("/files/?path="+topFolder).says(t, "other/")
	})
}

func TestAMemberEndsTheLinkThatSheAskedFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia, ann, bo := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann"), logIn(t, cluster, "/user/bo")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/ann", Password: password}))
		ann.post("/login", "principal", "ann", "password", password).want(t, http.StatusOK, "Log out")
		ann.submit(ann.get("/do/publish-file?path="+rawFolder)).says(t, "waiting for approval")
		mia.post("/requests/1", "answer", "approve").says(t, "is approved")

		bo.followLink(bo.get(rawAccess), "Ask to stop sharing").says(t, "This needs approval")
		form := ann.followLink(ann.get(rawAccess), "Stop sharing")
		form.says(t, "!needs approval")
		ann.submit(form).says(t, "Ended the public link to /drive/p/d/raw/.", "!Anyone with the link")
		ann.submit(form).says(t, "Ended the public link to /drive/p/d/raw/.")
	})
}

func TestSharingTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		share := func(lastDay string) page {
			return mia.submit(mia.get("/do/share-file?path="+rawFolder), "with", "sam", "expires", lastDay)
		}
		nextWeek := time.Now().UTC().AddDate(0, 0, 7).Format(time.DateOnly)
		share(nextWeek).says(t, "Shared with sam.")
		share(nextWeek).want(t, http.StatusConflict, "already shared with sam")
		share("").says(t, "Shared with sam.") // for longer
		share("").want(t, http.StatusConflict, "already shared with sam")

		ended := mia.submit(mia.followLink(mia.get(rawAccess), "Stop sharing"))
		ended.says(t, "still open to sam through another share")
		mia.submit(mia.followLink(ended, "Stop sharing")).says(t, "Stopped sharing", "!still open")
	})
}

func TestAGrantThatGivesNothingIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		const grant = "/do/grant-permission?path=/drive/p/d"
		mia.submit(mia.get(grant), "to", "ann", "operations", "Publish").want(t, http.StatusConflict, "would give nothing")
		ann.submit(ann.get(grant), "to", "ann", "operations", "Publish").want(t, http.StatusConflict, "would give nothing")
		refused := mia.submit(mia.get(grant), "to", "sam", "operations", "Read")
		refused.want(t, http.StatusConflict, "would give nothing")
		mia.followLink(refused, "Share the drive instead").want(t, http.StatusOK, `value="/user/sam"`)
		mia.get(drivePermissions).says(t, "None apply to this path")
	})
}

func TestTheEndOfAGrantToARoleCanBeChanged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		cluster.Principal("/user/mia", "/role/staff", "/role/admin")
		cluster.Principal("/user/ann", "/role/lab")
		defaultClause(cluster, "/drive/p/d", "Write", "/role/staff")
		mia := logIn(t, cluster, "/user/mia")
		grantUntil := func(lastDay string) page {
			return mia.submit(mia.get("/do/grant-permission?path=/drive/p/d"), "to", "/role/lab", "operations", "Write", "end", lastDay)
		}
		grantUntil("").says(t, "Gained access: ann.")
		grantUntil(time.Now().UTC().AddDate(0, 0, 7).Format(time.DateOnly)).says(t, "Granted Write")
	})
}

func TestADenialNamesOnlyTheFirstLinksThatRemain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		for range 7 {
			shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: rawFolder, Link: true})
		}
		mia := logIn(t, cluster, "/user/mia")
		form := mia.get("/do/deny-permission?path=/drive/p/d&to=/user/ann&operations=Read")
		for _, p := range []page{form, mia.submit(form, "to", "ann", "operations", "Read")} {
			p.says(t, "Other shares and links may remain")
			if named := strings.Count(p.html, "stays open"); named != 5 {
				t.Errorf("the page names %d links, want 5", named)
			}
		}
	})
}

func TestCheckOffersNoShareToADisabledUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		shareAs(t, cluster, "/user/mia", withSam(rawFolder))
		check(t)(cluster.Operator().Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/p", Principal: "/user/admin"}))
		check(t)(cluster.Operator().Identity.Disable(t.Context(), &pb.DisableRequest{Principal: "/user/sam"}))
		logIn(t, cluster, "/user/admin").get(drivePermissions+"?operation=Read&principal=/user/sam").says(t, "may not Read", "!with /user/sam")
	})
}

func TestTheAccessPageOfALargeProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithFolders(t), check(t)
		var users []*pb.Change
		var members []*pb.NewMember
		for i := range 1000 {
			user := fmt.Sprintf("/user/u%03d", i)
			users = append(users, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: user}}})
			members = append(members, &pb.NewMember{Principal: user})
		}
		for i := 0; i < len(users); i += 100 {
			cluster.Change(users[i : i+100]...)
			must(cluster.Operator().Project.AddMembers(t.Context(), &pb.AddMembersRequest{Project: "/project/p", Members: members[i : i+100]}))
		}
		// The first 1000 writers now include one who is not among the first 1000 readers.
		must(cluster.Operator().Permission.Deny(t.Context(), &pb.DenyPermissionRequest{Path: "/drive/p/d", Operations: []string{"Write"}, To: []string{"/user/ann"}}))
		logIn(t, cluster, "/user/mia").get(rawAccess).says(t, "u996 can read and write", "and 3 others", "!can only add files")
	})
}

func TestCheckAndRevokeNameShares(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		shareAs(t, cluster, "/user/mia", withSam(rawFolder, "Read", "Write"))
		mia, checkSam := logIn(t, cluster, "/user/mia"), drivePermissions+"?operation=Read&principal=sam"
		mia.get(checkSam).says(t, "with /user/sam", "!may not Read")
		mia.get(drivePermissions+"?operation=Read&principal=ann").says(t, "!with /user/sam")
		mia.get(drivePermissions+"?operation=Read&principal=nobody-at-all").want(t, http.StatusBadRequest, `value="nobody-at-all"`)

		grantTo(t, cluster, "/drive/p/d", "Read", "/user/sam")
		mia.get(checkSam).says(t, "with /user/sam", "!may not Read")
		revoke := mia.followLink(mia.get(drivePermissions), "Revoke")
		still := "/drive/p/d/raw/ stays shared with sam"
		revoke.says(t, still)
		mia.submit(revoke, "operations", "Read").says(t, "Revoked Read from sam.", still)

		mia.submit(mia.get("/do/deny-permission?path=/drive/p/d"), "to", "sam", "operations", "Read").says(t, "Denied", "!stays shared")
		mia.get(checkSam).says(t, "may not Read", "!with /user/sam")
		mia.get(rawAccess).says(t, "Not for sam")
		mia.submit(mia.get("/do/share-file?path="+topFolder), "with", "sam").says(t, "does not work for sam")
	})
}

func TestARecipientIsOfferedOnlyWhatWorks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		sam := logIn(t, cluster, "/user/sam")
		reading := "/files/?path=share:" + shareAs(t, cluster, "/user/mia", withSam(rawFolder))
		sam.get(reading+"/march/").says(t, "files / raw / march", "!share:", "!Upload", "!New folder", "!trash")

		writing := "/files/?path=share:" + shareAs(t, cluster, "/user/mia", withSam(rawFolder, "Read", "Write"))
		sam.get(writing).says(t, "Files to upload", "!trash")
		march := sam.get(writing + "/march/")
		march.says(t, "Move to the trash")
		sam.followLink(march, "New folder").says(t, "New folder in raw/march/")

		check(t)(cluster.Operator().Permission.Deny(t.Context(), &pb.DenyPermissionRequest{Path: "/drive/p/d", Operations: []string{"Write"}, To: []string{"/user/sam", "/user/ann"}}))
		sam.get(writing).says(t, "!Files to upload")
		logIn(t, cluster, "/user/ann").get(rawPage).says(t, "!Files to upload", "!New folder", "!trash")
	})
}

func TestConfirmationsOfFolders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithFolders(t), "/user/mia")
		mia.submit(mia.get("/do/create-folder?path="+topFolder), "name", "raw").want(t, http.StatusConflict, "already exists", `value="raw"`)

		mia.submit(mia.followLink(mia.get(rawPage), "Move to the trash"))
		restored := mia.submit(mia.restoreForm(), "to", topFolder+"other/old")
		restored.says(t, "Restored /drive/p/d/raw/ as /drive/p/d/other/old.", "old/")
	})
}

func TestFindingBelowAFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithFolders(t), "/user/mia")
		_, main, _ := strings.Cut(mia.get("/files/?path="+topFolder).html, "<main")
		find, _, _ := strings.Cut(main, "</form>")
		place := hiddenInput.FindStringSubmatch(find)
		if place == nil {
			t.Fatalf("the form does not keep its folder: %s", find)
		}
		mia.get("/files/?q=mar&"+place[1]+"="+place[2]).says(t, "/drive/p/d/raw/march/", "!other")
	})
}
