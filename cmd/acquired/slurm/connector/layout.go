package connector

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/slurm/accountmap"
)

// This file maps acquired's projects to Slurm accounts. The connector manages the users of an enforced project's
// account, and only charges the jobs of an observed project. By default, it enforces the accounts below the top account
// (--top). A project's aliases are the account names that it has had, the current one first.

// maxAliases is how many account names of a project the cluster stores.
const maxAliases = 8

// Slurm's database tells accounts apart by their first 42 characters.
var validAccount = argtype.LazyRegexp(`^[a-z0-9_][a-z0-9_.-]{0,41}$`)

// IsValidAccount reports whether the connector supports an account name.
func IsValidAccount(name string) bool { return validAccount().MatchString(name) }

// The modes of a project or of the connector: see pb.AccountBinding.
const (
	modeEnforce = "enforce"
	modeMembers = "members"
	modeObserve = "observe"
)

// project is a project with its place in Slurm.
type project struct {
	*pb.RosterProject
	// above is the parent project, or nil.
	above *project
	// root is the project whose funds bind this one: its payer, or else the topmost project.
	root *project
	// account is empty if the project has none on this cluster.
	account string
	// enforced reports whether the connector manages the account's users, and limited whether it also
	// sets billing limits.
	enforced, limited bool
	// members has the Unix users of an enforced project, by their names in lower case.
	members map[string]member
	// undecided has the names that may or may not be those of members.
	undecided map[string]bool
	// unixUsers caches unixUsersOf.
	unixUsers map[string]bool
}

// site is what a layout needs to know of Slurm and of the connector.
type site struct {
	accounts accounts
	saved    *savedSettings
	// inPartitions has the account names that partitions allow or deny, even if no such account exists.
	inPartitions map[string]bool
	top          string
	// explains means that the problems also name what is left out on purpose, for a preview.
	explains bool
	// observing means that no account is added or managed.
	observing bool
	// membersOnly means that no account gets a billing limit.
	membersOnly bool
}

// layout maps projects to accounts. It adds the accounts that are missing to the site, as planned ones.
type layout struct {
	site
	// projects has parents before their children.
	projects []*project
	// owners maps each account name to its current project, and former maps each alias to its project.
	owners, former map[string]*project
	// charged caches accountsOf.
	charged map[*project][]string
	// problems need an admin's attention.
	problems []string
}

func newLayout(roster []*pb.RosterProject, s site) *layout {
	l := &layout{site: s, owners: make(map[string]*project), former: make(map[string]*project)}
	byPath := make(map[string]*project, len(roster))
	for _, entry := range roster {
		p := &project{RosterProject: entry}
		l.projects, byPath[p.Path] = append(l.projects, p), p
	}
	slices.SortFunc(l.projects, func(a, b *project) int { return strings.Compare(a.Path, b.Path) })
	for _, p := range l.projects {
		p.above = byPath[path.Dir(p.Path)]
		switch {
		case byPath[p.Payer] != nil:
			p.root = byPath[p.Payer]
		case p.above != nil && p.Allowance == nil:
			p.root = p.above.root
		default:
			p.root = p
		}
	}
	l.assignNames()
	for _, p := range l.projects {
		l.place(p)
	}
	return l
}

func (l *layout) problem(format string, args ...any) {
	l.problems = append(l.problems, fmt.Sprintf(format, args...))
}

// assignNames gives each project an account name. Names that an administrator has bound come first, then the names that
// projects already have. Only then can projects take new names, the oldest project first.
func (l *layout) assignNames() {
	byAge := slices.SortedFunc(slices.Values(l.projects), func(a, b *project) int { return cmp.Compare(a.Serial, b.Serial) })
	for _, p := range byAge {
		l.assign(p, p.Binding.GetAccount())
	}
	for _, p := range byAge {
		if p.account == "" && len(p.Aliases) > 0 {
			l.assign(p, p.Aliases[0])
		}
		for _, name := range p.Aliases {
			l.former[name] = p
		}
	}
	for _, p := range byAge {
		name := cmp.Or(strings.ToLower(p.Annotation), p.account, accountmap.DefaultAccount(p.Path))
		hasNoAccess := p.Barred != "" || p.NotAddedBy != "" || p.FundedElsewhere && l.needsFunds(p)
		if l.explains && p.account == "" && p.NotAddedBy != "" && p.Payer != "" {
			l.problem("%s has funds for this cluster, but gets no account because of the annotation %s", p.Path, p.NotAddedBy)
		}
		if name == p.account || p.Binding.GetAccount() != "" || p.account == "" && hasNoAccess {
			continue
		}
		if obstacle := l.obstacleTo(p, name); obstacle != "" {
			l.problem("%s cannot have the account %q: %s", p.Path, name, obstacle)
			continue
		}
		delete(l.owners, p.account)
		l.assign(p, name)
	}
}

func (l *layout) assign(p *project, name string) {
	if name != "" && l.owners[name] == nil {
		p.account, l.owners[name] = name, p
	}
}

// obstacleTo says why a project cannot take an account name without an administrator's binding, or returns "".
func (l *layout) obstacleTo(p *project, name string) string {
	bind := "an administrator can run: acquired slurm bind " + p.Path + " " + name
	switch {
	case !validAccount().MatchString(name) || name == "root" || name == l.top:
		return "annotate it with a " + accountmap.Tag + " of up to 42 characters a-z, 0-9 and _.-"
	case l.owners[name] != nil:
		return "it belongs to " + l.owners[name].Path + "; annotate the project with another " + accountmap.Tag
	case (l.accounts[name] != nil || l.inPartitions[name]) && !slices.Contains(p.Aliases, name):
		return "Slurm already knows that name; " + bind
	case l.accounts[p.account] != nil && (l.accounts[p.account].restricted || l.inPartitions[p.account]):
		return "its account " + p.account + " has settings that would be left behind; " + bind
	}
	return ""
}

// mode returns what an administrator has set for the project or the nearest one above it, or "".
func (p *project) mode() string {
	for ; p != nil; p = p.above {
		if mode := p.Binding.GetMode(); mode != "" {
			return mode
		}
	}
	return ""
}

// hasEnforcingMode reports whether an administrator has told the connector to manage the project.
func (p *project) hasEnforcingMode() bool { return p.mode() == modeEnforce || p.mode() == modeMembers }

// needsFunds reports whether the jobs of a project wait for funds once it is enforced.
func (l *layout) needsFunds(p *project) bool { return !l.membersOnly && p.mode() != modeMembers }

// place decides whether a project is enforced, and plans its account if that is missing. An account
// is never moved, because it would lose what it inherits.
func (l *layout) place(p *project) {
	if p.account == "" {
		return
	}
	parent, parentIsEnforced := l.parentFor(p)
	existing := l.accounts[p.account]
	switch {
	case l.observing:
	case p.mode() != "":
		p.enforced = p.hasEnforcingMode()
	case existing != nil:
		p.enforced = l.belowTop(p.account)
	default:
		p.enforced = parentIsEnforced
	}
	p.limited = p.enforced && l.needsFunds(p)
	switch {
	case existing != nil:
	case !p.enforced:
		delete(l.owners, p.account)
		p.account = ""
	default:
		if l.accounts[parent] == nil {
			l.accounts[parent] = newAccount(plannedAssociation(associationKey{account: parent}), "root")
		}
		l.accounts[p.account] = newAccount(plannedAssociation(associationKey{account: p.account}), parent)
	}
}

// parentFor returns the account below which a new account of a project belongs.
func (l *layout) parentFor(p *project) (name string, enforced bool) {
	if len(p.Aliases) > 0 && l.accounts[p.Aliases[0]] != nil && p.Aliases[0] != p.account { // the project changes its account
		return l.accounts[p.Aliases[0]].parent, l.belowTop(p.Aliases[0])
	}
	for above := p.above; above != nil; above = above.above {
		if above.account != "" {
			return above.account, above.enforced
		}
	}
	return l.top, true
}

// newAliases returns the names that the cluster has yet to store.
func (l *layout) newAliases() (changed []*pb.ProjectAliases) {
	for _, p := range l.projects {
		names := slices.DeleteFunc(slices.Clone(p.Aliases), func(name string) bool { return l.owners[name] != nil })
		if p.account != "" {
			names = slices.Insert(names, 0, p.account)
		}
		if names = names[:min(len(names), maxAliases)]; !slices.Equal(names, p.Aliases) {
			changed = append(changed, &pb.ProjectAliases{Project: p.Path, Names: names})
		}
	}
	return changed
}

func (l *layout) belowTop(account string) bool {
	return slices.Index(l.accounts.lineage(account), l.top) > 0
}

// chargedFor returns the project that pays for the jobs of an account, or nil. It falls back to former names and to
// parent accounts, because renaming an account or removing a subproject must not make running jobs free.
func (l *layout) chargedFor(account string) *project {
	if p := cmp.Or(l.owners[account], l.former[account]); p != nil {
		return p
	}
	for _, name := range l.accounts.lineage(account) {
		if p := cmp.Or(l.owners[name], l.former[name]); p != nil && (l.belowTop(name) || p.hasEnforcingMode() || l.saved.isManaged(name)) {
			return p
		}
	}
	return nil
}

func (l *layout) isArchived(account string) bool {
	p := l.owners[account]
	return p != nil && p.Archived
}

// isOrphan reports whether the connector managed an account for a project that no longer has it.
func (l *layout) isOrphan(account string) bool {
	if l.owners[account] != nil || l.former[account].mode() == modeObserve {
		return false
	}
	return l.saved.isManaged(account)
}
