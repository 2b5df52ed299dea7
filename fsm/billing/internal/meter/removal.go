package meter

import (
	"acquired/fsm/billing/internal/schema"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
)

// Removal records when a project was last removed from a path, to the second. It keeps the usage of a removed project
// from being billed to a new project with the same path.
type Removal struct {
	Project path.Path
	When    int64
}

func (x *Removal) fields(f kv.Fields) kv.Fields { return f.Path(&x.Project).Int(&x.When) }

// Removals has a row for each path from which a project was removed.
var Removals = kv.NewTable(&schema.Tables, "usage/removal", (*Removal).fields, func(x Removal) path.Path { return x.Project }, 0).Filtered()

// predatesRemoval reports whether the usage began under an earlier project with the same path.
func (s *SubmittedRecord) predatesRemoval(r kv.Reader) bool {
	x, _ := Removals.Get(r, s.Project)
	return s.Start < x.When
}
