package daily

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/past"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/bill"
	"acquired/fsm/usage/internal/plan"
)

// This file tells queries whose usage it is. Usage that was counted without a person belongs to the holder
// of its name's period. Before Format, names changed hands without a trace, so usage that was charged
// then does not belong to a principal that was created later.

// WhoseRow returns the consumer of a row.
func (n *Names) WhoseRow(c Consumer) past.Reported {
	l := n.findLabel(c.Label)
	if c.Person != 0 {
		return past.Reported{Name: l.Name, At: l.Since, Person: n.Person(c.Person)}
	}
	return holderAsOf(n.r, l.HeldName, l.old)
}

// WhoseSeries returns the consumer of a series.
func WhoseSeries(r kv.Reader, s *bill.Series) past.Reported {
	l, _ := labels.Get(r, s.ConsumerID())
	reported := holderAsOf(r, s.HeldName(), l.old)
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
	return holderAsOf(r, s.HeldName(), oldUsageOf(r, s, record))
}

// MayBelongTo reports whether a record without a person may be that of a user who has its login today.
func MayBelongTo(r kv.Reader, s *bill.Series, record *bill.Record, user tree.Ref) bool {
	period := tenure.At(r, s.Consumer, s.Since)
	return period.IsPresent() && !oldUsageOf(r, s, record).isOfPredecessor(r, user, s.Consumer)
}

// oldUsage describes records that were charged before Format. Its zero value is none.
type oldUsage struct {
	// index is the lowest log index at which one was counted, and first and last are log times.
	index       uint64
	first, last int64
}

func oldUsageOf(r kv.Reader, s *bill.Series, record *bill.Record) oldUsage {
	b := backfills.Ref(r, theBackfill)
	switch {
	case plan.IsUncharged(s.Plan):
	case b == nil || b.isOld(record.Key.ID):
		return oldUsage{record.Key.ID.Index, record.Counted, record.Counted}
	case record.Slurm.Moved: // it has a new id
		l, _ := labels.Get(r, s.ConsumerID())
		return l.old
	}
	return oldUsage{}
}

func (old oldUsage) mayBeOf(born uint64) bool {
	return old.index == 0 || tree.IndexOfBirth(born) <= old.index
}

// holderInHistory returns who had a path during all of the usage, or a zero Ref. Only queries can read the history.
func (old oldUsage) holderInHistory(r kv.Reader, p path.Path) tree.Ref {
	v, isQuery := r.(*command.Reading)
	if !isQuery {
		return tree.Ref{}
	}
	holder := past.At(v, p, old.first)
	if holder != past.At(v, p, old.last) {
		return tree.Ref{}
	}
	return holder
}

// isOfPredecessor reports whether a later user is known to be a namesake, because somebody else had his path.
// Otherwise he may have run jobs before he first logged in.
func (old oldUsage) isOfPredecessor(r kv.Reader, later tree.Ref, name string) bool {
	v, isQuery := r.(*command.Reading)
	if !isQuery || old.mayBeOf(later.Born) {
		return false
	}
	p := path.Path(name)
	if !tenure.IsPath(name) {
		p = later.Path.Parent() + "/" + p
	}
	then := past.At(v, p, old.first).Born
	return then != 0 && then != later.Born
}

func holderAsOf(r kv.Reader, name bill.HeldName, old oldUsage) past.Reported {
	holder := past.Holder(r, name.Name, name.Since)
	reported := past.Reported{Name: name.Name, At: name.Since, WasAnother: old.isOfPredecessor(r, holder, name.Name)}
	if old.index != 0 && tenure.IsPath(name.Name) {
		holder = old.holderInHistory(r, path.Path(name.Name))
	}
	if old.mayBeOf(holder.Born) {
		reported.Person = holder
	}
	return reported
}

// LabelOf returns the label that the rows of a series have.
func LabelOf(r kv.Reader, s *bill.Series) command.ID {
	l, _ := labels.Get(r, s.ConsumerID())
	return l.id
}
