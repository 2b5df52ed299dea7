package bucket

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/proto/fault"
)

// AdminNeeds returns the permission that managing stores requires, for the commands of other domains.
func AdminNeeds(r kv.Reader) []command.Need { return adminNeeds(r) }

// FindStore is like StoreNamed, but returns a fault if the name is invalid or the store does not exist.
func FindStore(r kv.Reader, name string) (Store, error) {
	if err := checkName("store", name); err != nil {
		return Store{}, err
	}
	s, ok := StoreNamed(r, name)
	if !ok {
		return s, errNoStore(name)
	}
	return s, nil
}

// TierNames returns the names of all tiers of the store.
func (s *Store) TierNames() (names []string) {
	for _, t := range s.Tiers {
		names = append(names, t.Name)
	}
	return names
}

// StartDrain closes tiers of a store to new data. If one of them is the default tier, the tier to becomes the default.
func StartDrain(tx *command.Tx, s Store, tiers []string, to string) error {
	target, _, ok := TierNamed(tx, to)
	switch {
	case !ok:
		return fault.NotFound.New("tier %s not found in any store", fault.Quote(to)).With("tier", to)
	case slices.Contains(tiers, to), slices.Contains(target.Draining, to):
		return fault.Conflict.New("cannot move the files to tier %s, because it is also being drained", to).With("tier", to)
	}
	draining := slices.Concat(s.Draining, tiers)
	slices.Sort(draining)
	s.Draining = slices.Compact(draining)
	stores.Put(tx.Tx, s)
	if current, _ := DefaultTier(tx); slices.Contains(tiers, current.Name) {
		setDefaultTier(tx, to)
	}
	return nil
}

func setDefaultTier(tx *command.Tx, tier string) {
	for _, s := range Stores(tx) {
		s.Default = ""
		if _, ok := s.findTier(tier); ok {
			s.Default = tier
		}
		stores.Put(tx.Tx, s)
	}
}

// CancelDrain opens tiers of a store to new data again.
func CancelDrain(tx *command.Tx, s Store, tiers []string) {
	s.Draining = slices.DeleteFunc(slices.Clone(s.Draining), func(name string) bool { return slices.Contains(tiers, name) })
	stores.Put(tx.Tx, s)
}

// keepDrain carries over the drain state and the default tier when a store's settings, such as its key, are replaced.
func (s *Store) keepDrain(old *Store) {
	for _, t := range s.Tiers {
		if slices.Contains(old.Draining, t.Name) {
			s.Draining = append(s.Draining, t.Name)
		}
		if old.Default == t.Name {
			s.Default = t.Name
		}
	}
}
