package schedules

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// payments is a set of transfers. Their amounts are different powers of two, so a balance says
// exactly which of them a node has.
type payments uint64

func (p payments) includes(other payments) bool { return p&other == other }

func (p payments) String() string { return strconv.FormatUint(uint64(p), 2) }

const (
	payer = "/account/bank"
	payee = "/account/lab"
	// electionTime is enough for a majority to elect a leader, most of the time.
	electionTime = 5 * time.Second
	// instant is enough for a call that needs no other node.
	instant = 10 * time.Millisecond
)

func withRead(ctx context.Context, read client.Read) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "acquired-read", string(read))
}

// retry repeats a call until it succeeds or ctx ends.
func retry[Request, Response any](ctx context.Context, call func(context.Context, Request, ...grpc.CallOption) (Response, error), req Request) (Response, error) {
	for {
		res, err := call(ctx, req)
		if err == nil || !sleep(ctx, 200*time.Millisecond) {
			return res, err
		}
	}
}

func (r *room) openAccounts() {
	ctx, ledger := r.t.Context(), r.running()[0].ledger
	_, err := ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "X"})
	r.must(err)
	for _, path := range []string{payer, payee} {
		_, err := ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: path, Asset: "X", Overdraft: "unlimited"})
		r.must(err)
	}
}

// pay makes a new payment through the node.
func (r *room) pay(m *machine, patience time.Duration) (payments, error) {
	payment := payments(1) << r.payments
	r.payments++
	ctx, cancel := context.WithTimeout(m.process, patience)
	defer cancel()
	transfer := &pb.Transfer{Id: fmt.Sprint("payment-", r.payments), Debit: payer, Credit: payee, Amount: fmt.Sprint(uint64(payment))}
	_, err := retry(ctx, m.ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
	r.trace.printf("payment %s through %s: %v", payment, m, err)
	return payment, err
}

// paymentsAt returns the payments that a read at the node shows.
func (r *room) paymentsAt(m *machine, read client.Read, patience time.Duration) (payments, error) {
	ctx, cancel := context.WithTimeout(withRead(r.t.Context(), read), patience)
	defer cancel()
	res, err := retry(ctx, m.ledger.Balance, &pb.BalanceRequest{Path: payee})
	if err != nil {
		return 0, err
	}
	balance, err := strconv.ParseUint(res.CreditsPosted, 10, 64)
	return payments(balance), err
}

// status returns nil if the node does not answer.
func (r *room) status(m *machine) *pb.StatusResponse {
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*time.Second)
	defer cancel()
	status, _ := m.cluster.Status(ctx, &pb.StatusRequest{})
	return status
}

// leader returns a node that believes that it leads, or nil.
func (r *room) leader() *machine {
	for _, m := range r.running() {
		if m.hasJoined.Load() && m.exit.Load() == nil && r.status(m).GetLeader() == m.name {
			return m
		}
	}
	return nil
}

// countVoters counts the voters in the leader's status that match.
func (r *room) countVoters(matches func(*pb.NodeStatus) bool) (count int) {
	leader := r.leader()
	if leader == nil {
		return 0
	}
	for _, node := range r.status(leader).GetNodes() {
		if node.Suffrage == "voter" && matches(node) {
			count++
		}
	}
	return count
}

func (r *room) listedVoters() int {
	return r.countVoters(func(*pb.NodeStatus) bool { return true })
}

// healthyVoters counts the voters that answer the leader and have caught up.
func (r *room) healthyVoters() int {
	return r.countVoters(func(node *pb.NodeStatus) bool { return node.Healthy && node.Lag == 0 })
}

func (r *room) awaitVoters(want int) {
	r.t.Helper()
	if eventually(recoveryTimeout, func() bool { return r.healthyVoters() == want }) {
		return
	}
	for _, m := range r.running() {
		if reason := m.exit.Load(); reason != nil {
			r.t.Logf("%s has exited: %v", m, *reason)
		} else {
			r.t.Logf("%s reports %v", m, r.status(m))
		}
	}
	r.t.Fatalf("the cluster has %d healthy voters, want %d", r.healthyVoters(), want)
}

// saveBackup returns a snapshot of the latest state.
func (r *room) saveBackup(leader *machine) ([]byte, error) {
	ctx, cancel := context.WithTimeout(withRead(r.t.Context(), client.Latest), electionTime)
	defer cancel()
	var backup bytes.Buffer
	stream, err := leader.cluster.SaveSnapshot(ctx, &pb.SaveSnapshotRequest{})
	for err == nil {
		var chunk *pb.SnapshotChunk
		chunk, err = stream.Recv()
		backup.Write(chunk.GetData())
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return backup.Bytes(), nil
}

func (r *room) restoreBackup(leader *machine, backup []byte) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), recoveryTimeout)
	defer cancel()
	stream, err := leader.cluster.RestoreSnapshot(ctx)
	if err != nil {
		return err
	}
	for chunk := range slices.Chunk(backup, 100_000) {
		if stream.Send(&pb.SnapshotChunk{Data: chunk}) != nil {
			break // the response says why
		}
	}
	_, err = stream.CloseAndRecv()
	return err
}
