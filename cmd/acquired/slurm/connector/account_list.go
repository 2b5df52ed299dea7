package connector

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
)

// Account is a Slurm account as "slurm import" needs it.
type Account struct {
	Name, Parent string
	// Coordinators excludes the coordinators inherited from parent accounts. The likeliest manager is first.
	Coordinators []string
	// Users are those who may submit jobs, sorted by name.
	Users []string
	// Balance is what is left of the site's billing limit, in billing minutes. It is -1 if it has none.
	Balance int64
	// Limit is the site's billing limit, if the account has one.
	Limit int64
	// Overdraft is the usage beyond the limit, in billing minutes.
	Overdraft int64
	// Uncharged is the usage that Slurm has counted and that the connector charges too, in billing seconds.
	// Like Slurm's own figures, it includes the accounts below. AddUncharged sets it.
	Uncharged int64

	share share
}

// ListAccounts returns the name and the accounts of this host's cluster, parents before their children.
func ListAccounts(ctx context.Context, readOriginals OriginalsReader) (cluster string, list []Account, err error) {
	config, err := readConfig(ctx)
	if err != nil {
		return "", nil, err
	}
	var (
		all          accounts
		shares       map[associationKey]share
		coordinators map[string][]string
		reads        errgroup.Group
	)
	reads.Go(func() (err error) { all, err = readAccounts(ctx, config.cluster()); return err })
	reads.Go(func() (err error) { shares, err = readShares(ctx, nil); return err })
	reads.Go(func() (err error) { coordinators, err = readCoordinators(ctx); return err })
	if err := reads.Wait(); err != nil {
		return "", nil, err
	}
	// Read the site's original limits last. A connector saves an original before it overwrites the limit, so this order
	// finds the original of every overwritten limit that was read above.
	originals, err := readOriginals(ctx, config.cluster())
	if err != nil {
		return "", nil, err
	}
	names := slices.Sorted(maps.Keys(all))
	slices.SortStableFunc(names, func(a, b string) int { return len(all.lineage(a)) - len(all.lineage(b)) })
	for _, name := range names {
		a := Account{Name: name, Parent: all[name].parent, Balance: unset, share: shares[all[name].key]}
		limit, replaced := originals.billing(all[name].key)
		if !replaced {
			limit = all[name].billing
		}
		if limit != unset {
			a.Limit = limit
			a.Balance = max(0, limit-a.share.used)
			a.Overdraft = max(0, a.share.used-limit)
		}
		for _, user := range all[name].userAssociations() {
			if !user.cannotSubmit() {
				a.Users = append(a.Users, user.userName)
			}
		}
		a.Users = slices.Compact(a.Users)
		a.Coordinators = ownCoordinators(coordinators[name], coordinators[a.Parent], a.Users)
		list = append(list, a)
	}
	return config.cluster(), list, nil
}

// ownCoordinators takes the inherited coordinators out of an account's list. Slurm 22.05 lists someone twice
// who coordinates both the account and one above it. Such people come last, and the account's users first.
func ownCoordinators(listed, inherited, users []string) []string {
	var using, others, alsoAbove []string
	for i, name := range listed {
		isRepeated := slices.Contains(listed[:i], name)
		switch {
		case slices.Contains(inherited, name):
			if isRepeated && !slices.Contains(alsoAbove, name) {
				alsoAbove = append(alsoAbove, name)
			}
		case isRepeated:
		case slices.Contains(users, name):
			using = append(using, name)
		default:
			others = append(others, name)
		}
	}
	return slices.Concat(using, others, alsoAbove)
}

// OwnBalances returns the balance of each account that has a limit, less the balances of its subaccounts, in billing
// minutes. It omits an account whose limit only caps subaccounts with limits of their own, because no user can spend
// such a balance directly. The accounts must be ordered with parents before their children.
func OwnBalances(accounts []Account) map[string]int64 {
	below, spends := make(map[string]int64), make(map[string]bool)
	own := make(map[string]int64)
	for _, a := range slices.Backward(accounts) {
		spends[a.Name] = spends[a.Name] || len(a.Users) > 0
		if a.Balance < 0 {
			below[a.Parent] += below[a.Name]
			spends[a.Parent] = spends[a.Parent] || spends[a.Name]
			continue
		}
		below[a.Parent] += a.Balance
		if spends[a.Name] {
			own[a.Name] = max(0, a.Balance-below[a.Name])
		}
	}
	return own
}
