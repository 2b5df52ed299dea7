package acl

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	fsmacl "acquired/fsm/acl"
)

// limitFlag is --limit, the maximum number of rows. Zero means all rows.
type limitFlag struct{ most int }

func (l *limitFlag) register(flags *pflag.FlagSet) {
	flags.IntVar(&l.most, "limit", 0, "maximum number of rows; a note says if there are more (default: all)")
}

// pages calls ask for one page after another, up to the limit. more reports whether the limit truncated the result.
func pages[T any](l *limitFlag, ask func(cursor string, limit uint32) ([]T, string, error)) (all []T, more bool, err error) {
	if l.most < 0 {
		return nil, false, cli.Usage("--limit must not be negative, but is %d", l.most)
	}
	all, cursor, err := cli.Gather(&cli.ListFlags{Most: uint32(l.most), Page: fsmacl.MaxPage}, ask)
	return all, cursor != "", err
}

// rowMore prints a note if --limit truncated a table.
func rowMore(w io.Writer, more bool, shown int) {
	if more {
		fmt.Fprintf(w, "\nthe list was cut off by --limit after %d rows\n", shown)
	}
}
