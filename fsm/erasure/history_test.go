package erasure_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

var roles = []path.Path{"/role/a", "/role/b", "/role/c"}

// standing is what decides a user's permissions at one time.
type standing struct {
	Path                path.Path
	Roles, IndexedRoles []path.Path
	Disabled            bool
	RevokedAt           int64
}

func standings(r kv.Reader) map[uint64]standing {
	all := make(map[uint64]standing)
	for n := range tree.Subtree(r, tree.Users, "") {
		if !identity.IsPrincipal(n) {
			continue
		}
		s := standing{Path: n.Path, Disabled: identity.Disabled(r, n.Path), RevokedAt: identity.RevokedAt(r, n.Path)}
		for _, applied := range identity.Applied(r, n.Path) {
			s.Roles = append(s.Roles, applied.Role)
		}
		all[n.NodeID] = s
	}
	for _, role := range roles {
		for at := range identity.AppliedTo(r, role) {
			id := tree.RefTo(r, at).NodeID
			s := all[id]
			s.IndexedRoles = append(s.IndexedRoles, role)
			all[id] = s
		}
	}
	return all
}

// timeline changes users at random under a few names, and remembers the state at every time.
type timeline struct {
	*centre
	random    *rand.Rand
	seen      map[int64]map[uint64]standing
	everybody []uint64
	erased    map[uint64]bool
	backups   []fsmtest.Backup
}

func pick[T any](l *timeline, all ...T) T { return all[l.random.IntN(len(all))] }

// randomCommand returns one that may well be refused.
func (l *timeline) randomCommand() *statev1.Command {
	change := func(c *pb.Change) *statev1.Command {
		return fsmtest.Command(l.Operator, acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{c}})
	}
	directory := pick(l, "/user/x", "/user/y")
	at := directory + "/" + pick(l, marker, marker+"2")
	switch n := l.random.IntN(20); {
	case n < 4:
		return change(&pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: at, Parents: true}}})
	case n < 5:
		return change(&pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: pick(l, at, directory), Recursive: true}}})
	case n < 8:
		return change(rename(at, pick(l, marker, marker+"2")))
	case n < 10:
		return change(rename(directory, pick(l, "x", "y")))
	case n < 12 && len(l.everybody) > 0:
		id := pick(l, l.everybody...)
		l.erased[id] = true
		return fsmtest.Command(l.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
	case n < 13:
		return fsmtest.Command(l.Operator, identity.Disable, &pb.DisableRequest{Principal: at})
	case n < 14 && l.idAt(at) != 0:
		return fsmtest.Command(l.Operator, identity.Revoke, &pb.RevokeRequest{Principal: at})
	}
	return change(annotation(at, fsmtest.AppliedRole(pick(l, roles...))))
}

func (l *timeline) step() {
	switch l.random.IntN(20) {
	case 0:
		l.backups = append(l.backups, l.Save())
	case 1:
		l.Restore(pick(l, l.backups...))
	default:
		l.Apply(l.randomCommand())
	}
	l.View(func(v *command.ReadView) { l.seen[v.Time] = standings(v) })
	for id := range l.seen[l.now()] {
		if l.erased[id] {
			l.t.Fatalf("%s is back", aliasOf(id))
		}
		l.everybody = append(l.everybody, id)
	}
	slices.Sort(l.everybody)
	l.everybody = slices.Compact(l.everybody)
}

func (l *timeline) checkPast() {
	l.finishErasures()
	l.View(func(v *command.ReadView) {
		for at, want := range l.seen {
			for id, s := range want {
				if l.erased[id] {
					s.Path = s.Path.Parent() + "/" + path.Path(aliasOf(id))
					want[id] = s
				}
			}
			moment := kv.EndOf(at)
			if diff := cmp.Diff(want, standings(v.Past(moment, moment).At(moment))); diff != "" {
				l.t.Fatalf("the users at %s (-want +got):\n%s", calendar.Format(at), diff)
			}
		}
	})
}

// TestThePastStaysTrue requires that an erasure changes nothing in the history but the person's name.
func TestThePastStaysTrue(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := &timeline{centre: newMachine(t), random: rand.New(rand.NewPCG(seed, 0)), seen: map[int64]map[uint64]standing{}, erased: map[uint64]bool{}}
			for _, role := range roles {
				l.Leaf(role)
			}
			l.backups = append(l.backups, l.Save())
			for range 120 {
				l.step()
			}
			l.checkPast()

			var together []*statev1.Command
			for _, id := range l.everybody {
				l.erased[id] = true
				together = append(together, fsmtest.Command(l.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id}))
			}
			l.Apply(together...)
			l.checkPast()

			l.Wait(11 * 366 * calendar.Day)
			l.tick()
			for _, row := range l.rowsWith("history/undo") {
				if strings.HasPrefix(row, "history/undo") {
					t.Errorf("pruning has missed %s", row)
				}
			}
		})
	}
}
