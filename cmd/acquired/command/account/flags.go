package account

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// noneKeyword is the flag value that means no ceiling, no daily limit or no owner.
const noneKeyword = "none"

func orNone(s string) string {
	if s == "" {
		return noneKeyword
	}
	return s
}

// acceptNone makes each of the flags accept "none", which it replaces with the empty string.
func acceptNone(cmd *cobra.Command, flags ...string) {
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		for _, name := range flags {
			if value := cmd.Flag(name).Value; value.String() == noneKeyword {
				if err := value.Set(""); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

const holdOverdraftHelp = "has no effect from format 11: holds may always use the overdraft"

// hideHoldOverdraft hides --hold-overdraft, which the manual of 0.10 lists, and refuses the value that the cluster would
// not honour.
func hideHoldOverdraft(cmd *cobra.Command) {
	flag := cmd.Flag("hold-overdraft")
	flag.Hidden = true
	cli.Check(cmd, func(*cobra.Command, []string) error {
		if flag.Changed && flag.Value.String() == "false" {
			return cli.Usage("--hold-overdraft=false is no longer supported, because holds and jobs may always use an overdraft: " +
				"lower --overdraft, or set a budget for the project")
		}
		return nil
	})
}

// addMetadataFlag adds --metadata, and parses its values into metadata. extraHelp is appended to the flag's help.
func addMetadataFlag(cmd *cobra.Command, metadata *[]*pb.Metadatum, extraHelp string) {
	pairs := cmd.Flags().StringArray("metadata", nil, "KEY=VALUE to store with the account, at most 16; may be repeated"+extraHelp)
	cli.Check(cmd, func(*cobra.Command, []string) error {
		for _, pair := range *pairs {
			key, value, ok := strings.Cut(pair, "=")
			if !ok || key == "" {
				return cli.Usage("--metadata %q is not KEY=VALUE", pair)
			}
			*metadata = append(*metadata, &pb.Metadatum{Key: key, Value: value})
		}
		return nil
	})
}

const ifVersionHelp = "refuse the change if the account has another version; 0 accepts any"

// requireAnyFlag makes the command fail with the given message unless at least one of the flags is set.
func requireAnyFlag(cmd *cobra.Command, message string, flags ...string) {
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if !slices.ContainsFunc(flags, cmd.Flags().Changed) {
			return cli.HintHelp(cmd, cli.Usage("%s: %s", cmd.CommandPath(), message))
		}
		return nil
	})
}
