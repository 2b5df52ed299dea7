package drive

import (
	"cmp"
	"fmt"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	pb "acquired/proto/acquired/v1"
)

// Prune deletes older versions at and below a path, a page at a time.
var Prune = command.Since(4, command.Essential(command.Define(&Commands, "drive.prune", mayPrune, prune)))

func mayPrune(_ kv.Reader, req *pb.PruneVersionsRequest) ([]command.Need, error) {
	needs, _ := command.Public(nil, req)
	return needs, cmp.Or(checkAddresses(req.Path), checkAge(req.OlderThanSeconds))
}

func prune(tx *command.Tx, req *pb.PruneVersionsRequest) (*pb.PruneVersionsResponse, error) {
	e := newEdit(tx)
	res := &pb.PruneVersionsResponse{Index: tx.Index}
	s, err := e.locateScope(req.Path, "deleting older versions", command.Admin)
	if err != nil {
		return nil, err
	}
	res.Cursor, err = s.walk(tx, req.Cursor, tx.StepDone, func(id command.ID) error {
		older, isOlder := olderVersionsByID.Find(tx, id)
		if !isOlder {
			return nil
		}
		file := mustItem(tx, older.key.file)
		switch {
		case !exceedsLimits(req, &file, tx.Time-older.replaced): // keep it
		case isShared(tx, id):
			res.Shared++
		default:
			freed := deleteOlderVersion(tx, older, false)
			loadChain(tx, file).addToTallies(tx, freed.negated())
			res.Versions++
			res.Bytes += freed.inAllTiers()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if res.Versions > 0 {
		note := noteOn("delete older versions in", req.Path)
		note.Details = fmt.Sprintf("versions=%d bytes=%d", res.Versions, res.Bytes)
		tx.Note(note)
	}
	e.markChanged(&s.drive)
	return res, e.finish()
}

// exceedsLimits reports whether to delete a file's oldest remaining version, given the time since it was replaced.
// A request without limits deletes all older versions.
func exceedsLimits(req *pb.PruneVersionsRequest, file *item, age int64) bool {
	if req.Keep == nil && req.OlderThanSeconds == 0 {
		return true
	}
	tooMany := req.Keep != nil && file.tally.rows-1 > uint64(*req.Keep)
	tooOld := req.OlderThanSeconds != 0 && age >= req.OlderThanSeconds*calendar.Second
	return tooMany || tooOld
}
