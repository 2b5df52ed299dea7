package feed

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/history"
	"acquired/fsm/ledger"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// A position orders the changes: by log entry, then by source, then by their number within both. It is the same on
// every node, and does not depend on the caller or the request.
type position struct {
	index  uint64
	source sourceID
	number uint32
}

// endOf returns the position after all changes of a log entry.
func endOf(index uint64) position { return position{index: index, source: math.MaxUint8} }

func (p position) isBefore(other position) bool {
	return cmp.Or(cmp.Compare(p.index, other.index), cmp.Compare(p.source, other.source), cmp.Compare(p.number, other.number)) < 0
}

// A cursor has the id of the feed, a position and a checksum. The position counts hidden changes too, and can be that of
// a hidden change, so it is encrypted. It fits in one block.
const (
	idSize       = 8
	checkedSize  = idSize + aes.BlockSize
	cursorSize   = checkedSize + crc32.Size
	positionSize = 13
	// cursorPrefix keeps a cursor from looking like an index or a flag.
	cursorPrefix = "c"
)

func (h *head) cipher() cipher.Block {
	block, err := aes.NewCipher(h.key[:])
	if err != nil {
		panic(err) // the key has a valid length
	}
	return block
}

func (h *head) formatCursor(p position) string {
	b := make([]byte, checkedSize, cursorSize)
	binary.BigEndian.PutUint64(b, h.id)
	block := b[idSize:]
	binary.BigEndian.PutUint64(block, p.index)
	block[8] = byte(p.source)
	binary.BigEndian.PutUint32(block[9:], p.number)
	h.cipher().Encrypt(block, block)
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return cursorPrefix + base64.RawURLEncoding.EncodeToString(b)
}

// parseCursor is the inverse of formatCursor. It refuses the cursor of another feed.
func (h *head) parseCursor(cursor string) (position, error) {
	if cursor[:len(cursorPrefix)] != cursorPrefix {
		return position{}, badCursor(cursor)
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(cursor[len(cursorPrefix):])
	if err != nil || len(b) != cursorSize || binary.BigEndian.Uint32(b[checkedSize:]) != crc32.ChecksumIEEE(b[:checkedSize]) {
		return position{}, badCursor(cursor)
	}
	id := binary.BigEndian.Uint64(b)
	switch {
	case slices.Contains(h.formerIDs, id):
		return position{}, errRestored()
	case id != h.id:
		return position{}, startAgain(api.FeedOtherCluster, "it belongs to another cluster")
	}
	block := b[idSize:checkedSize]
	h.cipher().Decrypt(block, block)
	if slices.Max(block[positionSize:]) != 0 {
		return position{}, badCursor(cursor)
	}
	return position{index: binary.BigEndian.Uint64(block), source: sourceID(block[8]), number: binary.BigEndian.Uint32(block[9:])}, nil
}

func badCursor(cursor string) error {
	return fault.Invalid.New("invalid cursor %s: use the cursor from the previous response, %q, %q or a log index", fault.Quote(cursor), api.FeedNow, api.FeedOldest)
}

// startOf returns the position after which a page begins. It refuses one after which changes are missing. The position
// of a cursor may be ahead of this node.
func (h *head) startOf(v *command.ReadView, cursor string, readsSettings bool) (position, error) {
	var archived uint64
	if readsSettings {
		archived = ledger.ArchivedIndex(v)
	}
	switch cursor {
	case "", api.FeedNow:
		return endOf(v.Index), nil
	case api.FeedOldest:
		return endOf(max(h.began, h.pruned, archived)), nil
	}
	start, err := h.parseIndexOrCursor(v, cursor)
	switch {
	case err != nil:
		return start, err
	case start.isBefore(endOf(h.began)) && h.isRestored:
		return start, errRestored()
	case start.isBefore(endOf(h.began)):
		return start, startAgain(api.FeedUpgraded, "the feed begins after index "+strconv.FormatUint(h.began, 10)+", when the cluster was formed or upgraded")
	case start.isBefore(endOf(h.pruned)):
		days := history.FeedRetention(v) / calendar.Day
		return start, startAgain(api.FeedTooOld, "later changes have expired, and the retention in days is "+strconv.FormatInt(days, 10))
	case start.isBefore(endOf(archived)) && hasSettingsUntil(v, start, archived):
		return start, startAgain(api.FeedArchived, "later lines of the audit log were archived")
	}
	return start, nil
}

// hasSettingsUntil reports whether a setting was changed after a position, in a log entry up to index.
func hasSettingsUntil(v *command.ReadView, after position, index uint64) bool {
	next := newScan(v, &indexedSource{id: settingSource, rows: settingRows}, after)
	return next != nil && next.position().index <= index
}

// OldestCursor returns the cursor that "oldest" stands for now. Unlike that word, it is refused once changes after it
// are missing. The cluster must have the feed.
func OldestCursor(v *command.ReadView, kinds []string) string {
	h := heads.Ref(v, theHead)
	start, _ := h.startOf(v, api.FeedOldest, slices.Contains(kinds, api.FeedSetting))
	return h.formatCursor(start)
}

func (h *head) parseIndexOrCursor(v *command.ReadView, cursor string) (position, error) {
	index, err := strconv.ParseUint(cursor, 10, 64)
	if err != nil {
		return h.parseCursor(cursor)
	}
	// Unlike a cursor, an index does not prove that the cluster has reached it. Waiting for it could skip changes.
	if index > v.Index {
		return position{}, fault.Invalid.New("invalid cursor %d: this node has only reached index %d", index, v.Index)
	}
	return endOf(index), nil
}

func errRestored() error { return startAgain(api.FeedRestored, "a backup was restored since") }

func startAgain(reason, explanation string) error {
	return fault.Conflict.New("cannot continue from this cursor: %s; take a new cursor, and rebuild your copy", explanation).With("reason", reason)
}
