package ledger

import (
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"

	pb "acquired/proto/acquired/v1"

	"acquired/cmd/acquired/cli"
)

// maxStatementLines is the maximum number of lines in one response.
const maxStatementLines = 1000

// streamStatement prints all pages of a statement as one document. It keeps only one page in memory, because an
// account may have millions of lines.
func streamStatement(g *cli.Globals, cmd *cobra.Command, request *pb.StatementRequest) error {
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	request.Limit = maxStatementLines
	printer := statementPrinter{w: cmd.OutOrStdout(), output: g.Output}
	for {
		answer, err := c.Ledger.Statement(cmd.Context(), request)
		if err != nil {
			return cli.HintRead(HintAccount(err))
		}
		page := statement{answer, request}
		if err := printer.print(page); err != nil {
			return err
		}
		if page.Cursor == "" {
			return printer.end()
		}
		request.Cursor = page.Cursor
	}
}

// statementPrinter prints the pages of one statement.
type statementPrinter struct {
	w      io.Writer
	output cli.Format
	// started is set after the first page, and hasLines after the first line of JSON or YAML.
	started, hasLines bool
	// opening and closing are the balances around the pages printed so far.
	opening, closing string
}

// print prints the next page.
func (p *statementPrinter) print(page statement) error {
	first := !p.started
	p.started = true
	if first || page.request.NewestFirst {
		p.opening = page.Opening
	}
	if first || !page.request.NewestFirst {
		p.closing = page.Closing
	}
	switch p.output {
	case cli.FormatJSON:
		return p.printJSON(page, first)
	case cli.FormatYAML:
		return p.printYAML(page, first)
	case cli.FormatCSV:
		return p.printCSV(page, first)
	}
	aligned := tabwriter.NewWriter(p.w, 0, 0, 2, ' ', 0)
	if first {
		page.printHeader(aligned)
	}
	page.printLines(aligned)
	if page.Cursor == "" {
		page.printFooter(aligned)
	}
	return aligned.Flush()
}

func (p *statementPrinter) printJSON(page statement, first bool) error {
	if first {
		if err := p.printQuoted(`{"path":%s,"asset":%s,"lines":[`, page.Path, page.Asset); err != nil {
			return err
		}
	}
	for _, line := range page.Lines {
		encoded, err := json.Marshal(cli.Answer{Message: line.ProtoReflect()})
		if err != nil {
			return err
		}
		separator := ",\n"
		if !p.hasLines {
			separator = "\n"
		}
		p.hasLines = true
		if _, err := fmt.Fprintf(p.w, "%s%s", separator, encoded); err != nil {
			return err
		}
	}
	return nil
}

func (p *statementPrinter) printYAML(page statement, first bool) error {
	if first {
		if err := p.printQuoted("path: %s\nasset: %s\nlines:\n", page.Path, page.Asset); err != nil {
			return err
		}
	}
	if len(page.Lines) == 0 {
		return nil
	}
	p.hasLines = true
	return cli.WriteYAML(p.w, cli.Answers(page.Lines))
}

// printCSV prints the rows of statement.Rows.
func (p *statementPrinter) printCSV(page statement, first bool) error {
	var text []byte
	if first {
		text = cli.AppendRow([]byte(cli.ByteOrderMark), statementColumns...)
	}
	if first && !page.request.NewestFirst {
		text = cli.AppendRow(text, page.openingRow()...)
	}
	for _, row := range page.lineRows() {
		text = cli.AppendRow(text, row...)
	}
	if page.request.NewestFirst && page.Cursor == "" {
		text = cli.AppendRow(text, page.openingRow()...)
	}
	_, err := p.w.Write(text)
	return err
}

// printQuoted formats the values as JSON strings, which are also valid in YAML.
func (p *statementPrinter) printQuoted(layout string, values ...string) error {
	quoted := make([]any, len(values))
	for i, value := range values {
		encoded, err := json.Marshal(value)
		if err != nil {
			return err
		}
		quoted[i] = encoded
	}
	_, err := fmt.Fprintf(p.w, layout, quoted...)
	return err
}

// end prints the fields that follow the last line in JSON and YAML.
func (p *statementPrinter) end() error {
	layout := "opening: %s\nclosing: %s\ncursor: \"\"\n"
	switch {
	case p.output == cli.FormatTable, p.output == cli.FormatCSV:
		return nil
	case p.output == cli.FormatJSON:
		layout = "\n],\"opening\":%s,\"closing\":%s,\"cursor\":\"\"}\n"
	case !p.hasLines:
		layout = "  []\n" + layout
	}
	return p.printQuoted(layout, p.opening, p.closing)
}
