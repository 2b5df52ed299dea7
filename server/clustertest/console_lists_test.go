//go:build !quick

package clustertest

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/types/known/anypb"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// startConsoleAsRosa starts a node with /account/a, and logs in a user who may read and spend.
func startConsoleAsRosa(t *testing.T) (*servertest.Cluster, *browser) {
	t.Helper()
	cluster, certificate := startWithConsole(t)
	seed(t, cluster.Operator(), "/account/a")
	govern(t, cluster)
	cluster.Principal(rosa, roleFor("View"), roleFor("Read"), roleFor("Spend"))
	b := newBrowser(t, cluster, "node1", certificate)
	b.Jar.SetCookies(&url.URL{Scheme: "https", Host: "console.test"}, []*http.Cookie{{Name: "__Host-acquired", Value: cluster.Credential(rosa).Token}})
	return cluster, b
}

var nextPageLink = regexp.MustCompile(`href="([^"]*)">Next page`)

func TestConsoleFollowsCursors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, b := startConsoleAsRosa(t)
		ask := func(as pb.RequestClient, command *anypb.Any, err error) {
			t.Helper()
			if err == nil {
				_, err = as.Make(t.Context(), &pb.MakeRequestRequest{Command: command})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		// The API examines 1000 requests for a page. Rosa may see none of the first 1000.
		const visible = 60
		for user := range 11 {
			name := fmt.Sprint("/user/u", user)
			cluster.Principal(name)
			asker := cluster.As(name).Request
			for i := range 100 {
				if user < 10 {
					command, err := anypb.New(&pb.ChangeRequest{Changes: []*pb.Change{servertest.Text("/account", fmt.Sprint("tag", i), "x")}})
					ask(asker, command, err)
				} else if i < visible {
					command, err := anypb.New(onePayment(fmt.Sprint("t", i)))
					ask(asker, command, err)
				}
			}
		}
		for _, start := range []string{"/", "/requests/"} {
			listed := 0
			for next := []string{"", start}; next != nil; {
				page := string(b.send(html.UnescapeString(next[1]), nil).body)
				if strings.Contains(page, "No requests need") {
					t.Errorf("%s says that there are no requests", next[1])
				}
				listed += strings.Count(page, `<li><a href="/requests/`)
				next = nextPageLink.FindStringSubmatch(page)
			}
			if listed != visible {
				t.Errorf("%s and its next pages list %d requests, want %d", start, listed, visible)
			}
		}
	})
}

func TestConsoleStatement(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, b := startConsoleAsRosa(t)
		const lines = 2500
		req := &pb.TransferRequest{}
		for i := range lines {
			req.Transfers = append(req.Transfers, &pb.Transfer{Id: fmt.Sprint("t", i), Debit: "/account/bank", Credit: "/account/a", Amount: "1", Description: "=1+1"})
		}
		if _, err := cluster.Operator().Ledger.Transfer(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		file := string(b.send("/accounts/a?format=csv", nil).body)
		if got := strings.Count(file, ",'=1+1,"); got != lines || !strings.HasPrefix(file, "\ufefftime,") || !strings.HasSuffix(file, ",2500.00\r\n") {
			t.Errorf("the file has %d escaped lines, want %d after a byte-order mark: %.200q", got, lines, file)
		}
		for query, want := range map[string]string{
			"from=2000-01-02;until=2000-01-03": "malformed", "from=2000-01-02&from=2000-01-03": "2 times", "format=xlsx": "not supported",
		} {
			b.want(query, b.send("/accounts/a?"+query, nil), 400, want)
		}
		b.want("a form that is too long", b.send("/me/password", url.Values{"password": {strings.Repeat("x", 70_000)}}), 400, "larger than 64.0 KiB")
	})
}
