package console_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

// startWithDrive starts a node with /drive/p/d. Its project has the manager mia, and the members ann and bo.
func startWithDrive(t *testing.T, configure ...func(*server.Config)) *servertest.Cluster {
	folder := t.TempDir()
	cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
		c.HTTPS, c.FilesFolder = &server.HTTPSConfig{Listen: "localhost:7404", URL: console, AlsoTLS: true}, folder
		for _, change := range configure {
			change(c)
		}
	}})
	c, ctx, must := cluster.Operator(), t.Context(), check(t)
	cluster.Clause("/", "View")
	for _, name := range []string{"mia", "ann", "bo"} {
		cluster.Principal("/user/" + name)
	}
	must(c.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true}}))
	must(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/p", Manager: "/user/mia", Members: []string{"/user/ann", "/user/bo"}}))
	must(c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: "/drive/p/d"}))
	return cluster
}

func TestLinksAndSharesInTheConsole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const drivePage, link = "/files/?path=/drive/p/d/", console + "/s/"
		cluster, must := startWithDrive(t), check(t)
		mia, ann := logIn(t, cluster, "/user/mia"), logIn(t, cluster, "/user/ann")
		const password = "four-or-five-long-words" // asker and approver cannot both be vouched for by the operator
		must(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/ann", Password: password}))
		ann.post("/login", "principal", "ann", "password", password).want(t, http.StatusOK, "Log out")
		ann.submit(ann.get("/do/publish-file?path=/drive/p/d/"), "mode", "request").want(t, http.StatusOK, "waiting for approval")
		mia.post("/requests/1", "answer", "approve").want(t, http.StatusOK, "is approved")
		ann.get("/requests/1").want(t, http.StatusOK, link)
		ann.get(drivePage).want(t, http.StatusOK, link)
		mia.get(drivePage).want(t, http.StatusOK, link)
		other := logIn(t, cluster, "/user/bo").get(drivePage)
		other.want(t, http.StatusOK, "public link")
		if strings.Contains(other.html, link) {
			t.Error("a member who did not ask for the link sees its URL")
		}

		must(cluster.Operator().Project.Create(t.Context(), &pb.CreateProjectRequest{Path: "/project/q", Manager: "/user/bo"}))
		form := mia.get("/do/share-file?path=/drive/p/d/")
		mia.submit(form).want(t, http.StatusBadRequest, "person or a project")
		mia.submit(form, "projects", "q").want(t, http.StatusOK, "Shared with /project/q.")
		mia.submit(form, "with", "bo", "projects", "q").want(t, http.StatusConflict, "already shared with /project/q")
		mia.submit(form, "with", "bo", "projects", "p").want(t, http.StatusOK, "Shared with bo, /project/p.")
	})
}

func TestPrepayingInTheConsole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startWithDrive(t), check(t)
		c, ctx := cluster.Operator(), t.Context()
		must(c.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR", Scale: 2}))
		must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/centre", Asset: "EUR"}))
		must(c.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/grant", Asset: "EUR", Overdraft: "1000", HoldOverdraft: true}))
		cluster.Clause("/account/grant", "Spend")
		must(c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
			Resource: "/resource/storage/main", Name: "storage", WithoutPrice: "fail", Revenue: []string{"/account/centre"},
			Metrics: []*pb.UsageMetric{{Name: "storage", Unit: "GiB-day", Function: "sum", Per: 86_400_000 << 30, Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "0.01"}}}},
		}}))
		mia, lastDay := logIn(t, cluster, "/user/mia"), time.Now().UTC().AddDate(0, 0, 30).Format(time.DateOnly)
		for form, path := range map[string]string{"create-drive": "p/new", "prepay-drive?path=/drive/p/d": "/drive/p/d"} {
			done := mia.submit(mia.get("/do/"+form), "path", path, "size_bytes", "100 GiB", "paid_until", lastDay, "payer", "grant")
			done.want(t, http.StatusOK, "is prepaid for 100.0 GiB", "EUR is reserved from /account/grant")
		}
		mia.get("/files/?path=/drive/p/d/").want(t, http.StatusOK, "EUR is reserved")
	})
}
