package source

import (
	"slices"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/notify"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file disables idle users. An OpenID or SAML provider does not report that a user has left, so its source
// disables users who have not logged in for some time. Users of a directory (an LDAP source) are exempt,
// because its sync disables them when they leave.

// DefaultDisableAfterSeconds is the idle limit that the server gives a new provider: 180 days.
const DefaultDisableAfterSeconds = 180 * 24 * 60 * 60

// lastLogin is when a provider last confirmed that a principal's user is still there.
type lastLogin struct {
	principal tree.Ref
	at        int64
	// disabledAt is the log time at which the principal was disabled for lack of logins, or 0.
	disabledAt int64
	// notices counts the notices since the login, and deadline is the log time that the last one promised.
	notices  uint8
	deadline int64
}

func (l *lastLogin) fields(f kv.Fields) kv.Fields {
	f = f.With(l.principal.Fields).Int(&l.at, &l.disabledAt)
	if f.End(l.notices == 0) {
		return f
	}
	return f.Uint8(&l.notices).Int(&l.deadline)
}

var lastLogins = kv.NewTable(&Schema, "source/last_login", (*lastLogin).fields,
	func(l lastLogin) kv.Uint64Key { return kv.Uint64Key(l.principal.NodeID) }, 0)

// DisableIfIdle disables a provider's user who is in no directory, and has not logged in through any provider for
// disableAfterSeconds. The idle period starts over if no login is known, or if an admin has enabled the user again.
// If notifications are set up, the user first gets notices. Like Reconcile, it is idempotent.
func (s *Source) DisableIfIdle(tx *command.Tx, p path.Path) Outcome {
	r := &reconciler{tx: tx, source: s, Outcome: Outcome{Principal: p}}
	if s.disableAfterSeconds == 0 || s.Account(tx, p) == "" || identity.Disabled(tx, p) || directoryOf(tx, p) != nil {
		return r.Outcome
	}
	defer tx.SetCause(tx.SetCause(&kv.Cause{By: tx.Caller.Principal, Source: s.Name}))
	principal := tree.RefTo(tx, p)
	last, known := lastLogins.Get(tx, kv.Uint64Key(principal.NodeID))
	// The user is enabled at this point. If the user was disabled after the last login, an admin must have enabled
	// the user again.
	disabledAt := identity.DisabledAt(tx, p)
	if !known || last.disabledAt != 0 || disabledAt > last.at {
		lastLogins.Put(tx.Tx, lastLogin{principal: principal, at: max(tx.Time, disabledAt)})
		r.Changed = true
		return r.Outcome
	}
	limit := int64(s.disableAfterSeconds) * calendar.Second
	mayDisable := tx.Time-last.at >= limit
	if tx.Format >= idleNoticeFormat && notify.IsWanted(tx, notify.UserIdle) {
		r.Changed, mayDisable = last.giveNotice(tx, p, limit)
	}
	if !mayDisable {
		return r.Outcome
	}
	if s.isGuest(tx, p) {
		defer actForGuest(tx)()
	}
	reason := "no login for " + describeSeconds(s.disableAfterSeconds)
	if r.withdrew("disable ("+reason+")", s.disable(tx, p, reason)) {
		last.disabledAt = identity.DisabledAt(tx, p)
		lastLogins.Put(tx.Tx, last)
		identity.SetIdle(tx, p, tx.Format >= idleNoticeFormat)
		r.Changed, r.Disabled = true, true
	}
	return r.Outcome
}

func describeSeconds(seconds uint32) string {
	const day = 24 * 60 * 60
	if seconds%day == 0 {
		return strconv.Itoa(int(seconds/day)) + "d"
	}
	return strconv.Itoa(int(seconds)) + "s"
}

// disabledAsIdle returns the principal's last login if it is disabled for lack of logins, and not by an admin.
func (r *reconciler) disabledAsIdle() (last lastLogin, ok bool) {
	if !identity.Disabled(r.tx, r.Principal) {
		return last, false
	}
	last, _ = lastLogins.Get(r.tx, kv.Uint64Key(r.link.principal.NodeID))
	return last, last.disabledAt == identity.DisabledAt(r.tx, r.Principal)
}

// endIdleness runs when a source reports a user. A login through a provider is recorded, and enables a user who was
// disabled as idle. An LDAP source takes over such a user, as if it had disabled the user itself.
func (r *reconciler) endIdleness() {
	if r.tx.Format < 4 {
		return
	}
	last, idle := r.disabledAsIdle()
	if r.source.Kind == LDAP {
		if idle {
			r.link.disabledAt = last.disabledAt
			identity.SetIdle(r.tx, r.Principal, false)
			lastLogins.Delete(r.tx.Tx, kv.Uint64Key(last.principal.NodeID))
		}
		return
	}
	if r.user.Locked || r.user.Gone {
		return
	}
	if idle {
		r.Enabled = r.did("enable", perform(r.tx, identity.Enable, &pb.EnableRequest{Principal: string(r.Principal)}))
		if !r.Enabled {
			return
		}
	}
	lastLogins.Put(r.tx.Tx, lastLogin{principal: r.link.principal, at: r.tx.Time})
}

// restoreLastLogins replaces the login times of a restored backup with those of the running cluster, so that the
// backup's age does not count as idle time. If the cluster knows of no login, the idle period starts over.
func restoreLastLogins(tx *command.Tx, r *command.Restore) {
	for _, saved := range slices.Collect(lastLogins.All(tx)) {
		n := saved.principal.Find(r.Backup)
		if n == nil {
			continue
		}
		restored := saved
		restored.at = tx.Time
		if counterpart := tree.Counterpart(r, n); counterpart != nil {
			if current, ok := lastLogins.Get(r.Cluster, kv.Uint64Key(counterpart.NodeID)); ok {
				restored.at, restored.disabledAt = current.at, max(saved.disabledAt, current.disabledAt)
				restored.notices, restored.deadline = current.notices, current.deadline
			}
		}
		lastLogins.Put(tx.Tx, restored)
	}
}

// dropLeavingRecords deletes the last login and the withdrawn grants of a principal that is being removed.
func dropLeavingRecords(tx *command.Tx, p path.Path) {
	if tx.Format < 4 {
		return
	}
	n := tree.Find(tx, p)
	if !identity.IsPrincipal(n) {
		return
	}
	key := kv.Uint64Key(n.NodeID)
	if _, ok := lastLogins.Get(tx, key); ok {
		lastLogins.Delete(tx.Tx, key)
	}
	if _, ok := withdrawn.Get(tx, key); ok {
		withdrawn.Delete(tx.Tx, key)
	}
}
