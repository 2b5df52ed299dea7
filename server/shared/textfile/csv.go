package textfile

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// CSVByteOrderMark at the start of a CSV file tells a spreadsheet that the text is UTF-8.
const CSVByteOrderMark = "\ufeff"

// formulaStarts are the characters that start a formula in a spreadsheet, and the escape character.
const formulaStarts = "=+-@\t\r\n'＝＋－＠"

var negativeNumber = regexp.MustCompile(`^-[0-9]+(\.[0-9]+)?$`)

// AppendCSVRow appends a row of RFC 4180 CSV. It prefixes a field with ' if a spreadsheet could
// evaluate it as a formula, or if it starts with '. Removing one leading ' restores the field.
func AppendCSVRow(text []byte, fields ...string) []byte {
	for i, field := range fields {
		if i > 0 {
			text = append(text, ',')
		}
		if first, _ := utf8.DecodeRuneInString(field); field != "" && strings.ContainsRune(formulaStarts, first) && !negativeNumber.MatchString(field) {
			field = "'" + field
		}
		if needsQuotes(field) {
			field = `"` + strings.ReplaceAll(field, `"`, `""`) + `"`
		}
		text = append(text, field...)
	}
	return append(text, "\r\n"...)
}

// needsQuotes avoids strings.ContainsAny, which is slow for short fields.
func needsQuotes(field string) bool {
	for i := range len(field) {
		switch field[i] {
		case '"', ',', '\r', '\n':
			return true
		}
	}
	return false
}
