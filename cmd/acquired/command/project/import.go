package project

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/grantflag"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/importer/imported"
	"acquired/cmd/acquired/importer/portal"
	"acquired/proto/fault"
)

const maxImportFile = 32 << 20

func importCommand(g *cli.Globals) *cobra.Command {
	var config portal.Config
	var dryRun bool
	var named encoding.Encoding
	cmd := &cobra.Command{
		Use:         "import",
		Short:       "Load projects, members and allocations from CSV files",
		Annotations: help.Everyday(),
		Long: `import checks every row first, and changes nothing if one has an error. It adds what is missing, and
lists the other differences. With --update it applies those too: it changes or archives projects, removes
members, and changes or cancels allocations. You can repeat it at any time. Columns go by their headings:

  --projects     project, manager; optionally title, description, department, award and the site's fields
  --members      project, user; optionally role, end, jobs_on
  --allocations  project, amount, end; optionally start, used, exported, resource, pool, asset, description

Name a project by its path or a short name without spaces, such as physics.
People are named by login, e-mail address or full name. Rows that have ended are skipped. In a file with
a status column, so are rows with a status such as expired, and people who are no users here.
The output names everybody who gains or loses access through a project.`,
		Example: "  acquired project import --projects projects.csv --members members.csv --allocations allocations.csv --dry-run",
		Args:    cli.Arguments(0, 0, "no arguments: name the files with --projects, --members and --allocations"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if config.Projects.Name+config.Members.Name+config.Allocations.Name == "" {
				return cli.HintHelp(cmd, cli.Usage("give at least one of --projects, --members and --allocations"))
			}
			for _, file := range []*portal.File{&config.Projects, &config.Members, &config.Allocations} {
				if file.Name == "" {
					continue
				}
				text, err := cli.ReadSheet(cmd.InOrStdin(), file.Name, maxImportFile, named)
				if err != nil {
					return err
				}
				file.Text = text
			}
			return runImport(cmd, g, config, dryRun)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&config.Projects.Name, "projects", "", "a CSV file with a row for each project")
	flags.StringVar(&config.Members.Name, "members", "", "a CSV file with a row for each member of a project")
	flags.StringVar(&config.Allocations.Name, "allocations", "", "a CSV file with a row for each allocation")
	flags.StringVar(&config.Pool, "from", "", grantflag.FromHelp)
	argtype.DeclareFlag(flags, "from", argtype.Pool)
	flags.Var(&cli.Choice[string]{Value: &config.Decimal, Allowed: []string{"point", "comma"}}, "decimal", "point or comma: the decimal mark, for an amount such as 1,500")
	addTableFlags(cmd, &config.DateOrder, &config.Columns)
	cli.AddEncodingFlag(flags, &named)
	flags.BoolVar(&config.NoTotals, "no-totals", false, "every row of --allocations is an award, even one that says Total")
	flags.BoolVar(&config.Update, "update", false, "also change and remove, so that the projects in the files match them")
	flags.BoolVar(&dryRun, "dry-run", false, "show the changes without making them")
	return cmd
}

// addTableFlags adds the flags that imports and class lists share.
func addTableFlags(cmd *cobra.Command, dateOrder *string, columns *map[string]string) {
	flags := cmd.Flags()
	flags.Var(&cli.Choice[string]{Value: dateOrder, Allowed: []string{"dmy", "mdy"}}, "date-order", "dmy or mdy: how to read a date such as 01/02/2027")
	flags.StringToStringVar(columns, "column", nil, "what a heading means, as HEADING=NAME, or HEADING=- to ignore it; may be repeated")
}

func runImport(cmd *cobra.Command, g *cli.Globals, config portal.Config, dryRun bool) error {
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	plan, err := portal.NewPlan(cmd.Context(), c, config)
	if err == nil && !dryRun {
		plan, err = plan.Settled(cmd.Context(), c, config)
	}
	if err != nil {
		return err
	}
	for _, warning := range plan.Warnings {
		cli.Warn(cmd, warning)
	}
	report := importReport{
		Rows: append([]portal.Outcome{}, plan.Rows...), Differences: plan.Differences(), Access: plan.Access,
		Changes: plan.Count("change"), Unchanged: plan.Count("unchanged"), Skipped: plan.Count("skipped"), Errors: plan.Count("error"),
	}
	if report.Errors == 0 && !dryRun {
		err := plan.Apply(cmd.Context())
		for _, effect := range plan.Effects {
			cli.Warn(cmd, effect)
		}
		if err != nil {
			return err
		}
		report.Applied = true
	}
	if err := g.Output.Show(cmd.OutOrStdout(), report); err != nil || report.Errors == 0 {
		return err
	}
	return fault.Conflict.New("nothing was changed, because of errors in %s", cli.Count(report.Errors, "row"))
}

type importReport struct {
	Applied   bool             `json:"applied"`
	Changes   int              `json:"changes"`
	Unchanged int              `json:"unchanged"`
	Skipped   int              `json:"skipped"`
	Errors    int              `json:"errors"`
	Rows      []portal.Outcome `json:"rows" csv:"rows"`
	// Differences are what --update would also change.
	Differences []portal.Outcome `json:"differences,omitempty"`
	// Access has the users who gain or lose access.
	Access []imported.AccessChange `json:"access,omitempty"`
}

// Table lists the rows that change or are skipped, followed by the differences. If any row has an error, it lists the
// rows with errors instead of the others.
func (r importReport) Table(w io.Writer) {
	for _, o := range r.Rows {
		if o.Result == "error" || r.Errors == 0 && o.Result != "unchanged" && !o.Differs() {
			cli.Row(w, o.Place(), o.Result, o.Detail)
		}
	}
	for _, o := range r.Differences {
		cli.Row(w, o.Place(), "differs", o.Detail)
	}
	imported.PrintAccess(w, r.Access)
	done := "Dry run: would make"
	if r.Applied {
		done = "Made"
	}
	if r.Errors == 0 {
		fmt.Fprintf(w, "%s %s; %s unchanged, %d skipped\n", done, cli.Count(r.Changes, "change"), cli.Count(r.Unchanged, "row"), r.Skipped)
	}
	if len(r.Differences) > 0 {
		fmt.Fprintf(w, "To apply %s, add --update\n", cli.Count(len(r.Differences), "difference"))
	}
}
