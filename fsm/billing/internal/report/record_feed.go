package report

import (
	"acquired/fsm/billing/internal/bill"
	"acquired/fsm/billing/internal/meter"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// This file reports the changes of usage records to the feed. An item has the id and the end of its record.

// The actions of items. The numbers are stored.
const (
	recordCounted uint8 = iota
	recordChanged
	recordVoided
	recordRemoved
)

var recordActions = [...]string{"counted", "changed", "voided", "removed"}

// recordAccess decides who may know of a record that no longer exists. sender and importer are the NodeID of the
// principals that sent and imported it, or 0.
type recordAccess struct {
	series           bill.SeriesID
	sender, importer uint64
}

func (a *recordAccess) fields(f kv.Fields) kv.Fields {
	return f.Array(a.series[:]).Uint(&a.sender, &a.importer)
}

// FeedItems returns the records that the current log entry has counted, changed, voided or removed. It leaves out those
// that were deleted because their retention ended.
func FeedItems(tx *command.Tx) (items []command.FeedItem) {
	for before, after := range bill.Records.ChangedSince(tx.Tx, 0) {
		switch {
		case before == nil:
			items = append(items, recordItem(after, recordCounted))
		case after != nil:
			items = append(items, recordItem(after, recordChanged))
		case tx.Time >= bill.RecordKeptUntil(tx, before.Seen.Resource, before.Key.End):
		case meter.VoidedRecords().Ref(tx, before.Key) == nil:
			items = append(items, lastRecordItem(tx, before, recordRemoved))
		}
	}
	for before, after := range meter.VoidedRecords().ChangedSince(tx.Tx, 0) {
		switch {
		case before == nil:
			items = append(items, lastRecordItem(tx, after, recordVoided))
		case after != nil:
			items = append(items, recordItem(after, recordChanged))
		}
	}
	return items
}

func recordItem(r *bill.Record, action uint8) command.FeedItem {
	return command.FeedItem{ID: r.Key.ID, Number: r.Key.End, Action: action}
}

// lastRecordItem returns an item that must reach the record's readers even if the record is gone by then, because a copy
// would otherwise go on counting it.
func lastRecordItem(tx *command.Tx, r *bill.Record, action uint8) command.FeedItem {
	access := recordAccess{series: r.Series, importer: meter.ImporterOf(tx, r)}
	if sender, err := path.Parse(r.Source); err == nil {
		if n := tree.NearestAsOf(tx, sender, r.Key.ID.Index); n.Path == sender {
			access.sender = n.NodeID
		}
	}
	item := recordItem(r, action)
	item.Access = kv.Append(nil, access.fields)
	return item
}

// FeedReader reads the items of FeedItems.
func FeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	viewer := newRecordViewer(v)
	return func(item *command.FeedItem) *pb.FeedChange {
		key := bill.RecordKey{End: item.Number, ID: item.ID}
		r := bill.Records.Ref(v, key)
		if r == nil {
			r = meter.VoidedRecords().Ref(v, key)
		}
		if r == nil {
			if !viewer.sawDeleted(item, under) {
				return nil
			}
			return &pb.FeedChange{Key: item.ID.String(), Action: recordActions[item.Action]}
		}
		s := viewer.seriesOf(r.Series)
		if !viewer.isUnder(s, under) {
			return nil
		}
		shown := viewer.show(r, s)
		if shown == nil {
			return nil
		}
		return &pb.FeedChange{Key: shown.Key, Action: recordActions[item.Action], Usage: shown}
	}
}

// isUnder reports whether the project or the resource of a series, as the caller sees it, is in a subtree.
func (viewer *recordViewer) isUnder(s *bill.Series, under path.Path) bool {
	return under == path.Root || under.Covers(s.ProjectPath) || under.Covers(s.ResourcePath) && viewer.names.Known(s.ResourcePath)
}

// sawDeleted reports whether an item ends a record that the caller could see if it still existed.
func (viewer *recordViewer) sawDeleted(item *command.FeedItem, under path.Path) bool {
	if len(item.Access) == 0 {
		return false // its removal follows, or its retention has ended
	}
	access, err := kv.Decode(item.Access, (*recordAccess).fields)
	if err != nil {
		panic("billing: a damaged item of the feed: " + err.Error())
	}
	s := viewer.seriesOf(access.series)
	if !viewer.isUnder(s, under) {
		return false
	}
	if viewer.mayRead(s) {
		return true
	}
	v := viewer.v
	caller := tree.RefTo(v, v.Caller.Principal).NodeID
	isCallers := caller != 0 && (caller == access.sender || caller == access.importer)
	return isCallers && !identity.LimitsOf(v, &v.Caller).HasPaths()
}

// ErasedFeedItems returns a series of each project and resource in which the current log entry has erased a consumer.
// That changes how any number of records are shown, without writing them.
func ErasedFeedItems(tx *command.Tx) (items []command.FeedItem) {
	isListed := make(map[[2]uint64]bool)
	for before, after := range bill.AllSeries.ChangedSince(tx.Tx, 0) {
		if before == nil || after == nil || before.Consumer == after.Consumer {
			continue
		}
		if key := [2]uint64{after.Project, after.Resource}; !isListed[key] {
			isListed[key] = true
			items = append(items, command.FeedItem{Access: after.ID.AppendKey(nil)})
		}
	}
	return items
}

// ErasedFeedReader reads the items of ErasedFeedItems.
func ErasedFeedReader(v *command.ReadView, under path.Path) command.FeedReader {
	viewer := newRecordViewer(v)
	return func(item *command.FeedItem) *pb.FeedChange {
		s := viewer.seriesOf(bill.SeriesID(item.Access))
		if !viewer.isUnder(s, under) || !viewer.mayRead(s) {
			return nil
		}
		scope := &pb.CountedUsage{Project: string(s.ProjectPath), Resource: viewer.names.Of(s.ResourcePath)}
		return &pb.FeedChange{Key: scope.Project, Action: "consumer", Usage: scope}
	}
}
