package usage

import (
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/server/statement"
)

func statementCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "statement PROJECT",
		Short: "Show a project's monthly statement: charges, payments and balance",
		Long: `statement shows the opening balance, the charges by resource and by person (jobs included),
corrections, payments and the closing balance of a project and its subprojects. The balance is what
the project owes. It requires Read on the project. The console has the same as a printable page.`,
		Example: "  acquired usage statement /project/physics --month 2027-01 -o csv",
		Args:    cli.Arguments(1, 1, "PROJECT"),
	}
	month := monthFlag(cmd, "month", "the month, such as 2027-01 (default: this month)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			s, err := fetchStatement(ctx, c, args, *month)
			return shownStatement{cli.Answer{Message: s.ProtoReflect()}, s}, err
		})
	}
	return cmd
}

func fetchStatement(ctx context.Context, c *client.Client, args []string, month time.Time) (*pb.UsageStatementResponse, error) {
	project, err := cli.ParsePath(cmp.Or(cli.Optional(args, 0), "/project"))
	if err != nil {
		return nil, err
	}
	s, err := c.Usage.Statement(ctx, &pb.UsageStatementRequest{Project: project, MonthUnixNanos: nanosOf(month)})
	if err != nil {
		return nil, cli.HintVisible(err)
	}
	return s, nil
}

// shownStatement has the JSON of its Answer.
type shownStatement struct {
	cli.Answer
	statement *pb.UsageStatementResponse
}

func (s shownStatement) Rows() [][]string { return statement.Rows(s.statement) }

func (s shownStatement) Table(w io.Writer) {
	fmt.Fprintf(w, "Statement of %s for %s", s.statement.Project, s.statement.Month)
	if s.statement.Provisional {
		fmt.Fprint(w, " (provisional: the month is still open)")
	}
	fmt.Fprintln(w)
	if len(s.statement.Assets) == 0 {
		fmt.Fprintln(w, "no charges, payments or balance")
	}
	for _, a := range s.statement.Assets {
		fmt.Fprintln(w)
		for _, total := range [...][2]string{
			{"opening balance", a.OpeningBalance}, {"+ charges", a.Charges}, {"+ corrections", a.Corrections},
			{"- written off", a.WrittenOff}, {"- payments", a.Payments}, {"closing balance", a.ClosingBalance},
		} {
			cli.Row(w, total[0], total[1]+" "+a.Asset)
		}
		if strings.Trim(a.Uncharged, "0.") != "" {
			cli.Row(w, "not charged (no payer)", a.Uncharged+" "+a.Asset)
		}
		printSubtotals(w, "RESOURCE", a.ByResource)
		printSubtotals(w, "PERSON", a.ByPerson)
		if len(a.Lines) > 0 {
			cli.Row(w, "\nKIND", "PROJECT", "RESOURCE", "PERIOD", "AMOUNT", "DETAIL")
		}
		for _, l := range a.Lines {
			cli.Row(w, l.Kind, l.Project, l.Resource, l.Period, l.Amount, cli.OrDash(cli.Printable(statement.Detail(l))))
		}
	}
}

func printSubtotals(w io.Writer, heading string, all []*pb.UsageSubtotal) {
	if len(all) > 0 {
		cli.Row(w, "\n"+heading, "CHARGES")
	}
	for _, one := range all {
		cli.Row(w, cmp.Or(cli.Printable(one.Name), "(no person)"), one.Amount)
	}
}

func exportCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export [PROJECT]",
		Short: "Export a month's costs in the FOCUS format, for cost tools",
		Long: `export writes the charges, corrections and write-offs of a month as CSV in the FinOps Open Cost and
Usage Specification (FOCUS) 1.2. Without a project it exports all projects, which requires Read on
/project. BilledCost adds up to the same amounts as "acquired usage statement".`,
		Example: "  acquired usage export --format focus --month 2027-01 --provider 'Example University' >focus.csv",
		Args:    cli.Arguments(0, 1, "PROJECT"),
	}
	month, format := monthFlag(cmd, "month", "the month, such as 2027-01 (default: this month)"), "focus"
	cmd.Flags().Var(&cli.Choice[string]{Value: &format, Allowed: []string{"focus"}}, "format", "format of the export: focus")
	provider := cmd.Flags().String("provider", "acquired", "your organization's name, as provider, publisher and invoice issuer")
	asset := cmd.Flags().String("asset", "", "only costs in this asset")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if g.Output == cli.FormatJSON || g.Output == cli.FormatYAML {
			return cli.Usage("export writes CSV: for %s, use acquired usage statement", g.Output)
		}
		if *provider == "" {
			return cli.Usage("--provider cannot be empty")
		}
		c, err := g.Connect(cmd.Context())
		if err != nil {
			return err
		}
		defer c.Close()
		s, err := fetchStatement(cmd.Context(), c, args, *month)
		if err != nil {
			return err
		}
		s.Assets = slices.DeleteFunc(s.Assets, func(a *pb.UsageAssetStatement) bool { return *asset != "" && a.Asset != *asset })
		if len(s.Assets) == 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "note: there are no costs to export for %s\n", s.Month)
		}
		rows, err := statement.FOCUS(s, *provider)
		if err != nil {
			return cli.WithHint(err, "choose a currency with --asset")
		}
		return csv.NewWriter(cmd.OutOrStdout()).WriteAll(rows)
	}
	return cmd
}
