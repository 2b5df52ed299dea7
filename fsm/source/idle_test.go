package source_test

import (
	"testing"
	"time"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// newNotifyingSite has rosa, who has just logged in. Her notices are due 100 and 20 seconds before the limit.
func newNotifyingSite(t *testing.T) *sharedSite {
	s := newSharedSite(t)
	notifytest.Record(s.Machine)
	s.setIdleLimit(600)
	s.mustReport("sso", staffIf(false))
	return s
}

func (s *sharedSite) setIdleLimit(seconds uint32) {
	s.add(&pb.SourceConfig{
		Name: "sso", Kind: source.OpenID, Url: "https://sso", Client: "app", Into: "/user/uni", By: "/workload/uni",
		Create: true, Link: "upn", DisableAfterSeconds: seconds,
	})
}

// wantNotices checks how many notices rosa has had, and that the last one leaves her about so many seconds.
func (s *sharedSite) wantNotices(want int, seconds int64) {
	s.t.Helper()
	var deadlines []time.Time
	for _, e := range notifytest.Events(s.Machine) {
		if e.Type == notify.UserIdle && e.Detail("user") == string(rosa) {
			deadline, _ := time.Parse(time.RFC3339, e.Detail("deadline"))
			deadlines = append(deadlines, deadline)
		}
	}
	if len(deadlines) != want {
		s.t.Fatalf("got %d notices, want %d", len(deadlines), want)
	}
	if want == 0 {
		return
	}
	left := (deadlines[want-1].UnixNano() - s.Position().Time) / calendar.Second
	if left < seconds-2 || left > seconds {
		s.t.Fatalf("the last notice leaves %d seconds, want %d", left, seconds)
	}
}

func TestIdleUserGetsTwoNotices(t *testing.T) {
	s := newNotifyingSite(t)
	s.wantAfter(490, false)
	s.wantNotices(0, 0)
	s.wantAfter(11, false)
	s.wantAfter(0, false)
	s.wantNotices(1, 100)
	s.wantAfter(81, false)
	s.wantNotices(2, 20)
	s.wantAfter(15, false)
	s.wantAfter(6, true)

	// A login starts over, after a disabling or after a notice.
	for _, notices := range []int{3, 4} {
		s.mustReport("sso", staffIf(false))
		s.wantAfter(501, false)
		s.wantNotices(notices, 100)
	}
}

func TestChangedIdleLimitStillGivesNotice(t *testing.T) {
	s := newNotifyingSite(t)
	s.wantAfter(400, false)
	s.setIdleLimit(300)
	s.wantAfter(0, false)
	s.wantNotices(1, 50)
	s.wantAfter(100, false)
	s.wantNotices(2, 10)

	s.setIdleLimit(1200)
	s.wantAfter(100, false)
	s.wantAfter(401, false)
	s.wantNotices(3, 200)
	s.wantAfter(161, false)
	s.wantNotices(4, 40)

	// A lower limit does not break the promise.
	s.setIdleLimit(300)
	s.wantAfter(30, false)
	s.wantAfter(11, true)
}

// mkdirByLink creates a folder as the holder of a link.
func (s *sharedSite) mkdirByLink(link, name string) error {
	id, _ := command.ParseID(link)
	var found drive.Link
	s.View(func(v *command.ReadView) { found, _ = drive.FindLink(v, id) })
	op := &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: found.Root() + "/" + name}}}}
	_, err := fsmtest.Do(s.Cluster, drive.LinkOp, &statev1.LinkOpRequest{Share: link, SecretUnixNanos: found.Secret, Op: op})
	return err
}

func TestIdleUsersPublicLinksKeepWorking(t *testing.T) {
	const data = "/drive/physics/data"
	for name, stop := range map[string]func(*sharedSite){
		"an admin disables her": func(s *sharedSite) {
			fsmtest.Must(s.Operator, identity.Disable, &pb.DisableRequest{Principal: string(rosa)})
		},
		"her credentials are revoked": func(s *sharedSite) {
			fsmtest.Must(s.Operator, identity.Revoke, &pb.RevokeRequest{Principal: string(rosa)})
		},
		"she leaves the project": func(s *sharedSite) {
			fsmtest.Must(s.Operator, project.RemoveMember, &pb.RemoveMemberRequest{Project: "/project/physics", Principal: string(rosa)})
		},
		"the directory locks her": func(s *sharedSite) { s.mustReport("uni", &statev1.SourceUser{Locked: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSharedSite(t)
			s.mustReport("sso", staffIf(false))
			fsmtest.Must(s.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}})
			fsmtest.Must(s.Operator, drive.Create, &pb.CreateDriveRequest{Path: data})
			fsmtest.Must(s.Operator, project.ChangeMember, &pb.ChangeMemberRequest{Project: "/project/physics", Principal: string(rosa), Deputy: new(true)})
			deputy := s.As(command.Caller{Principal: rosa, Method: command.ByCertificate, Issued: s.Position().Time})
			link := fsmtest.Must(deputy, drive.Share, &pb.CreateShareRequest{Path: data, Link: true, Permissions: []string{"Read", "Write"}}).Id
			share := fsmtest.Must(deputy, drive.Share, &pb.CreateShareRequest{Path: data, With: []string{"/user/boss"}}).Id
			wantWorking := func(id string, want bool) {
				t.Helper()
				inactive, err := fsmtest.Ask(s.Operator, drive.Shares, &pb.DriveSharesRequest{Path: data, OnlyInactive: true})
				works := err == nil
				for _, one := range inactive.GetShares() {
					works = works && one.Id != id
				}
				if works != want {
					t.Fatalf("share %s works: %t, want %t (%v)", id, works, want, err)
				}
			}

			if err := s.mkdirByLink(link, "before"); err != nil {
				t.Fatal(err)
			}
			backup := s.Save()
			s.wantAfter(110, true)
			if s.mkdirByLink(link, "after") == nil {
				t.Error("an idle user's link still changes files")
			}
			wantWorking(link, true)
			wantWorking(share, false)
			s.Restore(backup)
			wantWorking(link, true)
			stop(s)
			wantWorking(link, false)
		})
	}
}
