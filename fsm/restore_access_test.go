package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/acl"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

var rulePaths = []path.Path{"/", "/data/x", "/data/y", "/data/z"}

// ruleID identifies one operation of a grant or denial through renames.
type ruleID struct {
	at, subject uint64
	operation   string
	denied      bool
}

// accessState is what "permission list" shows, and the names of the nodes that it can show.
type accessState struct {
	ends  map[ruleID]int64
	names map[uint64]path.Path
}

func (c *centre) accessState() accessState {
	state := accessState{map[ruleID]int64{}, map[uint64]path.Path{}}
	c.View(func(v *command.ReadView) {
		for _, p := range slices.Concat(rulePaths, centreUsers) {
			if n := tree.Find(v, p); n != nil {
				state.names[n.NodeID] = p
			}
		}
		for _, e := range query(v, acl.Permissions, &pb.ListPermissionsRequest{}).GetPermissions() {
			id := ruleID{tree.Find(v, path.Path(e.Path)).NodeID, tree.Find(v, path.Path(e.To)).NodeID, e.Operation, e.Denied}
			state.ends[id] = e.EndUnixNanos
		}
	})
	return state
}

func (s accessState) command(verb string, id ruleID) string {
	if s.names[id.at] == "" || s.names[id.subject] == "" {
		return ""
	}
	return fmt.Sprintf("permission %s %s --op %s --to %s", verb, s.names[id.at], id.operation, s.names[id.subject])
}

// commandsSince returns what takes away the access that was gained since another state.
func (s accessState) commandsSince(before accessState) (commands []string) {
	for id := range before.ends {
		if _, kept := s.ends[id]; id.denied && !kept {
			commands = append(commands, s.command("deny", id))
		}
	}
	for id, end := range s.ends {
		switch endBefore, existed := before.ends[id]; {
		case id.denied:
		case !existed:
			commands = append(commands, s.command("revoke", id))
		case endBefore != 0 && (end == 0 || end > endBefore):
			commands = append(commands, s.command("grant", id)+" --end "+calendar.Format(endBefore))
		}
	}
	slices.Sort(commands)
	return commands
}

func (c *centre) changeAccess() {
	at, operations, to := string(pick(c, rulePaths...)), []string{pick(c, "Read", "Write")}, []string{c.user()}
	end := pick(c, 0, c.Position().Time+calendar.Day, c.Position().Time+9*calendar.Day)
	grant := &pb.Change{Change: &pb.Change_Grant{Grant: &pb.GrantPermissionRequest{Path: at, Operations: operations, To: to, EndUnixNanos: end}}}
	c.change(pick(c, grant, grant, create(at),
		&pb.Change{Change: &pb.Change_Revoke{Revoke: &pb.RevokePermissionRequest{Path: at, Operations: operations, To: to}}},
		&pb.Change{Change: &pb.Change_Deny{Deny: &pb.DenyPermissionRequest{Path: at, Operations: operations, To: to, Remove: c.random.IntN(4) == 0}}},
		&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: at, Name: pick(c, "x", "y", "z")}}},
		pick(c, create(at), &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: at}}}),
	))
}

func listedCommands(lists ...*pb.RestoredAccessList) (commands []string) {
	for _, list := range lists {
		for _, item := range list.GetItems() {
			commands = append(commands, strings.Join(item.Command, " "))
		}
	}
	slices.Sort(commands)
	return commands
}

// The report must equal the difference between the lists of permissions before and after each restore.
func TestRestoreListsLostDenialsAndRevivedGrants(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		c := furnishedCentre(t, seed, system.Format)
		for range 20 {
			c.save()
			for range c.random.IntN(8) {
				pick(c, c.createUser, c.createUser, c.renameUser, c.removeUser)()
				for range 6 {
					c.changeAccess()
				}
			}
			c.save()
			before := c.accessState()
			restored := c.Restore(pick(c, c.backups...).Backup)
			want := c.accessState().commandsSince(before)
			if diff := cmp.Diff(want, listedCommands(restored.LostDenials, restored.RevivedGrants)); diff != "" {
				t.Fatalf("seed %d: the commands (-want +got):\n%s", seed, diff)
			}
		}
	}
}

func TestRestoreOffersNoShareThatWouldGiveMore(t *testing.T) {
	t.Parallel()
	c := furnishedCentre(t, 1, system.Format)
	c.Leaf("/user/erased")
	c.Leaf("/user/former")
	share := func(by *fsmtest.Client, expires int64, with ...string) string {
		return fsmtest.Must(by, drive.Share, &pb.CreateShareRequest{Path: centreDrive, With: with, ExpiresUnixNanos: expires}).Id
	}
	ended := []string{
		share(c.Operator, 0, "/user/erased", "/workload/wiki"),
		share(c.Operator, 0, "/user/former"),
		share(c.manager(), 0, "/workload/wiki"),
		share(c.Operator, c.Position().Time+calendar.Day, "/workload/wiki"),
	}
	share(c.Operator, 0, "/workload/admin")
	fsmtest.Must(c.Operator, acl.Grant, &pb.GrantPermissionRequest{Path: "/data", Operations: []string{"Read"}, To: []string{"/user/erased"}})
	c.Remove("/user/former")
	c.Leaf("/user/former")
	backup := c.Save()
	for _, id := range ended {
		fsmtest.Must(c.Operator, drive.EndShare, &pb.EndShareRequest{Id: id})
	}
	fsmtest.Must(c.Operator, identity.Revoke, &pb.RevokeRequest{Principal: "/user/manager"})
	erase := &pb.ErasePersonRequest{}
	c.View(func(v *command.ReadView) { erase.Id = tree.Find(v, "/user/erased").NodeID })
	fsmtest.Must(c.Operator, erasure.Erase, erase)
	c.Wait(2 * calendar.Day)

	restored := c.Restore(backup)
	want := []string{"", "", "drive share " + centreDrive + "/ --with /workload/wiki"}
	if diff := cmp.Diff(want, listedCommands(restored.EndedShares, restored.RevivedGrants)); diff != "" {
		t.Errorf("the commands of %v (-want +got):\n%s", restored.EndedShares, diff)
	}
}

func TestRestoreCutsLongLists(t *testing.T) {
	t.Parallel()
	for _, directory := range []string{"/data", "/data" + strings.Repeat("/"+strings.Repeat("d", 60), 6)} {
		c := furnishedCentre(t, 1, system.Format)
		deny := &pb.DenyPermissionRequest{Path: directory, Operations: strings.Fields("View Read Write Admin Spend Submit Work Meter Share Publish Backup")}
		c.Directory(path.Path(directory))
		for i := range 100 {
			deny.To = append(deny.To, fmt.Sprint("/user/u", i))
			c.Leaf(path.Path(deny.To[i]))
		}
		backup := c.Save()
		fsmtest.Must(c.Operator, acl.Deny, deny)
		got := c.Restore(backup).LostDenials
		if size := proto.Size(got); got.Count != 1100 || len(got.Items) < 500 || len(got.Items) > 1000 || size > 516<<10 {
			t.Errorf("got %d of %d denials in %d bytes, want 500 to 1000 of 1100 in 512 KiB", len(got.Items), got.Count, size)
		}
	}
}
