package identity

import (
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

var setUnixName = cli.Verb{
	Method: pb.Identity_SetUnixName_FullMethodName,
	Use:    "set-unix-name PRINCIPAL [NAME]",
	Short:  "Set the user name that a principal has on Slurm clusters",
	Long: `set-unix-name overrides the name from the principal's directory or path. No two principals can have
the same name, whatever the letter case. It requires Admin on the principal and on /user.`,
	Example: `  acquired identity set-unix-name /user/guest/lp lp_guest
  acquired identity set-unix-name /user/guest/lp --clear`,
	Flags:    map[string]string{"clear": "remove the name, so that the directory or the Slurm connector sets it again"},
	Says:     "Set the Unix name of {principal} to {name}",
	SaysWith: map[string]string{"clear": "Removed the Unix name of {principal}"},
	Hint:     cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Principal, argtype.Text},
}
