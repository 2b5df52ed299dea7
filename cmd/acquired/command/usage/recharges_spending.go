package usage

import (
	"fmt"
	"io"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/statement"
)

// shownSpending renders the output of "usage recharges --by", which splits each account's payments by day, job or
// person. The embedded Answer provides the JSON.
type shownSpending struct {
	cli.Answer
	spending *pb.RechargesResponse
	by       string
}

func (s shownSpending) Rows() [][]string {
	if s.by == "person" {
		return statement.PersonRows(s.spending)
	}
	return statement.SpendingRows(s.spending)
}

func (s shownSpending) Table(w io.Writer) {
	fmt.Fprintf(w, "Recharges for %s%s\n", s.spending.Month, provisionalNote(s.spending.Provisional))
	if len(s.spending.Rows) == 0 {
		fmt.Fprintln(w, "no payment or debt matches")
		return
	}
	fmt.Fprintln(w)
	printUsedColumns(w, s.Rows(), false)
}
