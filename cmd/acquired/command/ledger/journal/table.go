package journal

import (
	"bytes"
	"strconv"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
)

// table implements the format "csv" (RFC 4180). cli.AppendRow escapes spreadsheet formulas. An entry that only
// reserves or releases money changes no balance, so its columns "posted" and "change" are 0.
type table struct{ under string }

// columns is the header row. Files from early releases have only the first oldColumns.
var columns = []string{
	"index", "counter", "time", "effective", "kind", "id", "part", "debit", "credit", "asset", "amount",
	"hold", "document", "of", "description", "posted", "change",
}

const oldColumns = 15

func (table) AppendHeader(text []byte, _ string) []byte { return cli.AppendRow(text, columns...) }

func (table) AppendAsset(text []byte, _ Asset) []byte { return text }

func (table) AppendAccount(text []byte, _ Account) []byte { return text }

func (t table) AppendEntry(text []byte, e *pb.JournalEntry) []byte {
	posted := money.Amount{}.Format(uint8(ScaleOf(e.Amount)))
	if Posts(e) {
		posted = e.Amount
	}
	return cli.AppendRow(text,
		strconv.FormatUint(e.Index, 10), strconv.FormatUint(uint64(e.Counter), 10),
		formatTime(e.UnixNanos), formatTime(e.EffectiveUnixNanos),
		e.Kind, e.Id, strconv.FormatUint(uint64(e.Part), 10), e.Debit, e.Credit, e.Asset, e.Amount,
		e.Hold, e.Document, e.Of, e.Description, posted, t.change(e, posted),
	)
}

// change returns an entry's effect on the total balance of the exported accounts.
func (t table) change(e *pb.JournalEntry, posted string) string {
	switch from, to := t.has(e.Debit), t.has(e.Credit); {
	case from == to:
		return money.Amount{}.Format(uint8(ScaleOf(e.Amount)))
	case from:
		return negative(posted)
	}
	return posted
}

func (t table) has(account string) bool {
	return t.under == "" || account == t.under || strings.HasPrefix(account, t.under+"/")
}

// oldTable omits the columns that early releases did not write, in order to append to their files.
type oldTable struct{ Format }

func (t oldTable) AppendEntry(text []byte, e *pb.JournalEntry) []byte {
	row := t.Format.AppendEntry(nil, e)
	for range len(columns) - oldColumns {
		row = row[:bytes.LastIndexByte(row, ',')] // the last fields are numbers
	}
	return append(append(text, row...), "\r\n"...)
}
