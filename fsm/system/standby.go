package system

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	statev1 "acquired/proto/acquired/state/v1"
)

// SetStandby records whether a node is a standby. The leader proposes it before it adds the node, so
// every later leader knows not to promote it.
var SetStandby = command.Since(4, command.Essential(command.Audited(
	command.Define(&Commands, "system.set_standby", command.Internal, setStandby), noteStandby)))

// standbyNode is a member that never votes. The record stays when the node is removed, until a node with its id
// joins again.
type standbyNode struct{ id string }

func (n *standbyNode) fields(f kv.Fields) kv.Fields { return f.Text(&n.id) }

var standbys = kv.NewTable(&Schema, "system/standby", (*standbyNode).fields,
	func(n standbyNode) kv.StringKey { return kv.StringKey(n.id) }, kv.Resident)

func setStandby(tx *command.Tx, req *statev1.SetStandbyRequest) (*statev1.SetStandbyResponse, error) {
	if req.Standby {
		standbys.Put(tx.Tx, standbyNode{req.Id})
	} else {
		standbys.Delete(tx.Tx, kv.StringKey(req.Id))
	}
	return &statev1.SetStandbyResponse{}, nil
}

// IsStandby reports whether the node last joined as a standby.
func IsStandby(r kv.Reader, id string) bool {
	_, ok := standbys.Get(r, kv.StringKey(id))
	return ok
}

// inheritStandbys replaces the standbys of a backup with those of the cluster that restores it.
func inheritStandbys(tx *command.Tx, cluster kv.Reader) {
	for _, node := range slices.Collect(standbys.All(tx)) {
		standbys.Delete(tx.Tx, kv.StringKey(node.id))
	}
	for node := range standbys.All(cluster) {
		standbys.Put(tx.Tx, node)
	}
}
