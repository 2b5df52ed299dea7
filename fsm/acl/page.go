package acl

import (
	"acquired/fsm/command"
	"acquired/fsm/path"
	"acquired/proto/fault"
)

// The default and maximum number of items in one page of a list.
const (
	DefaultPage = 1000
	MaxPage     = 10_000
)

// pageLimit returns the page size for a request's limit.
func pageLimit(asked uint32) (int, error) {
	switch {
	case asked == 0:
		return DefaultPage, nil
	case asked > MaxPage:
		return 0, fault.Invalid.New("limit %d: a page has 1 to %d lines, and %d when none is named", asked, MaxPage, DefaultPage)
	}
	return int(asked), nil
}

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
