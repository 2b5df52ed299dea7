package paying

import (
	"slices"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
)

// This file checks that the statements and the file of a closed month never change.

// closedMonth is a month as it was first seen after it had closed.
type closedMonth struct {
	month hours
	// statements are by project. The empty path is all projects.
	statements map[string]*pb.UsageStatementResponse
	// file is nil before the upgrade.
	file *pb.RechargesResponse
}

// statementKey names a statement as of an index of the log.
type statementKey struct {
	project string
	month   hours
	index   uint64
}

func (c *centre) wholeStatement(project string, month hours) *pb.UsageStatementResponse {
	key := statementKey{project, month, c.Position().Index}
	if c.statements[key] == nil {
		c.statements[key] = ask(c, billing.Statement, &pb.UsageStatementRequest{Project: project, MonthUnixNanos: month.nanos()})
	}
	return c.statements[key]
}

// saveClosedMonths saves those that are new.
func (c *centre) saveClosedMonths(firstOpen hours) {
	for month := march.plusMonths(len(c.closed)); month < firstOpen; month = month.nextMonth() {
		saved := &closedMonth{month: month, statements: make(map[string]*pb.UsageStatementResponse)}
		for _, project := range append([]string{""}, projectPaths...) {
			saved.statements[project] = c.wholeStatement(project, month)
		}
		c.closed = append(c.closed, saved)
	}
	for _, saved := range c.closed {
		if saved.file == nil && c.hasItems() {
			saved.file = c.file(saved.month)
		}
	}
}

// checkClosedMonths allows what docs/use/statements.md does: a correction may change the uncharged usage
// that a statement already has.
func (c *centre) checkClosedMonths() {
	for _, saved := range c.closed {
		if saved.file.Provisional {
			c.t.Fatalf("the file of %s is provisional after the month has closed", saved.month)
		}
		c.wantUnchanged("a closed file has changed", saved.file, c.file(saved.month))
		for project, before := range saved.statements {
			after := c.wholeStatement(project, saved.month)
			if bills := unchargedBills(before); len(bills) > 0 {
				before, after = withoutUncharged(before, bills), withoutUncharged(after, bills)
			}
			c.wantUnchanged("a closed statement has changed", before, after)
		}
	}
}

// unchargedBills returns the projects and resources of a statement's uncharged usage.
func unchargedBills(statement *pb.UsageStatementResponse) map[billName]bool {
	bills := make(map[billName]bool)
	for _, asset := range statement.Assets {
		for _, line := range asset.Lines {
			if line.Kind == "uncharged" {
				bills[billName{Project: line.Project, Resource: line.Resource}] = true
			}
		}
	}
	return bills
}

// withoutUncharged returns a statement without the uncharged usage of some bills, and without assets
// that have nothing else.
func withoutUncharged(statement *pb.UsageStatementResponse, bills map[billName]bool) *pb.UsageStatementResponse {
	statement = proto.CloneOf(statement)
	for _, asset := range statement.Assets {
		asset.Uncharged = ""
		asset.Lines = slices.DeleteFunc(asset.Lines, func(line *pb.UsageStatementLine) bool {
			return line.Kind == "uncharged" && bills[billName{Project: line.Project, Resource: line.Resource}]
		})
	}
	statement.Assets = slices.DeleteFunc(statement.Assets, func(asset *pb.UsageAssetStatement) bool {
		return len(asset.Lines) == 0 && asset.OpeningBalance == "0.00" && asset.ClosingBalance == "0.00"
	})
	return statement
}

func (c *centre) wantUnchanged(problem string, before, after proto.Message) {
	if !proto.Equal(before, after) {
		c.t.Fatalf("%s (-before +after):\n%s", problem, cmp.Diff(before, after, protocmp.Transform()))
	}
}
