package system

import (
	"fmt"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
)

// RecordUpgrade writes the audit line of an upgrade, in the name of the principal that requested it. RaiseFormat
// cannot do this, because it runs at the old format, in which its request has no principal.
var RecordUpgrade = command.Since(4, command.Audited(
	command.Essential(command.Define(&Commands, "system.record_upgrade", command.Internal, recordUpgrade)), noteUpgrade))

// upgradedHookFormat is the first format in which RecordUpgrade calls Hooks.Upgraded.
const upgradedHookFormat = 6

func recordUpgrade(tx *command.Tx, req *statev1.RecordUpgradeRequest) (*statev1.RecordUpgradeResponse, error) {
	by, err := path.Parse(req.Principal)
	if err != nil {
		return nil, fault.In("principal", err)
	}
	for i := range tx.Hooks {
		if upgraded := tx.Hooks[i].Upgraded; upgraded != nil && tx.Format >= upgradedHookFormat {
			upgraded(tx, req.OldFormat, by)
		}
	}
	return &statev1.RecordUpgradeResponse{}, nil
}

func noteUpgrade(req *statev1.RecordUpgradeRequest) *command.Note {
	note := clusterNote(fmt.Sprintf("upgrade from format %d to %d", req.OldFormat, req.NewFormat))
	note.For, _ = path.Parse(req.Principal)
	return note
}
