package slurm

import (
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

const clusterHelp = "Slurm's ClusterName (default: the only cluster that has had a connector)"

// controlVerbs decide what the connector manages.
var controlVerbs = []cli.Verb{{
	Method:  pb.Usage_SchedulerAccounts_FullMethodName,
	Use:     "accounts",
	Short:   "List the Slurm accounts of projects",
	Example: "  acquired slurm accounts",
	Flags:   map[string]string{"cluster": clusterHelp},
	Shows:   "project account bound_by mode managed",
}, {
	Method: pb.Usage_BindAccount_FullMethodName,
	Use:    "bind PROJECT ACCOUNT",
	Short:  "Give a project an account that Slurm already has",
	Long: `bind makes the project pay for the account's jobs. If the project is enforced, its members also become the
account's users, and other users are blocked: see "slurm plan". The project keeps the account whatever
its name and annotations. It requires Admin on the cluster's resource.`,
	Example: "  acquired slurm bind /project/physics phys01",
	Flags:   map[string]string{"cluster": clusterHelp},
	Says:    "{project} has the account {account} on the cluster {cluster}",
	Hint:    cli.HintVisible,
}, {
	Method:  pb.Usage_BindAccount_FullMethodName,
	Use:     "unbind PROJECT",
	Short:   "Detach a project from its Slurm account",
	Long:    `unbind stops charging the project for the account's jobs. The connector puts back the settings that it changed.`,
	Example: "  acquired slurm unbind /project/physics",
	Flags:   map[string]string{"cluster": clusterHelp},
	Says:    "{project} has no account on the cluster {cluster}",
	Hint:    cli.HintVisible,
}, {
	Method: pb.Usage_EnforceProject_FullMethodName,
	Use:    "enforce PROJECT",
	Short:  "Limit a project's account to its funds and members",
	Long: `enforce lets the connector manage the accounts of a project and its subprojects, wherever they are in
Slurm's tree. Without it, the connector manages the accounts below its --top, and only charges the others.
It requires Admin on the cluster's resource.`,
	Example:  "  acquired slurm enforce /project/physics\n  acquired slurm enforce /project/physics --off",
	Flags:    map[string]string{"cluster": clusterHelp, "off": "only charge the jobs, and put back the settings that the connector changed"},
	Says:     "The connector of {cluster} enforces {project} from its next round",
	SaysWith: map[string]string{"off": "The connector of {cluster} only charges {project} from its next round"},
	Hint:     cli.HintVisible,
}, {
	Method: pb.Usage_ConfirmHeld_FullMethodName,
	Use:    "confirm RESOURCE",
	Short:  "Let the connector make the changes that it has held back",
	Long: `confirm approves blocking the users, and cancelling the jobs, that the connector has held back so far.
See them first with "slurm plan". It requires Admin on the resource.`,
	Example: "  acquired slurm confirm /resource/hpc",
	Print: func(w io.Writer, answer proto.Message) {
		res := answer.(*pb.ConfirmHeldResponse)
		if res.Confirmed == 0 {
			fmt.Fprintln(w, "Nothing waits for confirmation. Changes are held once a round of the connector has met them")
			return
		}
		fmt.Fprintf(w, "Confirmed the changes to %s: the next round makes them\n", cli.Count(res.Confirmed, "association"))
		if res.More {
			fmt.Fprintln(w, "More are left: run the command again")
		}
	},
	Hint: cli.HintVisible,
}}
