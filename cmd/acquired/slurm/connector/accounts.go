package connector

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// This file reads Slurm's accounts. An association is Slurm's record of limits for an account, or for one user in an
// account. Billing is Slurm's weighted measure of a job's size, so a job with billing=4 uses 4 billing minutes per
// minute. "The site" means Slurm's own administrators, as opposed to the connector.

// unset is the value of a limit that Slurm does not have, and the value that clears one.
const unset = -1

// The limits that the connector changes. It reads and saves them under these names.
const billingLimit = "GrpTRESMins.billing"

// blockLimits are all 0 for a blocked user. A QOS can override each, so it takes several.
var blockLimits = [...]string{"MaxSubmitJobs", "GrpSubmitJobs", "MaxJobs", "GrpJobs"}

// associationKey names an account, or a user in an account, perhaps for one partition. The user is in lower case.
type associationKey struct{ account, user, partition string }

func (k associationKey) String() string {
	switch {
	case k.user == "":
		return k.account
	case k.partition == "":
		return k.user + " in " + k.account
	}
	return k.user + " in " + k.account + " on " + k.partition
}

func compareKeys(a, b associationKey) int {
	return cmp.Or(strings.Compare(a.account, b.account), strings.Compare(a.user, b.user), strings.Compare(a.partition, b.partition))
}

// association has the limits that Slurm's database has for it, without the inherited ones.
type association struct {
	key associationKey
	// userName is the user as Slurm or the host spells it.
	userName string
	// billing is GrpTRESMins=billing, and jobs has the values of blockLimits.
	billing int64
	jobs    [len(blockLimits)]int64
	// others has the rest of its settings.
	others limits
	// planned is set if the association does not exist in Slurm yet, and the current round is about to add it.
	planned bool
}

func plannedAssociation(key associationKey) association {
	return association{key: key, billing: unset, jobs: [...]int64{unset, unset, unset, unset}, planned: true}
}

func (a *association) isBlocked() bool { return a.jobs == [len(blockLimits)]int64{} }

// cannotSubmit reports whether MaxSubmitJobs and GrpSubmitJobs are both 0. Unlike isBlocked, it also recognizes the
// blocks that connectors set before format 4.
func (a *association) cannotSubmit() bool { return a.jobs[0] == 0 && a.jobs[1] == 0 }

func (a *association) hasJobLimits() bool { return slices.Max(a.jobs[:]) != unset }

// account is a Slurm account on this cluster.
type account struct {
	association
	parent string
	// users has the associations of each user, by the name in lower case.
	users map[string][]*association
	// restricted reports whether the site has given the account, or one of its users, settings of their own.
	restricted bool
}

func newAccount(own association, parent string) *account {
	return &account{association: own, parent: parent, users: make(map[string][]*association)}
}

// userAssociations returns the associations of all users of the account, sorted by user.
func (a *account) userAssociations() (list []*association) {
	for _, name := range slices.Sorted(maps.Keys(a.users)) {
		list = append(list, a.users[name]...)
	}
	return list
}

// accounts are those of one cluster, by name.
type accounts map[string]*account

func readAccounts(ctx context.Context, cluster string) (accounts, error) {
	fields := slices.Concat([]string{"GrpTRESMins"}, blockLimits[:], siteFields[:])
	format := "format=Account,User,Partition,ParentName," + strings.Join(fields, ",")
	rows, err := readTable(ctx, 4+len(fields), "sacctmgr", "-nP", "show", "associations", "WOPLimits", "WithRawQOSLevel", "cluster="+cluster, format)
	if err != nil {
		return nil, err
	}
	all := accounts{}
	for _, row := range rows {
		found := association{key: associationKey{row[0], strings.ToLower(row[1]), row[2]}, userName: row[1]}
		settings := limits{}
		for i, field := range fields {
			settings.add(field, row[4+i])
		}
		found.setLimits(settings)
		for i, name := range blockLimits {
			if found.jobs[i] == unset && settings[name] != "" {
				return nil, fmt.Errorf("unexpected output from sacctmgr: %q for %s of %s", settings[name], name, found.key)
			}
		}
		a := all[row[0]]
		if a == nil {
			a = newAccount(association{}, "")
			all[row[0]] = a
		}
		a.restricted = a.restricted || len(found.others) > 0 || row[2] != "" || found.hasJobLimits() && !found.isBlocked()
		if user := found.key.user; user != "" {
			a.users[user] = append(a.users[user], &found)
		} else {
			a.association, a.parent = found, row[3]
		}
	}
	if all["root"] == nil { // with PrivateData, sacctmgr hides accounts and reports no error
		return nil, fmt.Errorf(`sacctmgr lists no root account for the cluster %s: run "acquired slurm check"`, cluster)
	}
	return all, nil
}

// readDefaults returns the default account of each user, by the name in lower case.
func readDefaults(ctx context.Context, cluster string) (map[string]string, error) {
	rows, err := readTable(ctx, 2, "sacctmgr", "-nP", "show", "associations", "OnlyDefaults", "WOPLimits", "cluster="+cluster, "format=User,Account")
	defaults := make(map[string]string, len(rows))
	for _, row := range rows {
		defaults[strings.ToLower(row[0])] = row[1]
	}
	return defaults, err
}

// find returns an association, or nil.
func (all accounts) find(key associationKey) *association {
	a := all[key.account]
	switch {
	case a == nil:
		return nil
	case key.user == "":
		return &a.association
	}
	for _, found := range a.users[strings.ToLower(key.user)] {
		if found.key.partition == key.partition {
			return found
		}
	}
	return nil
}

// chain returns the associations whose limits bind a job, nearest first.
func (all accounts) chain(key associationKey) (list []*association) {
	if user := cmp.Or(all.find(key), all.find(associationKey{key.account, key.user, ""})); user != nil && key.user != "" {
		list = append(list, user)
	}
	for _, name := range all.lineage(key.account) {
		list = append(list, &all[name].association)
	}
	return list
}

// lineage returns an account and those above it, nearest first.
func (all accounts) lineage(name string) (names []string) {
	for ; all[name] != nil && len(names) <= len(all); name = all[name].parent {
		names = append(names, name)
	}
	return names
}

// children returns the accounts directly below each account, in order.
func (all accounts) children() map[string][]string {
	below := make(map[string][]string)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		below[all[name].parent] = append(below[all[name].parent], name)
	}
	return below
}

// billingIn returns the billing value of a list such as "cpu=4,billing=400", or unset.
func billingIn(list string) int64 {
	for item := range strings.SplitSeq(list, ",") {
		if value, ok := strings.CutPrefix(item, "billing="); ok {
			if n, err := strconv.ParseUint(value, 10, 63); err == nil {
				return int64(n)
			}
		}
	}
	return unset
}

// share is the usage that slurmctld counts against the limit of an association, in billing minutes. The field used is
// unrelated to what was charged, because Slurm lets it decay and admins can reset it.
type share struct{ used, running, limit int64 }

func (s share) counted() int64 { return s.used + s.running }

// headroom returns how many billing seconds further jobs can use.
func (s share) headroom() int64 {
	if s.limit == unset {
		return maxQuantity
	}
	return min(60*max(0, s.limit-s.counted()), maxQuantity)
}

// readShares returns the shares of all accounts, and the shares of the users in the accounts named by withUsers.
func readShares(ctx context.Context, withUsers []string) (map[associationKey]share, error) {
	selections := [][]string{nil}
	for names := range slices.Chunk(withUsers, 1000) {
		selections = append(selections, []string{"--all", "--partition", "--accounts=" + strings.Join(names, ",")})
	}
	shares := make(map[associationKey]share)
	for _, selection := range selections {
		args := append(selection, "-nP", "--format=Account,User,Partition,GrpTRESRaw,TRESRunMins,GrpTRESMins")
		rows, err := readTable(ctx, 6, "sshare", args...)
		if err != nil {
			return nil, err
		}
		quantity := func(list string) int64 { return min(billingIn(list), maxQuantity) }
		for _, row := range rows {
			shares[associationKey{row[0], strings.ToLower(row[1]), row[2]}] = share{max(0, quantity(row[3])), max(0, quantity(row[4])), quantity(row[5])}
		}
	}
	return shares, nil
}
