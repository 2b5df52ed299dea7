package ledger

import (
	"acquired/fsm/core/command"
)

// List queries are paginated. Each response is limited in items and bytes, and has a cursor for the next
// page.

// maxAnswerBytes is the size at which a page ends. It is well below the maximum size of a message.
const maxAnswerBytes = 8 << 20

// parseCursor parses a cursor that consists of a record's id.
func parseCursor(s string) (command.ID, error) {
	id, ok := command.ParseID(s)
	if !ok {
		return id, command.BadCursor(s)
	}
	return id, nil
}
