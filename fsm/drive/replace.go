package drive

import (
	"strings"

	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// replacesFile reports whether a move or copy may, and would, put one file over another.
func (e *edit) replacesFile(req *pb.MoveFile) bool {
	isFile := func(text string) bool {
		p, err := e.locate(text, command.Read)
		return err == nil && p.isFile(e.tx)
	}
	return req.Replace && isFile(req.To) && isFile(req.From)
}

// replaceFile makes v the current version of the file at a place.
func (e *edit) replaceFile(to *place, v version) error {
	c, _ := to.findFile(e.tx)
	e.touch(&to.drive)
	return addVersion(e.tx, &to.drive, c, v)
}

// moveOver moves a file over another, which is how editors save. The destination gets a new version.
// The source goes to the trash, unless all that it had is now in the destination.
func (e *edit) moveOver(req *pb.MoveFile) (command.ID, error) {
	from, source, err := e.locateMovable(req.From)
	if err != nil {
		return none, err
	}
	to, err := e.locate(req.To, command.Read, command.Write)
	if err != nil {
		return none, err
	}
	file := *source.last()
	if target, _ := to.findFile(e.tx); target.last().id == file.id {
		return none, fault.Conflict.New("%s cannot replace itself", from.text).With("path", from.text)
	}
	id, err := e.copy(req)
	if err != nil {
		return none, err
	}
	// An empty older version is no history: a WebDAV client that locks a new name leaves one.
	hasHistory := file.tally.inAllTiers() > file.current.size || isShared(e.tx, file.id)
	leavesShare := from.via != nil && from.share != to.share
	mayContinue := e.mounted && isBackupName(req.To)
	if !hasHistory && !leavesShare && !mayContinue {
		discard(e.tx, chainOf(e.tx, file).detach(e.tx), purgeRoot) // the copy has changed the tallies in source
		return id, nil
	}
	if err := e.chargeLink(file.current.size); err != nil { // these bytes now count twice
		return none, err
	}
	leftover := req.From
	if from.drive.root != to.drive.root && from.via == nil && to.via == nil {
		// The readers of the drive that it leaves must not find it in their trash.
		name := baseName(req.To)
		leftover = strings.TrimSuffix(req.To, name) + numbered(name, id)
		if err := e.move(&pb.MoveFile{From: req.From, To: leftover}); err != nil {
			return none, err
		}
	}
	_, err = e.remove(leftover)
	return id, err
}
