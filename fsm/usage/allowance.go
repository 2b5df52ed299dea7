package usage

import (
	"slices"

	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// maxAliases is how many names a project can have in a scheduler.
const maxAliases = 8

// aliases are the names of a project in the scheduler of a resource.
type aliases struct {
	key   funds.AllowanceKey
	names []string
}

func (a *aliases) fields(f kv.Fields) kv.Fields {
	return f.With(a.key.Fields).Texts(&a.names, maxAliases)
}

var allAliases = kv.NewTable(&Schema, "usage/aliases", (*aliases).fields, func(a aliases) funds.AllowanceKey { return a.key }, 0)

// checkNoJobsRun refuses to remove a project or resource while a scheduler runs jobs on its allowance.
func checkNoJobsRun(tx *command.Tx, p path.Path) error {
	for _, a := range funds.AllowancesAt(tx, p) {
		if a.Running > 0 {
			return fault.Conflict.New("%s has running jobs on %s: wait for them, or see acquired slurm release", a.ProjectPath, a.ResourcePath).With("path", string(p))
		}
	}
	return nil
}

// removeAllowances releases the allowances of a project or resource that is being removed.
func removeAllowances(tx *command.Tx, p path.Path) {
	for _, a := range funds.AllowancesAt(tx, p) {
		a.Drop(tx)
	}
	born := tree.RefTo(tx, p).Born
	var names []aliases
	if tree.IsProject(p) {
		names = slices.Collect(allAliases.Between(tx, funds.AllowanceKey{Project: born}, funds.AllowanceKey{Project: born + 1}))
	} else if funds.Connectors.Ref(tx, schema.NodeID(born)) != nil {
		funds.Connectors.Delete(tx.Tx, schema.NodeID(born))
		names = slices.DeleteFunc(slices.Collect(allAliases.All(tx)), func(a aliases) bool { return a.key.Resource != born })
	}
	for _, a := range names {
		allAliases.Delete(tx.Tx, a.key)
	}
}
