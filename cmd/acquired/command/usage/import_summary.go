package usage

import (
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/importer/accounting"
	pb "acquired/proto/acquired/v1"
)

// importSummary is the outcome of an import.
type importSummary struct {
	DryRun    bool `json:"dry_run"`
	Lines     int  `json:"lines"`
	Skipped   int  `json:"skipped"`
	Refused   int  `json:"refused"`
	Counted   int  `json:"counted"`
	Duplicate int  `json:"duplicate"`
	// Differing are the duplicates whose content differs from the first record's.
	Differing int `json:"differing"`
	Failed    int `json:"failed"`
	// Totals cover all records that could be read, whether or not they were counted.
	Totals []*importTotal `json:"totals"`
	// Charges is set with --charge.
	Charges *importCharges `json:"charges,omitempty"`
	// Import is the name by which it can be undone.
	Import   string `json:"import,omitempty"`
	resource string
	byKey    map[[2]string]*importTotal
}

// importTotal adds up the records of one account that ended in one month.
type importTotal struct {
	Account  string            `json:"account"`
	Project  string            `json:"project"`
	Month    string            `json:"month"`
	Records  int               `json:"records"`
	Measures map[string]string `json:"measures"`
	sums     map[string]*big.Rat
}

func (t *importTotal) add(measure string, quantity *big.Rat) {
	if t.sums[measure] == nil {
		t.sums[measure] = new(big.Rat)
	}
	t.sums[measure].Add(t.sums[measure], quantity)
}

func (s *importSummary) add(account string, r *pb.UsageRecord) {
	key := [2]string{account, time.Unix(0, r.EndUnixNanos).UTC().Format("2006-01")}
	if s.byKey == nil {
		s.byKey = make(map[[2]string]*importTotal)
	}
	t := s.byKey[key]
	if t == nil {
		t = &importTotal{Account: account, Project: r.Project, Month: key[1], sums: make(map[string]*big.Rat)}
		s.byKey[key] = t
	}
	t.Records++
	var quantity big.Rat
	for _, m := range r.Measures {
		quantity.SetString(m.Quantity)
		t.add(m.Name, &quantity)
	}
}

// finish fills Totals. The last one is the sum of the others, and has the month "all".
func (s *importSummary) finish() *importSummary {
	all := &importTotal{Month: "all", sums: make(map[string]*big.Rat)}
	for _, key := range slices.SortedFunc(maps.Keys(s.byKey), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		t := s.byKey[key]
		s.Totals, all.Records = append(s.Totals, t), all.Records+t.Records
		for name, sum := range t.sums {
			all.add(name, sum)
		}
	}
	s.Totals = append(s.Totals, all)
	for _, t := range s.Totals {
		t.Measures = make(map[string]string)
		for name, sum := range t.sums {
			t.Measures[name] = accounting.FormatDecimal(sum)
		}
	}
	return s
}

// Rows returns the totals, with a column for each measure.
func (s *importSummary) Rows() [][]string {
	names := slices.Sorted(maps.Keys(s.Totals[len(s.Totals)-1].Measures))
	rows := [][]string{append([]string{"account", "project", "month", "records"}, names...)}
	for _, t := range s.Totals {
		measures := cli.Described(names, func(name string) string { return t.Measures[name] })
		rows = append(rows, append([]string{t.Account, t.Project, t.Month, fmt.Sprint(t.Records)}, measures...))
	}
	return rows
}

func (s *importSummary) Table(w io.Writer) {
	rows := s.Rows()
	rows[len(rows)-1][0] = "total read"
	cli.Row(w, cli.Described(rows[0], strings.ToUpper)...)
	for _, row := range rows[1:] {
		cli.Row(w, cli.Described(row, func(cell string) string { return cli.OrDash(cli.Printable(cell)) })...)
	}
	fmt.Fprintln(w)
	uncounted := s.Totals[len(s.Totals)-1].Records - s.Counted
	if uncounted > 0 && !s.DryRun {
		fmt.Fprintf(w, "The table includes %s that this import read but did not count\n", cli.Count(uncounted, "record"))
	}
	if s.Charges != nil {
		s.Charges.print(w)
	}
	if s.Import != "" {
		fmt.Fprintf(w, "To undo this import: acquired usage imports undo %s %s --reason TEXT\n", s.resource, s.Import)
	}
	fmt.Fprintf(w, "Read %s: ", cli.Count(s.Lines, "line"))
	if s.DryRun {
		fmt.Fprintf(w, "%d to send, %d skipped, %d refused. Nothing was changed (--dry-run)\n", s.Lines-s.Skipped-s.Refused, s.Skipped, s.Refused)
		return
	}
	fmt.Fprintf(w, "%d counted, %d duplicate, %d skipped, %d refused, %d failed\n", s.Counted, s.Duplicate, s.Skipped, s.Refused, s.Failed)
}
