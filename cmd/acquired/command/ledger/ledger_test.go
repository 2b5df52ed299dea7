package ledger

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/mod/sumdb/note"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

func TestExpiryFlags(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	tests := []struct {
		name            string
		flags           expiryFlags
		expires         int64
		seconds         uint64
		lifetimeMessage string
	}{
		{"neither", expiryFlags{}, 0, 0, ""},
		{"lifetime", expiryFlags{lifetime: "36h"}, 0, 36 * 3600, ""},
		{"days", expiryFlags{lifetime: "3650d"}, 0, 3650 * 86400, ""},
		{"end", expiryFlags{expires: "+1h"}, now.Add(time.Hour).UnixNano(), 0, ""},
		{"both", expiryFlags{"1h", "+1h"}, 0, 0, "--for cannot be combined with --expires"},
		{"nothing", expiryFlags{lifetime: "0s"}, 0, 0, `--for "0s" must be a duration in whole seconds, such as 90m, 36h or 7d`},
		{"part of a second", expiryFlags{lifetime: "1500ms"}, 0, 0, `--for "1500ms" must be a duration in whole seconds, such as 90m, 36h or 7d`},
		{"back", expiryFlags{lifetime: "-1h"}, 0, 0, `--for "-1h" must be a duration in whole seconds, such as 90m, 36h or 7d`},
	}
	for _, test := range tests {
		expires, seconds, err := test.flags.parse(now)
		message := ""
		if err != nil {
			message = err.Error()
		}
		if expires != test.expires || seconds != test.seconds || message != test.lifetimeMessage {
			t.Errorf("%s: got %d, %d, %q, want %d, %d, %q",
				test.name, expires, seconds, message, test.expires, test.seconds, test.lifetimeMessage)
		}
	}
}

// What is sent again has the index of the first time.
func TestTransferIndex(t *testing.T) {
	t.Parallel()
	existing := func(indexes ...uint64) (all []*pb.ExistingTransfer) {
		for i, index := range indexes {
			all = append(all, &pb.ExistingTransfer{Position: uint32(i), Index: index})
		}
		return all
	}
	one, two := []*pb.Transfer{{Id: "a"}}, []*pb.Transfer{{Id: "a"}, {Id: "b"}}
	tests := []struct {
		name   string
		asked  []*pb.Transfer
		answer *pb.TransferResponse
		want   uint64
	}{
		{"one that is made", one, &pb.TransferResponse{Index: 9, Created: 1}, 9},
		{"one that stood", one, &pb.TransferResponse{Index: 9, Existing: existing(3)}, 3},
		{"a list that stood", two, &pb.TransferResponse{Index: 9, Existing: existing(5, 3)}, 5},
		{"a list of which one stood", two, &pb.TransferResponse{Index: 9, Created: 1, Existing: existing(5)}, 9},
	}
	for _, test := range tests {
		if got := describeTransfer(test.asked, test.answer); got.Index != test.want {
			t.Errorf("%s: got the index %d, want %d", test.name, got.Index, test.want)
		}
	}
}

func TestParseShare(t *testing.T) {
	t.Parallel()
	tests := []struct {
		given string
		want  *pb.Share
	}{
		{"/account/a=1.50", &pb.Share{Credit: "/account/a", Amount: "1.50"}},
		{"/account/a:3", &pb.Share{Credit: "/account/a", Weight: 3}},
		{"am://account/a:18446744073709551615", &pb.Share{Credit: "am://account/a", Weight: 1<<64 - 1}},
		{"am://account/a=1", &pb.Share{Credit: "am://account/a", Amount: "1"}},
		{"/account/a", nil},
		{"/account/a:", nil},
		{"/account/a=", nil},
		{"=1", nil},
		{":1", nil},
		{"/account/a:0", nil},
		{"/account/a:-1", nil},
		{"/account/a:1.5", nil},
		{"/account/a:18446744073709551616", nil},
		{"am://account/a", nil},
		{"", nil},
	}
	for _, test := range tests {
		got, ok := parseShare(test.given)
		if ok != (test.want != nil) {
			t.Errorf("%q: got %v, %t, want %v", test.given, got, ok, test.want)
			continue
		}
		if diff := cmp.Diff(test.want, got, protocmp.Transform()); ok && diff != "" {
			t.Errorf("%q differs (-want +got):\n%s", test.given, diff)
		}
	}
}

func TestReadSteps(t *testing.T) {
	t.Parallel()
	want := []*pb.Step{
		{Step: &pb.Step_Guard{Guard: &pb.Guard{Guard: &pb.Guard_Balance{Balance: &pb.BalanceGuard{Account: "/account/a", AtLeast: "-100.00"}}}}},
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: "7", Debit: "/account/a", Credit: "/account/b", Amount: "12.50", LifetimeSeconds: 3600}}},
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{
			Id: "c1", Hold: "7", Final: true, EffectiveUnixNanos: 1793404800000000001,
			Shares: []*pb.Share{{Credit: "/account/c", Weight: 18446744073709551615}},
		}}},
	}
	const asYAML = `
- guard: {balance: {account: /account/a, at_least: -100.00}}
- hold:
    id: 7
    debit: /account/a
    credit: /account/b
    amount: 12.50   # keeps its digits
    lifetime_seconds: 3600
- capture: {id: c1, hold: "7", final: true, effective_unix_nanos: 1793404800000000001, shares: [{credit: /account/c, weight: 18446744073709551615}]}
`
	const asLines = `
{"guard":{"balance":{"account":"/account/a","at_least":"-100.00"}}}

{"hold":{"id":"7","debit":"/account/a","credit":"/account/b","amount":"12.50","lifetime_seconds":3600}}
{"capture":{"id":"c1","hold":"7","final":true,"effective_unix_nanos":"1793404800000000001","shares":[{"credit":"/account/c","weight":"18446744073709551615"}]}}`
	for name, content := range map[string]string{"YAML": asYAML, "lines": asLines} {
		got, err := ReadSteps(strings.NewReader(content), "-")
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if diff := cmp.Diff(want, got, protocmp.Transform()); diff != "" {
			t.Errorf("%s: steps differ (-want +got):\n%s", name, diff)
		}
	}
}

func TestReadStepsRefuses(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, content, want string }{
		{"nothing", "", "standard input has no steps"},
		{"an empty list", "[]", "standard input has no steps"},
		{"a text", "pay", "standard input is neither a YAML list of steps nor lines of JSON"},
		{"a map", "steps: []", "standard input is neither a YAML list of steps nor lines of JSON"},
		{"no step", "- {}", "standard input, line 1: not a valid step: expected one of transfer, guard, hold,"},
		{"an unknown step", "- {pay: {}}", `standard input, line 1: unknown field "pay"`},
		{"an unknown field", "- {transfer: {id: a}}\n- {transfer: {colour: red}}", `standard input, line 2: unknown field "colour"`},
		{"a field twice", "- transfer: {id: a, id: b}", "standard input, line 1: id is listed twice"},
		{"two steps in one", `{"transfer":{"id":"a"},"release":{"id":"a"}}`, "standard input, line 1: error parsing"},
		{"no id", "- transfer: {debit: /account/a}", "standard input, line 1: id is required, so that a retry does not apply the op twice"},
		{"no id in a line", "{\"transfer\":{\"id\":\"a\"}}\n{\"release\":{}}", "standard input, line 2: id is required"},
		{"a field of two words", "- {transfer: {id: a, up_to: perhaps}}", "standard input, line 1: invalid value for bool field up_to: "},
		{"a second document", "- transfer: {id: a}\n---\n- transfer: {id: b}\n", "standard input: line 2: a second YAML document starts here, but an op must be a single list"},
		{"a second document that is wrong", "- transfer: {id: a}\n---\n- {transfer\n", "standard input: yaml: line "},
		{"a number for an amount", `{"transfer":{"id":"a","amount":1.5}}`, "standard input, line 1: invalid value for string field amount: 1.5"},
		{"half a line", `{"transfer":`, "standard input, line 1: unexpected EOF"},
		{"too many", "# All\n---\n" + strings.Repeat("  - transfer: {id: a}\n    \n", MaxSteps+1), "standard input, line 2003: too many steps: the limit is 1000"},
		{"too many lines", strings.Repeat(`{"transfer": {"id": "a"}}`+"\n", MaxSteps+1), "standard input, line 1001: too many steps: the limit is 1000"},
		{"too many in brackets", "[" + strings.Repeat("{transfer: {id: a}},\n", MaxSteps+1) + "]", "too many steps in standard input: 1001 given, and the limit is 1000"},
		{"too long", "#" + strings.Repeat(" ", maxOpFile), "standard input is too large: the limit for an op is 16777216 bytes"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			steps, err := ReadSteps(strings.NewReader(test.content), "-")
			if err == nil || cli.FailureOf(err).Status != cli.StatusUsage || !strings.HasPrefix(err.Error(), test.want) {
				t.Errorf("got %v, %v, want wrong usage: %s", steps, err, test.want)
			}
		})
	}
}

func TestReadTransfersRefuses(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, content, want string }{
		{"nothing", "\n", "list has no transfers"},
		{"no id", `{"debit":"/account/a"}`, "list, line 1: id is required, so that a retry does not repeat the transfers"},
		{"a field of two words", "\n" + `{"id":"a","up_to":"perhaps"}`, "list, line 2: invalid value for bool field up_to: "},
		{"a line that is too long", `{"id":"a"}` + "\n" + strings.Repeat(" ", maxTransferLine+1), "list, line 2: the line is longer than 65536 bytes"},
		{"too many", strings.Repeat(`{"id":"a"}`+"\n", maxTransfers+1), "too many transfers in list: the limit is 8190 per request"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			transfers, err := readTransfers(strings.NewReader(test.content), "list")
			if err == nil || cli.FailureOf(err).Status != cli.StatusUsage || !strings.HasPrefix(err.Error(), test.want) {
				t.Errorf("got %v, %v, want wrong usage: %s", transfers, err, test.want)
			}
		})
	}
}

func TestVerifierKeys(t *testing.T) {
	t.Parallel()
	var want []string
	for _, name := range []string{"other", "research", "research", "research"} {
		_, verifier, err := note.GenerateKey(rand.Reader, name)
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, verifier)
	}
	file := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(file, []byte("# old\n"+want[1]+"\n\n  "+want[2]+"  \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	keys := keysFlag{[]string{want[0], file, "-"}}
	got, err := keys.verifiers(strings.NewReader(want[3] + "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("keys differ (-want +got):\n%s", diff)
	}
	for _, test := range []struct{ key, in, want string }{
		{"-", "# none\n", "standard input has no keys"},
		{"other+3+c", "", `--key: "other+3+c" must be "NAME+HASH+KEY"`},
	} {
		keys = keysFlag{[]string{test.key}}
		if got, err := keys.verifiers(strings.NewReader(test.in)); err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("the key %s: got %v, %v, want %s", test.key, got, err, test.want)
		}
	}
}

func TestVerifiedLedger(t *testing.T) {
	t.Parallel()
	good := Verified{Node: "node1", Findings: []string{}}
	if err := good.verify(); err != nil {
		t.Errorf("without findings: got %v, want none", err)
	}
	bad := Verified{Node: "node1", Findings: []string{"account /account/a: \x1b[2J", "hold h"}}
	err := bad.verify()
	if err == nil || err.Error() != "the ledger on node1 failed verification: 2 findings" || cli.FailureOf(err).Status != cli.StatusRefused {
		t.Errorf("with findings: got %v, want that there are 2, and status %d", err, cli.StatusRefused)
	}
	want := "findings         2\n  \"account /account/a: \\x1b[2J\"\n  hold h\n"
	if got := shown(t, cli.FormatTable, bad); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}

// A statement that is printed page by page begins and ends with the same
// balances as the time that it is of, in whichever order.
func TestStatementBalances(t *testing.T) {
	t.Parallel()
	const (
		object = `],"opening":"0.00","closing":"3.00","cursor":""}` + "\n"
		head   = "INDEX    TIME  TRANSFER  KIND  COUNTERPARTY  DEBIT  CREDIT  BALANCE USD  DESCRIPTION\n"
	)
	tests := []struct {
		name        string
		output      cli.Format
		newestFirst bool
		want        string
	}{
		{"JSON", cli.FormatJSON, false, object},
		{"JSON, newest first", cli.FormatJSON, true, object},
		{"table", cli.FormatTable, false, head +
			"opening                                                     0.00         -\n" +
			"1                                                           1.00         -\n" +
			"2                    3.00  -\n" +
			"closing              3.00  -\n"},
		{"table, newest first", cli.FormatTable, true, head +
			"closing                                                     3.00         -\n" +
			"2                                                           3.00         -\n" +
			"1                    1.00  -\n" +
			"opening              0.00  -\n"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			pages := []*pb.StatementResponse{
				{Asset: "USD", Lines: []*pb.StatementLine{{Index: 1, Balance: "1.00"}}, Opening: "0.00", Closing: "1.00"},
				{Asset: "USD", Lines: []*pb.StatementLine{{Index: 2, Balance: "3.00"}}, Opening: "1.00", Closing: "3.00"},
			}
			if test.newestFirst {
				slices.Reverse(pages)
			}
			pages[0].Cursor = "more"
			if got := printPages(t, test.output, test.newestFirst, pages); !strings.HasSuffix(got, test.want) {
				t.Errorf("got\n%swant it to end with\n%s", got, test.want)
			}
		})
	}
}

// A statement has as many lines as the limit says, however short the pages are.
func TestGatherStatement(t *testing.T) {
	t.Parallel()
	for _, newestFirst := range []bool{false, true} {
		// Line i brings the balance from i to i+1; every other page is empty.
		const lines = 6
		request := &pb.StatementRequest{Limit: 4, NewestFirst: newestFirst}
		asked, at := 0, 0
		got, err := gatherStatement(request, func() (*pb.StatementResponse, error) {
			before := at
			answer := &pb.StatementResponse{Cursor: "more"}
			for ; asked%2 == 1 && len(answer.Lines) < min(3, int(request.Limit)) && at < lines; at++ {
				answer.Lines = append(answer.Lines, &pb.StatementLine{Index: uint64(at)})
			}
			asked++
			answer.Opening, answer.Closing = strconv.Itoa(before), strconv.Itoa(at)
			if newestFirst {
				answer.Opening, answer.Closing = strconv.Itoa(lines-at), strconv.Itoa(lines-before)
			}
			return answer, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		opening, closing := "0", "4"
		if newestFirst {
			opening, closing = "2", "6"
		}
		if len(got.Lines) != 4 || got.Opening != opening || got.Closing != closing || got.Cursor != "more" {
			t.Errorf("newest first %t: got %d lines from %s to %s and the cursor %q, want 4 from %s to %s and more",
				newestFirst, len(got.Lines), got.Opening, got.Closing, got.Cursor, opening, closing)
		}
	}
}

// printPages gives the pages of a statement as they are printed one by one.
func printPages(t *testing.T, output cli.Format, newestFirst bool, pages []*pb.StatementResponse) string {
	t.Helper()
	var out strings.Builder
	printer := statementPrinter{w: &out, output: output}
	for _, page := range pages {
		if err := printer.print(statement{page, &pb.StatementRequest{NewestFirst: newestFirst}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := printer.end(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}
