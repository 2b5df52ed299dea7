package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// requestAsAnn returns the page of a new request.
func requestAsAnn(t *testing.T, cluster *servertest.Cluster, command proto.Message) string {
	t.Helper()
	packed, err := anypb.New(command)
	check(t)(packed, err)
	made, err := cluster.As("/user/ann").Request.Make(t.Context(), &pb.MakeRequestRequest{Command: packed})
	check(t)(made, err)
	return "/requests/" + made.Id
}

func (b *browser) uploadInto(folder, name string) page {
	b.t.Helper()
	form := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"" + name + "\"\r\n\r\n123\r\n--b--\r\n"
	return b.read(b.Post(console+"/files/upload?path="+folder, "multipart/form-data; boundary=b", strings.NewReader(form)))
}

func (b *browser) moveToTrash(path string) page {
	b.t.Helper()
	return b.submit(b.get("/do/remove-file?path=" + path))
}

func TestARequestToPublishShowsWhatIsThereNow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadInto(rawFolder, "a").says(t, "Uploaded a.")
		folder := requestAsAnn(t, cluster, &pb.CreateShareRequest{Path: rawFolder, Link: true})
		file := requestAsAnn(t, cluster, &pb.CreateShareRequest{Path: rawFolder + "a", Link: true})
		mia.get(folder).says(t, "Files 1 Size 3 B", "!after this request")
		mia.get(file).says(t, "Size 3 B", "!after this request")
		mia.followLink(mia.get(folder), rawFolder).says(t, "march/")

		time.Sleep(time.Second) // advances the bubble's clock
		makeFolders(t, cluster, rawFolder+"private")
		mia.uploadInto(rawFolder+"private/", "salaries")
		mia.get(folder).says(t, "/drive/p/d/raw/private/salaries was uploaded after this request was made")
		mia.uploadInto(rawFolder, "a")
		mia.get(file).says(t, "/drive/p/d/raw/a was uploaded after this request was made")

		mia.moveToTrash(rawFolder)
		mia.get(folder).says(t, "Nothing is at /drive/p/d/raw/ now")
		makeFolders(t, cluster, rawFolder)
		mia.get(folder).says(t, "is now another file or folder", "!Approval shares")
	})
}

func TestARequestToEndAShareDescribesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		share := &pb.EndShareRequest{Id: shareAs(t, cluster, "/user/mia", withSam(rawFolder))}
		link := &pb.EndShareRequest{Id: shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: topFolder, Link: true})}
		mia.get(requestAsAnn(t, cluster, share)).says(t, "Shared /drive/p/d/raw/ With sam")
		request := requestAsAnn(t, cluster, link)
		mia.get(request).says(t, "Shared /drive/p/d/ With anyone with the link")
		check(t)(cluster.Operator().Drive.EndShare(t.Context(), link))
		logIn(t, cluster, "/user/ann").get(request).says(t, "has already ended")
	})
}

func TestAStalePageDoesNotRecreateItsFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mia := logIn(t, startWithFolders(t), "/user/mia")
		newFolder := mia.get("/do/create-folder?path=" + rawFolder)
		mia.moveToTrash(rawFolder)
		mia.uploadInto(rawFolder, "a").want(t, http.StatusNotFound, "moved to the trash")
		mia.submit(newFolder, "name", "b").want(t, http.StatusNotFound, "moved to the trash")
		mia.get(rawPage).want(t, http.StatusNotFound, "There is nothing here")
	})
}

func TestOnlyAFolderWithAValidNameIsOfferedToBecomeADrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		makeFolders(t, cluster, topFolder+"Field notes")
		mia := logIn(t, cluster, "/user/mia")
		access := mia.get("/files/access?path=" + topFolder + "Field+notes/")
		access.says(t, "rename it first")
		access.wantNo(t, "separate-folder")
		mia.followLink(mia.get(rawAccess), "Make it a drive").says(t, "cannot undo this in the console")
	})
}

func TestRevokingFromTheAccessPageLeavesNoLoneView(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		grantTo(t, cluster, "/drive/p/d", "View", "/user/ann")
		grantTo(t, cluster, "/drive/p/d", "Read", "/user/ann")
		mia.get(rawAccess).want(t, http.StatusOK, "revoke-permission?operations=View%2CRead&")
		grantTo(t, cluster, "/drive/p/d", "Share", "/user/ann")
		mia.get(rawAccess).want(t, http.StatusOK, "revoke-permission?operations=Read&")
	})
}

func TestALinkThatADenialStopsDoesNotStayOpen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		cluster.Principal("/user/mia", "/role/admin")
		check(t)(cluster.Operator().Project.ChangeMember(t.Context(), &pb.ChangeMemberRequest{Project: "/project/p", Principal: "/user/ann", Deputy: new(true)}))
		stopping := shareAs(t, cluster, "/user/ann", &pb.CreateShareRequest{Path: rawFolder, Link: true})
		shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: topFolder + "other/", Link: true})
		mia := logIn(t, cluster, "/user/mia")
		for _, operation := range []string{"View", "Read"} {
			preview := mia.get("/do/deny-permission?path=/drive/p/d&to=/user/ann&operations=" + operation)
			preview.says(t, stopping+" of /drive/p/d stops giving Read", "other/ stays open", "!raw/ stays open")
		}
	})
}

func TestEndingAShareThatHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		id := shareAs(t, cluster, "/user/mia", &pb.CreateShareRequest{Path: rawFolder, Link: true})
		access := mia.get(rawAccess)
		form := mia.followLink(access, "Stop sharing")
		form.says(t, "The public link stops working", "!The share")
		check(t)(cluster.Operator().Drive.EndShare(t.Context(), &pb.EndShareRequest{Id: id}))
		mia.submit(form).says(t, "has already ended", "!stops working")
		mia.followLink(access, "Stop sharing").want(t, http.StatusNotFound, "has already ended")

		// A share that has moved to another drive has not ended.
		id = shareAs(t, cluster, "/user/mia", withSam(rawFolder))
		check(t)(cluster.Operator().Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: topFolder + "raw", KeepShares: true}))
		mia.get("/do/end-share?id="+id+"&path="+topFolder).says(t, "The share stops working")
	})
}

func TestAShareShowsItsLastDay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia, last := logIn(t, cluster, "/user/mia"), time.Now().UTC().AddDate(0, 0, 7)
		mia.submit(mia.get("/do/share-file?path="+rawFolder), "with", "sam", "expires", last.Format(time.DateOnly))
		until := "until " + last.Format("2 Jan 2006")
		mia.get(rawAccess).says(t, until, "!00:00")
		logIn(t, cluster, "/user/sam").get("/files/").says(t, until, "!00:00")
	})
}

func TestRestoringOntoATakenPath(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		mia.moveToTrash(rawFolder + "march/")
		makeFolders(t, cluster, rawFolder+"march")
		refused := mia.submit(mia.restoreForm())
		refused.want(t, http.StatusConflict, "already exists", `aria-invalid="true"`)
		mia.submit(refused, "to", "old").says(t, "as /drive/p/d/raw/old.", "old/")
	})
}

func TestNamesOnThePagesOfFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startWithFolders(t)
		mia := logIn(t, cluster, "/user/mia")
		mia.uploadFiles("quo%22te.txt", "1", "raw", "1").says(t, `Uploaded "quo"te.txt".`)
		mia.get("/files/?path=/drive/p/d/quo%22te.txt").says(t, "by mia", "!/user/mia")
		mia.get("/do/share-file?path="+rawFolder).says(t, "Logins, full names", "Short names, such as climate")
		id := shareAs(t, cluster, "/user/mia", withSam(rawFolder))
		logIn(t, cluster, "/user/sam").get("/files/?q=mar&path=share:"+id).says(t, "raw/march/", "!share:")
	})
}
