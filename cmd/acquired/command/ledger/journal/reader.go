package journal

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/structpb"

	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/textfile"
)

// MaxLine limits a line, in bytes. It allows for the longest document with every character escaped.
const MaxLine = 512 << 10

// Line is one parsed line. Apart from Number, exactly one field is set, except that After accompanies Begins.
type Line struct {
	// Number is the line number, counting from 1.
	Number int
	// Begins is set for the header of an export that continues after the cursor After, which is empty at the
	// start of the journal. The open items that earlier lines listed are out of date from here on.
	Begins bool
	After  string
	// Page is a cursor up to which the preceding entries are complete.
	Page     string
	Asset    *Asset
	Account  *Account
	Entry    *pb.JournalEntry
	Hold     *Hold
	Document *Document
	Period   *Period
	End      *End
}

// Reader reads the format "jsonl", one line at a time. It validates each line's fields by the ledger's rules,
// verifies each export's entry count and checksum, and checks that concatenated exports have no gaps.
type Reader struct {
	name   string
	lines  *bufio.Scanner
	number int
	// begun is the line on which the current export began. entries and sum cover the lines since then.
	begun   int
	entries uint64
	sum     Sum
	// reached is the furthest position of all exports so far.
	reached place
}

// NewReader returns a Reader for r. name is the file's name in errors.
func NewReader(r io.Reader, name string) *Reader {
	scanner := bufio.NewScanner(textfile.NewReader(r))
	scanner.Buffer(nil, MaxLine)
	return &Reader{name: name, lines: scanner, begun: 1, sum: NewSum()}
}

// Read returns the next non-empty line, or io.EOF after the last. For an invalid line it returns a
// fault.Invalid that names the file, line and field.
func (r *Reader) Read() (Line, error) {
	for r.lines.Scan() && r.lines.Err() == nil {
		r.number++
		text := bytes.TrimSpace(r.lines.Bytes())
		if len(text) == 0 {
			continue
		}
		line, err := parseLine(text)
		if err == nil {
			err = r.trackLine(&line, text)
		}
		if err != nil {
			return Line{}, fault.Invalid.New("%s, line %d: %v", r.name, r.number, err)
		}
		line.Number = r.number
		return line, nil
	}
	switch err := r.lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return Line{}, fault.Invalid.New("%s, line %d: the line is longer than %d bytes", r.name, r.number+1, MaxLine)
	case errors.Is(err, fault.Invalid):
		return Line{}, fmt.Errorf("%s, %w", r.name, err)
	case err != nil:
		return Line{}, fmt.Errorf("read %s: %w", r.name, err)
	}
	return Line{}, io.EOF
}

// trackLine adds a line to the current export's count and checksum. At the end marker, it verifies both.
func (r *Reader) trackLine(line *Line, text []byte) error {
	if err := r.trackPosition(line); err != nil {
		return err
	}
	switch {
	case line.Begins:
		r.begun, r.entries, r.sum = r.number, 0, NewSum()
	case line.Entry != nil:
		r.entries++
	case line.End != nil && line.End.Entries != r.entries:
		return fmt.Errorf("entries: the file is incomplete or edited: the export wrote %d entries, but the file has %[3]d from line %[2]d to here", line.End.Entries, r.begun, r.entries)
	case line.End != nil && line.End.Sum != r.sum.String():
		return fmt.Errorf("sha256: checksum mismatch: the lines from line %d to here were changed after the export", r.begun)
	case line.End != nil:
		r.begun, r.entries, r.sum = r.number+1, 0, NewSum()
		return nil
	}
	r.sum.Add(text)
	r.sum.Add([]byte{'\n'})
	return nil
}

func parseLine(text []byte) (Line, error) {
	if !utf8.Valid(text) {
		return Line{}, errors.New("the line is not valid UTF-8")
	}
	kind, err := typeOf(text)
	if err != nil {
		return Line{}, err
	}
	switch kind {
	case typeJournal:
		return parseJournal(text)
	case typePage:
		return parsePage(text)
	case typeAsset:
		return parseAsset(text)
	case typeAccount:
		return parseAccount(text)
	case typeEntry:
		return parseEntry(text)
	case typeHold:
		return parseHold(text)
	case typeDocument:
		return parseDocument(text)
	case typePeriod:
		return parsePeriod(text)
	case typeEnd:
		return parseEnd(text)
	}
	return Line{}, fmt.Errorf("type: %[2]q is not a line type of export version %[1]d, such as asset, account or entry",
		version, shortened(kind))
}

// fieldName matches a valid JSON key.
var fieldName = regexp.MustCompile(`^[a-z0-9_]+$`)

// typeOf returns the type of a line. It rejects duplicate keys and keys with capitals, because package json
// would treat "code" and "Code" as one field and silently keep the last value.
func typeOf(text []byte) (string, error) {
	var line structpb.Struct
	if err := protojson.Unmarshal(text, &line); err != nil {
		return "", describeSyntaxError(text, err)
	}
	for _, name := range slices.Sorted(maps.Keys(line.Fields)) {
		if !fieldName.MatchString(name) {
			return "", fmt.Errorf("unknown field %q", shortened(name))
		}
	}
	return line.Fields["type"].GetStringValue(), nil
}

// describeSyntaxError returns package json's error for a line. If json accepts the line, it returns
// protojson's error found instead, without its position.
func describeSyntaxError(text []byte, found error) error {
	var object struct{}
	if err := json.Unmarshal(text, &object); err != nil {
		return plainError(err)
	}
	message := found.Error()
	if _, rest, ok := strings.Cut(message, "): "); ok {
		message = rest
	}
	return errors.New(shortened(strings.Replace(message, "map key", "key", 1)))
}

// parseJournal parses a header. It checks the version first, because another version may have other fields.
func parseJournal(text []byte) (Line, error) {
	var l journalLine
	if err := json.Unmarshal(text, &l); err != nil {
		return Line{}, plainError(err)
	}
	if l.Version != version {
		return Line{}, fmt.Errorf("version: the file has version %d, but this program reads only version %d", l.Version, version)
	}
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	_, err := parsePlace("after", l.After)
	return Line{Begins: true, After: l.After}, err
}

func parsePage(text []byte) (Line, error) {
	var l pageLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if l.Until == "" {
		return Line{}, errors.New("until: is required")
	}
	_, err := parsePlace("until", l.Until)
	return Line{Page: l.Until}, err
}

func parseAsset(text []byte) (Line, error) {
	var l assetLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if err := l.check(); err != nil {
		return Line{}, err
	}
	return Line{Asset: &l.Asset}, nil
}

func parseAccount(text []byte) (Line, error) {
	var l accountLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if err := l.check(); err != nil {
		return Line{}, err
	}
	return Line{Account: &l.Account}, nil
}

func parseHold(text []byte) (Line, error) {
	var l holdLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if err := l.check(); err != nil {
		return Line{}, err
	}
	expires, err := parseTime("expires", l.Expires)
	if err != nil {
		return Line{}, err
	}
	return Line{Hold: &Hold{
		ID: l.ID, Debit: l.Debit, Credit: l.Credit, Asset: l.Asset, Remaining: l.Remaining, Expires: expires,
		Overdraft: l.Overdraft, Delegate: l.Delegate, Document: l.Document, Description: l.Description,
	}}, nil
}

func parseDocument(text []byte) (Line, error) {
	var l documentLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if err := l.check(); err != nil {
		return Line{}, err
	}
	return Line{Document: &l.Document}, nil
}

func parsePeriod(text []byte) (Line, error) {
	var l periodLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if err := checkText("name", l.Name, ledger.MaxPeriodName); err != nil {
		return Line{}, err
	}
	until, err := parseTime("until", l.Until)
	return Line{Period: &Period{l.Name, until}}, err
}

func parseEnd(text []byte) (Line, error) {
	var l endLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	return Line{End: &l.End}, nil
}

func parseEntry(text []byte) (Line, error) {
	var l entryLine
	if err := decode(text, &l); err != nil {
		return Line{}, err
	}
	if err := l.check(); err != nil {
		return Line{}, err
	}
	logTime, err := parseTime("time", l.Time)
	if err != nil {
		return Line{}, err
	}
	effective, err := parseTime("effective", l.Effective)
	if err != nil {
		return Line{}, err
	}
	return Line{Entry: &pb.JournalEntry{
		Index: l.Index, Counter: l.Counter, UnixNanos: logTime, EffectiveUnixNanos: effective,
		Kind: l.Kind, Id: l.ID, Part: l.Part, Debit: l.Debit, Credit: l.Credit, Asset: l.Asset, Amount: l.Amount,
		Hold: l.Hold, Document: l.Document, Of: l.Of, Description: l.Description,
	}}, nil
}

// decode unmarshals a line. It rejects unknown fields, which may hold data from a newer version that would
// otherwise be lost.
func decode(text []byte, line any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return plainError(decoder.Decode(line))
}

// plainError rewords an error of package json so that it names no Go types.
func plainError(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return fmt.Errorf("each line must be a JSON object, not %s", wrong.Value)
		}
		field := wrong.Field[strings.LastIndex(wrong.Field, ".")+1:] // without the enclosing type's name
		return fmt.Errorf("%s: %s is the wrong type or value for this field", field, shortened(wrong.Value))
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, io.ErrUnexpectedEOF), err.Error() == "unexpected end of JSON input":
		return errors.New("the line is truncated: unexpected end of JSON input")
	}
	return errors.New(shortened(strings.TrimPrefix(err.Error(), "json: ")))
}

// shortened truncates a value for use in a message.
func shortened(s string) string {
	const most = 80
	if len(s) <= most {
		return s
	}
	return s[:most] + "..."
}
