package acl

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/input"
	"acquired/fsm/core/path"
)

// The default and maximum number of items in one page of a list.
const (
	DefaultPage = 1000
	MaxPage     = 10_000
)

// pageLimit returns the page size for a request's limit.
func pageLimit(asked uint32) (int, error) { return input.PageSize(asked, DefaultPage, MaxPage) }

// cursorPath parses a cursor that holds the last path of the previous page.
func cursorPath(cursor string) (path.Path, error) {
	if cursor == "" {
		return "", nil
	}
	p, err := path.Parse(cursor)
	if err != nil {
		return "", command.BadCursor(cursor)
	}
	return p, nil
}
