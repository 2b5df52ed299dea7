package paying

import (
	"flag"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
)

// The default ends before seed 47, the first that fails with a defect of TestKnownDefects.
var openHistories = flag.Int64("open-histories", 40, "of how many random histories to run the open steps")

// shortHistories is how many histories have their open steps run under -short.
const shortHistories = 10

// TestOpenSteps runs the steps that TestHistoriesFollowTheRules leaves out because
// the rules leave their result open.
func TestOpenSteps(t *testing.T) {
	seeds := *openHistories
	if testing.Short() {
		seeds = min(seeds, shortHistories)
	}
	forEachSeed(t, firstSeed(t, 1), seeds, func(seed uint64, counts map[string]int) string {
		for _, history := range drawOpenHistories(seed) {
			steps, failure := playOpenHistory(history, counts)
			if failure == "" {
				continue
			}
			steps, failure = shorten(steps, failure, func(fewer []step) ([]step, string) {
				return playOpenHistory(fewer, make(map[string]int))
			})
			return describe(steps) + failure + "\nCheck whether TestKnownDefects has this defect."
		}
		return ""
	})
}

// drawOpenHistories draws the same steps as runRandom. For each open step, it returns a copy of the
// history so far that ends in this step.
func drawOpenHistories(seed uint64) (all [][]step) {
	o, d := newOracle(), newDrawer(seed)
	var taken []step
	for len(taken) < stepsPerHistory {
		s := d.step(o.model)
		if s == nil {
			continue
		}
		_, undecided := o.predict(s)
		if undecided == "" {
			taken = append(taken, s)
		} else if undecided != nothingToDo {
			all = append(all, append(slices.Clone(taken), s))
		}
	}
	return all
}

// playOpenHistory runs a history whose last step is open, and counts what became of that step.
func playOpenHistory(history []step, counts map[string]int) (steps []step, failure string) {
	return catchFailure(system.Format, func(r *run) {
		for i, s := range history {
			if i < len(history)-1 {
				r.take(s)
			} else {
				counts[r.takeOpen(s)]++
			}
		}
	})
}

// takeOpen runs a step, checks what must hold whatever its result is, and says what became of it.
// No step can follow, because the model may now differ from the state machine.
func (r *run) takeOpen(s step) (outcome string) {
	closed := r.closedStatements()
	s.predict(r.model) // apply reads dates and names from the model
	if r.model.undecided == nothingToDo {
		return "left out: " + nothingToDo // shorten has dropped what it applied to
	}
	r.steps = append(r.steps, s)
	err := s.apply(r.centre, r.model)
	r.centre.settle(projectPaths...)

	r.centre.verify()
	r.centre.wantSettled()
	for _, was := range closed {
		r.centre.wantFinal(was, s)
	}
	if err != nil {
		return "refused: " + nameOf(s)
	}
	return "done: " + nameOf(s)
}

// savedStatement is a statement with all its lines, and the request that returned it.
type savedStatement struct {
	request  *pb.UsageStatementRequest
	response *pb.UsageStatementResponse
}

// closedStatements returns the statements of all closed months, for the centre and for each project.
func (r *run) closedStatements() (all []savedStatement) {
	for month := firstDay.month(); r.model.isClosed(month); month = month.nextMonth() {
		for _, project := range append([]string{""}, projectPaths...) {
			request := &pb.UsageStatementRequest{Project: project, MonthUnixNanos: month.nanos()}
			all = append(all, savedStatement{request, ask(r.centre, usage.Statement, request)})
		}
	}
	return all
}

// wantFinal checks that a step has not changed a closed statement. As docs/use/statements.md says, a
// correction may change the uncharged usage that it already has.
func (c *centre) wantFinal(was savedStatement, s step) {
	before, after := was.response, ask(c, usage.Statement, was.request)
	switch s := s.(type) {
	case recreate:
		if s.Project == was.request.Project {
			return // the path now names another project
		}
	case void, correctPrice, reassign:
		bills := unchargedBills(before)
		if len(bills) > 0 {
			before, after = withoutUncharged(before, bills), withoutUncharged(after, bills)
		}
	}
	c.wantUnchanged("a closed statement has changed", before, after)
}

// unchargedBills returns the projects and resources of a statement's uncharged usage.
func unchargedBills(statement *pb.UsageStatementResponse) map[bill]bool {
	bills := make(map[bill]bool)
	for _, asset := range statement.Assets {
		for _, line := range asset.Lines {
			if line.Kind == "uncharged" {
				bills[bill{Project: line.Project, Resource: line.Resource}] = true
			}
		}
	}
	return bills
}

// withoutUncharged returns a statement without the uncharged usage of some bills, and without assets
// that have nothing else.
func withoutUncharged(statement *pb.UsageStatementResponse, bills map[bill]bool) *pb.UsageStatementResponse {
	statement = proto.CloneOf(statement)
	for _, asset := range statement.Assets {
		asset.Uncharged = ""
		asset.Lines = slices.DeleteFunc(asset.Lines, func(line *pb.UsageStatementLine) bool {
			return line.Kind == "uncharged" && bills[bill{Project: line.Project, Resource: line.Resource}]
		})
	}
	statement.Assets = slices.DeleteFunc(statement.Assets, func(asset *pb.UsageAssetStatement) bool {
		return len(asset.Lines) == 0 && asset.OpeningBalance == "0.00" && asset.ClosingBalance == "0.00"
	})
	return statement
}

// wantSettled checks that another settlement adds nothing to the journal, and changes no debt.
func (c *centre) wantSettled() {
	unpaid := &pb.UsageBillsRequest{Unpaid: true, Limit: 1000}
	journal, debts := c.journal(), ask(c, usage.Bills, unpaid)
	c.settle(projectPaths...)
	if added := c.journal()[len(journal):]; len(added) > 0 {
		c.t.Fatalf("a second settlement moves money: %v", added)
	}
	c.wantUnchanged("a second settlement changes the debts", debts, ask(c, usage.Bills, unpaid))
}

func (c *centre) journal() []*pb.JournalEntry {
	page := ask(c, ledger.Journal, &pb.JournalRequest{Limit: 10_000})
	if !page.Done {
		c.t.Fatalf("the journal has more than one page of %d entries", len(page.Entries))
	}
	return page.Entries
}

func (c *centre) wantUnchanged(problem string, before, after proto.Message) {
	if !proto.Equal(before, after) {
		c.t.Fatalf("%s (-before +after):\n%s", problem, cmp.Diff(before, after, protocmp.Transform()))
	}
}
