package worker

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

var drainVerb = cli.Verb{
	Method: pb.Job_Drain_FullMethodName,
	Use:    "drain QUEUE HOST",
	Short:  "Stop starting jobs on a host, for maintenance",
	Long: `drain stops a queue from starting jobs on a host. Running jobs continue. The host stays drained
when its worker restarts, until you run "worker resume". Drain each queue that the host serves.`,
	Example: "  acquired worker drain /queue/short node7\n  acquired worker drain /queue/short node7 --at +12h",
	Flags:   map[string]string{"at": "keep starting jobs whose time limit ends by then" + argtype.InstantHelp + " (default: now)"},
	Print: func(w io.Writer, answer proto.Message) {
		fmt.Fprintf(w, "Drained the host; jobs still running there: %d\n", answer.(*pb.DrainHostResponse).Running)
	},
	Hint: cli.HintVisible,

	ArgTypes:  argtype.Args{argtype.Queue, argtype.Text},
	FlagTypes: argtype.Flags{"at": argtype.Time},
}

var resumeVerb = cli.Verb{
	Method:  pb.Job_Drain_FullMethodName,
	Use:     "resume QUEUE HOST",
	Short:   "Start jobs on a drained host again",
	Example: "  acquired worker resume /queue/short node7",
	Request: &pb.DrainHostRequest{Resume: true},
	Says:    "Resumed {host} in {queue}",
	Hint:    cli.HintVisible,

	ArgTypes: argtype.Args{argtype.Queue, argtype.Text},
}

func printWorkers(w io.Writer, answer proto.Message) {
	list := answer.(*pb.WorkersResponse)
	absent := slices.Clone(list.DrainedHosts)
	cli.Row(w, "WORKER", "PRINCIPAL", "RUNNING", "FAULT", "HOST", "DRAINED", "UNTIL")
	for _, one := range list.Workers {
		cli.Row(w, cli.Number(one.Worker), cli.OrDash(cli.Printable(one.Principal)), cli.Number(uint64(one.Running)),
			cli.OrDash(cli.Printable(one.Fault)), cli.OrDash(cli.Printable(one.Host)), cli.OrDash(cli.FormatTime(one.DrainUnixNanos)),
			cli.OrDash(cli.FormatTime(one.UntilUnixNanos)))
		absent = slices.DeleteFunc(absent, func(host string) bool { return host == one.Host })
	}
	if len(absent) > 0 && list.Cursor == "" {
		fmt.Fprintf(w, "\nDrained hosts without a worker: %s\n", strings.Join(absent, ", "))
	}
	cli.RowCursor(w, list.Cursor)
}
