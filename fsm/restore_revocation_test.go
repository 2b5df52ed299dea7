package fsm_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"acquired/fsm"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const chainSeeds, chainSteps = 21, 150

func furnishedCentre(t *testing.T, seed uint64, format uint32) *centre {
	c := &centre{Machine: fsmtest.New(t), random: rand.New(rand.NewPCG(seed, 2)), numbers: map[string]command.ID{}}
	c.form(format)
	c.furnish()
	return c
}

// refusal returns what a server answers to a restore without --forget-revocations. It changes nothing.
func (c *centre) refusal(b *centreBackup) (err error) {
	engine := kv.NewMemory()
	b.CopyTo(engine)
	c.View(func(v *command.ReadView) {
		_, err = fsm.Restore(engine, v.View, fsm.RestoreOptions{By: command.Caller{Principal: "/user/operator"}, SameName: true, KeepRevocations: true})
	})
	return err
}

// TestChainsOfRestores has an operator go back and forth between backups while credentials are issued and
// revoked. No accepted restore revives one, and the advice of a refusal always leads to the backup.
func TestChainsOfRestores(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(chainSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := &restoreChain{centre: furnishedCentre(t, seed, system.Format), savedBefore: map[string]*centreBackup{}}
			c.run()
			if c.violation != "" {
				t.Errorf("%s, after:\n%s", c.violation, strings.Join(c.log, "\n"))
			}
		})
	}
}

type restoreChain struct {
	*centre
	// savedBefore has the before.tar of each restore, by the time of that restore.
	savedBefore map[string]*centreBackup
}

func (c *restoreChain) run() {
	c.save()
	steps := c.steps()
	for i := 0; i < chainSteps && c.violation == ""; i++ {
		switch n := c.random.IntN(100); {
		case n < 8:
			c.save()
		case n < 14:
			for range 1 + c.random.IntN(3) {
				c.reach(pick(c.centre, c.backups...))
			}
		default:
			pick(c.centre, steps...)()
			c.observe()
		}
	}
}

// reach restores a backup as the runbook says.
func (c *restoreChain) reach(b *centreBackup) {
	if refused, ok := errors.AsType[*fault.Fault](c.refusal(b)); ok {
		advised := c.savedBefore[refused.Details["dropped_at"]]
		if advised == nil || advised.index <= b.index {
			c.violated("the refusal of index %d names no later snapshot: %v", b.index, refused)
			return
		}
		c.reach(advised)
		if err := c.refusal(b); err != nil {
			c.violated("index %d is refused after following the advice: %v", b.index, err)
		}
	}
	before := c.save()
	if c.random.IntN(2) == 0 { // a live cluster audits something in between
		pick(c.centre, c.runJob, c.grantAllocation, c.addAccessKey, c.createUser, c.share)()
	}
	c.Wait(calendar.Second)
	restored := c.Restore(b.Backup)
	c.savedBefore[calendar.Format(restored.Time/calendar.Second*calendar.Second)] = before
	c.log = append(c.log, fmt.Sprintf("restore index %d at %d", b.index, restored.Index))
	c.checkNothingRevived(b, restored)
	c.replaceDocumentKey()
	c.observe()
}

// replaceableSecrets can come back if they are removed between two restores: see TestUndoingARestoreWarnsOfRemovedSecrets.
var replaceableSecrets = []string{"passwords", "external issuers", "OpenID clients", "identity sources", "webhooks and mail servers"}

func (c *restoreChain) checkNothingRevived(b *centreBackup, restored fsm.Restored) {
	for _, one := range c.credentials {
		one.worked = one.works()
		_, existed := b.credentials[one]
		one.carried = one.carried || one.worked && !existed
		if !one.worked || !one.revoked {
			continue
		}
		// A store comes back with its key, because it has the backup's files.
		isStoreKey := one.kind == "keys of S3 stores" && reports(restored.CameBack, one.kind)
		wasCarried := one.carried && slices.Contains(replaceableSecrets, one.kind)
		if !isStoreKey && !wasCarried {
			c.violated("%s works again", one.name)
		}
		one.revoked = false
	}
}

func TestUndoingARestoreWarnsOfRemovedSecrets(t *testing.T) {
	t.Parallel()
	c := furnishedCentre(t, 1, system.Format)
	c.putIssuer()
	early := c.Save()
	c.putIssuer()
	before := c.Save()
	c.Restore(early)
	fsmtest.Must(c.Operator, identity.RemoveIssuer, &pb.RemoveIssuerRequest{Issuer: "ci"})
	if got := c.Restore(before).CameBack; !reports(got, "possibly what identity.remove_issuer removed") {
		t.Errorf("got %v, want a warning about the issuer", got)
	}
}

func TestWhichDroppedBackupsAreRefused(t *testing.T) {
	t.Parallel()
	revoke := func(c *centre) {
		fsmtest.Must(c.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/manager"})
	}
	cases := map[string]func(*centre){
		"a revocation": revoke,
		"a removal":    func(c *centre) { c.Remove("/workload/wiki") },
		"a denial": func(c *centre) {
			c.Change(&pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: "/data", Operations: []string{"Read"}, To: []string{"/user/manager"}}}})
		},
		"a clause": func(c *centre) { c.Clause("/data", command.Write, "/role/cloudadmin") },
		"nothing":  func(*centre) {},
		"a refused revocation": func(c *centre) {
			attempt(c, c.manager(), identity.Revoke, &pb.RevokeRequest{Principal: "/workload/admin"})
		},
		"everyday work": func(c *centre) {
			fsmtest.Must(c.Cluster, system.RecordBackup, &statev1.RecordBackupRequest{Principal: "/user/operator"})
			c.Principal("/user/new", "/role/cloudadmin")
			for _, step := range []func(){c.runJob, c.upload, c.grantAllocation, c.share, c.makeRequest, c.toggleGrant} {
				step()
			}
		},
		"a revocation in a drill": func(c *centre) {
			fsmtest.Must(c.Operator, system.BeginDrill, &pb.BeginDrillRequest{Force: true})
			revoke(c)
		},
		"a rebuild": func(c *centre) {
			revoke(c)
			c.Lose()
			c.form(system.Format)
		},
	}
	refused := []string{"a revocation", "a removal", "a denial", "a clause"}
	for name, between := range cases {
		for _, format := range []uint32{7, system.Format} {
			t.Run(fmt.Sprint(name, " at format ", format), func(t *testing.T) {
				c := furnishedCentre(t, 1, format)
				early := c.save()
				c.share()
				late := c.save()
				between(c)
				c.Restore(early.Backup)
				if err := c.refusal(early); err != nil {
					t.Errorf("a retry is refused: %v", err)
				}
				c.Restore(early.Backup)
				want := format > 7 && slices.Contains(refused, name)
				if err := c.refusal(late); (err != nil) != want {
					t.Errorf("got %v, want a refusal: %t", err, want)
				}
			})
		}
	}
}
