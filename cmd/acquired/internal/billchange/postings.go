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

// RefundToHelp is the help of --refund-to.
const RefundToHelp = "the account that takes the refund of a frozen or closed one; requires Spend on the revenue account"

// movement is what the postings of one printed line have in common.
type movement struct {
	kind, account, inPlaceOf, passedTo, asset string
	scale                                     int
	// project and reason are empty unless the line shows them.
	project, reason string
	// isNegative keeps a reversal apart from a new credit or write-off.
	isNegative bool
}

// PrintPostings says what a command has really moved, with a line for each account and kind. The lines
// name their projects if there are several. A write-off with a reason shows that and its project.
func PrintPostings(w io.Writer, postings []*pb.Recharge) {
	severalProjects := slices.ContainsFunc(postings, func(p *pb.Recharge) bool { return p.Project != postings[0].Project })
	var order []movement
	sums := make(map[movement]*big.Rat)
	for _, p := range postings {
		_, fraction, _ := strings.Cut(p.Amount, ".")
		m := movement{kind: p.Kind, account: p.Account, inPlaceOf: p.InPlaceOf, passedTo: p.PassedTo, asset: p.Asset, scale: len(fraction)}
		m.isNegative = strings.HasPrefix(p.Amount, "-")
		if p.Kind == "write-off" && !m.isNegative {
			m.reason = p.Reason
		}
		if severalProjects || m.reason != "" {
			m.project = p.Project
		}
		if sums[m] == nil {
			sums[m] = new(big.Rat)
			order = append(order, m)
		}
		amount, _ := new(big.Rat).SetString(p.Amount)
		sums[m].Add(sums[m], amount)
	}
	for _, m := range order {
		if sums[m].Sign() != 0 {
			fmt.Fprintln(w, cli.Printable(m.describe(sums[m])))
		}
	}
}

func (m movement) describe(sum *big.Rat) string {
	amount := new(big.Rat).Abs(sum).FloatString(m.scale) + " " + m.asset
	if m.project != "" {
		amount += " for " + m.project
	}
	switch {
	case m.kind == "payment":
		return "Charged " + amount + " to " + m.account
	case m.kind == "refund" && m.inPlaceOf != "":
		return "Refunded " + amount + " to " + m.account + " in place of " + m.inPlaceOf
	case m.kind == "refund" && m.passedTo != "":
		return "Refunded " + amount + " to " + m.account + ", which has ended and passed it on to " + m.passedTo
	case m.kind == "refund":
		return "Refunded " + amount + " to " + m.account
	case m.kind == "refund-owed":
		return "A refund of " + amount + " is still owed to " + m.account + ": see acquired usage settle --help"
	case m.isNegative:
		return "Reversed a " + m.kind + " of " + amount
	case m.kind == "write-off" && m.reason != "":
		return "Wrote off " + amount + " (" + m.reason + ")"
	case m.kind == "write-off":
		return "Wrote off " + amount
	}
	return "Cancelled " + amount + " that was due"
}

// PrintCredits prints the postings or, for a cluster whose format has none, the credits.
func PrintCredits(w io.Writer, credits []*pb.Credited, postings []*pb.Recharge) {
	if len(postings) > 0 {
		PrintPostings(w, postings)
		return
	}
	for _, c := range credits {
		if c.Account == "" {
			fmt.Fprintf(w, "Cancelled %s %s that was due\n", c.Amount, c.Asset)
		} else {
			fmt.Fprintf(w, "Refunded %s %s to %s\n", c.Amount, c.Asset, cli.Printable(c.Account))
		}
	}
}
