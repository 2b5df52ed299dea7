package random

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/source"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// runScenario runs a scenario with several seeds at each format from 3.
func runScenario(t *testing.T, scenario func(*centre)) {
	for format := uint32(3); format <= system.Format; format++ {
		for seed := range uint64(12) {
			t.Run(fmt.Sprintf("format%d/seed%d", format, seed), func(t *testing.T) {
				scenario(newCentre(t, format, rand.NewPCG(seed, 0)))
			})
		}
	}
}

// TestOverdueDrive uploads to a drive whose bills may be unpaid, while a webhook collects the warnings.
func TestOverdueDrive(t *testing.T) {
	runScenario(t, func(c *centre) {
		fsmtest.Must(c.Operator, notify.PutWebhook, &pb.PutWebhookRequest{Name: "chat", Url: "https://localhost/events"})
		path := "/drive" + strings.TrimPrefix(c.favouriteProject, "/project") + "/data"
		try(c, drive.Create, &pb.CreateDriveRequest{Path: path, Settings: &pb.DriveSettings{SizeBytes: new(uint64(gibibyte))}})
		for range 6 {
			c.Wait(15 * day)
			c.wait()
			pick(c, c.setPayer, c.deposit, c.grant, c.submit)()
			try(c, drive.Begin, &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: path + "/" + c.newID(), Size: 1, Sha256: strings.Repeat("1", 64)}}})
		}
		fsmtest.Must(c.Operator, notify.Retry, &pb.RetryNotificationsRequest{Name: "chat"})
	})
}

// TestNamesakesLogIn lets accounts of a directory and of two providers compete for a few names.
func TestNamesakesLogIn(t *testing.T) {
	runScenario(t, func(c *centre) {
		c.Principal("/workload/sync")
		c.Clause("/", command.Write)
		c.Clause("/", command.Admin)
		versions := make(map[string]uint64)
		for _, config := range []*pb.SourceConfig{
			{Name: "directory", Kind: source.LDAP, Url: "ldaps://localhost", Base: "dc=org"},
			{Name: "open", Kind: source.OpenID, Url: "https://localhost/open", Client: "app", Create: true},
			{Name: "closed", Kind: source.OpenID, Url: "https://localhost/closed", Client: "app"},
		} {
			config.Into, config.By = "/user/uni", "/workload/sync"
			fsmtest.Must(c.Operator, source.Record, &statev1.RecordSourceRequest{Source: config})
			versions[config.Name] = c.Position().Index
		}
		for range 40 {
			name := pick(c, "directory", "open", "closed")
			user := &statev1.SourceUser{Id: pick(c, "1", "2", "3", "4", "5"), Name: pick(c, "rosa", "bo", "cy")}
			switch {
			case c.oneIn(6):
				try(c, source.Unlink, &pb.UnlinkSourceRequest{Name: name, Principal: "/user/uni/" + user.Name})
			case name == "directory":
				user.Gone, user.Locked = c.oneIn(5), c.oneIn(5)
				fsmtest.Do(c.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: name, Version: versions[name], Users: []*statev1.SourceUser{user}})
			default:
				user.UntrustedName = c.oneIn(5)
				fsmtest.Do(c.Cluster, source.AcceptLogin, &statev1.AcceptSourceLoginRequest{
					Source: name, Version: versions[name], Id: c.newID(), ExpiresUnixNanos: c.inDays(1), User: user,
				})
			}
		}
	})
}
