package command

import (
	"acquired/fsm/core/input"
	"acquired/proto/fault"
)

// The default and maximum number of items in one page of a list.
const (
	DefaultLines = 100
	MaxLines     = 1000
)

// Lines returns the page size for a request's limit. Zero selects DefaultLines.
func Lines(limit uint32) (int, error) { return input.PageSize(limit, DefaultLines, MaxLines) }

// BadCursor returns the fault for an invalid page cursor.
func BadCursor(cursor string) error {
	return fault.Invalid.New("invalid cursor %s: use the cursor from the previous response", fault.Quote(cursor))
}
