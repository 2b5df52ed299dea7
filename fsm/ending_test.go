package fsm_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	"acquired/fsm/source"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

const (
	leaverPath  = "/user/uni/ada"
	leavesGroup = "leave a directory's group"
	isLockedOut = "lock in the directory"
)

// leaver is a centre with a deputy whose access is about to end.
type leaver struct {
	*centre
	t *testing.T
	// path is where she is now, or was last.
	path path.Path
	// isLocal is false if a directory has her account and her password.
	isLocal bool
}

// An ending is one way to end access. undo tries to bring the access back.
type ending struct {
	name, column string
	do, undo     func(*leaver)
}

var endings = []ending{
	{"disable", "disabled", func(l *leaver) {
		fsmtest.Must(l.Operator, identity.Disable, &pb.DisableRequest{Principal: leaverPath})
	}, (*leaver).enable},
	{"last day of the account", "disabled", func(l *leaver) {
		fsmtest.Must(l.Operator, identity.Disable, &pb.DisableRequest{Principal: leaverPath, EndUnixNanos: l.soon()})
	}, (*leaver).enable},
	{isLockedOut, "disabled",
		func(l *leaver) { l.sync(&statev1.SourceUser{Locked: true}) },
		func(l *leaver) { l.sync(&statev1.SourceUser{}) }},
	{"end the logins", "logins ended", func(l *leaver) {
		fsmtest.Must(l.Operator, identity.Revoke, &pb.RevokeRequest{Principal: leaverPath, LoginsOnly: true})
	}, (*leaver).enable},
	{"revoke", "revoked", func(l *leaver) {
		fsmtest.Must(l.Operator, identity.Revoke, &pb.RevokeRequest{Principal: leaverPath})
	}, func(l *leaver) {
		l.rename("eve")
		l.rename("ada")
	}},
	{"rename", "renamed", func(l *leaver) { l.rename("eve") }, func(l *leaver) { l.rename("ada") }},
	{"rename and reuse the name", "renamed", func(l *leaver) {
		l.rename("eve")
		l.Leaf(leaverPath)
	}, func(l *leaver) {
		l.Remove(leaverPath)
		l.rename("ada")
	}},
	{"remove", "removed", (*leaver).remove, (*leaver).recreate},
	{"disable and remove", "removed", func(l *leaver) {
		fsmtest.Must(l.Operator, identity.Disable, &pb.DisableRequest{Principal: leaverPath})
		l.remove()
	}, (*leaver).recreate},
	{"erase", "removed", func(l *leaver) {
		l.prepareRemoval()
		fsmtest.Must(l.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: l.nodeID(leaverPath)})
	}, (*leaver).recreate},
	{"remove the member", "membership ends", func(l *leaver) { l.dismissAs(l.manager()) }, (*leaver).promote},
	{"leave", "membership ends", func(l *leaver) { l.dismissAs(l.herself()) }, (*leaver).promote},
	{"last day of the membership", "membership ends", func(l *leaver) {
		fsmtest.Must(l.manager(), project.ChangeMember, &pb.ChangeMemberRequest{Project: centreProject, Principal: leaverPath, EndUnixNanos: l.soon()})
	}, (*leaver).promote},
	{leavesGroup, "membership ends", func(l *leaver) { l.sync(&statev1.SourceUser{}) }, (*leaver).promote},
	{"demote", "demoted", func(l *leaver) { l.setDeputy(false) }, (*leaver).promote},
}

// TestEveryWayToEndAccess crosses each credential and standing permission with each way to end it. The
// expected results are the manual's table.
func TestEveryWayToEndAccess(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	table := readEndingTable(t)
	rows := make(map[string]bool)
	for _, h := range holdings {
		rows[h.row] = true
	}
	if got, want := slices.Sorted(maps.Keys(table)), slices.Sorted(maps.Keys(rows)); !slices.Equal(got, want) {
		t.Fatalf("the manual has the rows %q, want %q", got, want)
	}
	for _, e := range endings {
		t.Run(e.name, func(t *testing.T) {
			// Trying a holding may use it up, so each stage has its own centre.
			before, after, undone := tryHoldings(t, e), tryHoldings(t, e, e.do), tryHoldings(t, e, e.do, e.undo)
			for i, h := range holdings {
				got := "ends"
				switch {
				case !before[i]:
					got = "never worked"
				case after[i]:
					got = "stays"
				case undone[i]:
					got = "paused"
				}
				if want := table[h.row][e.column]; got != want {
					t.Errorf("%s (holding %d): got %q, the manual says %q", h.row, i, got, want)
				}
			}
		})
	}
}

// readEndingTable returns the cells of the manual's table, by row and column.
func readEndingTable(t *testing.T) map[string]map[string]string {
	page, err := os.ReadFile("../docs/reference/ending-access.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "| credential or permission")
	text, _, _ = strings.Cut(text, "\n\n")
	var lines [][]string
	for line := range strings.Lines(text) {
		cells := strings.Split(strings.TrimPrefix(line, "|"), "|")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		lines = append(lines, cells[:len(cells)-1])
	}
	columns := lines[0][1 : len(lines[0])-1]
	for _, column := range columns {
		if !slices.ContainsFunc(endings, func(e ending) bool { return e.column == column }) {
			t.Errorf("no ending tests the column %q", column)
		}
	}
	table := make(map[string]map[string]string)
	for _, cells := range lines[2:] {
		row, reason := cells[0], cells[len(cells)-1]
		if slices.Contains(cells, "stays") && reason == "" {
			t.Errorf("%s stays without a reason", row)
		}
		table[row] = make(map[string]string)
		for i, column := range columns {
			table[row][column] = cells[i+1]
		}
	}
	return table
}

// tryHoldings gives a deputy all holdings, takes the steps, and reports which holdings work then.
func tryHoldings(t *testing.T, e ending, steps ...func(*leaver)) (works []bool) {
	l := &leaver{centre: newResumeCentre(t, system.Format), t: t, path: leaverPath}
	l.Clause("/user", command.Write, "/role/cloudadmin")
	l.Clause("/user", command.Admin, "/role/cloudadmin")
	config := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/admin"}
	fsmtest.Must(l.Operator, source.Record, &statev1.RecordSourceRequest{Source: config})
	switch e.name {
	case leavesGroup:
		l.sync(&statev1.SourceUser{Grants: []string{centreProject}})
	case isLockedOut:
		l.sync(&statev1.SourceUser{})
	default:
		l.isLocal = true
		l.Leaf(leaverPath)
	}
	l.promote()
	l.prepareHoldings()
	var probes []probe
	for _, h := range holdings {
		probes = append(probes, h.obtain(l))
	}
	for _, step := range steps {
		step(l)
		l.pass(2 * calendar.Second)
	}
	for _, try := range probes {
		works = append(works, try())
	}
	return works
}

func (l *leaver) soon() *int64 { return new(l.Position().Time + calendar.Second) }

func (l *leaver) nodeID(p path.Path) (nodeID uint64) {
	l.View(func(v *command.ReadView) { nodeID = tree.RefTo(v, p).NodeID })
	return nodeID
}

func (l *leaver) sync(entry *statev1.SourceUser) {
	entry.Id, entry.Name = "1", "ada"
	req := &statev1.UpdateSourceUsersRequest{Source: "uni", Users: []*statev1.SourceUser{entry}}
	l.View(func(v *command.ReadView) {
		directory, _ := source.Find(v, "uni")
		req.Version = directory.Version
	})
	fsmtest.Must(l.Cluster, source.UpdateUsers, req)
}

func (l *leaver) enable() {
	fsmtest.Must(l.Operator, identity.Enable, &pb.EnableRequest{Principal: leaverPath})
}

func (l *leaver) rename(name string) {
	l.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(l.path), Name: name}}})
	l.path = l.path.Parent() + "/" + path.Path(name)
}

// prepareRemoval hands over her subproject, because a manager cannot be removed.
func (l *leaver) prepareRemoval() {
	fsmtest.Must(l.Operator, project.Change, &pb.ChangeProjectRequest{Path: leaverSubproject, Manager: "/user/manager"})
}

func (l *leaver) remove() {
	l.prepareRemoval()
	l.Remove(leaverPath)
}

func (l *leaver) recreate() { l.Leaf(leaverPath) }

func (l *leaver) dismissAs(by *fsmtest.Client) {
	fsmtest.Must(by, project.RemoveMember, &pb.RemoveMemberRequest{Project: centreProject, Principal: leaverPath})
}

func (l *leaver) promote() { l.setDeputy(true) }

func (l *leaver) setDeputy(isDeputy bool) {
	fsmtest.Must(l.manager(), project.ChangeMember, &pb.ChangeMemberRequest{Project: centreProject, Principal: leaverPath, Deputy: &isDeputy})
}
