package connector

// Up to format 3, a connector saved none of Slurm's settings. It limited only the accounts directly below the top, and
// overwrote no limit of a user. This file recognizes the limits and blocks that it left in Slurm.

// wasManagedAtFormat3 reports whether a connector has managed an account without saving its settings.
func (l *layout) wasManagedAtFormat3(name string) bool {
	p := l.owners[name]
	if p == nil || !p.enforced || p.mode() != "" || l.saved.isManaged(name) {
		return false
	}
	payer, reserved := l.accounts[p.root.account], p.root.Allowance
	if payer == nil || payer.parent != l.top {
		return false
	}
	return payer.billing == 0 && p.Binding.GetAccount() == "" || payer.billing > 0 && reserved.GetHeld() > reserved.GetRunning()+60
}

// assumeOriginalsFormat3 takes the limits and blocks of such accounts for the connector's, not the site's.
func (l *layout) assumeOriginalsFormat3() {
	for name, a := range l.accounts {
		if !l.wasManagedAtFormat3(name) {
			continue
		}
		if a.parent == l.top && !l.saved.originals[a.key].has(billingLimit) {
			l.saved.keep(a.key, billingLimit, unset)
		}
		for _, user := range a.userAssociations() {
			for i, limit := range blockLimits {
				if user.cannotSubmit() && user.jobs[i] == 0 && !l.saved.originals[user.key].has(limit) {
					l.saved.keep(user.key, limit, unset)
				}
			}
		}
	}
}
