package command

import (
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// A FeedItem points to something that a log entry changed: see package feed. Only the domain that made it knows what
// its fields mean. It holds no values and no names of people, so it needs no erasure.
type FeedItem struct {
	ID     ID
	Number int64
	Action uint8
	// Access decides who may see the item once its record is gone or has moved. It is empty for most items.
	Access []byte
}

// Fields is its [kv.Layout].
func (i *FeedItem) Fields(f kv.Fields) kv.Fields {
	return i.ID.Fields(f).Int(&i.Number).Uint8(&i.Action).Bytes(&i.Access)
}

// A FeedReader describes an item for the caller of one query, without its index, time and kind. It returns nil if the
// caller may not see the item, or did not ask for it.
type FeedReader func(item *FeedItem) *pb.FeedChange
