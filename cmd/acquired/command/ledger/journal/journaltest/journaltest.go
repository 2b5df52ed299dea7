// Package journaltest runs hledger and ledger on exported journals, and returns the balances that they
// compute.
package journaltest

import (
	"bytes"
	"encoding/csv"
	"os"
	"os/exec"
	"strings"
	"testing"

	"acquired/jepsen/programtest"
)

// Programs lists the programs that read the format "hledger".
var Programs = []string{"hledger", "ledger"}

// Balances returns the nonzero balances that a program computes for a file, under keys such as "account:lab
// USD". It fails the test if the program rejects the file, and skips it if the program is not installed.
func Balances(t testing.TB, program, path string) map[string]string {
	t.Helper()
	programtest.Need(t, program)
	if program == "hledger" {
		run(t, program, "-f", path, "check", "--strict")
		return readCSV(t, run(t, program, "-f", path, "balance", "--flat", "--no-total", "--layout=bare", "-O", "csv"))
	}
	return readColumns(t, run(t, program, "--init-file", os.DevNull, "-f", path, "--pedantic",
		"balance", "--flat", "--no-total", "--format", `%(account)\t%(amount)\n`))
}

// run returns a program's output. Any message on standard error fails the test, even if the program succeeds.
func run(t testing.TB, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8")
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil || stderr.Len() > 0 {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, stderr.String())
	}
	return stdout.String()
}

// readCSV parses a header and then rows of account, commodity and balance.
func readCSV(t testing.TB, text string) map[string]string {
	t.Helper()
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil || len(records) == 0 || len(records[0]) != 3 {
		t.Fatalf("hledger: got %v, %q, want a table of account, commodity and balance", err, text)
	}
	balances := make(map[string]string)
	for _, record := range records[1:] {
		put(balances, record[0], strings.Trim(record[1], `"`), record[2])
	}
	return balances
}

// readColumns parses lines of an account, a tab, an amount and a commodity. An account's further commodities
// follow on lines without the account.
func readColumns(t testing.TB, text string) map[string]string {
	t.Helper()
	balances := make(map[string]string)
	account := ""
	for line := range strings.Lines(text) {
		named, total, ok := strings.Cut(strings.TrimSpace(line), "\t")
		if ok {
			account = named
		} else {
			total = named
		}
		amount, symbol, _ := strings.Cut(strings.TrimSpace(total), " ")
		if account == "" || amount == "" {
			t.Fatalf("ledger: got the line %q, want an account and an amount", line)
		}
		put(balances, account, strings.Trim(symbol, `"`), amount)
	}
	return balances
}

func put(balances map[string]string, account, symbol, amount string) {
	if strings.Trim(amount, "-0.") != "" {
		balances[account+" "+symbol] = amount
	}
}
