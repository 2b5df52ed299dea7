package books

import (
	"context"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// checkFunds simulates a list of transfers in order, and returns an error if the cluster would refuse one, for
// example because an existing account cannot cover it.
func (i *journalImporter) checkFunds(ctx context.Context, l *importList) error {
	if err := i.refreshStandings(ctx, i.accountsOf(l)...); err != nil {
		return err
	}
	for a := range l.uneven {
		return fault.Conflict.New("%s, lines %d to %d: these transfers must leave the transient account %s empty, but do not",
			i.books.file, l.lines[0], l.lines[len(l.lines)-1], a.Path)
	}
	for at, t := range l.transfers {
		if t.EffectiveUnixNanos < i.closedUntil {
			return fault.Conflict.New("%s, line %d: transfer %s is dated %s, but the books are closed until %s",
				i.books.file, l.lines[at], t.Id, cli.FormatNanos(t.EffectiveUnixNanos), cli.FormatNanos(i.closedUntil))
		}
		if err := i.simulate(l.lines[at], t, false); err != nil {
			return err
		}
	}
	return nil
}

// setStanding records an account's balance and limits. A rehearsal ignores the limits if it cannot be sure of
// them: an ephemeral account may be reopened without them, and overlapping parts count transfers twice.
func (i *journalImporter) setStanding(a *importedAccount, answer *pb.AccountResponse) (err error) {
	if a.Standing, err = bookkeeping.StandingOf(answer); err != nil {
		return err
	}
	isUncertain := i.rehearsal && (answer.Kind == "ephemeral" || i.books.overlap)
	if a.isUnrestricted() || isUncertain {
		a.MaxDebt, a.MaxBalance, a.Today = nil, nil, nil
	}
	return nil
}

// refreshStandings reads the current standing of the accounts that have restrictions. A dry run changes
// nothing in the cluster, so it keeps its simulated standings.
func (i *journalImporter) refreshStandings(ctx context.Context, accounts ...*importedAccount) error {
	if i.done.DryRun {
		return nil
	}
	asked := make(map[string]bool)
	var paths []string
	for _, a := range accounts {
		if !asked[a.Path] && !a.isUnrestricted() {
			asked[a.Path] = true
			paths = append(paths, a.Path)
			a.Standing = bookkeeping.Standing{} // the account may have been deleted
		}
	}
	answers, err := bookkeeping.AskAccounts(ctx, i.client, paths)
	if err != nil {
		return err
	}
	for _, answer := range answers {
		if a := i.books.account(answer.Path, answer.Asset); a != nil {
			if err := i.setStanding(a, answer); err != nil {
				return err
			}
		}
	}
	return nil
}

// simulate applies a transfer or a hold to the standings of its accounts. It returns an error if the cluster
// would refuse it.
func (i *journalImporter) simulate(line int, t *pb.Transfer, hold bool) error {
	amount, what := minorOf(t.Amount, i.books.assets[t.Asset].scale), "transfer"
	if hold {
		what = "hold"
	}
	debit, credit := i.parties(t)
	for _, f := range []struct {
		path    string
		refused *fault.Fault
	}{{t.Debit, debit.Pay(amount, hold)}, {t.Credit, credit.Earn(amount, hold)}} {
		if f.refused != nil {
			return f.refused.Kind.New("%s, line %d: %s %s: account %s %s", i.books.file, line, what, t.Id, f.path, f.refused.Message)
		}
	}
	return nil
}
