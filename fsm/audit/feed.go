package audit

import "acquired/fsm/core/command"

// FeedItems returns an item for each change of a setting in the current log entry. It has the id of the line, and the
// change's position there.
func FeedItems(tx *command.Tx) (items []command.FeedItem) {
	if !tx.Entry.MayHaveChangedSettings {
		return nil
	}
	for l := range Lines.Between(tx, command.ID{Index: tx.Index}, command.ID{Index: tx.Index + 1}) {
		for i := range l.Changes {
			items = append(items, command.FeedItem{ID: l.ID, Number: int64(i)})
		}
	}
	return items
}
