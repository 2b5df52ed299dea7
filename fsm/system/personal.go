package system

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/personal"
)

// Personal exports and erases the name of the person who restored a backup.
var Personal = &personal.Hook{Rules: []personal.TableRule{
	personal.For(restores, personal.Rule[command.RestoreRecord]{
		Kind: "restores",
		Owns: func(_ kv.Reader, p *personal.Person, r *command.RestoreRecord) bool {
			return p.HeldAtIndex(r.By, r.Index)
		},
		Export: func(_ kv.Reader, _ *personal.Person, r *command.RestoreRecord, out *personal.Record) {
			out.Time("time", r.Time).Time("backup", r.BackupTime)
		},
		Erase: func(_ *command.Tx, p *personal.Person, r *command.RestoreRecord) bool {
			p.ErasePaths(r.Index, &r.By)
			return true
		},
	}),
}}
