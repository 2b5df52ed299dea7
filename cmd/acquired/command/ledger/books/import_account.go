package books

import (
	"math/big"
	"slices"
	"strings"

	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/journal"
	pb "acquired/proto/acquired/v1"
)

// importedAccount is an account in the file, with its state during the import.
type importedAccount struct {
	journal.Account
	// line is the first line that names the account.
	line int
	// keepsBalance is set for a transient account that the file does not leave empty, because some of its
	// entries are missing.
	keepsBalance bool
	// existing is the account in the cluster before the import, or nil.
	existing *pb.AccountResponse
	// opened is set if this import opened the account.
	opened bool
	// Standing tracks the balance and limits as the import proceeds.
	bookkeeping.Standing
	// holdOverdraft is the account's current setting in the cluster, until finishAccount sets the file's.
	holdOverdraft bool
}

// kind returns the kind that the account has, or will have, in the cluster.
func (a *importedAccount) kind() string {
	switch {
	case a.existing != nil:
		return a.existing.Kind
	case a.Kind == "", a.Kind == "transient" && a.keepsBalance:
		return "normal"
	}
	return a.Kind
}

// unfinished reports whether the account has yet to get its limits from the file. That is so if this import
// opens it, or if an earlier one left unfinishedKey on it. A marked account that somebody has since closed or
// given limits is left alone.
func (a *importedAccount) unfinished() bool {
	if a.existing == nil || a.opened {
		return true
	}
	limited := a.existing.Overdraft != ledgercli.Unlimited || a.existing.Ceiling != "" || a.existing.DailyLimit != ""
	return a.existing.State != "closed" && !limited &&
		slices.ContainsFunc(a.existing.Metadata, func(m *pb.Metadatum) bool { return m.Key == unfinishedKey })
}

// isUnrestricted reports whether the account accepts any amount. An unfinished account does, unless somebody
// has frozen it.
func (a *importedAccount) isUnrestricted() bool {
	return a.unfinished() && (a.existing == nil || a.existing.State == "open")
}

// withinLimits reports whether the account's balance is within the file's overdraft and ceiling.
func (a *importedAccount) withinLimits(scale uint32) bool {
	if a.Overdraft != ledgercli.Unlimited {
		have := new(big.Int).Add(&a.Own, minorOf(a.Overdraft, scale))
		if have.Sign() < 0 {
			return false
		}
	}
	return a.Ceiling == "" || a.Top.Cmp(minorOf(a.Ceiling, scale)) <= 0
}

// minorOf converts a validated amount to the minor units of an asset with the given scale.
func minorOf(amount string, scale uint32) *big.Int {
	whole, fraction, _ := strings.Cut(amount, ".")
	minor, _ := new(big.Int).SetString("0"+whole+fraction+strings.Repeat("0", int(scale)-len(fraction)), 10)
	return minor
}

// unevenAccounts has the nonzero balances that a sequence of transfers leaves in transient accounts.
type unevenAccounts map[*importedAccount]*big.Int

// move records a transfer's effect on its transient accounts.
func (u unevenAccounts) move(debit, credit *importedAccount, amount string, scale uint32) {
	if debit.kind() == "transient" {
		u.add(debit, new(big.Int).Neg(minorOf(amount, scale)))
	}
	if credit.kind() == "transient" {
		u.add(credit, minorOf(amount, scale))
	}
}

func (u unevenAccounts) add(a *importedAccount, amount *big.Int) {
	sum := new(big.Int).Set(amount)
	if u[a] != nil {
		sum.Add(sum, u[a])
	}
	u[a] = sum
	if sum.Sign() == 0 {
		delete(u, a)
	}
}
