package store

import (
	"log/slog"
	"slices"
)

// A cloned machine has the name, keys and data of its original, so the original cluster would accept it as a
// member. To keep the two apart, a node forgets its members' saved addresses when it is renumbered: when
// both its own address and its seed addresses have changed. See docs/adr/0054-stale-disks.md.

// placement is a node's configured position in the network.
type placement struct {
	Address string
	// Seeds are the sorted addresses at which the node first looks for other nodes.
	Seeds []string
}

// configuredSeeds returns gossip.join or, without gossip, the addresses of the initial nodes.
func (s *Store) configuredSeeds() []string {
	var seeds []string
	switch {
	case s.config.Gossip != nil:
		seeds = slices.Clone(s.config.Gossip.Join)
	case s.config.Peers != nil:
		for _, id := range s.config.InitialNodes {
			if address, ok := s.config.Peers(id); ok {
				seeds = append(seeds, address)
			}
		}
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

// isRenumbered reports whether the node's address and seeds have both changed. A value that an earlier
// release did not record counts as changed, because upgrades are often rehearsed on clones. An empty
// gossip.join also counts as changed, because it would be empty on a clone too.
func (r *siteRecord) isRenumbered(current placement, usesGossip bool) bool {
	if r.LearnedAt == nil {
		return r.Address != current.Address
	}
	hasEmptyJoin := usesGossip && len(current.Seeds) == 0
	keepsSeeds := !hasEmptyJoin && slices.Equal(r.LearnedAt.Seeds, current.Seeds)
	return r.LearnedAt.Address != current.Address && !keepsSeeds
}

// forgetAddressesIfRenumbered drops the saved addresses of other nodes if this node was renumbered. It must
// run before the node makes or serves a call.
func (s *Store) forgetAddressesIfRenumbered() {
	s.placement = placement{Address: s.address, Seeds: s.configuredSeeds()}
	before := s.site.record.Load()
	if !before.isRenumbered(s.placement, s.config.Gossip != nil) {
		return
	}
	s.site.update(func(record *siteRecord) {
		record.ForgotMembers = record.ForgotMembers || len(record.Members) > 0
		record.Address, record.Members, record.LearnedAt = s.address, nil, &s.placement
		if record.Successor != nil { // a superseded node redirects clients to these addresses
			successor := *record.Successor
			successor.Addresses = nil
			record.Successor = &successor
		}
	})
	if len(before.Members) > 0 {
		s.log.LogAttrs(s.life, slog.LevelInfo, "forgot the members' addresses, which may belong to another network",
			slog.String("last_address", before.Address), slog.Any("gossip_join", s.placement.Seeds))
	}
}

// isOnlyFormerAddress reports whether the node knows the address only as that of an earlier site, a cluster from
// whose backup this one was rebuilt. Such addresses are part of the replicated state, so a clone knows them too.
// If the original was rebuilt at the same addresses, they would lead the clone to its original.
func (s *Store) isOnlyFormerAddress(address string) bool {
	if !slices.Contains(s.site.record.Load().Site.FormerAddresses, address) {
		return false
	}
	return !slices.Contains(s.siteAddresses(), address) && !slices.Contains(s.Addresses(), address)
}
