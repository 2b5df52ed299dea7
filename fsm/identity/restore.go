package identity

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	"acquired/fsm/tree/tenure"
)

// Restoring a backup must not revive credentials that were revoked after the backup was taken. This file compares
// the backup (r.Backup, "saved") with the running cluster (r.Cluster, "current"), and corrects the restored state
// in tx. r.Knew and r.KnewAt report whether the cluster shares the backup's history up to a log index or time, and
// r.KnewAll whether it shares all of it. If the cluster once had a record and no longer does, the record was
// removed. The seed is the cluster's secret from which access keys and other secrets derive.

// The categories in which a restore's report counts credentials and access.
var (
	seedKind       = command.AccessKind{Name: "seeds, if stolen", Revoke: "cluster replace-root-key --end-access-keys"}
	signingKeyKind = command.AccessKind{Name: "signing keys", List: "identity keys", Revoke: "identity keys revoke ID"}
	issuerKind     = command.AccessKind{Name: "external issuers", List: "identity issuer list", Revoke: "identity issuer rm ISSUER"}
	clientKind     = command.AccessKind{Name: "OpenID clients", List: "identity client list", Revoke: "identity client rm ID"}
	consentKind    = command.AccessKind{Name: "OpenID consents", List: "identity client consents PRINCIPAL", Revoke: "identity client revoke CLIENT PRINCIPAL"}
	roleKind       = command.AccessKind{Name: "roles and project memberships", List: "acl describe PRINCIPAL", Revoke: "identity drop-role ROLE PRINCIPAL"}
)

// OnRestore gives the restored state the running cluster's keys, and keeps revoked credentials revoked.
func OnRestore(tx *command.Tx, r *command.Restore) {
	keepLastLogins(tx, r)
	if tx.Format < 4 {
		r.Report.RemovedIssuers = Inherit(tx, r.Cluster, r.SameName, Secrets(r.Resealed))
		return
	}
	root := inheritKeys(tx, r.Cluster, r.SameName)
	inheritRevocations(tx, r.Cluster)
	restoreRenewals(tx, r.Cluster)
	restoreOperators(tx, r.Cluster)
	restoreErasedPaths(tx, r.Cluster)
	restoreSeed(tx, r, root)
	restoreSigningKeys(tx, r)
	restoreIssuers(tx, r, root)
	for _, top := range []path.Path{tree.Users, tree.Workloads} {
		for n := range tree.Subtree(r.Backup, top, "") {
			if IsPrincipal(n) {
				restorePrincipal(tx, r, n)
			}
			reportRoles(tx, r, n)
		}
	}
	revokeDisabledNewcomers(tx, r)
	vacateDroppedPaths(tx, r)
	restoreUpgrade(tx, r)
	r.Report.EndedCertificates = certificatesEndedByRestore(tx, r)
	restoreClients(tx, r)
	restorePlainNames(tx, r)
	tenure.Restore(tx, r, holderOf)
	restoreConsents(tx, r)
	restoreSingleUse(tx, r)
	restoreSignatureVersions(tx, r)
	restoreTwoFactorRoles(tx, r.Cluster)
	// If the cluster has turned demo mode off, the backup must not turn it on again.
	if d, ok := demonstrations.Get(r.Cluster, theDemonstration); ok && !d.on && isDemoMode(tx) {
		SetDemo(tx, false)
	}
}

// SameSeed reports whether two states have the same seed. If so, secrets that were encrypted with the seed in one
// state can be used in the other.
func SameSeed(a, b kv.Reader) bool {
	one, _ := CurrentSeed(a)
	other, _ := CurrentSeed(b)
	return one.ID == other.ID
}

// formerSeed is a seed that the cluster no longer uses.
type formerSeed struct {
	id uint64
	// revoked is set if an operator discarded the seed. Otherwise a restore replaced the seed, and a later restore
	// may bring it back.
	revoked bool
}

func (s *formerSeed) fields(f kv.Fields) kv.Fields { return f.Uint(&s.id).Bool(&s.revoked) }

// formerSeeds are recorded from format 4.
var formerSeeds = kv.NewTable(&Schema, "identity/former_seed", (*formerSeed).fields,
	func(s formerSeed) kv.Uint64Key { return kv.Uint64Key(s.id) }, 0)

// putFormerSeed records a former seed. A seed that is recorded as revoked stays revoked.
func putFormerSeed(tx *command.Tx, s formerSeed) {
	if stored, _ := formerSeeds.Get(tx, kv.Uint64Key(s.id)); !stored.revoked {
		formerSeeds.Put(tx.Tx, s)
	}
}

// restoreSeed keeps the backup's seed, unless the cluster has revoked that seed. root is the id of the cluster's
// root key, with which the seed must be encrypted.
func restoreSeed(tx *command.Tx, r *command.Restore, root string) {
	for s := range formerSeeds.All(r.Cluster) {
		putFormerSeed(tx, s)
	}
	saved, hasSaved := CurrentSeed(tx)
	current, hasCurrent := CurrentSeed(r.Cluster)
	former, recorded := formerSeeds.Get(tx, kv.Uint64Key(saved.ID))
	differs := !SameSeed(tx, r.Cluster)
	switch {
	case !hasSaved:
		if hasCurrent {
			seeds.Put(tx.Tx, current)
		}
		return
	case differs && (former.revoked || !recorded && r.KnewAll()):
		// The backup's seed was revoked, so keep the cluster's seed. Format 3 did not record revoked seeds, so an
		// unrecorded seed also counts as revoked if the backup is an earlier state of this cluster.
		putFormerSeed(tx, formerSeed{id: saved.ID, revoked: true})
		seeds.Delete(tx.Tx, theSeed)
		if hasCurrent {
			seeds.Put(tx.Tx, current)
		}
	default:
		if hasCurrent && differs {
			putFormerSeed(tx, formerSeed{id: current.ID})
		}
		if saved.RootKey != root {
			sealSeed(tx, r.Resealed.Seed, root)
		}
		if !SameSeed(tx, r.Backup) { // it could not be decrypted
			putFormerSeed(tx, formerSeed{id: saved.ID})
		}
	}
	r.Count(seedKind, SameSeed(tx, r.Backup))
}

// restoreSigningKeys keeps a signing key revoked if the backup has it as revoked, and counts the backup's valid
// keys for the report.
func restoreSigningKeys(tx *command.Tx, r *command.Restore) {
	for saved := range signingKeys.All(r.Backup) {
		k, ok := signingKeys.Get(tx, kv.StringKey(saved.ID))
		switch {
		case !ok:
		case saved.Revoked && !k.Revoked: // the backup is newer than what the cluster knew
			k.Revoked = true
			signingKeys.Put(tx.Tx, k)
		case !saved.Revoked && tx.Time < saved.Expires:
			r.Count(signingKeyKind, !k.Revoked)
		}
	}
	// Keep the cluster's keys for ID tokens, because applications cache them by the id of the signing key.
	if SameSeed(tx, r.Cluster) {
		for k := range idTokenKeys.All(r.Cluster) {
			idTokenKeys.Put(tx.Tx, k)
		}
	}
}

// restoreIssuers deletes the token issuers that were removed after the backup, and keeps the cluster's version of
// those that were changed after it.
func restoreIssuers(tx *command.Tx, r *command.Restore, root string) {
	for saved := range issuers.All(r.Backup) {
		current, ok := issuers.Get(r.Cluster, kv.StringKey(saved.Name))
		switch {
		case !ok && r.Knew(saved.Index):
			issuers.Delete(tx.Tx, kv.StringKey(saved.Name))
		case ok && r.SharedIndex > 0 && current.Index > saved.Index:
			issuers.Put(tx.Tx, current)
		}
	}
	r.Report.RemovedIssuers = sealIssuers(tx, root, r.Resealed.Issuers)
	for saved := range issuers.All(r.Backup) {
		restored, ok := issuers.Get(tx, kv.StringKey(saved.Name))
		r.Count(issuerKind, ok && restored.Index == saved.Index)
	}
}

// restoreClients gives each client its newest settings and secret.
func restoreClients(tx *command.Tx, r *command.Restore) {
	for _, saved := range AllClients(r.Backup) {
		key := kv.Uint64Key(saved.Workload.NodeID)
		current, ok := clients.Get(r.Cluster, key)
		switch {
		// The cluster never had this workload, so keep the backup's client.
		case !r.Knew(tree.IndexOfBirth(saved.Workload.NodeID)):
		// The cluster had the client, and has removed it.
		case !ok && (r.Knew(saved.SecretIndex) || r.KnewAt(saved.registered)):
			clients.Delete(tx.Tx, key)
		// The cluster's secret is at least as new as the backup's.
		case ok && current.Generation >= saved.Generation:
			stored, _ := clients.Get(tx, key)
			current.Workload = stored.Workload
			clients.Put(tx.Tx, current)
		}
		if saved.IsActive(r.Backup) {
			restored, ok := clientByNodeID(tx, saved.Workload.NodeID)
			sameSecret := restored.Generation == saved.Generation && (!saved.HasSecret() || SameSeed(tx, r.Backup))
			r.Count(clientKind, ok && sameSecret && restored.IsActive(tx))
		}
	}
}

// restoreConsents keeps revoked consents revoked, including consents that were first given after the backup.
func restoreConsents(tx *command.Tx, r *command.Restore) {
	for list := range consents.All(r.Cluster) {
		if !r.Knew(tree.IndexOfBirth(list.nodeID)) {
			continue
		}
		for _, current := range list.all {
			c, ok := clientByNodeID(tx, current.clientNodeID)
			if ok && c.registered == current.registered && current.revocations > c.Revocations(tx, list.nodeID) {
				c.putConsent(tx, list.nodeID, current)
			}
		}
	}
	for list := range consents.All(r.Backup) {
		for _, saved := range consentsOf(r.Backup, list.nodeID) {
			if c, _ := clientByNodeID(tx, saved.clientNodeID); len(saved.scopes) > 0 {
				r.Count(consentKind, c.HasConsent(tx, list.nodeID, saved.scopes))
			}
		}
	}
}

// restoreSingleUse keeps refresh tokens, device logins and assertions from being used a second time.
func restoreSingleUse(tx *command.Tx, r *command.Restore) {
	for g := range grants.All(r.Backup) {
		g.delete(tx)
	}
	for a := range askedLogins.All(r.Backup) {
		askedLogins.Delete(tx.Tx, kv.StringKey(a.Code))
	}
	for a := range spentAssertions.All(r.Cluster) {
		spentAssertions.Put(tx.Tx, a)
	}
}

// reportRoles counts the roles that the restore gives back to a node. It does not remove those roles, because
// restoring a backup is how a mistaken change of roles is undone.
func reportRoles(tx *command.Tx, r *command.Restore, n *tree.Node) {
	var current []AppliedRole
	if counterpart := tree.Counterpart(r, n); counterpart != nil {
		current = Applied(r.Cluster, counterpart.Path)
	}
	for _, saved := range Applied(r.Backup, n.Path) {
		role := tree.RefTo(r.Backup, saved.Role).Current(r.Cluster)
		held := slices.ContainsFunc(current, func(entry AppliedRole) bool { return entry.Role == role && !entry.Ended(tx.Time) })
		if !saved.Ended(tx.Time) && (!held || r.Record.Rebuild) {
			r.Report.CameBack.Add(roleKind)
		}
	}
}
