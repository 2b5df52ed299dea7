package usage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/help"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Limits of one call. A record that is too large for the cluster is still sent, to be refused there.
const (
	maxRecords   = 1000
	maxResources = 100
	maxCallBytes = 2 << 20
)

func submitCommand(g *cli.Globals) *cobra.Command {
	var to destination
	format := ownFormat
	cmd := &cobra.Command{
		Use:         "submit FILE",
		Short:       "Report usage from a file with one JSON record per line",
		Annotations: help.Everyday(),
		Long: `submit counts the records of a file, or of standard input with "-". Each line is one record:

  {"id": "e-1", "project": "/project/physics", "resource": "/resource/vm", "plan": "basic",
   "instance": "vm-7", "end": "2027-01-31T15:04:05Z", "measures": {"gib": 2}}

Optional fields are source, start, space, consumer and region. A time needs a UTC offset, or is a
Unix time in seconds, milliseconds, microseconds or nanoseconds. It is truncated to the millisecond.

A record is counted once per source and id, so it is safe to send a file again. A bad line does not
stop the others. submit lists each line that needs attention, and exits with status 1 if any was
refused, failed, or differs from the record that was counted under its id. Failed records are kept:
see "acquired usage failed". Measures that a plan does not use cause a warning.`,
		Example: "  acquired usage submit usage.jsonl",
		Args:    cli.Arguments(1, 1, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return submitFile(cmd, g, args[0], format, &to)
		},
	}
	cmd.Flags().Var(&cli.Choice[string]{Value: &format, Allowed: []string{ownFormat, abacusFormat}}, "format", "format of the lines: acquired, or abacus for Cloud Foundry Abacus usage documents")
	cmd.Flags().BoolVar(&to.onlyIfFunded, "only-if-funded", false, "pay immediately, and refuse each batch of 1000 lines that cannot be paid")
	to.register(cmd)
	return cli.Askable(cmd)
}

// destination holds the flags that decide how records are sent: as current usage with Submit, or as history with
// Import.
type destination struct {
	history, charge, onlyIfFunded bool
	// label is set for an import that can be undone.
	label *pb.ImportLabel
}

func (d *destination) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&d.history, "history", false, "count records in their own months, even closed ones, without charging them; requires Admin on the resource")
	cmd.Flags().BoolVar(&d.charge, "charge", false, "with --history: charge for the records; in a month that was already billed, as corrections")
	cli.Check(cmd, func(*cobra.Command, []string) error {
		switch {
		case d.charge && !d.history:
			return cli.Usage("--charge requires --history: other records are always charged")
		case d.history && d.onlyIfFunded:
			return cli.Usage("--history cannot be combined with --only-if-funded")
		}
		return nil
	})
}

func (d *destination) send(ctx context.Context, c *client.Client, records []*pb.UsageRecord) (*pb.SubmitUsageResponse, error) {
	if d.history {
		return c.Usage.Import(ctx, &pb.ImportUsageRequest{Records: records, Charge: d.charge, Label: d.label})
	}
	return c.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: records, OnlyIfFunded: d.onlyIfFunded, Label: d.label})
}

// submitFile sends all records of a file, and prints the outcome.
func submitFile(cmd *cobra.Command, g *cli.Globals, name, format string, to *destination) error {
	in, title, closeInput, err := cli.OpenInput(cmd.InOrStdin(), name)
	if err != nil {
		return err
	}
	defer closeInput()
	if cli.IsAsking(cmd.Context()) {
		if in, err = checkOneCall(cmd.Context(), in, title, format); err != nil {
			return err
		}
	}
	done := submitted{Others: []submittedLine{}}
	var stopped error
	var measures measureCheck
	err = g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
		done.onCounted = func(l inputLine) { measures.add(ctx, c.Usage, l) }
		done.explainMisspelt = func(r *pb.UsageRecord) string { return measures.explainMisspelt(ctx, c.Usage, r) }
		stopped = eachBatch(in, title, format, func(l inputLine) { done.refuse(l, l.err) }, func(batch []inputLine) error {
			err := done.send(batch, func(records []*pb.UsageRecord) (*pb.SubmitUsageResponse, error) { return to.send(ctx, c, records) })
			if err != nil {
				return fmt.Errorf("%s, from line %d: %w", title, batch[0].number, hintDigits(cli.HintVisible(err)))
			}
			return nil
		})
		if done.total() == 0 {
			return nil, stopped
		}
		slices.SortFunc(done.Others, func(a, b submittedLine) int { return cmp.Compare(a.Line, b.Line) })
		return done, nil
	})
	for _, p := range measures.plans {
		cli.Warn(cmd, p.warning())
	}
	if err = cmp.Or(err, stopped); err == nil && done.Refused+done.Failed+done.differing > 0 {
		err = fault.Invalid.New("%d of %d records were not counted: %d refused, %d failed, %d differ from an earlier record with the same id",
			done.Refused+done.Failed+done.differing, done.total(), done.Refused, done.Failed, done.differing)
	}
	return err
}

// checkOneCall checks that the input has no bad line and fits into one call, as a request for approval requires. It
// consumes in, so it returns a new reader with the same content.
func checkOneCall(ctx context.Context, in io.Reader, title, format string) (io.Reader, error) {
	var copied bytes.Buffer
	var bad error
	calls := 0
	err := eachBatch(io.TeeReader(in, &copied), title, format,
		func(l inputLine) { bad = cmp.Or(bad, cli.Usage("%s, line %d: %w", title, l.number, l.err)) },
		func([]inputLine) error { calls++; return nil })
	return &copied, cmp.Or(bad, err, cli.CheckOneWrite(ctx, calls, "split the file, and request each part separately"))
}

// eachBatch groups the readable lines into batches that fit one call.
func eachBatch(in io.Reader, title, format string, unreadable func(inputLine), send func([]inputLine) error) error {
	var batch []inputLine
	resources, size := make(map[string]bool), 0
	flush := func() error {
		full := batch
		batch, size = nil, 0
		clear(resources)
		if len(full) == 0 {
			return nil
		}
		return send(full)
	}
	err := eachLine(in, title, format, func(l inputLine) error {
		if l.err != nil {
			unreadable(l)
			return nil
		}
		batch, size, resources[l.record.Resource] = append(batch, l), size+proto.Size(l.record), true
		if len(batch) == maxRecords || len(resources) == maxResources || size > maxCallBytes {
			return flush()
		}
		return nil
	})
	return cmp.Or(flush(), err)
}

// submitted is the outcome of a file.
type submitted struct {
	Counted   int `json:"counted"`
	Duplicate int `json:"duplicate"`
	Failed    int `json:"failed"`
	Refused   int `json:"refused"`
	// Others are the lines that were not counted or have a warning, except exact duplicates.
	Others []submittedLine `json:"others" csv:"rows"`
	// differing counts the duplicates whose content differs from the first record's.
	differing int
	// onCounted, if set, is called for each line that is counted.
	onCounted func(inputLine)
	// explainMisspelt, if set, names the measures of a record that fails as misspelt.
	explainMisspelt func(*pb.UsageRecord) string
}

type submittedLine struct {
	Line   int    `json:"line"`
	ID     string `json:"id"`
	State  string `json:"state"`
	Reason string `json:"reason"`
	// detail, if set, replaces the general explanation of the reason.
	detail string
}

func (s submitted) Table(w io.Writer) {
	cli.Row(w, "counted", fmt.Sprint(s.Counted))
	cli.Row(w, "duplicate", fmt.Sprint(s.Duplicate))
	cli.Row(w, "failed", fmt.Sprint(s.Failed))
	cli.Row(w, "refused", fmt.Sprint(s.Refused))
	for _, l := range s.Others {
		reason := explain(l.Reason)
		if l.detail != "" {
			reason = l.Reason + " (" + l.detail + ")"
		}
		fmt.Fprintf(w, "line %d, %s: %s: %s\n", l.Line, cli.OrDash(cli.Printable(l.ID)), l.State, cli.Printable(reason))
	}
}

// moreDigitsAdvice says how to allow fractions. A plan that has been used keeps its digits.
const moreDigitsAdvice = `use a new plan: in the output of acquired price show RESOURCE PLAN -o yaml, change the name and set "digits: 6" or more (at most 9), store it with acquired price put, and name that plan in your records`

// reasons explain the codes with which records fail.
var reasons = map[string]string{
	"no-project":  "the project does not exist",
	"old-project": "the usage began before an earlier project with this path was removed",
	"no-plan":     "the resource had no such plan when the usage ended",
	"no-price":    "the plan has no price in the payer's asset",
	"no-metric":   "the plan uses none of the record's measures",
	"misspelt":    "a measure's name is close to one that the plan prices and the record lacks: correct it, or send the priced one as 0",
	"digits":      "a measure has more digits after the point than the plan's digits allow: round it, or " + moreDigitsAdvice,
	"negative":    "two negative measures would multiply to a charge",
	"labels":      "the instance has too many combinations of plan, space and consumer",
	"too-large":   "a quantity is 2^96 or more",
	"future":      "the usage ends after today (UTC)",
	"late":        "its month is closed",
}

func explain(reason string) string {
	if text, ok := reasons[reason]; ok {
		return reason + " (" + text + ")"
	}
	return reason
}

// hintDigits adds advice if --only-if-funded has refused a quantity for its decimals.
func hintDigits(err error) error {
	f, ok := errors.AsType[*fault.Fault](err)
	if ok && f.Details["reason"] == "digits" {
		return cli.WithHint(err, "round it, or %s", moreDigitsAdvice)
	}
	return err
}

func (s submitted) total() int { return s.Counted + s.Duplicate + s.Failed + s.Refused }

// send submits a batch. The cluster refuses a whole call if one resource is unknown or forbidden. In that case send
// marks the lines of that resource as refused, and submits the rest again. A batch that exceeds the cluster's work
// limit is split in half. Each call has its own request id.
func (s *submitted) send(batch []inputLine, call func([]*pb.UsageRecord) (*pb.SubmitUsageResponse, error)) error {
	for len(batch) > 0 {
		answer, err := call(cli.Described(batch, func(l inputLine) *pb.UsageRecord { return l.record }))
		if err == nil {
			for i, result := range answer.Results {
				s.add(batch[i], result)
			}
			return nil
		}
		if half := len(batch) / 2; half > 0 && isTooMuchWork(err) {
			if err := s.send(batch[:half], call); err != nil {
				return err
			}
			return s.send(batch[half:], call)
		}
		var rest []inputLine
		for _, l := range batch {
			if concerns(err, l.record) {
				s.refuse(l, err)
			} else {
				rest = append(rest, l)
			}
		}
		if len(rest) == len(batch) {
			return err
		}
		batch = rest
	}
	return nil
}

// isTooMuchWork reports whether a call changed nothing because it exceeds the budget of a request.
func isTooMuchWork(err error) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	return ok && f.Kind == fault.Exhausted && f.Details["limit"] == "work"
}

// concerns reports whether the error of a whole call is a final refusal of record r. A lack of funds refuses every
// record of the call. A forbidden or unknown resource refuses only the records for that resource.
func concerns(err error, r *pb.UsageRecord) bool {
	f, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return false
	}
	resource, _ := cli.ParsePath(r.Resource)
	return f.Kind == fault.Insufficient || (f.Kind == fault.Denied || f.Kind == fault.NotFound) && resource != "" && f.Details["path"] == resource
}

func (s *submitted) refuse(l inputLine, why error) {
	s.add(l, &pb.UsageResult{State: "refused", Reason: fault.Message(why)})
}

func (s *submitted) add(l inputLine, r *pb.UsageResult) {
	*map[string]*int{"counted": &s.Counted, "duplicate": &s.Duplicate, "failed": &s.Failed, "refused": &s.Refused}[r.State]++
	if r.State == "counted" && s.onCounted != nil {
		s.onCounted(l)
	}
	reason := r.Reason
	if r.Differs {
		s.differing++
		reason = fmt.Sprintf("it differs from the record that was counted under this id at index %d, which is kept", r.FirstIndex)
	}
	var detail string
	if reason == reasonMisspelt && s.explainMisspelt != nil {
		detail = s.explainMisspelt(l.record)
	}
	if reason != "" {
		s.Others = append(s.Others, submittedLine{l.number, l.record.GetId(), r.State, reason, detail})
	}
}
