// Package past has the verbs and flags that ask about permissions in the past.
package past

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/history"
)

// Flags say which time a question is about.
type Flags struct {
	cmd             *cobra.Command
	at, from, until string
}

// Register adds --at, --from and --until to a command.
func Register(cmd *cobra.Command) *Flags {
	return register(cmd, argtype.WholeDay, "ask about the past, which requires Audit: 2027-01-31T15:04:05Z, -7d or now"+argtype.WholeDayHelp)
}

func register(cmd *cobra.Command, atType argtype.Type, atHelp string) *Flags {
	f := &Flags{cmd: cmd}
	cmd.Flags().StringVar(&f.at, "at", "", atHelp)
	argtype.DeclareFlag(cmd.Flags(), "at", atType)
	cmd.Flags().StringVar(&f.from, "from", "", "the start of a past period to ask about"+argtype.StartHelp)
	argtype.DeclareFlag(cmd.Flags(), "from", argtype.Time)
	cmd.Flags().StringVar(&f.until, "until", "", "the end of that period"+argtype.EndHelp+" (default: now)")
	argtype.DeclareFlag(cmd.Flags(), "until", argtype.ExclusiveEnd)
	return f
}

// Given reports whether the question is about the past. An empty flag counts, so that an unset shell
// variable is refused, and not answered from the present.
func (f *Flags) Given() bool {
	return slices.ContainsFunc([]string{"at", "from", "until"}, f.cmd.Flags().Changed)
}

// Period returns the time that the flags name. Without any, it is now.
func (f *Flags) Period() (*pb.HistoryPeriod, error) {
	changed, now := f.cmd.Flags().Changed, time.Now()
	switch {
	case changed("at") && (changed("from") || changed("until")):
		return nil, cli.Usage("use either --at, or --from and --until")
	case changed("until") && !changed("from"):
		return nil, cli.Usage("--until requires --from")
	case changed("at") && f.at == "", changed("from") && f.from == "", changed("until") && f.until == "":
		return nil, cli.Usage("--at, --from and --until need a time: %s", cli.InstantForm)
	case !f.Given() || f.at == "now":
		return &pb.HistoryPeriod{}, nil
	case changed("at"):
		at, err := cli.ParseInstant("at", f.at, now)
		period := &pb.HistoryPeriod{FromUnixNanos: at}
		if isDate(f.at) {
			period.UntilUnixNanos = at + int64(24*time.Hour)
		}
		return period, err
	}
	from, err := cli.ParseInstant("from", f.from, now)
	period := &pb.HistoryPeriod{FromUnixNanos: from, UntilUnixNanos: math.MaxInt64}
	if err == nil && changed("until") && f.until != "now" {
		period.UntilUnixNanos, err = cli.ParseInstant("until", f.until, now)
	}
	return period, err
}

func isDate(text string) bool {
	_, err := time.Parse(time.DateOnly, text)
	return err == nil
}

// Ask is cli.Globals.Ask for the time that the flags name.
func (f *Flags) Ask(g *cli.Globals, do func(context.Context, *client.Client, *pb.HistoryPeriod) (cli.Shape, error)) error {
	period, err := f.Period()
	if err != nil {
		return err
	}
	return g.Ask(f.cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) { return do(ctx, c, period) })
}

// report prints the unchanged response in JSON, and its rows in a table or CSV. The first row has the column names.
type report struct {
	cli.Answer
	rows [][]string
}

func newReport(answer proto.Message, rows [][]string) report {
	return report{cli.Answers([]proto.Message{answer})[0], rows}
}

// Rows implements cli.Sheet.
func (r report) Rows() [][]string { return r.rows }

// Table implements cli.Shape.
func (r report) Table(w io.Writer) {
	cli.Row(w, cli.Described(r.rows[0], func(name string) string { return strings.ToUpper(strings.ReplaceAll(name, "_", " ")) })...)
	for _, row := range r.rows[1:] {
		cli.Row(w, cli.Described(row, func(cell string) string { return cmp.Or(cell, "-") })...)
	}
}

// page is an answer that may continue.
type page interface {
	proto.Message
	GetPeriod() *pb.HistoryPeriod
	GetCursor() string
	GetIncomplete() bool
}

const maxPage = 50_000

// gather fetches pages with ask, and merges them into all. It stops at the last page, or once rows() reaches the limit
// most; 0 means no limit. It prints a note if the result is truncated, or omits rows that the caller may not see.
func (f *Flags) gather(all page, period *pb.HistoryPeriod, most int, rows func() int, ask func(*pb.HistoryPeriod, string, uint32) (page, error)) error {
	if most < 0 {
		return cli.Usage("--limit must not be negative, but is %d", most)
	}
	for cursor := ""; ; {
		limit := maxPage
		if most > 0 {
			limit = min(limit, most-rows())
		}
		next, err := ask(period, cursor, uint32(limit))
		if err != nil {
			return err
		}
		period, cursor = next.GetPeriod(), next.GetCursor()
		all.ProtoReflect().Clear(all.ProtoReflect().Descriptor().Fields().ByName("cursor"))
		proto.Merge(all, next)
		if cursor == "" || most > 0 && rows() >= most {
			break
		}
	}
	if all.GetCursor() != "" {
		f.warn("the output was cut off by --limit after %d rows", rows())
	}
	if all.GetIncomplete() {
		f.warn("results that you may not see are omitted: seeing everything requires Audit on /")
	}
	return nil
}

func (f *Flags) warn(format string, args ...any) {
	fmt.Fprintf(f.cmd.ErrOrStderr(), "note: "+format+"\n", args...)
}

// WarnOfOtherPaths notes that the node at p had other paths for a part of the period, which the answer does not cover.
func (f *Flags) WarnOfOtherPaths(p string, others []string) {
	if len(others) > 0 {
		f.warn("%s was renamed: for the rest of the period, query %s", p, strings.Join(others, ", "))
	}
}

// WarnOfFormerHolders notes that the answer is about the principals who had a path at that time, and not about the
// principal who has the path today.
func (f *Flags) WarnOfFormerHolders(principal string, holders []string) {
	if len(holders) > 0 {
		f.warn("these results are for %s, who held %s at that time", strings.Join(holders, " and "), cmp.Or(principal, "your path"))
	}
}

func spanCells(span *pb.HistorySpan) (from, until string) {
	return history.Time(span.GetFromUnixNanos()), history.Time(span.GetUntilUnixNanos())
}

func statusOf(a *pb.PastAccess) string {
	return history.Status(a.Span.GetDisabled(), a.Removed, a.RenamedTo)
}
