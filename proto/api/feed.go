package api

// The cursors with which a reader of the feed of changes can start.
const (
	FeedNow    = "now"
	FeedOldest = "oldest"
)

// The kinds of changes in the feed.
const (
	FeedSetting = "setting"
	FeedJournal = "journal"
	FeedUsage   = "usage"
	FeedJob     = "job"
	FeedErased  = "erased"
)

// The values of the detail "reason" when the feed cannot continue from a cursor.
const (
	FeedTooOld       = "too-old"
	FeedArchived     = "archived"
	FeedRestored     = "restored"
	FeedUpgraded     = "upgraded"
	FeedOtherCluster = "other-cluster"
)
