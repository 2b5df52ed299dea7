package usage

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/command/ledger"
	pb "acquired/proto/acquired/v1"
)

func receiptCommand(g *cli.Globals) *cobra.Command {
	req, asset := &pb.UsageReceiptRequest{}, ""
	cmd := &cobra.Command{
		Use:         "receipt [PROJECT]",
		Short:       "Print a signed receipt for a month of a project, or for one sale",
		Annotations: help.Everyday(),
		Long: `receipt adds up the project's own bills of the month, and the jobs and prepaid storage that it paid
in that month, less refunds. It lists each account. After a further payment or refund, it issues a
new receipt. "acquired ledger document verify FILE --key KEYS" checks one offline.

With --id, it prints the receipt for one finished sale of a service instead.`,
		Example: "  acquired usage receipt /project/physics --resource /resource/vm --month 2027-01 --save receipt.txt\n  acquired usage receipt --id SALE",
	}
	argtype.Declare(cmd, argtype.Project)
	cmd = ledger.ShowDocument(g, "receipt", cmd, func(ctx context.Context, c *client.Client, project string) (string, error) {
		req.Project = project
		issued, err := c.Usage.Receipt(ctx, req)
		if err != nil {
			return "", cli.HintVisible(err)
		}
		return receiptIn(ctx, c, issued.Documents, asset)
	})
	cmd.Args = cli.Arguments(0, 1, "PROJECT, or --id SALE")
	cmd.Flags().StringVar(&req.Id, "id", "", "the id of a sale, instead of PROJECT and --resource")
	cmd.Flags().StringVar(&req.Resource, "resource", "", "the resource that was paid for")
	argtype.DeclareFlag(cmd.Flags(), "resource", argtype.Resource)
	cmd.Flags().StringVar(&asset, "asset", "", "the asset, if the project paid in several")
	argtype.DeclareFlag(cmd.Flags(), "asset", argtype.Asset)
	cli.Check(cmd, func(cmd *cobra.Command, args []string) error {
		isForMonth := len(args) > 0 || req.Resource != "" || cmd.Flags().Changed("month")
		switch {
		case req.Id != "" && isForMonth:
			return cli.Usage("--id cannot be combined with PROJECT, --resource or --month")
		case req.Id != "":
		case len(args) == 0:
			return cli.Usage("give either PROJECT and --resource, or a sale's --id")
		case req.Resource == "":
			return cli.Usage("--resource is required")
		}
		return nil
	})
	return withMonth(cmd, &req.MonthUnixNanos)
}

// receiptIn returns the id of the receipt for the given asset. asset may be empty if there is only one receipt.
func receiptIn(ctx context.Context, c *client.Client, ids []string, asset string) (string, error) {
	if asset == "" && len(ids) == 1 {
		return ids[0], nil
	}
	var assets []string
	for _, id := range ids {
		answer, err := c.Ledger.Document(ctx, &pb.DocumentRequest{Id: id})
		if err != nil {
			return "", err
		}
		document, err := client.ParseDocument(answer.Text)
		if err != nil {
			return "", err
		}
		assets = append(assets, document.Value("asset"))
	}
	if i := slices.Index(assets, asset); i >= 0 {
		return ids[i], nil
	}
	return "", cli.Usage("the project paid in %s: choose one with --asset", strings.Join(assets, ", "))
}
