package acl

import (
	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
	"acquired/proto/fault"
)

// Perform runs a command if the cluster has its format, and the caller all that its rule asks
// for.
func Perform(tx *command.Tx, d *command.Definition, req proto.Message) (proto.Message, error) {
	if tx.Format < d.Since {
		return nil, fault.Unserved(fault.Definite, "%s needs format %d, the cluster is at %d: upgrade it", d.Name, d.Since, tx.Format)
	}
	needs, err := d.Needs(tx, req)
	if err != nil {
		return nil, err
	}
	if tx.Format < 2 { // which told what is hidden from what is not there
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
