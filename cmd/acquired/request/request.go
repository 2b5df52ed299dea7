// Package request has the verbs of acquired request: commands that people ask for.
package request

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// Command is "request".
func Command(g *cli.Globals) *cobra.Command {
	return cli.Noun("request", "Request approval for a command, and approve or deny requests",
		append(cli.Commands(g, verbs), makeCommand(g))...)
}

var verbs = []cli.Verb{{
	Method:  pb.Request_Requests_FullMethodName,
	Use:     "list",
	Short:   "List your open requests and those that you could approve",
	Example: "  acquired request list --mine",
	Flags:   map[string]string{"mine": "list only your own requests, including those that have ended"},
	Print:   printRequests,
}, {
	Method:  pb.Request_Describe_FullMethodName,
	Use:     "show ID",
	Short:   "Show a request and everything that it would change",
	Example: "  acquired request show 12",
	Print:   printRequest,
}, {
	Method: pb.Request_Approve_FullMethodName,
	Use:    "approve ID",
	Short:  "Approve a request and run its command",
	Says:   "Approved request {id} and ran its command",
	Long: `approve runs the whole command of the request, in your name and with your permissions. Read it
first with "request show". If the command is refused, for example for lack of funds, nothing
changes and the request stays open. The audit log names both you and the asker.

You cannot approve a request if you, or anyone who vouched for you, took part in making it.`,
	Example: "  acquired request approve 12",
}, {
	Method:  pb.Request_Deny_FullMethodName,
	Use:     "deny ID",
	Short:   "Deny a request",
	Says:    "Denied request {id}",
	Example: "  acquired request deny 12 --reason 'ask again in June'",
	Flags:   map[string]string{"reason": "your reason, which the asker sees; at most 1024 bytes"},
}, {
	Method:  pb.Request_Withdraw_FullMethodName,
	Use:     "withdraw ID",
	Short:   "Withdraw one of your requests",
	Says:    "Withdrew request {id}",
	Example: "  acquired request withdraw 12",
}}

func printRequests(w io.Writer, answer proto.Message) {
	list := answer.(*pb.RequestsResponse)
	cli.Row(w, "ID", "STATE", "ASKER", "COMMAND", "REASON", "UNTIL")
	for _, r := range list.Requests {
		cli.Row(w, r.Id, r.State, r.Asker, cli.Printable(headline(r)), cli.OrDash(cli.Printable(r.Reason)), cli.OrDash(cli.FormatNanos(r.UntilUnixNanos)))
	}
	cli.RowCursor(w, list.Cursor)
}

// headline returns as much of the summary as fits into a row, and marks what is left out.
func headline(r *pb.AskedCommand) string {
	if len(r.Summary) == 0 { // the node runs an older release
		return r.Command
	}
	const most = 100
	line := r.Summary[0]
	if runes := []rune(line); len(runes) > most {
		line = string(runes[:most]) + "..."
	}
	if more := len(r.Summary) - 1; more > 0 {
		line += fmt.Sprintf(", and %d more", more)
	}
	return line
}

// printRequest prints the request, its summary and all fields of its command.
func printRequest(w io.Writer, answer proto.Message) {
	r := answer.(*pb.AskedCommand)
	cli.Answer{Message: r.ProtoReflect(), Shows: "id state asker command reason asked_unix_nanos until_unix_nanos decider answer"}.Table(w)
	fmt.Fprintln(w)
	for _, line := range r.Summary {
		fmt.Fprintln(w, "-", cli.Printable(line))
	}
	message, err := r.Message.UnmarshalNew()
	if err != nil {
		cli.Row(w, "message", "not known to this release")
		return
	}
	body, err := json.MarshalIndent(cli.Answer{Message: message.ProtoReflect()}, "", "  ")
	if err != nil {
		body = fmt.Append(nil, err)
	}
	fmt.Fprintf(w, "\n%s\n", body)
}
