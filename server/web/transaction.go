package web

import (
	"errors"
	"fmt"
	"strings"

	"acquired/client"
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
	if refusal.Details["cluster_format"] != "" {
		return errNoTransactions
	}
	step := fmt.Sprintf("step %s (%s): ", refusal.Details["step"], refusal.Details["command"])
	return &fault.Fault{Kind: refusal.Kind, Message: strings.TrimPrefix(refusal.Message, step), Details: refusal.Details}
}
