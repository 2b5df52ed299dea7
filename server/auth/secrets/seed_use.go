package secrets

import (
	"slices"
	"strings"

	"acquired/fsm/core/command"
	pb "acquired/proto/acquired/v1"
)

// A SeedUse is a kind of secret that derives from the seed (the cluster's master secret), and so is revoked when the
// seed is replaced. Derive requires a SeedUse, so the list of affected secrets that operators see is always complete.
type SeedUse struct {
	kind, remedy string
	count        func(*command.ReadView) uint64
}

var seedUses []*SeedUse

// DefineSeedUse declares a kind of secret, and must be called for a package-level variable. remedy tells an operator
// what to do once the secrets are revoked. count is nil if the cluster keeps no record of them.
func DefineSeedUse(kind, remedy string, count func(*command.ReadView) uint64) *SeedUse {
	use := &SeedUse{kind, remedy, count}
	seedUses = append(seedUses, use)
	return use
}

// revokedWithSeed lists every use of the seed, ordered by kind.
func revokedWithSeed(v *command.ReadView) (all []*pb.RevokedSecrets) {
	for _, use := range seedUses {
		revoked := &pb.RevokedSecrets{Kind: use.kind, Remedy: use.remedy}
		if use.count != nil {
			revoked.Count = new(use.count(v))
		}
		all = append(all, revoked)
	}
	slices.SortFunc(all, func(a, b *pb.RevokedSecrets) int {
		return strings.Compare(strings.ToLower(a.Kind), strings.ToLower(b.Kind))
	})
	return all
}

// CountFunc returns how many items match.
func CountFunc[T any](items []T, matches func(T) bool) (n uint64) {
	for _, item := range items {
		if matches(item) {
			n++
		}
	}
	return n
}
