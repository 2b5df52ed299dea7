package system

import (
	"strconv"

	"acquired/fsm/core/command"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// These functions describe the package's commands for the audit log.

func noteFormat(req *statev1.RaiseFormatRequest) *command.Note {
	return clusterNote("upgrade to format " + strconv.FormatUint(uint64(req.Format), 10))
}

func noteRemoveNode(req *pb.RemoveRequest) *command.Note {
	return clusterNote("remove node " + fault.Quote(req.Id))
}

func noteAdmitNode(req *pb.AdmitRequest) *command.Note {
	return clusterNote("admit node " + fault.Quote(req.Id))
}

func noteStandby(req *statev1.SetStandbyRequest) *command.Note {
	if req.Standby {
		return clusterNote("add node " + fault.Quote(req.Id) + " as a standby")
	}
	return clusterNote("add node " + fault.Quote(req.Id) + " as a voter")
}
