package identity

import "acquired/fsm/core/command"

// CountAccessKeys returns the number of valid access keys.
func CountAccessKeys(v *command.ReadView) (n uint64) {
	seed, _ := CurrentSeed(v)
	for k := range accessKeys.All(v) {
		if k.isValid(seed, v.Time) {
			n++
		}
	}
	return n
}

// AllPasswords returns the valid passwords, which are those stored under the current Seed.
func AllPasswords(v *command.ReadView) (all []Password) {
	seed, _ := CurrentSeed(v)
	for p := range passwords.All(v) {
		if p.Seed == seed.ID {
			all = append(all, p)
		}
	}
	return all
}

// CountGrants returns the number of active logins at OpenID clients.
func CountGrants(v *command.ReadView) (n uint64) {
	for g := range grants.All(v) {
		if _, _, err := ActiveGrant(v, g.ID, v.Time); err == nil {
			n++
		}
	}
	return n
}
