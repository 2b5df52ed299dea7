package web

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/grpc"

	"acquired/client"
	"acquired/proto/api"
	"acquired/proto/fault"
)

// errNoTransactions means that the cluster is below format 6, so a form must make its calls one by one.
var errNoTransactions = errors.New("the cluster's format has no transactions")

// commit runs the transaction of a form. A refusal does not name its step, which means nothing on a form.
func (v *visit) commit(tx *client.Transaction) error {
	err := tx.Commit(v.once())
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok {
		return err
	}
	if fault.IsOlderFormat(err) {
		return errNoTransactions
	}
	if refusal.Details["step"] == "" {
		return err
	}
	_, message, _ := strings.Cut(refusal.Message, ": ") // the inverse of fault.In
	return &fault.Fault{Kind: refusal.Kind, Message: message, Details: refusal.Details}
}

// A writeCollector sends reads to the cluster, and adds writes to a transaction.
type writeCollector struct {
	grpc.ClientConnInterface
	tx *client.Transaction
}

// Invoke implements grpc.ClientConnInterface.
func (c writeCollector) Invoke(ctx context.Context, method string, req, res any, options ...grpc.CallOption) error {
	if call, _ := api.Find(method); call.Read {
		return c.ClientConnInterface.Invoke(ctx, method, req, res, options...)
	}
	return c.tx.Invoke(ctx, method, req, res, options...)
}
