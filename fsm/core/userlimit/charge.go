package userlimit

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// charge records which user created a thing whose own record names no user, so that the thing counts against that
// user's limit.
type charge struct {
	chargeKey
	user User
}

type chargeKey struct {
	limit string
	thing string // an encoded kv.Key
}

// AppendKey implements kv.Key.
func (k chargeKey) AppendKey(b []byte) []byte {
	return append(kv.StringKey(k.limit).AppendKey(b), k.thing...)
}

func (c *charge) fields(f kv.Fields) kv.Fields { return f.Text(&c.limit, &c.thing).With(c.user.Fields) }

var charges = kv.NewTable(&Schema, "user_limit/charge", (*charge).fields, func(c charge) chargeKey { return c.chargeKey }, 0)

func init() {
	Count(charges, Meter[charge]{Uses: func(_ kv.Reader, c *charge) (User, []Use) {
		return c.user, []Use{{Limit: Find(c.limit), Amount: 1}}
	}})
}

// Charge counts a new thing against the limit of the caller u, and fails if the limit is reached. Things that an
// operator or the cluster itself creates are not counted.
func (l *Limit) Charge(tx *command.Tx, u User, thing kv.Key) error {
	if tx.Format < Format || tx.Caller.Operator || tx.Caller.Principal == command.System || u == (User{}) {
		return nil
	}
	if err := l.CheckRoom(tx, u); err != nil {
		return err
	}
	charges.Insert(tx.Tx, charge{l.chargeKey(thing), u})
	return nil
}

// Release ends the charge for a thing, if there is one. Anyone may have removed the thing.
func (l *Limit) Release(tx *command.Tx, thing kv.Key) { charges.Delete(tx.Tx, l.chargeKey(thing)) }

func (l *Limit) chargeKey(thing kv.Key) chargeKey {
	return chargeKey{l.Name, string(thing.AppendKey(nil))}
}
