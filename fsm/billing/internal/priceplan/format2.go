package priceplan

import "acquired/fsm/core/command"

// This file changes plans as formats 1 and 2 did, so that old logs replay to the same state.
// Do not change what it does.

// AppendFormat2 stores next as the last version of a plan, unless that already says the same.
func (versions Versions) AppendFormat2(tx *command.Tx, next Version) (*Version, error) {
	last := &versions[len(versions)-1]
	if last.isSameAs(next) {
		return last, nil
	}
	if err := next.startAfter(last, tx.Time); err != nil {
		return nil, err
	}
	next.Follow(last, last.ID.Version+1)
	Table.Insert(tx.Tx, next)
	return &next, nil
}
