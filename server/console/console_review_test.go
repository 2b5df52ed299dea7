package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server"
	"acquired/server/servertest"
)

func TestAccessReview(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, must := startCentre(t), check(t)
		cluster.Principal("/user/auditor", "/role/auditor")
		cluster.Clause("/", "Audit", "/role/auditor")
		must(cluster.Operator().Project.RemoveMember(t.Context(), &pb.RemoveMemberRequest{Project: "/project/p", Principal: "/user/member"}))
		auditor, today := logIn(t, cluster, "/user/auditor"), time.Now().UTC().Format(time.DateOnly)

		auditor.get("/review").want(t, http.StatusOK, "Project or path")
		auditor.get("/review?path=p&at="+today).want(t, http.StatusOK, "Access at", "/role/in/p/&#43;manager", "Download CSV")
		auditor.get("/review?path=p&from="+today).want(t, http.StatusOK, "Changes from", "gained", "lost")
		auditor.get("/review.csv?path=p").want(t, http.StatusOK, "path,principal,role,", "/project/p,/user/manager,/role/in/p/+manager,")
		auditor.get("/review.csv?path=p&from="+today+"&until="+today).want(t, http.StatusOK, "time,change,changed_by,", ",lost,")
		auditor.get("/review?path=p&at=1999-03-03").want(t, http.StatusConflict, "too early", `aria-invalid="true"`)
		logIn(t, cluster, "/user/manager").get("/review?path=p").want(t, http.StatusForbidden, "may not Audit", `aria-invalid="true"`)
	})
}

func TestAccessReviewHasLinksAndIsInOrderOfTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		folder := t.TempDir()
		cluster := servertest.Start(t, servertest.Options{Nodes: 1, Configure: func(c *server.Config) {
			c.HTTPS, c.FilesFolder = &server.HTTPSConfig{Listen: "localhost:7404", URL: console, AlsoTLS: true}, folder
		}})
		c, ctx, must := cluster.Operator(), t.Context(), check(t)
		cluster.Principal("/user/auditor", "/role/auditor")
		cluster.Clause("/", "View")
		cluster.Clause("/", "Audit", "/role/auditor")
		cluster.Make("/user/manager", "/data/sky")
		cluster.Clause("/data", "Read", "/role/reader")
		must(c.Bucket.PutStore(ctx, &pb.PutStoreRequest{Store: &pb.StoreSettings{Name: "main", Folder: true}}))
		must(c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/p", Manager: "/user/manager"}))
		must(c.Drive.Create(ctx, &pb.CreateDriveRequest{Path: "/drive/p/run7"}))
		must(c.Drive.Share(ctx, &pb.CreateShareRequest{Path: "/drive/p/run7", Link: true}))
		var granted []string
		for i := 159; i >= 100; i-- { // more than a page, against the order of names
			granted = append(granted, fmt.Sprint("u", i))
			cluster.Principal(fmt.Sprint("/user/u", i), "/role/reader")
		}
		auditor, today := logIn(t, cluster, "/user/auditor"), time.Now().UTC().Format(time.DateOnly)

		for _, query := range []string{"?path=p", "?path=p&from=" + today} {
			auditor.get("/review"+query).want(t, http.StatusOK, "<td>anyone with the link", "Read on /drive/p/run7", "<small>a public link<", "when it was shared")
			auditor.get("/review.csv"+query).want(t, http.StatusOK, ",anyone with the link,link ")
		}
		query := "?path=/data&from=" + today
		first := auditor.get("/review" + query)
		first.want(t, http.StatusOK, "cursor=50")
		for form, text := range map[string]string{
			"pages": first.html + auditor.get("/review"+query+"&cursor=50").html,
			"CSV":   auditor.get("/review.csv" + query).html,
		} {
			if got := slices.Compact(regexp.MustCompile(`\bu1\d\d\b`).FindAllString(text, -1)); !slices.Equal(got, granted) {
				t.Errorf("%s: got %v, want %v", form, got, granted)
			}
		}
		auditor.get("/review"+query+"&cursor=1000").want(t, http.StatusBadRequest, "is not valid for this review")
	})
}
