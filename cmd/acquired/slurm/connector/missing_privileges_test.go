package connector

import (
	"strings"
	"testing"
)

func TestWhichMissingPrivilegesAreNamed(t *testing.T) {
	for _, test := range []struct{ account, ada, bo, want string }{
		{"QOS=normal", "QOS=condo,normal DefaultQOS=condo", "QOS=+condo DefaultQOS=condo", "DefaultQOS=condo QOS+=condo"},
		{"QOS=normal", "QOS=+gpu,+condo DefaultQOS=gpu", "QOS=+condo,+gpu,+long DefaultQOS=condo", "QOS+=condo,gpu"},
		{"QOS=normal", "QOS=+condo", "", ""},
		{"QOS=normal", "QOS=course DefaultQOS=course", "QOS=course DefaultQOS=course", ""}, // it is copied
		{"QOS=condo,normal", "QOS=+condo", "QOS=+condo", ""},
		{"MaxWall=02:00:00", "MaxWall=14-00:00:00", "MaxWall=7-00:00:00", "MaxWall=7-00:00:00"},
		{"MaxWall=02:00:00", "MaxWall=14-00:00:00", "MaxWall=01:00:00", ""},
		{"MaxWall=02:00:00", "MaxWall=14-00:00:00", "", ""},
		{"", "MaxWall=14-00:00:00", "MaxWall=14-00:00:00", ""},
		{"MaxTRES=cpu=4 Priority=5", "MaxTRES=cpu=16 Priority=9", "MaxTRES=cpu=8 Priority=9", "MaxTRES=cpu=8 Priority=9"},
		{"GrpJobs=4 Priority=5", "GrpJobs=8 Priority=5", "GrpJobs=8 Priority=5", ""},
	} {
		s := siteOf("lab<top:ada,bo,left", "thesis<lab")
		lab := s.accounts["lab"]
		lab.setLimits(parseLimits(test.account))
		lab.users["ada"][0].setLimits(parseLimits(test.ada))
		lab.users["bo"][0].setLimits(parseLimits(test.bo))
		block(s, lab.users["left"][0])
		for _, name := range []string{"thesis", "lab"} {
			pattern := s.patternFor(name, "new", nil)
			s.accounts[name].planUser("new", pattern, nil)
			s.accounts[name].planUser("newer", pattern, nil)
			got := s.peersIn(name, "").missingFrom(s.accounts[name].users["new"][0])
			if strings.Join(got, " ") != test.want {
				t.Errorf("in %s: got %q, want %+v", name, got, test)
			}
		}
	}
}

func TestTheCommandForAMissingPrivilegeSelectsOneAssociation(t *testing.T) {
	s := siteOf("lab<top:ada")
	lab := s.accounts["lab"]
	inGPU := *lab.users["ada"][0]
	inGPU.key.partition = "gpu"
	inGPU.setLimits(limits{"QOS": "+condo"})
	lab.users["ada"][0].setLimits(limits{"Priority": "7"})
	lab.users["ada"] = append(lab.users["ada"], &inGPU)
	lab.planUser("Cy", map[string]limits{"": {}, "gpu": {}}, nil)
	r := &round{database: &database{accounts: s.accounts}, cluster: "hpc"}
	const advice = ", which all other users of lab have. Add that to the account, or grant it to this user with: sacctmgr modify user where name=Cy account=lab cluster=hpc "
	for partition, want := range map[string]string{
		"":    "cy in lab lacks Priority=7" + advice + `partition='""' set Priority=7`,
		"gpu": "cy in lab on gpu lacks QOS+=condo" + advice + "partition=gpu set QOS+=condo",
	} {
		user := s.accounts.find(associationKey{"lab", "cy", partition})
		if got := r.noteOnPrivileges(user, s.peersIn("lab", "")); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
