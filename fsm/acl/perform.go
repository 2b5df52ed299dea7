package acl

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	"acquired/proto/fault"
)

// hiddenAncestorFormat is the first format in which a refusal to create a node does not reveal whether an ancestor
// is hidden or missing. Earlier formats ignore Need.Above, which requests that behaviour.
const hiddenAncestorFormat = 2

// Perform authorizes and runs a command. The cluster's format must support the command, and the caller
// must have every permission that its rule requires.
func Perform(tx *command.Tx, d *command.Definition, req proto.Message) (proto.Message, error) {
	if tx.Format < d.Since {
		return nil, fault.Unserved(fault.Definite, `%s needs format %d, the cluster is at %d: run "acquired cluster upgrade"`, d.Name, d.Since, tx.Format)
	}
	if err := identity.LimitsOf(tx, &tx.Caller).CheckCall(d.Name, false); err != nil {
		return nil, err
	}
	needs, err := d.Needs(tx, req)
	if err != nil {
		return nil, err
	}
	if tx.Format < hiddenAncestorFormat {
		for i := range needs {
			needs[i].Above = false
		}
	}
	if err := Allow(tx, &tx.Caller, tx.Time, needs); err != nil {
		return nil, err
	}
	tx.Collected = command.Collected{}
	return d.Run(tx, req)
}
