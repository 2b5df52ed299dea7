package auditcopy

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type centre struct {
	*fsmtest.Machine
	t       *testing.T
	auditor *fsmtest.Client
	made    int
}

// newCentre returns a centre whose log has lines of every format.
func newCentre(t *testing.T) *centre {
	c := &centre{Machine: fsmtest.New(t), t: t}
	fsmtest.Must(c.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
	for _, p := range []string{"/account/a", "/account/b"} {
		fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "EUR", Overdraft: ledger.Unlimited, HoldOverdraft: true})
	}
	c.pay(c.Operator, 1, "of format 1")
	fsmtest.Must(c.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 4})
	c.Clause("/", command.View)
	c.Clause("/account", command.Spend)
	c.Clause("/", command.Audit, "/role/auditor")
	c.auditor = c.Principal("/user/ines", "/role/auditor")
	c.pay(c.Operator, 5, "of format 4")
	c.Upgrade()
	return c
}

// pay makes a list of transfers of 1.25 each.
func (c *centre) pay(by *fsmtest.Client, count int, description string) {
	req := &pb.TransferRequest{}
	for range count {
		c.made++
		req.Transfers = append(req.Transfers, &pb.Transfer{
			Id: fmt.Sprint("t", c.made), Debit: "/account/a", Credit: "/account/b", Amount: "1.25", Description: description,
		})
	}
	fsmtest.Must(by, ledger.Transfer, req)
}

func (c *centre) erase(user path.Path) {
	req := &pb.ErasePersonRequest{}
	c.View(func(v *command.ReadView) { req.Id = tree.RefTo(v, user).NodeID })
	// The definition is internal to the state machine, so this borrows the caller of another command.
	erase := fsmtest.Command(c.Operator, system.Tick, &statev1.TickRequest{})
	erase.Name, erase.Body = "people.erase", must(proto.Marshal(req))
	must(0, c.Apply(erase)[0].Err)
	for isDue := true; isDue; {
		c.Apply()
		c.View(func(v *command.ReadView) {
			due, ok := fsm.Due(v)
			isDue = ok && due <= v.Time
		})
	}
}

// direct asks a state machine without a network.
type direct struct {
	pb.LedgerClient
	caller *fsmtest.Client
}

func (d direct) Audit(_ context.Context, req *pb.AuditRequest, _ ...grpc.CallOption) (*pb.AuditResponse, error) {
	page, err := fsmtest.Ask(d.caller, ledger.Audit, proto.CloneOf(req))
	return proto.CloneOf(page), err
}

// collector has what outlasts a run of audit -f.
type collector struct {
	cursorFile       string
	output, warnings bytes.Buffer
}

func newCollector(t *testing.T) *collector {
	return &collector{cursorFile: filepath.Join(t.TempDir(), "cursor")}
}

// catchUp starts a follower, and stops it where it would wait.
func (c *collector) catchUp(from *centre) error {
	f := &follower{Config: Config{
		Ledger: direct{caller: from.auditor}, Request: &pb.AuditRequest{All: true, Follow: true, WithChain: true, Limit: 3},
		CursorFile: c.cursorFile, Output: &c.output, Warnings: &c.warnings,
	}}
	err := f.load()
	for hasMore := true; hasMore && err == nil; {
		hasMore, err = f.poll(from.t.Context())
	}
	return err
}

func (c *collector) lines() []string { return slices.Collect(strings.Lines(c.output.String())) }
