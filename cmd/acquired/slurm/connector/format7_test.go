package connector

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestCopiedPrivileges(t *testing.T) {
	s := siteOf("lab<top:zoe,bo,cy,di", "thesis<lab:ed,zoe,flo", "group<top:gus", "course<group:hal", "own<group:gus")
	s.accounts["root"].setLimits(limits{"QOS": "normal"})
	ids := AssociationIDs{}
	for i, line := range []string{ // in the order of addition
		"lab zoe Priority=5 QOS=+long", "lab bo Priority=5 QOS=long,normal", "lab cy QOS=+long,+gpu", "lab di Priority=5 QOS=long",
		"thesis ed Priority=5", "thesis zoe Priority=5", "thesis flo Priority=5",
		"group gus Priority=9", "course hal Priority=9", "own gus Priority=9",
	} {
		words := strings.SplitN(line, " ", 3)
		s.accounts[words[0]].users[words[1]][0].setLimits(parseLimits(words[2]))
		ids[[2]string{words[0], words[1]}] = []string{strconv.Itoa(8 + i)}
	}
	for account, want := range map[string]string{
		"lab": "map[bo:[Priority=5 the QOS long] cy:[the QOS long]]", "thesis": "map[flo:[Priority=5]]",
		"group": "map[]", "course": "map[hal:[Priority=9]]", "own": "map[]", "missing": "map[]",
	} {
		if got := fmt.Sprint(s.accounts.copiedPrivileges(account, ids)); got != want {
			t.Errorf("%s: got %s, want %s", account, got, want)
		}
	}
	s.accounts["lab"].setLimits(limits{"Priority": "5", "QOS": "+long"})
	if got := s.accounts.copiedPrivileges("lab", ids); len(got) > 0 {
		t.Errorf("after the settings have moved to the account: got %v", got)
	}
}
