// Package billchange makes the commands that correct charges, with their preview and their output.
package billchange

import (
	"fmt"
	"io"
	"math/big"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// Merge adds the bill changes from one step of a correction to those of the earlier steps. The result has one change
// for each bill.
func Merge(changes, step []*pb.BillChange) []*pb.BillChange {
	for _, c := range step {
		at := slices.IndexFunc(changes, func(was *pb.BillChange) bool {
			return was.Project == c.Project && was.Plan == c.Plan && was.Month == c.Month && was.Asset == c.Asset && was.BilledIn == c.BilledIn
		})
		if at < 0 {
			changes = append(changes, c)
		} else {
			Extend(changes[at], c)
		}
	}
	return changes
}

// Extend folds a later change of the same bill into change: it takes the later total, and adds up the differences.
func Extend(change, later *pb.BillChange) {
	first, _ := new(big.Rat).SetString(change.Difference)
	second, _ := new(big.Rat).SetString(later.Difference)
	_, fraction, _ := strings.Cut(change.Difference, ".")
	change.After, change.Difference = later.After, first.Add(first, second).FloatString(len(fraction))
}

// Print writes a table of the changes.
func Print(w io.Writer, changes []*pb.BillChange) {
	if len(changes) == 0 {
		fmt.Fprintln(w, "no bill changes")
		return
	}
	cli.Row(w, "PROJECT", "PLAN", "MONTH", "BEFORE", "AFTER", "DIFFERENCE", "ASSET", "BILLED IN")
	for _, c := range changes {
		cli.Row(w, c.Project, c.Plan, c.Month, c.Before, c.After, c.Difference, c.Asset, cli.OrDash(c.BilledIn))
	}
}
