//go:build !quick

package clustertest

import (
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

var nodeRow = regexp.MustCompile(`(?s)<strong>(node\d)</strong>.*?<span class="state \w+">(\w+)</span>`)

func TestTheClustersPageShowsANodeThatIsDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		certificate := webCertificate(t)
		cluster := servertest.Start(t, servertest.Options{Configure: func(c *server.Config) {
			c.HTTPS = &server.HTTPSConfig{Listen: c.Node + ":7404", URL: console, Certificate: certificate}
		}})
		govern(t, cluster)
		cluster.Principal(rosa, roleFor("View"), roleFor("Read"))
		if _, err := cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: rosa, Password: rosasWords}); err != nil {
			t.Fatal(err)
		}
		b := newBrowser(t, cluster, "node1", certificate)
		b.want("login", b.login(rosa, rosasWords, "", "/"), http.StatusSeeOther, "")
		cluster.StopNode("node3")
		time.Sleep(time.Minute) // of virtual time, in which the others notice it

		page := b.send("/cluster", nil)
		b.want("cluster page", page, http.StatusOK, "2 <small>of 3</small>")
		var states []string
		for _, row := range nodeRow.FindAllStringSubmatch(string(page.body), -1) {
			states = append(states, row[1]+" "+row[2])
		}
		if want := []string{"node1 healthy", "node2 healthy", "node3 unreachable"}; !slices.Equal(states, want) {
			t.Errorf("got the nodes %q, want %q", states, want)
		}
	})
}
