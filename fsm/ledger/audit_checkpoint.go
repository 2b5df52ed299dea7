package ledger

import (
	"fmt"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CheckpointAudit records that the oldest files of the audit archive will be deleted. The node then
// signs the checkpoint. The cluster no longer has that line, but a wrong hash gains nothing: the
// remaining lines would not follow from it.
var CheckpointAudit = command.Since(5, command.Audited(
	command.Define(&Commands, "ledger.checkpoint_audit", mayCheckpointAudit, checkpointAudit), describeCheckpoint))

func mayCheckpointAudit(r kv.Reader, req *pb.CheckpointAuditRequest) ([]command.Need, error) {
	return mayDropAudit(r, &pb.DropAuditRequest{Through: req.Through})
}

func describeCheckpoint(req *pb.CheckpointAuditRequest) *command.Note {
	return &command.Note{
		What:    CheckpointSummary(req.Through),
		Details: "last hash " + req.Through.GetHash(),
	}
}

// CheckpointSummary returns the summary of the audit line that records a checkpoint.
func CheckpointSummary(through *pb.AuditPosition) string {
	return fmt.Sprintf("delete the audit archive up to line %d", through.GetLines())
}

func checkpointAudit(tx *command.Tx, req *pb.CheckpointAuditRequest) (*pb.CheckpointAuditResponse, error) {
	if archived := loadArchived(tx).lines; req.Through.Lines > archived {
		return nil, fault.Conflict.New("line %d of the audit log is not archived: the archive ends with line %d", req.Through.Lines, archived)
	}
	return &pb.CheckpointAuditResponse{Index: tx.Index}, nil
}

// CheckpointText returns the text that is signed for a checkpoint.
func CheckpointText(through *pb.AuditPosition) string {
	return fmt.Sprintf("acquired audit checkpoint v1\nlines: %d\nhash: %s\n", through.GetLines(), through.GetHash())
}
