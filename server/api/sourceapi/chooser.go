package sourceapi

import (
	"acquired/proto/fault"
	"acquired/server/auth/idp"
)

const (
	// maxChoices is how many providers one page lists.
	maxChoices     = 50
	maxSearchBytes = 200
)

// Chooser lists the providers of a federation that match a search.
type Chooser struct {
	Choices []*idp.Provider
	// Matches counts all that match, including those that are not listed.
	Matches int
}

func choose(f *idp.Federation, search string) (*Chooser, error) {
	if len(search) > maxSearchBytes {
		return nil, fault.Denied.New("the search text is too long: it has %d bytes, over the limit of %d", len(search), maxSearchBytes)
	}
	found := f.Search(search)
	return &Chooser{Choices: found[:min(len(found), maxChoices)], Matches: len(found)}, nil
}
