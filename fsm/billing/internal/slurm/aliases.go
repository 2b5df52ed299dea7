package slurm

import (
	"acquired/fsm/billing/internal/funds"
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
)

// maxAliases is how many names a project can have in a scheduler.
const maxAliases = 8

// aliases are a project's account names in the scheduler of a resource. The current name is first, and former names
// follow.
type aliases struct {
	key   funds.AllowanceKey
	names []string
}

func (a *aliases) fields(f kv.Fields) kv.Fields {
	return f.With(a.key.Fields).Texts(&a.names, maxAliases)
}

func (a *aliases) current() string {
	if len(a.names) == 0 {
		return ""
	}
	return a.names[0]
}

var allAliases = kv.NewTable(&schema.Tables, "usage/aliases", (*aliases).fields, func(a aliases) funds.AllowanceKey { return a.key }, 0)

// currentAlias returns a project's account in the scheduler of a resource, or "".
func currentAlias(r kv.Reader, key funds.AllowanceKey) string {
	if stored, _ := allAliases.Get(r, key); len(stored.names) > 0 {
		return stored.names[0]
	}
	return ""
}
