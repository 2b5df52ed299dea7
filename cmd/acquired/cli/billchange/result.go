package billchange

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"acquired/cmd/acquired/cli"
	"acquired/server/shared/frontend/correction"
)

// result is the output of a correction or of its preview.
type result struct {
	correction.Summary
	Advice []string `json:"advice,omitempty"`
	DryRun bool     `json:"dry_run,omitempty"`

	response correction.Response
	// details is the verb's own output.
	details       cli.Shape
	printsDetails bool
	howToApply    string
}

// MarshalJSON returns one object, with the fields of the details first.
func (r *result) MarshalJSON() ([]byte, error) {
	type withoutMethods result
	var details, own bytes.Buffer
	if err := cli.WriteJSON(&details, r.details); err != nil {
		return nil, err
	}
	if err := cli.WriteJSON(&own, (*withoutMethods)(r)); err != nil {
		return nil, err
	}
	head := bytes.TrimSuffix(details.Bytes(), []byte("}\n"))
	tail := bytes.TrimPrefix(own.Bytes(), []byte("{"))
	return slices.Concat(head, []byte(","), tail), nil
}

func (r *result) Table(w io.Writer) {
	if r.DryRun {
		fmt.Fprintln(w, "The result would be:")
	}
	if r.printsDetails {
		r.details.Table(w)
		fmt.Fprintln(w) // so that each table has its own column widths
	}
	if len(r.Effects) > 0 {
		printEffects(w, r.Effects)
	} else if r.Incomplete == "" {
		fmt.Fprintln(w, "No payments or refunds to list.")
	}
	for _, note := range r.notes() {
		fmt.Fprintln(w, cli.Printable(note))
	}
}

// Rows returns the effects, for the CSV of a dry run.
func (r *result) Rows() [][]string {
	rows := [][]string{{"kind", "account", "project", "amount", "asset", "note"}}
	return append(rows, cli.Described(r.Effects, cellsOf)...)
}

func cellsOf(e correction.Effect) []string {
	return []string{e.Kind, e.Account, e.Project, e.Amount, e.Asset, e.Note}
}

// notes returns the sentences that follow the table.
func (r *result) notes() (notes []string) {
	if r.Incomplete != "" {
		notes = append(notes, r.Incomplete)
	}
	if r.DryRun {
		notes = append(notes, "This is a preview, and nothing was changed. To make the correction, "+r.howToApply+".")
	}
	return append(notes, r.Advice...)
}

func printEffects(w io.Writer, effects []correction.Effect) {
	headings := []string{"EFFECT", "ACCOUNT", "PROJECT", "AMOUNT", "ASSET"}
	if slices.ContainsFunc(effects, func(e correction.Effect) bool { return e.Note != "" }) {
		headings = append(headings, "NOTE")
	}
	cli.Row(w, headings...)
	for _, e := range effects {
		cells := cellsOf(e)
		cli.Row(w, cli.Described(cells[:len(headings)], func(cell string) string { return cli.OrDash(cli.Printable(cell)) })...)
	}
}
