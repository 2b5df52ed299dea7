package usage

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

// shownFile renders the output of "usage recharges --final": the payments, refunds and write-offs (postings) of one
// or more months, for a finance office. The embedded Answer provides the JSON.
type shownFile struct {
	cli.Answer
	file    *pb.RechargesResponse
	isRange bool
}

func (s shownFile) Rows() [][]string { return statement.FileRows(s.file) }

func (s shownFile) Table(w io.Writer) {
	state := "final"
	if s.file.Provisional {
		state = "provisional: the file is still open"
	}
	fmt.Fprintf(w, "Postings of %s (%s)\n", s.file.Month, state)
	if len(s.file.Rows) == 0 {
		fmt.Fprintln(w, "nothing was posted")
		return
	}
	fmt.Fprintln(w)
	printUsedColumns(w, s.Rows(), s.isRange)
}

// explainMissingCodes returns a warning if the file lacks the cost code of an account that has a code today, which
// means that the code was set too late for the file. Cost codes are optional, so an account that still has none
// causes no warning.
func explainMissingCodes(ctx context.Context, c *client.Client, project string, file *pb.RechargesResponse) string {
	lacksCode := make(map[string]bool)
	for _, row := range file.Rows {
		if row.Account != "" && row.CostCode == "" {
			lacksCode[row.Account] = true
		}
	}
	if len(lacksCode) == 0 {
		return ""
	}
	month, _ := time.Parse("2006-01", file.Month)
	sameMonth := &pb.RechargesRequest{Project: project, MonthUnixNanos: month.UnixNano()}
	today, err := statement.FetchRechargesFor(ctx, c.Usage, sameMonth, false)
	if err != nil {
		return "" // the file itself is complete
	}
	for _, row := range today.Rows {
		if lacksCode[row.Account] && row.CostCode != "" {
			return fmt.Sprintf("some postings have no cost code, because accounts such as %s got theirs too late for this file: "+
				"also send the finance office the current codes, from acquired usage recharges --month %s -o csv", row.Account, file.Month)
		}
	}
	return ""
}

// printUsedColumns prints rows of CSV as a table, without the columns that are empty. The first column is the month.
func printUsedColumns(w io.Writer, rows [][]string, showsMonth bool) {
	var columns []int
	for i := range rows[0] {
		if i == 0 && !showsMonth {
			continue
		}
		rows[0][i] = strings.ToUpper(strings.ReplaceAll(rows[0][i], "_", " "))
		if slices.ContainsFunc(rows[1:], func(row []string) bool { return row[i] != "" }) {
			columns = append(columns, i)
		}
	}
	for _, row := range rows {
		cli.Row(w, cli.Described(columns, func(i int) string { return cli.OrDash(cli.Printable(row[i])) })...)
	}
}
