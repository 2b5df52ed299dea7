package erasure

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/core/personal"
	pb "acquired/proto/acquired/v1"
)

// RecordExport audits a page of an export. A node returns the page only after this has succeeded.
var RecordExport = command.Since(personal.Format, command.Routine(command.Define(&Commands, "people.record_export", needsAdmin, recordExport)))

func recordExport(tx *command.Tx, req *pb.ExportPersonRequest) (*pb.ExportPersonResponse, error) {
	// An unknown name is not an error here, because the refusal would store the name. The export query rejects it.
	if id, err := readCensus(tx).find(req.User); err == nil {
		note := &command.Note{What: "export the data of " + plainAlias(id), Accounts: []path.Path{path.Root}}
		if req.Cursor != "" {
			note.Details = "next page"
		}
		tx.Note(note)
	}
	return &pb.ExportPersonResponse{}, nil
}
