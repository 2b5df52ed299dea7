// Package notify has the verbs that configure and inspect notifications.
package notify

import (
	"bytes"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// Command is the noun "notify".
func Command(g *cli.Globals) *cobra.Command {
	return cli.Noun("notify", "Send mail and webhooks about requests, budgets and jobs",
		append([]*cobra.Command{putMailCommand(g), putWebhookCommand(g), setCentreCommand(g)}, cli.Commands(g, verbs)...)...)
}

const eventHelp = "send only this event type, such as request.waiting, or group, such as request; may be repeated (default: all)"

var hintStatus = cli.HintList("acquired notify status")

// destinationFlags maps settings of the mail server and of webhooks to their flags.
var destinationFlags = map[string]string{"ca": "--ca-file", "events": "--event"}

func putMailCommand(g *cli.Globals) *cobra.Command {
	req := &pb.PutMailServerRequest{}
	cmd := cli.Verb{
		Method:   pb.Notify_PutMailServer_FullMethodName,
		Use:      "put-mail HOST:PORT --from ADDRESS",
		Args:     "address",
		Short:    "Set the SMTP server that sends mail",
		Everyday: true,
		Long: `put-mail sets the mail server, and keeps the queued messages. Only operators
may do this. Principals get mail once they have an address: see identity set-contact.`,
		Example: `  acquired notify put-mail smtp.example.org:587 --from "Research Computing <hpc@example.org>"`,
		Flags: map[string]string{
			"from":         "the sender of all mail",
			"tls":          "starttls, implicit (usual on port 465) or none (default: starttls)",
			"username":     "the user name for SMTP authentication",
			"event=events": eventHelp,
		},
		Says: "Mail is now sent through {address}",
	}.With(g, req)
	addCAFlag(cmd, &req.Ca)
	passwordFile := cmd.Flags().String("password-file", "", "a file with the password for SMTP authentication, or - for standard input")
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) error {
		if *passwordFile == "" {
			return nil
		}
		password, err := cli.ReadInput(cmd.InOrStdin(), *passwordFile)
		req.Password = bytes.TrimRight(password, "\r\n")
		return err
	})
	return cli.WithReplace(cmd, &req.Replace, destinationFlags)
}

func putWebhookCommand(g *cli.Globals) *cobra.Command {
	req := &pb.PutWebhookRequest{}
	cmd := cli.Verb{
		Method: pb.Notify_PutWebhook_FullMethodName,
		Use:    "put-webhook NAME URL",
		Short:  "Create or replace a webhook, and print its signing secret",
		Long: `put-webhook posts events to a URL, signed as Standard Webhooks specifies. A webhook receives the
events of all projects, so only operators may do this. Replacing one keeps its secret and its queued messages.

With --changes, it posts pages of the feed instead: see acquired changes.`,
		Example: `  acquired notify put-webhook tickets https://tickets.example.org/acquired --event request
  acquired notify put-webhook books https://books.example.org/acquired --changes journal --changes usage`,
		Flags: map[string]string{
			"event=events": eventHelp,
			"new-secret":   "replace the signing secret",
			"changes":      "send this kind of change instead of events: setting, journal, usage, job or erased; may be repeated",
			"start-at":     "with --changes: continue from this cursor, now or oldest (default: where the webhook is, or now)",
		},
		Says: "Saved webhook {name}. Its signing secret is {secret}",
	}.With(g, req)
	addCAFlag(cmd, &req.Ca)
	return cli.WithReplace(cmd, &req.Replace, destinationFlags)
}

func setCentreCommand(g *cli.Globals) *cobra.Command {
	cmd := cli.Verb{
		Method:  pb.Notify_SetCentre_FullMethodName,
		Use:     "set-centre",
		Short:   "Set the centre's name and help address, for mail and the console",
		Example: "  acquired notify set-centre --name 'Northfield Research Computing' --help-address help@example.org",
		Flags:   map[string]string{"name": "the name of the centre; empty removes it", "help-address": "an e-mail address, or the URL of a help desk; empty removes it"},
		Says:    "Saved the centre's name and help address",
	}.Command(g)
	argtype.AllowEmpty(cmd, "name", "help-address")
	return cmd
}

func addCAFlag(cmd *cobra.Command, ca *[]byte) {
	file := cmd.Flags().String("ca-file", "", "PEM certificates to trust instead of the system's")
	cli.Check(cmd, func(cmd *cobra.Command, _ []string) (err error) {
		if *file != "" {
			*ca, err = cli.ReadInput(cmd.InOrStdin(), *file)
		}
		return err
	})
}

var verbs = []cli.Verb{
	{
		Method:  pb.Notify_Centre_FullMethodName,
		Use:     "centre",
		Short:   "Show the centre's name and help address",
		Traits:  cli.Reads | cli.Watchable,
		Example: "  acquired notify centre",
	},
	{
		Method:   pb.Notify_SendTest_FullMethodName,
		Use:      "test NAME",
		Short:    "Send a test message now, and show the error if that fails",
		Everyday: true,
		Example:  "  acquired notify test mail --to ada@example.org\n  acquired notify test tickets",
		Flags:    map[string]string{"to": "for mail: an e-mail address, or the path of a principal"},
		Says:     "Destination {name} accepted the test message {id}",

		FlagTypes: argtype.Flags{"to": argtype.Path},
	},
	{
		Method:   pb.Notify_Destinations_FullMethodName,
		Use:      "status",
		Short:    "List the mail server and the webhooks, with their backlog and errors",
		Traits:   cli.Reads | cli.Watchable,
		Everyday: true,
		Example:  "  acquired notify status",
		Shows:    "name address pending failed delivered dropped error",
	},
	{
		Method:  pb.Notify_Messages_FullMethodName,
		Use:     "backlog NAME",
		Short:   "List the pending or failed messages of a destination",
		Traits:  cli.Reads | cli.Watchable,
		Example: "  acquired notify backlog mail --failed",
		Flags:   map[string]string{"failed": "list the messages that could not be delivered"},
		Shows:   "id to subject attempts error",
		Hint:    hintStatus,
	},
	{
		Method:  pb.Notify_Retry_FullMethodName,
		Use:     "retry NAME",
		Short:   "Queue the failed messages of a destination again, and end its backoff",
		Example: "  acquired notify retry mail",
		Says:    "Retrying {name}. Failed messages queued again: {queued}",
		Hint:    hintStatus,
	},
	{
		Method:  pb.Notify_RemoveDestination_FullMethodName,
		Use:     "rm NAME",
		Short:   "Remove the mail server or a webhook, and discard its messages",
		Confirm: true,
		Example: "  acquired notify rm tickets",
		Says:    "Removed {name}. Pending messages discarded: {discarded}",
		Hint:    hintStatus,
	},
}
