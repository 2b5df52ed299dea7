package erasure

import (
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// FeedItems returns the erasures that the current log entry has finished. From then on, no read returns the names that
// they erased, so a copy that is rebuilt is free of them.
func FeedItems(tx *command.Tx) (items []command.FeedItem) {
	for _, after := range erasures.ChangedSince(tx.Tx, 0) {
		if after != nil && after.finished != 0 {
			items = append(items, command.FeedItem{Number: int64(after.id)})
		}
	}
	return items
}

// FeedReader reads the items of FeedItems, for callers who may list erasures.
func FeedReader(v *command.ReadView) command.FeedReader {
	mayList := acl.MayOne(v, &v.Caller, v.Time, command.Admin)(path.Root)
	return func(item *command.FeedItem) *pb.FeedChange {
		if !mayList {
			return nil
		}
		e, _ := erasures.Get(v, kv.Uint64Key(item.Number))
		return &pb.FeedChange{Key: strconv.FormatUint(e.id, 10), Action: "person", Erasure: e.describe()}
	}
}
