package workload

import (
	"context"
	"errors"
	"maps"
	"strconv"

	"acquired/client"
	"acquired/jepsen/internal/history"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const transactionPurse = "/account/transactions/purse"

// transactions creates a node, funds an account and spends from it, all or nothing. The last step often
// lacks the money, and some transactions are dry runs. Neither may leave the node or the funds behind.
func transactions() Workload {
	var tried pool[string]
	return Workload{
		Name:  "transactions",
		Model: &transactionsModel{created: map[string]bool{}},
		Setup: func(ctx context.Context, p *Process) error { return openAccounts(ctx, p, "0", transactionPurse) },
		Write: func(ctx context.Context, p *Process) {
			node := "/data/transactions/" + p.Name()
			tried.add(node)
			sendTransaction(ctx, p, node)
		},
		Read: func(ctx context.Context, p *Process) {
			if node, ok := tried.pick(p.Rand, 0.3); ok && p.IntN(2) == 0 {
				_, _ = pb.NewAclClient(p).Check(ctx, &pb.CheckRequest{Operation: "View", Path: node})
				return
			}
			_, _ = pb.NewLedgerClient(p).Balance(ctx, &pb.BalanceRequest{Path: transactionPurse})
		},
	}
}

func sendTransaction(ctx context.Context, p *Process, node string) {
	tx := client.NewTransaction(p)
	_, _ = tx.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{create(node)}})
	_, _ = tx.Ledger.Transfer(ctx, transfers(transfer(p, source, transactionPurse, 1+p.IntN(10))))
	_, _ = tx.Ledger.Transfer(ctx, transfers(transfer(p, transactionPurse, sink, 1+p.IntN(20))))
	if p.IntN(4) > 0 {
		_ = tx.Commit(ctx)
		return
	}
	repeatable := len(p.answered)
	_ = tx.DryRun(ctx)
	p.answered = p.answered[:repeatable] // a dry run has no stored response
}

type transactionsModel struct {
	created map[string]bool
	balance int
}

func (m *transactionsModel) Clone() history.Model {
	return &transactionsModel{maps.Clone(m.created), m.balance}
}

func (m *transactionsModel) Step(op *history.Op) error {
	switch req := op.Request.(type) {
	case *pb.TransactRequest:
		return m.transact(op, req)
	case *pb.TransferRequest:
		m.balance += number(req.Transfers[0].Amount)
		return op.Expect()
	case *pb.CheckRequest:
		return expect(op, "exists", response[pb.CheckResponse](op).GetVisible(), m.created[req.Path])
	case *pb.BalanceRequest:
		return expect(op, "balance", response[pb.BalanceResponse](op).GetBalance(), strconv.Itoa(m.balance))
	}
	return unexpected(op)
}

func (m *transactionsModel) transact(op *history.Op, req *pb.TransactRequest) error {
	var change pb.ChangeRequest
	var fund, spend pb.TransferRequest
	err := errors.Join(req.Steps[0].UnmarshalTo(&change), req.Steps[1].UnmarshalTo(&fund), req.Steps[2].UnmarshalTo(&spend))
	if err != nil {
		return err
	}
	balance := m.balance + number(fund.Transfers[0].Amount) - number(spend.Transfers[0].Amount)
	if balance < 0 {
		return op.Expect(fault.Insufficient)
	}
	if !req.DryRun {
		m.balance = balance
		m.created[change.Changes[0].GetCreate().Path] = true
	}
	return op.Expect()
}
