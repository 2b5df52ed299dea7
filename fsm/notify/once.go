package notify

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// This file implements Event.Once, which keeps the same event from being sent more than once a day.

// suppression keeps an event from being repeated until a log time.
type suppression struct {
	key   string
	until int64
}

func (s *suppression) fields(f kv.Fields) kv.Fields { return f.Text(&s.key).Int(&s.until) }

// AppendKey implements kv.Key.
func (s suppression) AppendKey(b []byte) []byte {
	return kv.StringKey(s.key).AppendKey(kv.AppendUint64Key(b, uint64(s.until)))
}

var (
	suppressions = kv.NewTable(&Schema, "notify/suppression", (*suppression).fields,
		func(s suppression) kv.StringKey { return kv.StringKey(s.key) }, kv.Resident)
	suppressionsByTime = kv.NewTable(&Schema, "notify/suppression_by_time", (*suppression).fields,
		func(s suppression) suppression { return s }, kv.Resident)
)

// WouldEmit reports whether Emit would now queue an event with this Type and Once. It changes nothing.
func WouldEmit(tx *command.Tx, t Type, once string) bool {
	if !slices.ContainsFunc(AllDestinations(tx), func(d Destination) bool { return d.wants(t) }) {
		return false
	}
	s, found := suppressions.Get(tx, kv.StringKey(onceKey(t, once)))
	return !found || s.until <= tx.Time
}

func onceKey(t Type, once string) string { return suppressionKey(string(t) + " " + once) }

// isRepeated reports whether the same event was emitted within the last day. If not, it suppresses the event for a
// day.
func isRepeated(tx *command.Tx, e *Event) bool {
	if e.Once == "" {
		return false
	}
	key := onceKey(e.Type, e.Once)
	if s, found := suppressions.Get(tx, kv.StringKey(key)); found && s.until > tx.Time {
		return true
	} else if found {
		suppressionsByTime.Delete(tx.Tx, s)
	}
	suppress(tx, suppression{key, tx.Time + calendar.Day})
	return false
}

func suppressionKey(what string) string {
	sum := sha256.Sum256([]byte(what))
	return hex.EncodeToString(sum[:16])
}

// suppress stores a suppression. The caller must first delete any earlier suppression with the same key from
// suppressionsByTime.
func suppress(tx *command.Tx, s suppression) {
	pruneSuppressions(tx)
	suppressions.Put(tx.Tx, s)
	suppressionsByTime.Put(tx.Tx, s)
}

// pruneSuppressions deletes two expired records for each new one, so the table never holds more than
// the events of the busiest day.
func pruneSuppressions(tx *command.Tx) {
	var expired []suppression
	for s := range suppressionsByTime.All(tx) {
		if s.until > tx.Time || len(expired) == 2 {
			break
		}
		expired = append(expired, s)
	}
	for _, s := range expired {
		suppressions.Delete(tx.Tx, kv.StringKey(s.key))
		suppressionsByTime.Delete(tx.Tx, s)
	}
}
