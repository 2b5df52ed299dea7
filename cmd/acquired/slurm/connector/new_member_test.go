package connector

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "acquired/proto/acquired/v1"
)

// TestANewUserIsAsFreeAsTheFreestNeighbour gives users and the accounts above random limits, and blocks some users
// as the connector does.
func TestANewUserIsAsFreeAsTheFreestNeighbour(t *testing.T) {
	rising := map[string][]string{
		"MaxJobs": {"0", "9", "10", ""}, "GrpTRES.mem": {"900", "1536", "20480", "1048576", ""}, "MaxWall": {"23:00:00", "1-00:00:00", "10-00:00:00", ""},
		"MaxTRES.cpu": {"8", "64", "100", ""},
	}
	for seed := range uint64(300) {
		random, s := rand.New(rand.NewPCG(seed, 0)), siteOf("lab<top:ada,bo,cy", "thesis<lab")
		freest := make(map[string]int)
		leavers := random.IntN(4)
		for i, user := range s.accounts["lab"].userAssociations() {
			own := limits{}
			for _, name := range slices.Sorted(maps.Keys(rising)) {
				rank := random.IntN(len(rising[name]))
				if i >= leavers || leavers == 3 {
					freest[name] = max(freest[name], rank)
				}
				if value := rising[name][rank]; value != "" {
					own[name] = value
				}
			}
			user.setLimits(own)
			if i < leavers {
				block(s, user)
			}
		}
		inherited := make(map[string]int)
		for _, account := range []string{"root", "top", "lab"} {
			own := limits{}
			for _, name := range slices.Sorted(maps.Keys(rising)) {
				if rank := random.IntN(3); random.IntN(3) == 0 {
					own[name], inherited[name] = rising[name][rank], rank
				}
			}
			s.accounts[account].setLimits(own)
		}
		for name, rank := range inherited {
			if name != "GrpTRES.mem" && freest[name] > rank {
				freest[name] = slices.Index(rising[name], "")
			}
		}
		for _, account := range []string{"lab", "thesis"} {
			got := s.patternFor(account, "new", nil)[""]
			for name, values := range rising {
				if want := values[freest[name]]; got[name] != want || got["GrpJobs"] != "" {
					t.Fatalf("seed %d: a new user of %s gets %v, want %s=%s", seed, account, got, name, want)
				}
			}
		}
	}
}

func block(s site, user *association) {
	(&round{saved: s.saved}).keepJobLimits(user)
	clear(user.jobs[:])
}

func TestACopiedLimitDoesNotReplaceASubaccountsOwn(t *testing.T) {
	s := siteOf("lab<top:ada", "course<lab")
	s.accounts["lab"].users["ada"][0].setLimits(limits{"MaxWall": "7-00:00:00", "GrpJobs": "5"})
	s.accounts["course"].setLimits(limits{"MaxWall": "01:00:00", "GrpJobs": "50"})
	if got := fmt.Sprint(s.patternFor("course", "new", nil)[""].arguments()); got != "[GrpJobs=5]" {
		t.Errorf("got %s", got)
	}
}

func TestWithheldMembers(t *testing.T) {
	s := siteOf("lab<top:present,blocked,banned,returning", "other<top:banned")
	s.accounts["other"].users["banned"][0].setLimits(limits{"MaxJobs": "0"})
	for _, user := range []string{"blocked", "banned", "returning"} {
		block(s, s.accounts["lab"].users[user][0])
	}
	l := newLayout([]*pb.RosterProject{
		{Path: "/project/lab", Binding: &pb.AccountBinding{Account: "lab"}}, {Path: "/project/lab/thesis"}, {Path: "/project/remote", NotAddedBy: "a"},
	}, s)
	for i, want := range []string{"present returning", "banned present returning"} { // a new association gets the ban
		p := l.projects[i]
		p.members = make(map[string]member)
		for user, annotation := range map[string]string{"present": "a", "blocked": "a", "absent": "a", "banned": "", "returning": ""} {
			p.members[user] = member{&pb.RosterMember{NotAddedBy: annotation}, user}
		}
		l.withholdMembers(p, s.stoppedUsers())
		if got := strings.Join(slices.Sorted(maps.Keys(p.members)), " "); got != want {
			t.Errorf("%s has the users %s, want %s", p.Path, got, want)
		}
	}
	(&round{layout: l, saved: s.saved, database: &database{accounts: s.accounts}}).keepAdmitted()
	block(s, s.accounts["lab"].users["present"][0])
	if !l.hasAccess(l.projects[0], "present") {
		t.Error("a temporary block ends the access that the site gave")
	}
	if got := s.patternFor("other", "new", s.stoppedUsers())[""]; len(got) > 0 {
		t.Errorf("the only user's ban spreads: %v", got)
	}
	if s.accounts["remote"] != nil {
		t.Error("a project of another cluster gets an account")
	}
}

func TestANewUserGetsTheQOSThatAllHave(t *testing.T) {
	for lists, want := range map[[2]string]string{
		{"+long", "+long"}: "", {"+long", ""}: "", {"+long,-normal", "long,normal"}: "long", {"+long", "+gpu"}: "normal", {"low", "debug"}: "low",
		{"long,normal", "+long"}: "", {"low", "low"}: "low", {"+low,-normal", "+low,-normal"}: "+low,-normal",
	} {
		s := siteOf("lab<top:ada,bo")
		s.accounts["root"].setLimits(limits{"QOS": "normal"})
		for i, user := range s.accounts["lab"].userAssociations() {
			user.setLimits(limits{"QOS": lists[i]})
		}
		if got := s.patternFor("lab", "new", nil)[""]["QOS"]; got != want {
			t.Errorf("%q: got %q, want %q", lists, got, want)
		}
	}
}

func TestAUserKeepsTheirOwnLimitsInANewSubaccount(t *testing.T) {
	s := siteOf("lab<top:ada,bo", "thesis<lab")
	s.accounts["lab"].users["ada"][0].setLimits(limits{"MaxJobs": "3", "Priority": "5", "QOS": "+long"})
	s.accounts["lab"].setLimits(limits{"MaxJobs": "1", "QOS": "normal"})
	if got := fmt.Sprint(s.patternFor("thesis", "ada", nil)[""].arguments()); got != "[MaxJobs=3 Priority=5 QOS=+long]" {
		t.Errorf("got %s", got)
	}
}

// parseLimits reads settings as sacctmgr prints them, such as "QOS=long GrpTRES=cpu=4".
func parseLimits(text string) limits {
	parsed := limits{}
	for setting := range strings.FieldsSeq(text) {
		field, value, _ := strings.Cut(setting, "=")
		parsed.add(field, value)
	}
	return parsed
}

func TestWhatANewUserGetsFromTheOnlyOther(t *testing.T) {
	for _, test := range []struct{ account, user, want string }{
		{"", "GrpTRES=bb/lua=2.50G,cpu=1536,mem=1.50T", "GrpTRES=bb/lua=2560,cpu=1536,mem=1572864"},
		{"", "GrpTRESMins=mem=2? MaxTRES=mem=100001M MaxTRESMins=mem=1P", "GrpTRESMins=mem=2199023255552 MaxTRES=mem=100001 MaxTRESMins=mem=1073741824"},
		{"MaxTRES=cpu=4,mem=1600G", "MaxTRES=cpu=8,mem=1.50T", "MaxTRES=mem=1572864"},
		{"MaxWall=02:00:00", "Fairshare=parent MaxWall=14-00:00:00 Priority=100", "Fairshare=parent"},
		{"GrpTRESMins=billing=10", "GrpTRESMins=billing=900", "GrpTRESMins=billing=900"},
		{"QOS=normal,short", "DefaultQOS=long QOS=+long,-short", "QOS=-short"},
		{"QOS=normal,short", "DefaultQOS=short QOS=+long", "DefaultQOS=short"},
		{"QOS=debug,normal,short", "DefaultQOS=long QOS=debug,long,short", "DefaultQOS=debug QOS=debug,short"},
		{"DefaultQOS=short QOS=normal,short", "DefaultQOS=long QOS=long,normal", "DefaultQOS=normal QOS=normal"},
		{"QOS=normal,short", "QOS=long,normal,short", ""},
		{"Priority=100", "Priority=1", "Priority=1"},
		{"Priority=100", "Priority=101", ""},
		{"QOS=normal", "DefaultQOS=student QOS=student", "DefaultQOS=student QOS=student"},
	} {
		s := siteOf("lab<top:ada")
		s.accounts["lab"].setLimits(parseLimits(test.account))
		s.accounts["lab"].users["ada"][0].setLimits(parseLimits(test.user))
		if got := strings.Join(s.patternFor("lab", "new", nil)[""].arguments(), " "); got != test.want {
			t.Errorf("got %q, want %+v", got, test)
		}
	}
}
