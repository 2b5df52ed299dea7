package daily

import (
	"acquired/fsm/command"
	"acquired/fsm/internal/past"
	"acquired/fsm/internal/tenure"
	"acquired/fsm/kv"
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
	return holderAsOf(n.r, l.HeldName, l.oldIndex)
}

// WhoseSeries returns the consumer of a series.
func WhoseSeries(r kv.Reader, s *bill.Series) past.Reported {
	l, _ := labels.Get(r, s.ConsumerID())
	return holderAsOf(r, s.HeldName(), l.oldIndex)
}

// WhoseRecord returns the consumer of a counted or voided record.
func WhoseRecord(r kv.Reader, s *bill.Series, record *bill.Record) past.Reported {
	if record.Person != 0 {
		return past.Reported{Name: s.Consumer, At: s.Since, Person: Person(r, record.Person)}
	}
	return holderAsOf(r, s.HeldName(), oldIndexOf(r, s, record))
}

// MayBelongTo reports whether a record without a person may be that of a user who has its login today.
func MayBelongTo(r kv.Reader, s *bill.Series, record *bill.Record, born uint64) bool {
	period := tenure.At(r, s.Consumer, s.Since)
	return period.IsPresent() && existedAt(born, oldIndexOf(r, s, record))
}

// oldIndexOf returns the log index at which a record was charged before Format, or 0.
func oldIndexOf(r kv.Reader, s *bill.Series, record *bill.Record) uint64 {
	b := backfills.Ref(r, theBackfill)
	switch {
	case plan.IsUncharged(s.Plan):
	case b == nil || b.isOld(record.Key.ID):
		return record.Key.ID.Index
	case record.Slurm.Moved: // it has a new id
		l, _ := labels.Get(r, s.ConsumerID())
		return l.oldIndex
	}
	return 0
}

func existedAt(born, oldIndex uint64) bool {
	return oldIndex == 0 || tree.IndexOfBirth(born) <= oldIndex
}

func holderAsOf(r kv.Reader, name bill.HeldName, oldIndex uint64) past.Reported {
	reported := past.Reported{Name: name.Name, At: name.Since}
	if holder := past.Holder(r, name.Name, name.Since); existedAt(holder.Born, oldIndex) {
		reported.Person = holder
	}
	return reported
}

// LabelOf returns the label that the rows of a series have.
func LabelOf(r kv.Reader, s *bill.Series) command.ID {
	l, _ := labels.Get(r, s.ConsumerID())
	return l.id
}
