package textfile_test

import (
	"strings"
	"testing"

	"acquired/server/textfile"
)

func TestDecodeSpreadsheet(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, content, text, warning, refusal string }{
		{name: "UTF-8", content: "a;Müller\r\n", text: "a;Müller\n"},
		{name: "UTF-16", content: "\xff\xfeM\x00\xfc\x00", text: "Mü"},
		{name: "Windows-1252", content: "a;b\r\nc;J. M\xfcller;5 \x80\r\n", text: "a;b\nc;J. Müller;5 €\n", warning: `"Müller" in line 2`},
		{name: "at both ends", content: "\xc9t\xe9", text: "Été", warning: `"Été" in line 1`},
		{name: "both encodings", content: "Müller\nM\xfcller\n", refusal: "line 2: the byte 0xfc is not UTF-8"},
		{name: "after a mark", content: "\xef\xbb\xbfM\xfcller", refusal: "not UTF-8"},
		{name: "DOS", content: "M\x81ller", refusal: "not UTF-8"},
		{name: "binary", content: "abc\xfc\x00", refusal: "a zero byte"},
		{name: "a workbook", content: "PK\x03\x04\xfc", refusal: "is a spreadsheet"},
	} {
		text, warning, err := textfile.DecodeSpreadsheet([]byte(test.content))
		switch {
		case test.refusal != "":
			if err == nil || !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("%s: got %q, %v, want the refusal %q", test.name, text, err, test.refusal)
			}
		case err != nil || string(text) != test.text || !strings.Contains(warning, test.warning) || (warning == "") != (test.warning == ""):
			t.Errorf("%s: got %q, %q, %v, want %q and the warning %q", test.name, text, warning, err, test.text, test.warning)
		}
	}
}
