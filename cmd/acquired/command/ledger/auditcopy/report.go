package auditcopy

import (
	"fmt"
	"io"

	"acquired/cmd/acquired/cli"
)

// Report describes a copy that is intact.
type Report struct {
	// FirstLine and LastLine are the ends of the chain, without the lines that restores have dropped.
	FirstLine uint64    `json:"first_line"`
	LastLine  uint64    `json:"last_line"`
	Head      string    `json:"head"`
	Restores  []Restore `json:"restores"`
	Erasures  []Erasure `json:"erasures"`
	Balances  []Balance `json:"balances" csv:"rows"`
}

// Restore is a point at which a restored backup rolled the log back.
type Restore struct {
	Line      uint64 `json:"line"`
	Time      string `json:"time"`
	Principal string `json:"principal"`
	// Dropped counts the lines of the copy that came after the backup. Details is the cluster's own description.
	Dropped uint64 `json:"dropped"`
	Details string `json:"details"`
	// Missing counts the lines that the restore dropped and the copy lacks.
	Missing uint64 `json:"missing"`
}

// Erasure sums up consecutive steps that erased one person.
type Erasure struct {
	Line   uint64 `json:"line"`
	Time   string `json:"time"`
	Person uint64 `json:"person"`
	Values uint64 `json:"values"`
}

// Balance is an account's balance after the last line.
type Balance struct {
	Account string `json:"account"`
	Asset   string `json:"asset"`
	Balance string `json:"balance"`
	Held    string `json:"held"`
}

// Table implements cli.Shape.
func (r Report) Table(w io.Writer) {
	fmt.Fprintf(w, "The copy is intact: lines %d to %d, ending with the hash %s\n", r.FirstLine, r.LastLine, r.Head)
	for _, restore := range r.Restores {
		fmt.Fprintf(w, "Line %d: %s restored a backup at %s, which undid %s of this copy (%s)\n",
			restore.Line, cli.Printable(restore.Principal), cli.TruncateTime(restore.Time), cli.Count(restore.Dropped, "line"), cli.Printable(restore.Details))
		if restore.Missing > 0 {
			fmt.Fprintf(w, "Warning: the copy lacks %s before that restore, which nobody collected or somebody deleted\n", cli.Count(restore.Missing, "line"))
		}
	}
	for _, erasure := range r.Erasures {
		fmt.Fprintf(w, "Line %d: person %d was erased at %s (%s)\n", erasure.Line, erasure.Person, cli.TruncateTime(erasure.Time), cli.Count(erasure.Values, "value"))
	}
	if len(r.Balances) == 0 {
		return
	}
	fmt.Fprintln(w)
	cli.Row(w, "ACCOUNT", "ASSET", "BALANCE", "HELD")
	for _, b := range r.Balances {
		cli.Row(w, cli.Printable(b.Account), cli.Printable(b.Asset), b.Balance, b.Held)
	}
}
