// Package usagejson reads the JSON of usage records as common languages write it.
package usagejson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
)

// Decode reads exactly one JSON object into a struct, and refuses unknown fields.
func Decode(text []byte, into any) error {
	if !utf8.Valid(text) { // encoding/json would replace the bytes, and so merge different ids
		return errors.New("the text is not valid UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(into)
	wrong, isWrongType := errors.AsType[*json.UnmarshalTypeError](err)
	_, isSyntax := errors.AsType[*json.SyntaxError](err)
	switch {
	case isWrongType && wrong.Field == "":
		return fmt.Errorf("a record must be a JSON object, not a JSON %s", wrong.Value)
	case isWrongType:
		return fmt.Errorf("%s cannot be a %s", wrong.Field, wrong.Value)
	case isSyntax, errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return fmt.Errorf("invalid JSON: %w", err)
	case err != nil:
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := decoder.Token(); err != io.EOF {
		return errors.New("unexpected data after the JSON value")
	}
	return nil
}

var scientific = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^-?\d{1,50}(?:\.(\d{1,50}))?[eE]([-+]?\d{1,2})$`)
})

// Decimal rewrites a number such as 1e-05 or 1.0E10 exactly, without its exponent. It returns any
// other text unchanged.
func Decimal(number string) string {
	parts := scientific().FindStringSubmatch(number)
	if parts == nil {
		return number
	}
	exponent, _ := strconv.Atoi(parts[2])
	value, _ := new(big.Rat).SetString(number)
	return value.FloatString(max(0, len(parts[1])-exponent))
}

var (
	// zoneName matches what follows the offset in Java's ZonedDateTime and Go's Time.String.
	zoneName = regexp.MustCompile(`(\[[\w/+:-]+\]| ([A-Z]\w{1,4}|[-+]\d{2,4})( M=[-+][\d.]+)?)$`)
	layouts  = []string{
		time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04:05 Z0700", "2006-01-02T15:04:05 Z07:00",
		"2006-01-02T15:04Z07:00", // Java omits seconds that are zero
	}
	unixTime = regexp.MustCompile(`^(\d{10}|\d{13}|\d{16}|\d{19})(?:\.(\d+))?$`)
)

// Time returns a time in Unix nanoseconds, truncated to the millisecond. The text is a date and time
// with a UTC offset, or a Unix time since September 2001, whose number of digits tells its unit. The
// empty text and Go's zero time are 0.
func Time(text string) (int64, error) {
	at, ok := parseTime(text)
	switch {
	case text == "", ok && at.IsZero():
		return 0, nil
	case ok && at.Year() >= 1970 && at.Year() <= 2261:
		return at.Truncate(time.Millisecond).UnixNano(), nil
	}
	if _, ok := parseTime(text + "Z"); ok {
		return 0, fmt.Errorf("%.60q has no time zone: add Z for UTC, or an offset such as +01:00", text)
	}
	return 0, fmt.Errorf("%.60q is not a time such as 2027-01-31T15:04:05.123Z", text)
}

func parseTime(text string) (time.Time, bool) {
	if parts := unixTime.FindStringSubmatch(Decimal(text)); parts != nil {
		// Whatever the unit, the first 13 digits are the milliseconds. A time in seconds is padded with its fraction
		// and zeros.
		millis, _ := strconv.ParseInt((parts[1] + parts[2] + "000")[:13], 10, 64)
		return time.UnixMilli(millis), true
	}
	return ParseTimestamp(text)
}

// ParseTimestamp reads a date and time with a UTC offset: RFC 3339, also with a space or an offset such as +0000.
func ParseTimestamp(text string) (time.Time, bool) {
	text = strings.ToUpper(text)
	if len(text) > 10 && text[10] == ' ' {
		text = text[:10] + "T" + text[11:]
	}
	for _, candidate := range [...]string{text, zoneName.ReplaceAllString(text, "")} {
		for _, layout := range layouts {
			if at, err := time.Parse(layout, candidate); err == nil {
				return at, true
			}
		}
	}
	return time.Time{}, false
}
