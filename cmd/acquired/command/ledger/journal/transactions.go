package journal

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	pb "acquired/proto/acquired/v1"
)

// transactions implements the format "hledger", which both hledger and ledger read.
//
//   - An entry that posts becomes a transaction with two postings. Credits are positive and debits
//     negative, so an account's balance equals the ledger's: posted credits minus posted debits.
//   - An entry that only changes pending amounts becomes a comment.
//   - The date is the effective day in UTC, and the code is the step's id. The other fields are tags.
//   - An account's name is its path, with ":" instead of "/". It needs no escaping: segments contain no
//     space or ":", and the name never starts with one of the special characters ( [ * ; or a digit.
//   - In a description, control characters become spaces and ";" becomes a comma, because they would end it.
type transactions struct{}

const transactionsHeader = `; The journal of a ledger of acquired, in the order of days. A credit is a positive
; amount, a debit a negative one. What is only reserved, not posted, is in comments.

tag kind
tag entry
tag part
tag posted
tag effective
tag hold
tag document
tag of

`

func (transactions) AppendHeader(text []byte, _ string) []byte {
	return append(text, transactionsHeader...)
}

// AppendAsset declares a commodity. It omits the format for scale 0, because the two programs share no syntax
// for that, and both assume no decimal places by default.
func (transactions) AppendAsset(text []byte, a Asset) []byte {
	symbol := commodity(a.Code)
	text = fmt.Appendf(text, "commodity %s\n", symbol)
	if a.Scale > 0 {
		text = fmt.Appendf(text, "    format 1000.%s %s\n", strings.Repeat("0", int(a.Scale)), symbol)
	}
	return append(text, '\n')
}

// AppendAccount declares an account. One with an unlimited overdraft is a source of money, so its type is
// liability. All others are assets.
func (transactions) AppendAccount(text []byte, a Account) []byte {
	kind := "A"
	if a.Overdraft == "unlimited" {
		kind = "L"
	}
	return fmt.Appendf(text, "account %s\n    ; type: %s\n\n", accountName(a.Path), kind)
}

// The last line of a file starts with one of these titles.
const (
	untilTitle        = "; All entries up to "
	partialUntilTitle = "; INCOMPLETE: only the entries that the exporting user may read, up to "
)

// cutUntilTitle returns what follows the title of a last line.
func cutUntilTitle(line []byte) (until string, ok bool) {
	if until, ok = strings.CutPrefix(string(line), untilTitle); ok {
		return until, true
	}
	return strings.CutPrefix(string(line), partialUntilTitle)
}

// AppendUntil implements Ordered.
func (transactions) AppendUntil(text []byte, cursor string, last *pb.JournalEntry) []byte {
	return appendUntil(text, untilTitle, cursor, last)
}

// AppendPartialUntil is Ordered.AppendUntil for an export that leaves entries out.
func AppendPartialUntil(text []byte, cursor string, last *pb.JournalEntry) []byte {
	return appendUntil(text, partialUntilTitle, cursor, last)
}

func appendUntil(text []byte, title, cursor string, last *pb.JournalEntry) []byte {
	text = fmt.Appendf(text, "%s%s", title, cursor)
	if last != nil {
		text = fmt.Appendf(text, ", the last is %d.%d", last.Index, last.Counter)
	}
	return append(text, "\n\n"...)
}

func (t transactions) AppendEntry(text []byte, e *pb.JournalEntry) []byte {
	date := time.Unix(0, e.EffectiveUnixNanos).UTC().Format(time.DateOnly)
	if !Posts(e) {
		return fmt.Appendf(text, "; %s %s (%s) %s %s, of %s for %s\n\n",
			date, e.Kind, e.Id, e.Amount, e.Asset, accountName(e.Debit), accountName(e.Credit))
	}
	text = fmt.Appendf(text, "%s * (%s)", date, e.Id)
	if description := oneLine(e.Description); description != "" {
		text = fmt.Appendf(text, " %s", description)
	}
	text = appendTags(append(text, '\n'), e)
	text = fmt.Appendf(text, "    %s  %s %s\n", accountName(e.Credit), e.Amount, commodity(e.Asset))
	return fmt.Appendf(text, "    %s  %s %s\n\n", accountName(e.Debit), negative(e.Amount), commodity(e.Asset))
}

// appendTags appends an entry's tags, omitting those with default values.
func appendTags(text []byte, e *pb.JournalEntry) []byte {
	text = fmt.Appendf(text, "    ; kind: %s\n    ; entry: %d.%d\n", e.Kind, e.Index, e.Counter)
	if e.Part > 0 {
		text = fmt.Appendf(text, "    ; part: %d\n", e.Part)
	}
	text = fmt.Appendf(text, "    ; posted: %s\n", formatTime(e.UnixNanos))
	if e.EffectiveUnixNanos != e.UnixNanos {
		text = fmt.Appendf(text, "    ; effective: %s\n", formatTime(e.EffectiveUnixNanos))
	}
	for _, tag := range []struct{ name, value string }{{"hold", e.Hold}, {"document", e.Document}, {"of", e.Of}} {
		if tag.value != "" {
			text = fmt.Appendf(text, "    ; %s: %s\n", tag.name, tag.value)
		}
	}
	return text
}

// accountName converts a path such as "/account/lab/ann" to "account:lab:ann".
func accountName(path string) string {
	return strings.ReplaceAll(strings.TrimPrefix(path, "/"), "/", ":")
}

// commodity returns an asset's code, in quotes unless it consists only of letters.
func commodity(code string) string {
	if strings.ContainsFunc(code, func(r rune) bool { return r < 'A' || r > 'Z' }) {
		return `"` + code + `"`
	}
	return code
}

func negative(amount string) string {
	if strings.Trim(amount, "0.") == "" {
		return amount
	}
	return "-" + amount
}

// oneLine replaces the characters that would end a transaction's description.
func oneLine(description string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		switch {
		case r == ';':
			return ','
		case unicode.IsControl(r), r == '\u2028', r == '\u2029':
			return ' '
		}
		return r
	}, description))
}
