package request

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file decides requests as format 2 did, so that old logs replay to the same state.

func (r *request) runFormat2(tx *command.Tx) (proto.Message, error) {
	d, req, err := r.decode(tx.Commands)
	if err != nil {
		return nil, err
	}
	return r.run(tx, d, req)
}

// mayDecideFormat2 reports whether the command was not refused for lack of permissions.
func mayDecideFormat2(refusal error) bool {
	kind := fault.KindOf(refusal)
	return refusal == nil || kind != fault.Denied && kind != fault.NotFound
}

func (r *request) approveFormat2(tx *command.Tx) (*pb.ApproveRequestResponse, error) {
	answer, err := r.runFormat2(tx)
	if !mayDecideFormat2(err) {
		return nil, unknown(r.id())
	}
	if err != nil {
		return nil, err
	}
	tx.Note(&command.Note{What: "asked for by " + string(r.asker.Path)})
	r.setDecider(tx, "")
	return r.endApproved(tx, answer)
}

func (r *request) mayDenyFormat2(tx *command.Tx) bool {
	var refusal error
	dryRun(tx, func() { _, refusal = r.runFormat2(tx) })
	return mayDecideFormat2(refusal)
}
