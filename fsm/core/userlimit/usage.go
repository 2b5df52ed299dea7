package userlimit

import (
	"iter"
	"slices"
	"strings"

	"acquired/fsm/core/kv"
)

// Usage is how much of each per-user limit one user has used. A user without any usage has no record.
type Usage struct {
	User User
	// amounts are sorted by limit, and none is zero.
	amounts []amount
}

type amount struct {
	limit string
	n     int64
}

func (a *amount) fields(f kv.Fields) kv.Fields { return f.Text(&a.limit).Int(&a.n) }

// maxLimits bounds the list in a record when it is read.
const maxLimits = 256

func (u *Usage) fields(f kv.Fields) kv.Fields {
	return kv.List(f.With(u.User.Fields), &u.amounts, maxLimits, (*amount).fields)
}

var usages = kv.NewTable(&Schema, "user_limit/usage", (*Usage).fields, func(u Usage) User { return u.User }, 0)

// Usages yields the usage of every user who has any.
func Usages(r kv.Reader) iter.Seq[Usage] { return usages.All(r) }

func (u *Usage) find(l *Limit) (at int, ok bool) {
	return slices.BinarySearchFunc(u.amounts, l.Name, func(a amount, name string) int { return strings.Compare(a.limit, name) })
}

// Of returns the amount that counts towards a limit.
func (u *Usage) Of(l *Limit) uint64 {
	if at, ok := u.find(l); ok {
		return uint64(u.amounts[at].n)
	}
	return 0
}

// add changes the amounts in place, so they must not be shared with a stored record.
func (u *Usage) add(l *Limit, n int64) {
	at, ok := u.find(l)
	if !ok {
		u.amounts = slices.Insert(u.amounts, at, amount{limit: l.Name})
	}
	u.amounts[at].n += n
	if u.amounts[at].n == 0 {
		u.amounts = slices.Delete(u.amounts, at, at+1)
	}
}

// A Use is what a record adds to one limit of its user.
type Use struct {
	Limit  *Limit
	Amount uint64
	// Class, if it is set, groups records: all of the user's records with the same class add Amount only once. They
	// must have the same Amount.
	Class string
}

// class counts the records that have one Use.Class.
type class struct {
	classKey
	records int64
}

type classKey struct {
	limit string
	user  User
	class string
}

// AppendKey implements kv.Key.
func (k classKey) AppendKey(b []byte) []byte {
	return kv.AppendString(k.user.AppendKey(kv.StringKey(k.limit).AppendKey(b)), k.class)
}

func (c *class) fields(f kv.Fields) kv.Fields {
	return f.Text(&c.limit, &c.class).With(c.user.Fields).Int(&c.records)
}

var classes = kv.NewTable(&Schema, "user_limit/class", (*class).fields, func(c class) classKey { return c.classKey }, 0)

// countClass adds or removes one record, and reports whether it is the first or the last of its class.
func countClass(tx *kv.Tx, key classKey, change int64) bool {
	c, existed := classes.Get(tx, key)
	c.classKey = key
	c.records += change
	if c.records == 0 {
		classes.Delete(tx, key)
		return true
	}
	classes.Put(tx, c)
	return !existed
}

// replaceUses updates the usage of a user for a record whose uses have changed.
func replaceUses(tx *kv.Tx, u User, before, after []Use) {
	if u == (User{}) || slices.Equal(before, after) {
		return
	}
	usage, _ := usages.Get(tx, u)
	usage.User, usage.amounts = u, slices.Clone(usage.amounts)
	apply := func(uses, except []Use, sign int64) {
		for _, use := range uses {
			if slices.Contains(except, use) {
				continue
			}
			if use.Class == "" || countClass(tx, classKey{use.Limit.Name, u, use.Class}, sign) {
				usage.add(use.Limit, sign*int64(use.Amount))
			}
		}
	}
	apply(before, after, -1)
	apply(after, before, +1)
	if len(usage.amounts) == 0 {
		usages.Delete(tx, u)
		return
	}
	usages.Put(tx, usage)
}
