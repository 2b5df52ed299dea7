package sourceapi

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	statev1 "acquired/proto/acquired/state/v1"
)

// asideSuffix ends the temporary name of an account that swaps names with another.
const asideSuffix = "~renaming"

// addRenames adds renamed accounts to the plan, ordered so that each new name is free when it is needed. The keys of
// renamed are the current names. For example, if a becomes b and b becomes c, b is renamed first.
func (p *syncPlan) addRenames(renamed map[string]*statev1.SourceUser) {
	for _, name := range slices.Sorted(maps.Keys(renamed)) {
		// Each account in the chain wants the current name of the next account.
		var chain []*statev1.SourceUser
		var names []string
		for renamed[name] != nil {
			want := renamed[name]
			delete(renamed, name)
			chain, names, name = append(chain, want), append(names, name), want.Name
		}
		if start := slices.Index(names, name); start >= 0 {
			p.breakCycle(chain[start:])
		}
		for _, want := range slices.Backward(chain) {
			p.add(want.Name, want)
		}
	}
}

// breakCycle lets accounts swap names by giving the first one a temporary name. It does nothing if any
// rename would be refused, because the temporary name would then stay.
func (p *syncPlan) breakCycle(cycle []*statev1.SourceUser) {
	aside := proto.CloneOf(cycle[0])
	aside.Name = fmt.Sprintf("%.50s%s", aside.Name, asideSuffix)
	possible := true
	_ = p.tx.Step(func() error {
		for _, want := range slices.Backward(append(slices.Clone(cycle), aside)) {
			possible = possible && p.source.Reconcile(p.tx, want).Renamed
		}
		return errors.New("roll back")
	})
	if possible {
		p.add(aside.Name, aside)
		p.res.Renamed-- // the account counts when it gets its real name
	}
}
