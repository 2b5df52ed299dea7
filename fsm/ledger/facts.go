package ledger

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
)

// When a command changes a setting, such as an account's overdraft, the audit log records the old and new
// values. This file declares which of the ledger's data counts as a setting.
//
// facts.Watch registers a function that describes a record as named values. The audit log stores the
// differences between the descriptions before and after a command. Fields (Omit) and tables (Ignore) that
// are left out must be listed with a reason, so that a test can detect forgotten ones.

// Audit an account's settings. Its counters are omitted, because they change with every payment.
var _ = facts.Watch(accounts, func(r kv.Reader, a *account, set *facts.Set) {
	if a.kind == ephemeral { // too short-lived to audit
		return
	}
	accountAsset, _ := assets.Get(r, kv.StringKey(a.asset))
	scale := accountAsset.scale
	settings := set.Add(facts.At(a.path), "account", "").Text("asset", a.asset).Text("state", accountStates[a.state])
	switch {
	case a.unlimited:
		settings.Text("overdraft", Unlimited)
	case !a.overdraft.IsZero():
		settings.Text("overdraft", a.overdraft.Format(scale))
	}
	if a.hasCeiling {
		settings.Text("ceiling", a.ceiling.Format(scale))
	}
	if a.hasDailyLimit {
		settings.Text("daily_limit", a.dailyLimit.Format(scale))
	}
	settings.Flag("transient", a.kind == transient).Flag("hold_overdraft", a.holdOverdraft).Text("owner", string(a.owner))
}).Omit(facts.Traffic, "creditsPending", "creditsPosted", "debitsPending", "debitsPosted", "day", "spent", "openHolds").
	Omit(facts.Derived, "id", "version").
	Omit(facts.InLine, "opened")

// Audit each key-value pair of an account's metadata.
var _ = facts.Watch(metadata, func(r kv.Reader, record *accountMetadata, set *facts.Set) {
	a, exists := accounts.Get(r, record.account)
	if !exists {
		return
	}
	settings := set.Add(facts.At(a.path), "metadata", "")
	for _, pair := range record.metadata {
		settings.Text(pair.key, pair.value)
	}
})

// The audit log records no old and new values for these tables. The first argument is the reason.
var (
	_ = facts.Ignore("money, which is in the journal", entries, steps, failures, holds, documents, cheques, invoices, refunds)
	_ = facts.Ignore("created once, as the summary of a line says", assets, periods, rotations)
	_ = facts.Ignore("created once and revoked once, as the summary of a line says", documentKeys)
	_ = facts.Ignore(facts.Derived,
		goneAccounts, departures, archives, deadlines, holdExpiries, expenses, stepPurposes, backdatedSums, backdatedEntries, runningTotals)
)
