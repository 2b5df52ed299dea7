package ledger

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// A statement that is printed page by page is the same document as one that is
// printed at once.
func TestStatementPages(t *testing.T) {
	t.Parallel()
	lines := []*pb.StatementLine{
		{Index: 1, Transfer: "a: b", Debit: "1.00", Balance: "-1.00"},
		{Index: 2, Transfer: "b", Credit: "2.00", Balance: "1.00"},
		{Index: 3, Transfer: "c", Credit: "3.00", Balance: "4.00"},
	}
	tests := []struct {
		name  string
		pages [][]*pb.StatementLine
	}{
		{"no line", [][]*pb.StatementLine{{}}},
		{"one page", [][]*pb.StatementLine{lines}},
		{"two pages", [][]*pb.StatementLine{lines[:2], lines[2:]}},
		{"empty last page", [][]*pb.StatementLine{lines, {}}},
	}
	decoders := map[cli.Format]func([]byte, any) error{cli.FormatJSON: json.Unmarshal, cli.FormatYAML: yaml.Unmarshal}
	for _, test := range tests {
		for form, decode := range decoders {
			t.Run(test.name+" "+string(form), func(t *testing.T) {
				t.Parallel()
				whole := statement{&pb.StatementResponse{Path: "/account/a", Asset: "USD"}, &pb.StatementRequest{}}
				var paged bytes.Buffer
				printer := statementPrinter{w: &paged, output: form}
				for _, page := range test.pages {
					whole.Lines = append(whole.Lines, page...)
					if err := printer.print(statement{&pb.StatementResponse{Path: whole.Path, Asset: whole.Asset, Lines: page}, whole.request}); err != nil {
						t.Fatal(err)
					}
				}
				if err := printer.end(); err != nil {
					t.Fatal(err)
				}
				var got, want any
				if err := decode(paged.Bytes(), &got); err != nil {
					t.Fatalf("decode pages: %v\n%s", err, paged.Bytes())
				}
				if err := decode([]byte(shown(t, form, whole)), &want); err != nil {
					t.Fatalf("decode whole: %v", err)
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Errorf("pages differ from the whole (-whole +pages):\n%s", diff)
				}
			})
		}
	}
}

// shown gives what a command prints.
func shown(t *testing.T, f cli.Format, s cli.Shape) string {
	t.Helper()
	var out bytes.Buffer
	if err := f.Show(&out, s); err != nil {
		t.Fatalf("show %s: %v", f, err)
	}
	return out.String()
}
