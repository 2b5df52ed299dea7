package drive

import (
	"strings"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// replacesFile reports whether a move or copy has the Replace option, and both paths are readable files.
func (e *edit) replacesFile(req *pb.MoveFile) bool {
	isFile := func(text string) bool {
		p, err := e.locate(text, command.Read)
		return err == nil && p.isFile(e.tx)
	}
	return req.Replace && isFile(req.To) && isFile(req.From)
}

// replaceFile makes v the current version of the existing file at a path.
func (e *edit) replaceFile(to *resolvedPath, v version) error {
	chain, _ := to.findFile(e.tx)
	e.markChanged(&to.drive)
	return addVersion(e.tx, &to.drive, chain, v)
}

// moveOver moves one file over another, which is how many editors save. The destination gets a new version. The
// source goes to the trash, or is purged if nothing would be lost with it.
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
	// Empty older versions do not count as history: a WebDAV client creates one when it locks a new name.
	hasHistory := file.tally.inAllTiers() > file.current.size || isShared(e.tx, file.id)
	leavesShare := from.viaShare != nil && from.share != to.share
	mayContinue := e.mounted && isBackupName(req.To)
	if !hasHistory && !leavesShare && !mayContinue {
		queueForPurge(e.tx, loadChain(e.tx, file).detach(e.tx), purgeRoot) // the copy has changed the tallies in source
		return id, nil
	}
	if err := e.chargeLink(file.current.size); err != nil { // these bytes now count twice
		return none, err
	}
	leftover := req.From
	if from.drive.root != to.drive.root && from.viaShare == nil && to.viaShare == nil {
		// Move the source to the destination drive first, so that readers of its old drive cannot find it in their
		// trash.
		name := baseName(req.To)
		leftover = strings.TrimSuffix(req.To, name) + nameWithID(name, id)
		if err := e.move(&pb.MoveFile{From: req.From, To: leftover}); err != nil {
			return none, err
		}
	}
	_, err = e.remove(leftover)
	return id, err
}
