package ledger

import (
	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// These functions add the audit note of a refused command.

func assetRefused(tx *command.Tx, req *pb.CreateAssetRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(&command.Note{What: describeAsset(fault.Quote(req.Code), req.Scale)})
	return refusal
}

func accountRefused(tx *command.Tx, req *pb.OpenAccountRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(&command.Note{What: describeAccountRequest("open", quoteInLine(tx, req.Path), req), Accounts: uniqueAccountPaths(req.Path)})
	return refusal
}

func changeRefused(tx *command.Tx, req *pb.ChangeAccountRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(&command.Note{What: describeAccountRequest("change", quoteInLine(tx, req.Path), req), Accounts: uniqueAccountPaths(req.Path)})
	return refusal
}

func closeRefused(tx *command.Tx, req *pb.CloseAccountRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(&command.Note{What: "close " + quoteInLine(tx, req.Path), Accounts: uniqueAccountPaths(req.Path)})
	return refusal
}

func periodRefused(tx *command.Tx, req *pb.ClosePeriodRequest, refusal *fault.Fault) *fault.Fault {
	tx.Note(&command.Note{What: describePeriod(req.Name, req.UntilUnixNanos)})
	return refusal
}
