package project

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	"acquired/proto/fault"
)

// Invitations send mail to strangers. Revoking them or creating subprojects gets around the limit on open
// invitations, so each inviter also has daily limits (by UTC day). Operators are exempt.
const (
	maxDailyInvitations = 2000
	maxDailyToAddress   = 10
)

// inviterDay lists the invitations that a principal sent on the last day on which it sent any.
type inviterDay struct {
	inviter uint64
	ends    int64
	sent    []sentInvitation
}

type sentInvitation struct {
	id command.ID
	// address is hashed, so that it is not kept after its invitation is gone.
	address uint64
}

func (d *inviterDay) fields(f kv.Fields) kv.Fields {
	return kv.List(f.Uint(&d.inviter).Int(&d.ends), &d.sent, maxDailyInvitations, func(s *sentInvitation, f kv.Fields) kv.Fields {
		return f.With(s.id.Fields).Uint(&s.address)
	})
}

var inviterDays = kv.NewTable(&Schema, "project/inviter_day", (*inviterDay).fields, func(d inviterDay) nodeKey { return nodeKey(d.inviter) }, 0)

// chargeDailyLimits counts new invitations towards the caller's daily limits, and fails if they exceed one. An
// invitation that is repeated on the same day does not count, because it is not mailed again.
func chargeDailyLimits(tx *command.Tx, created []invitation) error {
	if tx.Caller.Operator {
		return nil
	}
	today := inviterDay{inviter: tree.RefTo(tx, tx.Caller.Principal).NodeID, ends: calendar.NextDay(tx.Time)}
	if stored, _ := inviterDays.Get(tx, nodeKey(today.inviter)); stored.ends == today.ends {
		today.sent = slices.Clone(stored.sent)
	}
	counted := make(map[command.ID]bool)
	toAddress := make(map[uint64]int)
	for _, sent := range today.sent {
		counted[sent.id] = true
		toAddress[sent.address]++
	}
	for _, inv := range created {
		if counted[inv.id] {
			continue
		}
		sum := sha256.Sum256([]byte(strings.ToLower(inv.address)))
		address := binary.BigEndian.Uint64(sum[:])
		if toAddress[address] >= maxDailyToAddress {
			return fault.Exhausted.New("daily invitation limit reached: %s has invited %s %d times today (UTC); try again tomorrow",
				tx.Caller.Principal, inv.address, maxDailyToAddress)
		}
		today.sent = append(today.sent, sentInvitation{inv.id, address})
	}
	if len(today.sent) > maxDailyInvitations {
		return fault.Exhausted.New("%s would have made %d invitations today (UTC), and the limit is %d: invite the others tomorrow",
			tx.Caller.Principal, len(today.sent), maxDailyInvitations)
	}
	inviterDays.Put(tx.Tx, today)
	return nil
}
