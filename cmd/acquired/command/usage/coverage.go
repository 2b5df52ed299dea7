package usage

import (
	"fmt"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// coverage tracks whether an export leaves out projects that the caller may not read. Such an export is refused
// unless the user gives --partial.
type coverage struct{ partial, incomplete bool }

func (c *coverage) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.partial, "partial", false, "leave out the projects that you may not Read, instead of failing; usage statement needs this only with -o csv")
}

func (c *coverage) check(s *pb.UsageStatementResponse) error {
	c.incomplete = c.incomplete || s.Incomplete
	if c.incomplete && !c.partial {
		return cli.WithHint(fault.Denied.New("the export would be incomplete: you may not Read all projects with charges below %s", s.Project),
			"ask a holder of /role/cloudadmin, name a project that you may Read, or accept the gaps with --partial")
	}
	return nil
}

func (c *coverage) warn(cmd *cobra.Command) {
	if c.incomplete {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: the export is incomplete: projects that you may not Read are left out")
	}
}
