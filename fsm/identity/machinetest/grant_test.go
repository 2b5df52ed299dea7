package machinetest

import (
	"errors"
	"fmt"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// grantSite has the client /workload/wiki, whose own grants are numbered.
type grantSite struct{ *fsmtest.Machine }

func newGrantSite(t *testing.T) grantSite {
	s := grantSite{fsmtest.New(t)}
	s.Upgrade()
	s.Leaf("/workload/wiki")
	s.put(false)
	return s
}

func (s grantSite) put(newSecret bool) {
	fsmtest.Must(s.Operator, identity.PutClient, &pb.PutClientRequest{Client: &pb.ClientSettings{Id: "/workload/wiki"}, NewSecret: newSecret})
}

func (s grantSite) client() (c identity.Client) {
	s.View(func(v *command.ReadView) { c, _ = identity.RegisteredClient(v, "/workload/wiki") })
	return c
}

func (s grantSite) start(number int, lifetime int64) {
	c := s.client()
	fsmtest.Must(s.Cluster, identity.StartGrant, &statev1.StartGrantRequest{
		Id: fmt.Sprint(number), ClientBorn: c.Workload.NodeID, ClientGeneration: c.Generation, Principal: "/workload/wiki", Born: c.Workload.NodeID,
		ExpiresUnixNanos: s.Position().Time + lifetime,
	})
}

func (s grantSite) stores(number int) (ok bool) {
	s.View(func(v *command.ReadView) { ok = identity.IsGrant(v, fmt.Sprint(number)) })
	return ok
}

func TestGrantsAreBoundedAndPruned(t *testing.T) {
	if testing.Short() {
		t.Skip("it fills a limit")
	}
	t.Parallel()
	s := newGrantSite(t)
	s.start(0, identity.OfflineNanos)
	for i := 1; i <= 1000; i++ {
		s.start(i, calendar.Day)
	}
	if !s.stores(0) || s.stores(1) || !s.stores(2) {
		t.Error("the 1001st grant did not displace exactly the one that expires first")
	}
	s.Wait(calendar.Day + calendar.Second)
	s.start(1001, 2*calendar.Day)
	if !s.stores(0) || s.stores(2) || s.stores(3) {
		t.Error("a new grant did not prune several expired ones")
	}
}

func TestARestoreRevivesNoClientSecretOrGrant(t *testing.T) {
	t.Parallel()
	backup, cluster := newGrantSite(t), newGrantSite(t)
	backup.start(1, calendar.Day)
	cluster.put(true)
	backup.View(func(old *command.ReadView) {
		cluster.View(func(current *command.ReadView) {
			tx := old.Trial(3)
			identity.Inherit(tx, current, true, identity.Secrets{})
			if c, _ := identity.RegisteredClient(tx, "/workload/wiki"); c.Generation != cluster.client().Generation || identity.IsGrant(tx, "1") {
				t.Errorf("the restored client has generation %d, and the grant exists: %v", c.Generation, identity.IsGrant(tx, "1"))
			}
		})
	})
}

// authorize returns the grant that a code of ada for the wiki would start.
func (s grantSite) authorize(id string) (g *statev1.StartGrantRequest) {
	c := s.client()
	s.View(func(v *command.ReadView) {
		ada, _ := identity.SubjectOf(v, "/user/ada")
		g = &statev1.StartGrantRequest{
			Id: id, ClientBorn: c.Workload.NodeID, ClientGeneration: c.Generation, Principal: "/user/ada", Born: ada.NodeID,
			Scopes: []string{"openid"}, ExpiresUnixNanos: v.Time + calendar.Day, Revocations: c.Revocations(v, ada.NodeID),
		}
	})
	return g
}

func TestRevokingEndsGrantsCodesAndConsentWhileLogTimeStandsStill(t *testing.T) {
	t.Parallel()
	for name, revoke := range map[string]func(grantSite){
		"the consent is revoked": func(s grantSite) {
			fsmtest.Must(s.Operator, identity.RevokeConsent, &pb.RevokeConsentRequest{Client: "/workload/wiki", Principal: "/user/ada"})
		},
		"the client is removed and put again": func(s grantSite) {
			fsmtest.Must(s.Operator, identity.RemoveClient, &pb.RemoveClientRequest{Id: "/workload/wiki"})
			s.put(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := grantSite{fsmtest.New(t)}
			s.Upgrade()
			s.EntryNanos = 0
			s.Leaf("/workload/wiki")
			s.Leaf("/user/ada")
			s.put(false)
			fsmtest.Must(s.Cluster, identity.StartGrant, s.authorize("started"))
			pending := s.authorize("pending")

			revoke(s)
			s.View(func(v *command.ReadView) {
				if _, _, err := identity.ActiveGrant(v, "started", v.Time); err == nil {
					t.Error("the grant is still active")
				}
			})
			if res, err := fsmtest.Ask(s.Operator, identity.Consents, &pb.ConsentsRequest{Principal: "/user/ada"}); err != nil || len(res.Consents) > 0 {
				t.Errorf("got the consents %v, %v; want none", res, err)
			}
			fsmtest.Must(s.Cluster, identity.StartGrant, s.authorize("new"))
			if _, err := fsmtest.Do(s.Cluster, identity.StartGrant, pending); !errors.Is(err, fault.Unauthenticated) {
				t.Errorf("a code from before: got %v, want a refusal", err)
			}
		})
	}
}
