// Package feed reports every change to settings, money, usage and jobs, in the order of the log.
//
// It merges the journal with an index of everything else. The index only points to records: their values, and who
// may see them, are decided when a page is read. See docs/adr/0072-feed.md.
package feed

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"acquired/fsm/audit"
	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
	"acquired/fsm/erasure"
	"acquired/fsm/history"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
)

// Commands lists the queries of the package.
var Commands command.Set

// Schema lists the tables of the package.
var Schema kv.Schema

// Format is the first that has the feed.
const Format = 11

const (
	// itemsPerRow keeps a small page from decoding all items of a large log entry.
	itemsPerRow = 256
	// prunedPerEntry limits the rows that one log entry deletes from each table.
	prunedPerEntry = 256
	// pruningDelay lets expired rows gather, so that few log entries have any to delete.
	pruningDelay = 60 * calendar.Second
	// maxFormerIDs is how many feeds from before restores are remembered.
	maxFormerIDs = 32
)

// head says which changes are known. There is one, from the end of the log entry that reached Format.
type head struct {
	// id is in every cursor, and key encrypts the cursor's position. A restore replaces both.
	id  uint64
	key [16]byte
	// formerIDs are the ids that restores have replaced, the latest first.
	formerIDs []uint64
	// began is the index of the upgrade or, if isRestored is set, of the restore.
	began      uint64
	isRestored bool
	// pruned is the last index of which a row was deleted.
	pruned uint64
	// oldest is a log time before which no row is left.
	oldest int64
}

func (h *head) fields(f kv.Fields) kv.Fields {
	f = f.Uint(&h.id).Array(h.key[:]).Uint(&h.began).Bool(&h.isRestored).Uint(&h.pruned).Int(&h.oldest)
	return kv.List(f, &h.formerIDs, maxFormerIDs, func(id *uint64, f kv.Fields) kv.Fields { return f.Uint(id) })
}

const theHead = kv.StringKey("head")

// A row has consecutive items of one log entry. The counter of its key is the number of items before it.
type row struct {
	key   command.ID
	time  int64
	items []command.FeedItem
}

func (r *row) fields(f kv.Fields) kv.Fields {
	return kv.List(r.key.Fields(f).Int(&r.time), &r.items, itemsPerRow, (*command.FeedItem).Fields)
}

type rowTable = kv.Table[command.ID, row]

func newRowTable(name string) *rowTable {
	return kv.NewTable(&Schema, name, (*row).fields, func(r row) command.ID { return r.key }, kv.Bookkeeping).Queue().Since(Format)
}

// The tables are outside the state hash, like the audit log, so that a restored state can have the hash of its backup.
// Each kind has its own, so that a stream is only woken by the kinds that it follows.
var (
	heads = kv.NewTable(&Schema, "feed/head", (*head).fields,
		func(head) kv.StringKey { return theHead }, kv.Resident|kv.Bookkeeping).Since(Format)

	settingRows = newRowTable("feed/setting")
	// journalRows has only the entries that an erasure changed. New entries are read from the journal itself.
	journalRows = newRowTable("feed/journal")
	usageRows   = newRowTable("feed/usage")
	jobRows     = newRowTable("feed/job")
	erasedRows  = newRowTable("feed/erased")
)

var _ = facts.Ignore("they only point to other records", heads, settingRows, journalRows, usageRows, jobRows, erasedRows)

// Personal declares that the index names nobody.
var Personal = &personal.Hook{Rules: []personal.TableRule{personal.Skip(heads, settingRows, journalRows, usageRows, jobRows, erasedRows)}}

// EndEntry indexes what a log entry has changed, and deletes some expired rows. hasErased says whether the entry ran a
// step of an erasure. An entry with only transfers adds nothing.
func EndEntry(tx *command.Tx, hasErased bool) {
	if kv.FormatOf(tx) < Format {
		return
	}
	h := heads.Ref(tx, theHead)
	if h == nil {
		heads.Put(tx.Tx, newHead(tx))
		return
	}
	addRows(tx, settingRows, audit.FeedItems(tx))
	addRows(tx, usageRows, billing.FeedItems(tx))
	addRows(tx, jobRows, job.FeedItems(tx, h.oldest))
	if hasErased {
		addRows(tx, journalRows, ledger.ErasedFeedItems(tx))
		addRows(tx, erasedRows, append(billing.ErasedFeedItems(tx), erasure.FeedItems(tx)...))
	}
	if horizon := tx.Time - history.FeedRetention(tx); h.oldest < horizon-pruningDelay {
		prune(tx, *h, horizon)
	}
}

// newHead starts a feed after the current log entry.
func newHead(tx *command.Tx) head {
	seed := append([]byte("acquired feed\n"), tx.Entropy...)
	seed = kv.AppendUint64Key(kv.AppendUint64Key(seed, tx.Index), uint64(tx.Time))
	sum := sha256.Sum256(seed)
	return head{id: binary.BigEndian.Uint64(sum[:]), key: [16]byte(sum[16:]), began: tx.Index, oldest: tx.Time}
}

func addRows(tx *command.Tx, table *rowTable, items []command.FeedItem) {
	for first := 0; first < len(items); first += itemsPerRow {
		end := min(first+itemsPerRow, len(items))
		table.Insert(tx.Tx, row{key: command.ID{Index: tx.Index, Counter: uint32(first)}, time: tx.Time, items: items[first:end]})
	}
}

// prune deletes some of the rows from before the horizon.
func prune(tx *command.Tx, h head, horizon int64) {
	h.oldest = tx.Time
	for _, s := range indexedSources {
		var expired []command.ID
		for r := range s.rows.All(tx) {
			if r.time >= horizon || len(expired) == prunedPerEntry {
				h.oldest = min(h.oldest, r.time)
				break
			}
			expired = append(expired, r.key)
		}
		for _, key := range expired {
			s.rows.Delete(tx.Tx, key)
			h.pruned = max(h.pruned, key.Index)
		}
	}
	heads.Put(tx.Tx, h)
}

// OnRestore starts a new feed, because a copy may have changes that the backup lacks. The backup's rows are never read
// again, and expire as usual.
func OnRestore(tx *command.Tx, r *command.Restore) {
	h := newHead(tx)
	h.isRestored = true
	ofCluster, _ := heads.Get(r.Cluster, theHead)
	ofBackup, backupHasFeed := heads.Get(r.Backup, theHead)
	if backupHasFeed {
		h.oldest = ofBackup.oldest
	}
	for _, id := range slices.Concat([]uint64{ofCluster.id, ofBackup.id}, ofCluster.formerIDs, ofBackup.formerIDs) {
		if id != 0 && len(h.formerIDs) < maxFormerIDs && !slices.Contains(h.formerIDs, id) {
			h.formerIDs = append(h.formerIDs, id)
		}
	}
	heads.Put(tx.Tx, h)
}
