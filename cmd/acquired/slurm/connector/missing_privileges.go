package connector

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A privilege is a Slurm setting of a user that exceeds the account's, such as the QOS of a lab's own partition. A new
// member gets no privileges, but may need the ones that all other users have. Only an administrator can tell, so these
// functions write a note. They do not report a problem, because a problem would raise an alert for as long as a student
// lacks a professor's exception.

// peers are the users with whom the new members of an account are compared.
type peers struct {
	// account is the account that the peers are in.
	account string
	// settings has the settings of each peer, by partition.
	settings map[string]map[string]limits
	// defaults are the settings that the new members inherit from their account.
	defaults limits
	// common caches privilegesIn.
	common map[string]limits
}

// peersIn returns the existing users of an account, apart from the user except. If there are none, it uses the nearest
// parent account that has users.
func (s *site) peersIn(name, except string) *peers {
	p := &peers{settings: make(map[string]map[string]limits), defaults: s.accounts.defaultsFor(name), common: make(map[string]limits)}
	for _, above := range s.accounts.lineage(name) {
		users := maps.Clone(s.accounts[above].users)
		maps.DeleteFunc(users, func(user string, own []*association) bool { return user == except || own[0].planned })
		if len(users) == 0 || above == "root" {
			continue
		}
		p.account = above
		neighbours, _ := s.neighboursIn(&account{users: users})
		for _, a := range neighbours {
			if p.settings[a.key.user] == nil {
				p.settings[a.key.user] = make(map[string]limits)
			}
			p.settings[a.key.user][a.key.partition] = s.limitsOfSite(a)
		}
		break
	}
	return p
}

// privilegesIn returns the privileges that all peers have in a partition. Of each limit, it has the lowest value.
func (p *peers) privilegesIn(partition string) limits {
	common, isCached := p.common[partition]
	if isCached {
		return common
	}
	for _, byPartition := range p.settings {
		own, hasPartition := byPartition[partition]
		if !hasPartition {
			own = byPartition[""]
		}
		privileges := own.beyond(p.defaults)
		if common == nil {
			common = privileges
		}
		common = commonPrivileges(common, privileges)
	}
	p.common[partition] = common
	return common
}

// beyond returns the settings that exceed an account's defaults. Its QOS list has only those that the account lacks.
func (l limits) beyond(defaults limits) limits {
	privileges := limits{}
	for name, value := range l {
		replacesDefault := name == "Priority" || strings.HasPrefix(name, "Max") && defaults[name] != ""
		if replacesDefault && magnitude(value) > magnitude(defaults[name]) {
			privileges[name] = value
		}
	}
	extra := without(splitQOS(resolveQOS(defaults["QOS"], l["QOS"])), splitQOS(defaults["QOS"]))
	slices.Sort(extra)
	privileges["QOS"] = strings.Join(extra, ",")
	privileges["DefaultQOS"] = l["DefaultQOS"]
	return privileges
}

func commonPrivileges(a, b limits) limits {
	common := limits{}
	for name, value := range a {
		switch {
		case name == "QOS":
			common[name] = sharedQOS(splitQOS(value), splitQOS(b[name]))
		case value == b[name]:
			common[name] = value
		case name == "DefaultQOS" || b[name] == "":
		case magnitude(value) < magnitude(b[name]):
			common[name] = value
		default:
			common[name] = b[name]
		}
	}
	return common
}

// missingFrom returns the arguments for sacctmgr that give a user the privileges of all peers. It leaves out a limit
// that the user has a value for, because somebody has decided on that.
func (p *peers) missingFrom(user *association) []string {
	common, own := p.privilegesIn(user.key.partition), user.limits()
	missing := limits{}
	for name, value := range common {
		if name != "QOS" && name != "DefaultQOS" && own[name] == "" {
			missing[name] = value
		}
	}
	qos := without(splitQOS(common["QOS"]), splitQOS(resolveQOS(p.defaults["QOS"], own["QOS"])))
	if len(qos) > 0 {
		missing["QOS+"] = strings.Join(qos, ",")
	}
	if slices.Contains(qos, common["DefaultQOS"]) {
		missing["DefaultQOS"] = common["DefaultQOS"]
	}
	return missing.arguments()
}

// noteOnPrivileges names what a user lacks and all peers have, or returns "".
func (r *round) noteOnPrivileges(user *association, p *peers) string {
	missing := p.missingFrom(user)
	if len(missing) == 0 {
		return ""
	}
	where := fmt.Sprintf("name=%s account=%s cluster=%s", user.userName, user.key.account, r.cluster)
	if user.key.partition != "" {
		where += " partition=" + user.key.partition
	} else if len(r.accounts[user.key.account].users[user.key.user]) > 1 {
		where += ` partition='""'` // see modifyCalls
	}
	set := strings.Join(missing, " ")
	return fmt.Sprintf("%s lacks %s, which all other users of %s have. Add that to the account, or grant it to this user with: sacctmgr modify user where %s set %s",
		user.key, set, p.account, where, set)
}

// notesOnNewestMembers returns the notes on the user who was added to each account last. Without them, "slurm plan"
// would rarely show a note, because a running connector adds a member within seconds. Earlier users are not checked,
// because Slurm's ids cannot tell members who joined together from all the students who came after a professor.
func (r *round) notesOnNewestMembers(ids AssociationIDs) (notes []string) {
	for _, p := range r.layout.projects {
		users := r.accounts.usersByAge(p.account, ids)
		if len(users) == 0 {
			continue
		}
		newest := users[len(users)-1]
		if _, isMember := p.members[newest]; !isMember {
			continue
		}
		others := r.layout.peersIn(p.account, newest)
		for _, user := range r.accounts[p.account].users[newest] {
			if note := r.noteOnPrivileges(user, others); note != "" {
				notes = append(notes, note)
			}
		}
	}
	return notes
}
