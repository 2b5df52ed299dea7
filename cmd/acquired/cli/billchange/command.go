package billchange

import (
	"context"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/advice"
	"acquired/server/shared/frontend/correction"
)

// RefundToHelp is the help text of --refund-to.
const RefundToHelp = "the account that takes the refund of a frozen or closed one; requires Spend on the revenue account"

// A Correction is a verb that changes charges. It has --dry-run, and prints the table of its effects
// after the output of the Verb, if that has a Print.
type Correction struct {
	Verb    cli.Verb
	Request proto.Message
	// Send applies a correction that can take several calls, and returns their merged responses. If Send is nil, the
	// command makes a single call, and has the flag --request-id.
	Send func(context.Context, *client.Client) (correction.Response, error)
	// Shape replaces the Verb's output, in all formats. It may be nil.
	Shape func(correction.Response) cli.Shape
	// PreviewQuery names a read-only method that previews the correction. If it is set, the command only previews
	// unless --apply is given. If it is empty, there is no --apply.
	PreviewQuery string

	dryRun, apply bool
	once          cli.RequestFlag
}

// Command returns the command of a correction that makes one call.
func Command(g *cli.Globals, verb cli.Verb, req proto.Message) *cobra.Command {
	return Correction{Verb: verb, Request: req}.Command(g)
}

// Command returns the command.
func (x Correction) Command(g *cli.Globals) *cobra.Command {
	cmd := x.Verb.Fill(x.Request.ProtoReflect(), func(cmd *cobra.Command) error { return x.run(cmd, g) })
	cmd.Flags().BoolVar(&x.dryRun, "dry-run", false, "preview who is charged, who is refunded and what becomes due, and change nothing")
	if x.PreviewQuery != "" {
		cmd.Flags().BoolVar(&x.apply, "apply", false, "make the correction instead of showing a preview")
	}
	if x.Send == nil {
		x.once.Register(cmd.Flags())
	}
	return cmd
}

func (x *Correction) run(cmd *cobra.Command, g *cli.Globals) error {
	if x.dryRun && cmd.Flags().Changed("request-id") {
		return cli.Usage("--dry-run previews a new correction, so it cannot be combined with --request-id")
	}
	perform := x.correct
	if x.dryRun || x.PreviewQuery != "" && !x.apply {
		if cli.IsAsking(cmd.Context()) {
			return cli.Usage("a preview of %s changes nothing, so it cannot be requested for approval", cmd.CommandPath())
		}
		perform = x.preview
	}
	var warnings []string
	err := g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		shown, err := perform(ctx, c)
		if err != nil {
			return nil, err
		}
		if x.Verb.Warning != nil {
			warnings = append(warnings, x.Verb.Warning(ctx, c, x.Request, shown.response))
		}
		if g.Output == cli.FormatCSV {
			warnings = append(warnings, shown.notes()...)
			if !x.dryRun {
				return shown.details, nil
			}
		}
		return shown, nil
	})
	for _, warning := range warnings {
		cli.Warn(cmd, warning)
	}
	return err
}

func (x *Correction) correct(ctx context.Context, c *client.Client) (*result, error) {
	send := x.Send
	if send == nil {
		send = x.sendOnce
	}
	res, err := send(ctx, c)
	if err != nil {
		return nil, err
	}
	shown := x.resultOf(res)
	shown.Advice = advice.FreedAllocations(ctx, c, res)
	return shown, nil
}

func (x *Correction) sendOnce(ctx context.Context, c *client.Client) (correction.Response, error) {
	res := correction.NewResponse(x.Verb.Method)
	err := c.Invoke(client.WithRequestID(ctx, x.once.Resolve()), x.Verb.Method, x.Request, res)
	return res, x.once.Explain(x.hint(err))
}

func (x *Correction) hint(err error) error {
	if x.Verb.Hint == nil {
		return err
	}
	return x.Verb.Hint(err)
}

func (x *Correction) preview(ctx context.Context, c *client.Client) (*result, error) {
	if x.PreviewQuery != "" {
		return x.previewWithQuery(ctx, c)
	}
	res, err := correction.Preview(ctx, c, x.Verb.Method, x.Request)
	if err != nil {
		return nil, x.hint(err)
	}
	shown := x.resultOf(res)
	shown.DryRun, shown.howToApply = true, "leave out --dry-run"
	return shown, nil
}

// previewWithQuery previews a correction with PreviewQuery, and uses a dry run only to add the payments and refunds.
// The query is preferred because it lists all bills of a large correction. Without --dry-run, a failure of the dry run
// is only noted, so the preview also works with a read-only credential.
func (x *Correction) previewWithQuery(ctx context.Context, c *client.Client) (*result, error) {
	res := correction.NewResponse(x.PreviewQuery)
	if err := c.Invoke(ctx, x.PreviewQuery, x.Request, res); err != nil {
		return nil, cli.HintRead(x.hint(err))
	}
	shown := x.resultOf(res)
	shown.DryRun, shown.howToApply = true, "add --apply and --reason"
	if x.dryRun {
		shown.howToApply = "use --apply and --reason without --dry-run"
	} else if _, hasAllEffects := res.(*pb.ReassignResponse); hasAllEffects {
		return shown, nil
	}
	tried, err := correction.Preview(ctx, c, x.Verb.Method, withReason(x.Request))
	switch {
	case err == nil:
		shown.Summary = correction.Summarize(tried)
	case x.dryRun:
		return nil, x.hint(err)
	default:
		shown.Incomplete = "Payments and refunds are not shown, because a dry run of the correction failed: " + err.Error()
	}
	return shown, nil
}

// withReason returns a copy of the request with a reason, which only --apply requires of the user.
func withReason(req proto.Message) proto.Message {
	copied := proto.Clone(req).ProtoReflect()
	reason := copied.Descriptor().Fields().ByName("reason")
	if !copied.Has(reason) {
		copied.Set(reason, protoreflect.ValueOfString("a preview"))
	}
	return copied.Interface()
}

func (x *Correction) resultOf(res correction.Response) *result {
	shown := &result{response: res, Summary: correction.Summarize(res), printsDetails: x.Verb.Print != nil || x.Shape != nil}
	shown.details = cli.Answer{Message: res.ProtoReflect(), Print: x.Verb.Print}
	if x.Shape != nil {
		shown.details = x.Shape(res)
	}
	return shown
}
