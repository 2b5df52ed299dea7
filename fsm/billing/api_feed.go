package billing

import (
	"acquired/fsm/billing/internal/report"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
)

// This file gives package feed the changes of usage records.

// FeedItems returns the records that the current log entry has counted, changed, voided or removed.
func FeedItems(tx *command.Tx) []command.FeedItem { return report.FeedItems(tx) }

// FeedReader reads the items of FeedItems.
func FeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	return report.FeedReader(v, under)
}

// ErasedFeedItems returns an item for each project and resource in whose records the current log entry has erased the
// name of a consumer. Each item has an Access.
func ErasedFeedItems(tx *command.Tx) []command.FeedItem { return report.ErasedFeedItems(tx) }

// ErasedFeedReader reads the items of ErasedFeedItems.
func ErasedFeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	return report.ErasedFeedReader(v, under)
}
