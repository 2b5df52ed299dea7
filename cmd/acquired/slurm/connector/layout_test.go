package connector

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

// siteOf reads accounts such as "physics<top:rosa,ada": a name, its parent and its users.
func siteOf(specs ...string) site {
	s := site{accounts: accounts{}, saved: newSavedSettings(), top: "top", inPartitions: map[string]bool{"bought": true}}
	for _, spec := range append(specs, "root<", "top<root") {
		spec, users, _ := strings.Cut(spec, ":")
		name, parent, _ := strings.Cut(spec, "<")
		existing := func(user string) *association {
			a := plannedAssociation(associationKey{account: name, user: user})
			a.planned = false
			return &a
		}
		s.accounts[name] = newAccount(*existing(""), parent)
		for user := range strings.FieldsFuncSeq(users, func(r rune) bool { return r == ',' }) {
			s.accounts[name].users[user] = []*association{existing(user)}
		}
	}
	return s
}

func TestAccountNames(t *testing.T) {
	s := siteOf("physics<top", "physics.gone<physics", "physics.seized<physics", "old<top", "capped<top", "other<root", "condo<top", "site<root")
	s.accounts["capped"].restricted = true
	bound := func(account string) *pb.AccountBinding { return &pb.AccountBinding{Account: account} }
	l := newLayout([]*pb.RosterProject{
		{Path: "/project/old", Serial: 1, Annotation: "physics", Aliases: []string{"old"}},
		{Path: "/project/renamed", Serial: 2, Aliases: []string{"physics"}, Payer: "/project/renamed"},
		{Path: "/project/renamed/a~b", Serial: 3, Payer: "/project/renamed"},
		{Path: "/project/renamed/a~b/c", Serial: 4, Annotation: "C", Payer: "/project/renamed"},
		{Path: "/project/renamed/own", Serial: 5, Payer: "/project/renamed/own"},
		{Path: "/project/renamed/takes", Serial: 6, Annotation: "physics.seized"},
		{Path: "/project/renamed/partition", Serial: 7, Annotation: "bought"},
		{Path: "/project/root", Serial: 8},
		{Path: "/project/x", Serial: 9, Annotation: "x set parent=root"},
		{Path: "/project/condo", Serial: 10},
		{Path: "/project/capped", Serial: 11, Aliases: []string{"capped"}, Annotation: "uncapped"},
		{Path: "/project/watched", Serial: 12, Binding: bound("site"), Annotation: "escape"},
		{Path: "/project/watched/new", Serial: 13},
		{Path: "/project/elsewhere", Serial: 14, FundedElsewhere: true},
		{Path: "/project/secret", Serial: 15, Barred: "levels"},
	}, s)

	want := map[string]string{
		"/project/old": "top/old", "/project/renamed": "top/physics", "/project/renamed/a~b/c": "physics/c", "/project/renamed/own": "physics/renamed.own",
		"/project/capped": "top/capped", "/project/watched": "root/site, not enforced",
	}
	for _, p := range l.projects {
		var got string
		if p.account != "" {
			got = s.accounts[p.account].parent + "/" + p.account
		}
		if p.account != "" && !p.enforced {
			got += ", not enforced"
		}
		if got != want[p.Path] {
			t.Errorf("%s: got %q, want %q", p.Path, got, want[p.Path])
		}
	}
	if len(l.problems) != 8 {
		t.Errorf("got the problems %q, want 8", l.problems)
	}
	for account, want := range map[string]string{"old": "/project/old", "physics.gone": "/project/renamed", "condo": "", "other": "", "top": ""} {
		var got string
		if p := l.chargedFor(account); p != nil {
			got = p.Path
		}
		if got != want {
			t.Errorf("the jobs of %s are charged to %q, want %q", account, got, want)
		}
	}
}

func TestGates(t *testing.T) {
	for _, test := range []struct {
		name     string
		accounts []string
		// projects has names below /project, with a $ for funds of their own, a ? if they are only observed,
		// a ~ if only their members are enforced, and a ! if all is.
		projects, want string
	}{
		{name: "a payer's account", accounts: []string{"a<top:u", "b<a:v", "byhand<a:w", "gone<a:x"}, projects: "a$ a/b", want: "a:a"},
		{name: "only paying children", accounts: []string{"a<top", "b<a:u", "c<a:v"}, projects: "a a/b$ a/c$", want: "b:b c:c"},
		{name: "a paying child", accounts: []string{"a<top:u,v", "b<a:u", "c<a:v"}, projects: "a$ a/b$ a/c", want: "u in a:a v in a:a b:b c:a"},
		{name: "an observed child", accounts: []string{"a<top:u", "b<a:v"}, projects: "a$ a/b?", want: "u in a:a"},
		{name: "a child that is not below its payer", accounts: []string{"a<top:u", "b<top:v"}, projects: "a$ a/b", want: "a:a b:a"},
		{name: "members only", accounts: []string{"a<top:u", "b<a:v"}, projects: "a~ a/b$"},
		{name: "a child with members only", accounts: []string{"a<top:u", "b<a:v"}, projects: "a$ a/b~", want: "u in a:a"},
		{name: "an enforced child below members only", accounts: []string{"a<top:u", "b<a:v"}, projects: "a~ a/b$!", want: "b:b"},
		{name: "a removed project", accounts: []string{"gone<top:u", "byhand<top:v"}, want: "gone:"},
	} {
		s := siteOf(test.accounts...)
		s.saved.setManaged("gone", true)
		var roster []*pb.RosterProject
		for spec := range strings.FieldsSeq(test.projects) {
			p := &pb.RosterProject{Path: "/project/" + strings.TrimRight(spec, "$?~!")}
			p.Aliases = []string{path.Base(p.Path)}
			if strings.Contains(spec, "$") {
				p.Payer = p.Path
			}
			for mark, mode := range map[string]string{"?": modeObserve, "~": modeMembers, "!": modeEnforce} {
				if strings.HasSuffix(spec, mark) {
					p.Binding = &pb.AccountBinding{Mode: mode}
				}
			}
			roster = append(roster, p)
		}
		gates := newLayout(roster, s).placeGates()
		var got []string
		for _, key := range slices.SortedFunc(maps.Keys(gates), compareKeys) {
			got = append(got, key.String()+":"+gates[key].account)
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: got the gates %q, want %s", test.name, got, test.want)
		}
	}
}

func TestArchivedProjectIsBlockedAtOnceAndKeepsItsJobs(t *testing.T) {
	for _, mode := range []string{modeEnforce, modeMembers} {
		s := siteOf("a<top:ada,bo,cy")
		r := (&connector{Config: Config{Users: "/user", MaxBlocks: 1}}).newRound()
		r.saved, r.names, r.database, r.snapshot = s.saved, &unixNames{}, &database{accounts: s.accounts}, &snapshot{}
		r.jobs = []job{{id: "7", key: associationKey{account: "a", user: "bo"}, state: "PENDING", allTasks: 1}}
		r.layout = newLayout([]*pb.RosterProject{
			{Path: "/project/a", Aliases: []string{"a"}, Binding: &pb.AccountBinding{Mode: mode}, Barred: "it is archived", Archived: true},
		}, s)
		r.findMembers()
		c := &changes{}
		r.planBlocks(c)
		held := slices.ContainsFunc(c.blocks, func(block *Change) bool { return block.Held })
		if len(c.blocks) != 3 || held || len(c.cancels) > 0 || len(r.layout.problems) > 0 {
			t.Errorf("%s: got %d blocks (held: %t), %d cancellations and the problems %q, want only 3 blocks", mode, len(c.blocks), held, len(c.cancels), r.layout.problems)
		}
	}
}

// TestRestoreKeepsJobsBehindAnOlderBlock has a user whose membership a restore has dropped.
func TestRestoreKeepsJobsBehindAnOlderBlock(t *testing.T) {
	for _, blockedBy := range []string{"archiving", "confirmation"} {
		s, bo := siteOf("a<top:ada,bo,cy"), associationKey{account: "a", user: "bo"}
		cancelsJobs := func(roster *pb.RosterResponse, archived bool) bool {
			r := (&connector{Config: Config{Users: "/user", MaxBlocks: 1, MaxCancels: 20}}).newRound()
			r.saved, r.names, r.database, r.snapshot = s.saved, &unixNames{}, &database{accounts: s.accounts}, &snapshot{}
			r.firstPage = roster
			r.jobs = []job{{id: "7", key: bo, state: "PENDING", allTasks: 1, submit: 1000}}
			r.layout = newLayout([]*pb.RosterProject{
				{Path: "/project/a", Aliases: []string{"a"}, Binding: &pb.AccountBinding{Mode: modeEnforce}, Archived: archived},
			}, s)
			r.findMembers()
			c := &changes{}
			r.planBlocks(c)
			return len(cancelCalls(c.cancels)) > 0
		}
		restored := &pb.RosterResponse{HoldJobsBeforeUnixNanos: new(int64(2000e9))}
		if blockedBy == "archiving" {
			cancelsJobs(&pb.RosterResponse{}, true)
		} else {
			cancelsJobs(restored, false)
			s.saved.setHeld(bo, "")
		}
		if cancelsJobs(restored, false) || !s.saved.originals[bo].untilResume {
			t.Errorf("blocked by %s: got the job released, want it held until the cluster resumes", blockedBy)
		}
		s.saved.setHeld(bo, "")
		if !cancelsJobs(&pb.RosterResponse{}, false) {
			t.Errorf("blocked by %s: got the job kept after the cluster has resumed, want it cancelled", blockedBy)
		}
	}
}

func TestAnUnreadableRowIsKeptAsFailed(t *testing.T) {
	r := &round{connector: &connector{}, database: &database{}, snapshot: &snapshot{}, cluster: "hpc"}
	record := r.recordOf([]string{"7", "1000", "2000", "1500", "1", "1", "COMPLETED", "physics", "rosa", "main", "normal", "billing=1", "7"})
	if record.Project != unreadableRows || record.Id != "7-1000" || record.Space != "the job ends before it starts" {
		t.Errorf("got %v", record)
	}
}

func TestMembersOnlyNeedsNoFundsForTheCluster(t *testing.T) {
	for _, wholeSite := range []bool{false, true} {
		s := siteOf()
		s.membersOnly = wholeSite
		binding := &pb.AccountBinding{Mode: modeMembers}
		if wholeSite {
			binding = nil
		}
		l := newLayout([]*pb.RosterProject{
			{Path: "/project/archive", Binding: binding, FundedElsewhere: true},
			{Path: "/project/secret", Binding: binding, Barred: "levels"},
		}, s)
		accounts, gates := slices.Sorted(maps.Keys(l.owners)), l.placeGates()
		if !slices.Equal(accounts, []string{"archive"}) || len(gates) > 0 {
			t.Errorf("whole site %t: got the accounts %q and the gates %v, want archive and none", wholeSite, accounts, gates)
		}
	}
}
