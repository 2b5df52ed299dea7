package accessfile

import (
	_ "embed"

	"acquired/fsm/core/path"
)

// FirstUser is the only principal of Starter.
const FirstUser path.Path = "/user/admin"

// StarterYAML is the file of Starter, with the comments that explain it.
//
//go:embed starter.yaml
var StarterYAML []byte

// Starter returns the access tree of a new cluster. Everybody may view it, and FirstUser, who holds
// /role/admin, may change it.
func Starter() Universe {
	u, err := Parse(StarterYAML, "starter.yaml")
	if err != nil {
		panic("universe: the starter cannot be read: " + err.Error()) // a test reads it
	}
	return u
}
