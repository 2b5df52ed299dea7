package main

import (
	"context"
	"fmt"
	"strconv"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcdTransfer does what a transfer does: it changes two balances and adds a journal entry, atomically.
// That takes one transaction to read the balances, and one that writes unless either has changed. A
// transaction that loses the race returns the new balances, so a retry costs one call.
func etcdTransfer(ctx context.Context, client *clientv3.Client, id string, from, to int) error {
	read := []clientv3.Op{clientv3.OpGet(key(from)), clientv3.OpGet(key(to))}
	response, err := client.Txn(ctx).Then(read...).Commit()
	if err != nil {
		return err
	}
	for {
		debit, err := balanceIn(response.Responses[0])
		if err != nil {
			return err
		}
		credit, err := balanceIn(response.Responses[1])
		if err != nil {
			return err
		}
		response, err = client.Txn(ctx).If(debit.unchanged(), credit.unchanged()).Then(
			debit.add(-1),
			credit.add(1),
			clientv3.OpPut("/journal/"+id, fmt.Sprintf("%s %s 1", debit.key, credit.key)),
		).Else(read...).Commit()
		if err != nil || response.Succeeded {
			return err
		}
	}
}

// balance is an account as a transaction has read it.
type balance struct {
	key              string
	amount, revision int64
}

func balanceIn(response *etcdserverpb.ResponseOp) (balance, error) {
	found := response.GetResponseRange().GetKvs()
	if len(found) != 1 {
		return balance{}, fmt.Errorf("got %d values for one account", len(found))
	}
	amount, err := strconv.ParseInt(string(found[0].Value), 10, 64)
	return balance{string(found[0].Key), amount, found[0].ModRevision}, err
}

func (b balance) unchanged() clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(b.key), "=", b.revision)
}

func (b balance) add(amount int64) clientv3.Op {
	return clientv3.OpPut(b.key, strconv.FormatInt(b.amount+amount, 10))
}
