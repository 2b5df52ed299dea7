package ledger

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/core/salt"
)

// appendPermanent appends the entry's record in a form that an erasure does not change.
func (e *entry) appendPermanent(b []byte) []byte {
	if e.salt == "" {
		return kv.Append(b, e.fields)
	}
	b = kv.Append(b, e.permanentFields)
	digest, ok := salt.Digest(e.salt, e.description)
	if !ok {
		return b // it matches no hash
	}
	// The first byte is in no text, so a description cannot pass for a digest.
	b = kv.AppendUint(b, uint64(1+len(digest)))
	return append(append(b, 0xff), digest[:]...)
}

// entryLabels are what an entry's ids and amounts mean. A salted audit line covers them after each
// entry, so that a copy of the log can be read without the cluster.
type entryLabels struct {
	debit, credit path.Path
	asset         string
	scale         uint8
}

func labelsOf(r kv.Reader, e *entry) entryLabels {
	debit, credit := accountOf(r, e.debit), accountOf(r, e.credit)
	return entryLabels{debit.path, credit.path, debit.asset, ScaleOf(r, debit.asset)}
}

func (l entryLabels) appendTo(b []byte) []byte {
	b = kv.AppendString(kv.AppendString(b, string(l.debit)), string(l.credit))
	return kv.AppendUint(kv.AppendString(b, l.asset), uint64(l.scale))
}
