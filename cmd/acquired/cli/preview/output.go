package preview

import (
	"fmt"
	"io"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

const dryRunNotice = "Dry run: nothing was changed"

// counts says how many principals a change affects, among those that the caller may View.
type counts struct {
	Gaining      uint32   `json:"gaining"`
	Losing       uint32   `json:"losing"`
	Consequences []string `json:"consequences"`
}

func newCounts(previewed *pb.PreviewPermissionsResponse) counts {
	return counts{previewed.Gaining, previewed.Losing, append([]string{}, previewed.Consequences...)}
}

func (c counts) print(w io.Writer) {
	fmt.Fprintf(w, "Access: %s, %s\n", countDoing(c.Gaining, "gain"), countDoing(c.Losing, "lose"))
	for _, consequence := range c.Consequences {
		fmt.Fprintln(w, "Also:", cli.Printable(consequence))
	}
}

// countDoing returns "nobody gains", "1 principal gains" or "2 principals gain".
func countDoing(n uint32, verb string) string {
	switch n {
	case 0:
		return "nobody " + verb + "s"
	case 1:
		return "1 principal " + verb + "s"
	}
	return fmt.Sprintf("%d principals %s", n, verb)
}

// report is the answer of a dry run.
type report struct {
	DryRun bool   `json:"dry_run"`
	Access counts `json:"access"`
	// Effects has the principals that are named, and Others counts the rest.
	Effects  []effect `json:"effects" csv:"rows"`
	Others   uint32   `json:"others"`
	Warnings []string `json:"warnings"`
}

type effect struct {
	Principal string   `json:"principal"`
	Gained    []string `json:"gained"`
	Lost      []string `json:"lost"`
	// Path is the first path on which the principal gains or loses an operation.
	Path string `json:"path"`
}

func newReport(previewed *pb.PreviewPermissionsResponse) report {
	effects := cli.Described(previewed.Effects, func(e *pb.AccessEffect) effect {
		return effect{e.Principal, append([]string{}, e.Gained...), append([]string{}, e.Lost...), e.Path}
	})
	return report{true, newCounts(previewed), effects, previewed.Others, append([]string{}, previewed.Warnings...)}
}

func (r report) Table(w io.Writer) {
	if len(r.Effects) > 0 {
		cli.Row(w, "PRINCIPAL", "GAINS", "LOSES", "FIRST PATH")
	}
	for _, e := range r.Effects {
		cli.Row(w, e.Principal, cli.OrDash(strings.Join(e.Gained, ",")), cli.OrDash(strings.Join(e.Lost, ",")), e.Path)
	}
	switch {
	case r.Others > 0 && len(r.Effects) > 0:
		fmt.Fprintf(w, "and %s\n", cli.Count(r.Others, "other"))
	case r.Others > 0:
		fmt.Fprintf(w, "%s that you may count, but not list\n", cli.Count(r.Others, "principal"))
	}
	r.Access.print(w)
	fmt.Fprintln(w, dryRunNotice)
}

// result is a verb's own answer, followed by the fields that all changes of access have.
type result struct {
	cli.Shape
	// Access is nil if the change was not counted.
	Access *counts `json:"access"`
	Undo   string  `json:"undo"`

	outcome  Outcome
	onStdout bool
	// notCounted is the reason why Access is nil, if it is worth telling.
	notCounted string
}

func newResult(outcome Outcome, previewed *pb.PreviewPermissionsResponse) result {
	r := result{Shape: outcome.Data, Undo: outcome.Undo, outcome: outcome}
	if previewed != nil {
		r.Access = new(newCounts(previewed))
	}
	return r
}

func (r result) Table(w io.Writer) {
	fmt.Fprintln(w, r.outcome.Sentence)
	if r.onStdout {
		r.printDetails(w)
	}
}

func (r result) printDetails(w io.Writer) {
	if r.Access != nil && !r.outcome.Unchanged {
		r.Access.print(w)
	}
	if r.Undo != "" {
		fmt.Fprintln(w, "To undo it:", r.Undo)
	}
}

// MarshalJSON appends the shared fields to the object of the verb's answer.
func (r result) MarshalJSON() ([]byte, error) {
	return cli.JoinJSON(r.Shape, struct {
		Access *counts `json:"access,omitempty"`
		Undo   string  `json:"undo,omitempty"`
	}{r.Access, r.Undo})
}
