package journal

import (
	"bytes"
	"encoding/csv"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// TestTableAddsUp says what each entry changes below a path that is exported.
func TestTableAddsUp(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ under, kind, want string }{
		{"", "capture", "12.50,0.00"},
		{"/account", "capture", "12.50,0.00"},
		{"/account/lab", "capture", "12.50,-12.50"},
		{"/account/lab/", "capture", "12.50,-12.50"},
		{"/account/la", "capture", "12.50,0.00"},
		{"/account/centre", "capture", "12.50,12.50"},
		{"/account/lab", "hold", "0.00,0.00"},
	} {
		e := entry()
		e.Kind = test.kind
		if got := string(Named("csv", test.under).AppendEntry(nil, e)); !strings.HasSuffix(got, ","+test.want+"\r\n") {
			t.Errorf("%s below %q: got %q, want it to end with %s", test.kind, test.under, got, test.want)
		}
	}
	old := oldTable{Named("csv", "")}
	if got := string(old.AppendEntry(nil, entry())); !strings.HasSuffix(got, ",a run; of @ann\r\n") {
		t.Errorf("in the form of an early release: got %q", got)
	}
}

// readTable reads what table writes, and takes back what it did about formulas.
func readTable(text []byte) ([][]string, error) {
	reader := csv.NewReader(bytes.NewReader(text))
	reader.FieldsPerRecord = len(columns)
	records, err := reader.ReadAll()
	for _, record := range records {
		for i, field := range record {
			record[i] = strings.TrimPrefix(field, "'")
		}
	}
	return records, err
}

var decimal = regexp.MustCompile(`^-[0-9]+(\.[0-9]+)?$`)

func TestTableIsRead(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		b := randomBooks(5).Draw(t, "books")
		text := b.render(table{})
		records, err := readTable(text)
		if err != nil || len(records) != len(b.entries)+1 || !slices.Equal(records[0], columns) {
			t.Fatalf("got %v, %q, want %v and %d entries", err, records, columns, len(b.entries))
		}
		for i, e := range b.entries {
			// The reader of the standard library reads CR LF in a field as LF.
			e.Description = strings.ReplaceAll(e.Description, "\r\n", "\n")
			posted := "0." + strings.Repeat("0", int(ScaleOf(e.Amount)))
			if ScaleOf(e.Amount) == 0 {
				posted = "0"
			}
			zero := posted
			if Posts(e) {
				posted = e.Amount
			}
			want := []string{
				formatTime(e.UnixNanos), formatTime(e.EffectiveUnixNanos), e.Kind, e.Id, e.Debit, e.Credit,
				e.Asset, e.Amount, e.Hold, e.Document, e.Of, e.Description, posted, zero,
			}
			got := slices.Delete(slices.Clone(records[i+1][2:]), 4, 5)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("entry %d differs (-want +got):\n%s", i, diff)
			}
		}
		raw, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range slices.Concat(raw...) {
			if first, _ := utf8.DecodeRuneInString(field); field != "" && strings.ContainsRune("=+-@＝＋－＠\t\r\n", first) && !decimal.MatchString(field) {
				t.Fatalf("the field %q is a formula", field)
			}
		}
	})
}
