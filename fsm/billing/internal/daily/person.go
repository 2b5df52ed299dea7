package daily

import (
	"acquired/fsm/acl/past"
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// This file determines which person some usage belongs to. A usage record reports a consumer name, such as a login, and
// that name can pass from one person to another. Usage that was counted without a person belongs to the principal that
// held the name at the time. Before Format, changes of holder were not recorded, so usage that was charged then ("old
// usage") never belongs to a principal that was created later. A principal's NodeID is the unique id of its node.

// WhoseRow returns the consumer of a row.
func (n *Names) WhoseRow(consumer Consumer) past.Reported {
	label := n.findLabel(consumer.Label)
	if consumer.Person != 0 {
		return past.Reported{Name: label.Name, At: label.Since, Person: n.Person(consumer.Person)}
	}
	return resolveConsumer(n.r, label.HeldName, label.old)
}

// WhoseSeries returns the consumer of a series.
func WhoseSeries(r kv.Reader, s *bill.Series) past.Reported {
	l, _ := labels.Get(r, s.ConsumerID())
	reported := resolveConsumer(r, s.HeldName(), l.old)
	// A series with both old usage and records that have a person may mix two people, so it is attributed to neither.
	if l.hasPerson && l.old.index != 0 {
		reported.Person = tree.Ref{}
	}
	return reported
}

// WhoseRecord returns the consumer of a counted or voided record.
func WhoseRecord(r kv.Reader, s *bill.Series, record *bill.Record) past.Reported {
	if record.Person != 0 {
		return past.Reported{Name: s.Consumer, At: s.Since, Person: Person(r, record.Person)}
	}
	return resolveConsumer(r, s.HeldName(), oldUsageOf(r, s, record))
}

// MayBelongTo reports whether a record without a person may belong to the user who has its login today.
func MayBelongTo(r kv.Reader, s *bill.Series, record *bill.Record, user tree.Ref) bool {
	period := tenure.At(r, s.Consumer, s.Since)
	return period.IsPresent() && !oldUsageOf(r, s, record).belongsToPredecessor(r, user, s.Consumer)
}

// oldUsage describes records that were charged before Format. The zero value means that there are none.
type oldUsage struct {
	// index is the lowest log index at which such a record was counted. first and last are the earliest and latest
	// times.
	index       uint64
	first, last int64
}

// oldUsageOf returns the old usage that a record stands for, or the zero value if it is new or uncharged.
func oldUsageOf(r kv.Reader, s *bill.Series, record *bill.Record) oldUsage {
	progress := backfills.Ref(r, theBackfill)
	switch {
	case priceplan.IsUncharged(s.Plan):
	case progress == nil || progress.isOld(record.Key.ID):
		return oldUsage{index: record.Key.ID.Index, first: record.Counted, last: record.Counted}
	// A moved Slurm job has a new record id, which does not tell its age, so the label's old usage applies.
	case record.Slurm.Moved:
		l, _ := labels.Get(r, s.ConsumerID())
		return l.old
	}
	return oldUsage{}
}

// mayBelongTo reports whether the principal with a NodeID already existed when the old usage was first counted.
// It also returns true if there is no old usage.
func (old oldUsage) mayBelongTo(nodeID uint64) bool {
	return old.index == 0 || tree.IndexOfBirth(nodeID) <= old.index
}

// holderInHistory returns the principal that had a path at both the start and the end of the usage, or a
// zero Ref. It always returns a zero Ref in a command, because only queries can read the history.
func (old oldUsage) holderInHistory(r kv.Reader, p path.Path) tree.Ref {
	query, isQuery := r.(*command.ReadView)
	if !isQuery {
		return tree.Ref{}
	}
	holder := past.At(query, p, old.first)
	if holder != past.At(query, p, old.last) {
		return tree.Ref{}
	}
	return holder
}

// belongsToPredecessor reports whether the usage is known to belong to an earlier holder of the user's path.
// Being created later is not enough, because a user may run jobs before first logging in.
func (old oldUsage) belongsToPredecessor(r kv.Reader, user tree.Ref, name string) bool {
	query, isQuery := r.(*command.ReadView)
	if !isQuery || old.mayBelongTo(user.NodeID) {
		return false
	}
	userPath := path.Path(name)
	if !tenure.IsPath(name) {
		userPath = user.Path.Parent() + "/" + userPath
	}
	holderAtTheTime := past.At(query, userPath, old.first).NodeID
	return holderAtTheTime != 0 && holderAtTheTime != user.NodeID
}

// resolveConsumer finds the principal that held a name. The result has no Person if the old usage cannot be theirs.
func resolveConsumer(r kv.Reader, name bill.HeldName, old oldUsage) past.Reported {
	holder := past.Holder(r, name.Name, name.Since)
	wasAnother := old.belongsToPredecessor(r, holder, name.Name)
	reported := past.Reported{Name: name.Name, At: name.Since, WasAnother: wasAnother}
	if old.index != 0 && tenure.IsPath(name.Name) {
		holder = old.holderInHistory(r, path.Path(name.Name))
	}
	if old.mayBelongTo(holder.NodeID) {
		reported.Person = holder
	}
	return reported
}

// LabelOf returns the label that the rows of a series have.
func LabelOf(r kv.Reader, s *bill.Series) command.ID {
	l, _ := labels.Get(r, s.ConsumerID())
	return l.id
}
