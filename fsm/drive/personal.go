package drive

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports and erases the records of who stored, shared and locked files. The files themselves belong to
// their projects, and are kept.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.Named("drives", drives),
	personal.Named("shares", shares, sharedNames),
	personal.Named(filesKind, lostVersions, lockExpiries),
	personal.For(items, personal.Rule[item]{Kind: filesKind, Export: exportRemoval}),
	personal.For(versions, personal.Rule[version]{Kind: filesKind, Export: exportVersion}),
	personal.For(uploads, personal.Rule[Upload]{Kind: filesKind, Export: exportUpload}),
	personal.For(locks, personal.Rule[lock]{Kind: filesKind, Export: exportLock, Erase: eraseLockOwner}),
	personal.For(vacatedNames, personal.Rule[vacatedName]{Kind: filesKind, Export: exportVacatedName}),
	personal.Skip(objects, garbage, olderVersions, timers, staleObjects),
}}

const filesKind = "files"

// exportRemoval exports a trash entry that the person created. exportVersion covers the files that they stored.
func exportRemoval(_ kv.Reader, p *personal.Person, it *item, out *personal.Record) {
	if it.removal.by.NodeID == p.ID {
		out.Text("path", it.removal.path).Time("removed", it.removal.at)
	}
}

func exportVersion(r kv.Reader, _ *personal.Person, v *version, out *personal.Record) {
	if file, ok := itemsByID.Find(r, v.file); ok {
		chain := loadChain(r, file)
		if d, ok := chain.driveOf(r); ok {
			out.Text("path", d.pathOf(chain))
		}
	}
	out.Text("version", v.id.String()).Number("bytes", v.size).Time("stored", v.created)
	if v.origin.job != none {
		out.Text("job", v.origin.job.String())
	}
}

func exportUpload(_ kv.Reader, _ *personal.Person, upload *Upload, out *personal.Record) {
	out.Text("path", upload.Target).Number("bytes", upload.Size).Time("upload_expires", upload.expires)
}

func exportLock(_ kv.Reader, _ *personal.Person, l *lock, out *personal.Record) {
	out.Text("path", l.path).Text("lock_owner", l.owner).Time("lock_expires", l.expires)
}

func exportVacatedName(_ kv.Reader, _ *personal.Person, vacated *vacatedName, out *personal.Record) {
	out.Text("path", vacated.path).Time("moved", vacated.at)
}

// eraseLockOwner erases the owner name that the WebDAV client supplied.
func eraseLockOwner(_ *command.Tx, p *personal.Person, l *lock) (keep bool) {
	if l.by.NodeID == p.ID {
		l.owner = ""
	}
	return true
}
