package main

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
)

func forEachFlag(visit func(cmd *cobra.Command, flag *pflag.Flag)) {
	for _, cmd := range commandsFrom(commandTree()) {
		cmd.Flags().VisitAll(func(flag *pflag.Flag) { visit(cmd, flag) })
	}
}

// argumentsAsRead runs the checks of a command with the same text for each argument, and returns the
// arguments that the command would get.
func argumentsAsRead(t *testing.T, cmd *cobra.Command, text string) []string {
	args := slices.Repeat([]string{text}, len(strings.Fields(cmd.Use)))
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // or each lookup of a name would wait for a context file
	cmd.SetContext(ctx)
	if cmd.PreRunE != nil {
		_ = cmd.PreRunE(cmd, args) // the rest of the command line is missing
	}
	return args
}

func checkFlagReads(t *testing.T, cmd *cobra.Command, flag *pflag.Flag, typed, want string) {
	t.Helper()
	err := flag.Value.Set(typed)
	if got := flag.Value.String(); err != nil || got != want {
		t.Errorf("%s --%s %q is %q, %v; want %q", cmd.CommandPath(), flag.Name, typed, got, err, want)
	}
}

// typedAmounts maps what people type to what is sent if the asset is unknown. The cluster refuses what is
// not a plain number.
var typedAmounts = map[string]string{
	"1,500": "1,500", "1 234,567": "1 234,567", "1,250,000": "1250000",
	"1,200.50": "1200.50", "1 000 000": "1000000", "1.000": "1.000", "007": "007", "none": "none",
	"1,5": "1,5", "0,500": "0,500", "1.000,50": "1.000,50", "12,34,567": "12,34,567", "5k": "5k", "5 EUR": "5 EUR",
}

func TestGrammarAmountArguments(t *testing.T) {
	t.Setenv("ACQUIRED_HOME", t.TempDir())
	t.Setenv("ACQUIRED_CONTEXT", "")
	isAmount := regexp.MustCompile(`^\[?(AMOUNT|CEILING|BUDGET|COST|LIMIT)\]?$`)
	for _, cmd := range commandsFrom(commandTree()) {
		usage, _, _ := strings.Cut(cmd.Use, " --")
		at := slices.IndexFunc(strings.Fields(usage)[1:], isAmount.MatchString)
		if at < 0 {
			continue
		}
		for typed, want := range typedAmounts {
			if got := argumentsAsRead(t, cmd, typed)[at]; got != want {
				t.Errorf("%s: %q is %q, want %q", cmd.CommandPath(), typed, got, want)
			}
		}
	}
}

func TestGrammarNumberFlags(t *testing.T) {
	amountName := regexp.MustCompile(`(amount|price|cost|budget|fee|-limit)$`)
	amountHelp := regexp.MustCompile(`this amount|^(the amount|how much|the monthly budget)|highest balance|below zero`)
	wholeNumber := regexp.MustCompile(`^u?int(32|64)?$`)
	forEachFlag(func(cmd *cobra.Command, flag *pflag.Flag) {
		switch kind := flag.Value.Type(); {
		case wholeNumber.MatchString(kind):
			checkFlagReads(t, cmd, flag, "1,000", "1000")
			if flag.Value.Set("1,5") == nil {
				t.Errorf("%s --%s accepts 1,5", cmd.CommandPath(), flag.Name)
			}
		case strings.Contains(flag.Usage, "=AMOUNT") && kind == "stringArray":
			checkFlagReads(t, cmd, flag, "a=b=1,200.50", "[a=b=1200.50]")
		case kind == "string" && (amountName.MatchString(flag.Name) || amountHelp.MatchString(flag.Usage)):
			for typed, want := range typedAmounts {
				checkFlagReads(t, cmd, flag, typed, want)
			}
		case kind == "string" && slices.Contains([]string{"id", "name", "description", "reason"}, flag.Name):
			checkFlagReads(t, cmd, flag, "250,000", "250,000")
		}
	})
}

// dateSentences has the ways in which the help may explain each type of time.
var dateSentences = map[argtype.Type][]string{
	argtype.Time:         {argtype.StartHelp, argtype.InstantHelp},
	argtype.ExclusiveEnd: {argtype.EndHelp},
	argtype.InclusiveEnd: {argtype.LastDayHelp, argtype.EndOfDayHelp},
	argtype.DueDate:      {argtype.DueDateHelp},
	argtype.Cutoff:       {argtype.CutoffHelp},
	argtype.WholeDay:     {argtype.WholeDayHelp},
}

func TestGrammarDates(t *testing.T) {
	mentionsDate := regexp.MustCompile(`\d{4}-\d\d-\d\d|A date|(at|before|from|since|until) this (time|date)`)
	forEachFlag(func(cmd *cobra.Command, flag *pflag.Flag) {
		if flag.Name == "month" {
			checkFlagReads(t, cmd, flag, "January 2027", "2027-01")
		}
		if got := argtype.OfFlag(flag); flag.Name == "end" && got != argtype.InclusiveEnd {
			t.Errorf("%s --end has the type %s: it includes its day in every verb", cmd.CommandPath(), got)
		}
		sentences, isTime := dateSentences[argtype.OfFlag(flag)]
		if !isTime && (flag.Value.Type() != "string" || !mentionsDate.MatchString(flag.Usage)) {
			return
		}
		if !slices.ContainsFunc(sentences, func(s string) bool { return strings.Contains(flag.Usage, s) }) {
			t.Errorf("%s --%s has the type %s: declare a time, and add its sentence of argtype/date_help.go", cmd.CommandPath(), flag.Name, argtype.OfFlag(flag))
		}
		for typed, want := range map[string]string{
			"2027-01-31": "2027-01-31", "31 Jan 2027": "2027-01-31", "1 March 2027": "2027-03-01", "+7d": "+7d",
			"31 Jan 2027, 15:04 UTC": "2027-01-31T15:04:00Z", "01/02/2027": "01/02/2027", "2027-01-31 15:04": "2027-01-31 15:04",
		} {
			checkFlagReads(t, cmd, flag, typed, want)
		}
	})
}

func TestGrammarIrreversibleCommandsAsk(t *testing.T) {
	summary := regexp.MustCompile(`^(destroy|erase|prune|purge|empty|close|discard)|permanently|Delete .*(records|files|versions)|Revoke .*(key|certificates)`)
	warning := regexp.MustCompile(`cannot\s+be\s+undone|permanently\s+delete|for\s+good|irreversibl|deletes?\s+them\s+now`)
	for _, cmd := range commandsFrom(commandTree()) {
		isIrreversible := summary.MatchString(cmd.Name()+" "+cmd.Short) || warning.MatchString(cmd.Long+cmd.Flags().FlagUsages())
		if isIrreversible && !cmd.HasSubCommands() && cmd.Flags().Lookup("yes") == nil {
			t.Errorf("%s cannot be undone, and does not ask: use cli.AskFirst", cmd.CommandPath())
		}
	}
}

// callsTo returns the calls of the named functions within a node.
func callsTo(within ast.Node, names ...string) (calls []ast.Node) {
	for node := range ast.Preorder(within) {
		if call, ok := node.(*ast.CallExpr); ok && slices.Contains(names, types.ExprString(call.Fun)) {
			calls = append(calls, call)
		}
	}
	return calls
}

// secondsInStructs returns the calls that fill a struct with a time in whole seconds.
func secondsInStructs(file *ast.File) (calls []ast.Node) {
	for node := range ast.Preorder(file) {
		if literal, ok := node.(*ast.CompositeLit); ok {
			if _, isLocalType := literal.Type.(*ast.Ident); isLocalType {
				calls = append(calls, callsTo(literal, "cli.FormatTime", "cli.TruncateTime")...)
			}
		}
	}
	return calls
}

func TestGrammarTablesShowSeconds(t *testing.T) {
	files := token.NewFileSet()
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, printing := range callsTo(file, "cli.Row", "cli.OrDash", "cli.Say", "fmt.Fprintf") {
			for _, call := range callsTo(printing, "cli.FormatNanos") {
				t.Errorf("%s prints nanoseconds for people: use cli.FormatTime", files.Position(call.Pos()))
			}
		}
		for _, call := range secondsInStructs(file) {
			t.Errorf("%s drops fractions that JSON must keep: use cli.FormatNanos", files.Position(call.Pos()))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
