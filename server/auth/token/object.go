package token

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"strconv"
	"time"
	"unicode/utf8"
)

// An object holds the undecoded members of a JSON object. Its accessors return false if a member is
// missing or invalid. Decoding into a struct would be too lenient for tokens: it ignores the case of
// names, keeps the last of duplicate members, and treats null as absent.
type object map[string]json.RawMessage

var (
	errNotObject = errors.New("is not a JSON object")
	errDuplicate = errors.New("has a duplicate member")
)

// parseObject parses exactly one JSON object. It rejects invalid UTF-8, duplicate members and trailing data.
func parseObject(data []byte) (object, error) {
	if !utf8.Valid(data) {
		return nil, errNotObject
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	if opening, err := decoder.Token(); err != nil || opening != json.Delim('{') {
		return nil, errNotObject
	}
	members := object{}
	for decoder.More() {
		if err := members.readMember(decoder); err != nil {
			return nil, err
		}
	}
	if _, err := decoder.Token(); err != nil { // the closing brace
		return nil, errNotObject
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errNotObject
	}
	return members, nil
}

// readMember adds the decoder's next name and value to the object.
func (o object) readMember(decoder *json.Decoder) error {
	key, err := decoder.Token()
	name, ok := key.(string)
	if err != nil || !ok {
		return errNotObject
	}
	if o.has(name) {
		return errDuplicate
	}
	var value json.RawMessage
	if err := decoder.Decode(&value); err != nil {
		return errNotObject
	}
	o[name] = value
	return nil
}

// hasOnly reports whether every member of the object is among the given names.
func (o object) hasOnly(names ...string) bool {
	known := 0
	for _, name := range names {
		if o.has(name) {
			known++
		}
	}
	return known == len(o)
}

func (o object) has(name string) bool {
	_, ok := o[name]
	return ok
}

// text returns a string member, which must satisfy isText.
func (o object) text(name string) (string, bool) {
	var text string
	err := json.Unmarshal(o[name], &text)
	return text, err == nil && isText(text)
}

// texts returns a member that is a non-empty array of strings, which must all satisfy isText.
func (o object) texts(name string) ([]string, bool) {
	var texts []string
	if err := json.Unmarshal(o[name], &texts); err != nil || len(texts) == 0 {
		return nil, false
	}
	for _, text := range texts {
		if !isText(text) {
			return nil, false
		}
	}
	return texts, true
}

// unsigned returns a member that is an unsigned 64-bit integer, written without a fraction or exponent.
func (o object) unsigned(name string) (uint64, bool) {
	number, err := strconv.ParseUint(string(o[name]), 10, 64)
	return number, err == nil
}

// seconds returns a member that is a positive Unix time before the year 10000, written as an integer.
func (o object) seconds(name string) (int64, bool) {
	seconds, err := strconv.ParseInt(string(o[name]), 10, 64)
	return seconds, err == nil && seconds > 0 && seconds <= maxUnix
}

// numericDate is like seconds, but accepts fractions and exponents, as the NumericDate of RFC 7519 does.
func (o object) numericDate(name string) (time.Time, bool) {
	seconds, err := strconv.ParseFloat(string(o[name]), 64)
	isInRange := seconds > 0 && seconds <= maxUnix // false for NaN
	if err != nil || !isInRange {
		return time.Time{}, false
	}
	whole, fraction := math.Modf(seconds)
	return time.Unix(int64(whole), int64(fraction*1e9)).UTC(), true
}
