package identity

import (
	"math"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// Restoring a backup must not bring back access that was revoked after the backup was taken. This file
// compares each principal in the backup ("saved") with the same principal in the running cluster
// ("current"), and corrects the restored state in tx.
//
// A credential that only the backup has was revoked if the cluster once had it. But a new or lagging cluster
// may never have seen it. The Knew methods of command.Restore tell these cases apart.

// The categories in which a restore's report counts principals and their credentials.
var (
	principalKind = command.AccessKind{Name: "users and workloads", List: "identity list", Revoke: "identity disable PRINCIPAL"}
	removedKind   = command.AccessKind{Name: "removed users and workloads, now disabled", List: "identity list"}
	passwordKind  = command.AccessKind{Name: "passwords", List: "identity password show PRINCIPAL", Revoke: "identity password rm PRINCIPAL"}
	accessKeyKind = command.AccessKind{Name: "access keys", List: "identity access-key list PRINCIPAL", Revoke: "identity access-key rm PRINCIPAL ID"}
	sshKeyKind    = command.AccessKind{Name: "SSH keys", List: "identity ssh-key list PRINCIPAL", Revoke: "identity ssh-key remove PRINCIPAL FINGERPRINT"}
	keyPairKind   = command.AccessKind{Name: "key pairs", List: "identity key-pair list PRINCIPAL", Revoke: "identity key-pair rm PRINCIPAL NAME"}
)

// restoredPrincipal is a principal of a backup that is being restored.
type restoredPrincipal struct {
	tx *command.Tx
	*command.Restore
	path   path.Path
	nodeID uint64
	// known is set if the running cluster has ever had this principal. current is its path in that cluster,
	// or empty if it does not exist there.
	known   bool
	current path.Path
}

// restorePrincipal applies the running cluster's later revocations to a principal from the backup, even if
// the principal has been renamed since.
func restorePrincipal(tx *command.Tx, r *command.Restore, n *tree.Node) {
	p := restoredPrincipal{tx: tx, Restore: r, path: n.Path, nodeID: n.NodeID, known: r.Knew(n.Created)}
	if counterpart := tree.Counterpart(r, n); counterpart != nil {
		p.current = counterpart.Path
	}
	p.restoreEpoch()
	p.revokeLaterHolder()
	p.restoreDisabled()
	p.restorePassword()
	p.restoreAccessKeys()
	p.restoreSSHKeys()
	p.restoreKeyPairs()
}

// restoreEpoch keeps the higher epoch (count of revocations), revocation time and login epoch, so that credentials
// that were invalidated after the backup stay invalid.
func (p *restoredPrincipal) restoreEpoch() {
	if p.current == "" {
		return
	}
	saved, current := recordOf(p.tx, p.path), recordOf(p.Cluster, p.current)
	if current.epoch > saved.epoch || current.revokedAt > saved.revokedAt {
		revocationRecords.Put(p.tx.Tx, revocationRecord{p.path, max(saved.epoch, current.epoch), max(saved.revokedAt, current.revokedAt), saved.vacatedAt})
	}
	savedCount, _ := loginEpochs.Get(p.tx, kv.Uint64Key(p.nodeID))
	if count, _ := loginEpochs.Get(p.Cluster, kv.Uint64Key(p.nodeID)); count.count > savedCount.count {
		loginEpochs.Put(p.tx.Tx, count)
	}
}

// revokeLaterHolder handles a path that a different principal took after the backup. It revokes that
// principal's certificates, which would otherwise authenticate as the restored one. The caller of the
// restore is exempt.
func (p *restoredPrincipal) revokeLaterHolder() {
	if p.known && p.current != p.path && p.path != p.tx.Caller.Principal && IsPrincipal(tree.Find(p.Cluster, p.path)) {
		endCredentialsOfPath(p.tx, p.path, p.tx.Time)
	}
}

// restoreDisabled keeps the newer of the two enabled or disabled states. A principal that was removed after
// the backup comes back disabled, so that its data returns but not its access.
func (p *restoredPrincipal) restoreDisabled() {
	saved, _ := disabled.Get(p.tx, p.path)
	switch {
	case p.current != "":
		current, ok := disabled.Get(p.Cluster, p.current)
		if ok && current.at >= saved.at {
			current.path = p.path
			if current.end == 0 && !p.KnewAll() { // the backup may know of a newer end date
				current.end = saved.end
			}
			disabled.Put(p.tx.Tx, current)
		}
	case p.known && p.path != p.tx.Caller.Principal: // the caller must be able to enable the others
		disabled.Put(p.tx.Tx, disabledPrincipal{path: p.path, at: max(p.tx.Time, saved.at+1), end: saved.end})
		p.Report.StillRevoked.Add(removedKind)
		return
	}
	if !Disabled(p.Backup, p.path) {
		p.Count(principalKind, !Disabled(p.tx, p.path))
	}
}

// vacateDroppedPaths revokes the certificates and external tokens of the principals that the restore removes
// or renames, except for the caller and the last operator.
func vacateDroppedPaths(tx *command.Tx, r *command.Restore) {
	if tx.Format < StandingFormat {
		return
	}
	for _, top := range []path.Path{tree.Users, tree.Workloads} {
		for n := range tree.Subtree(r.Cluster, top, "") {
			isDropped := IsPrincipal(n) && !IsPrincipal(tree.Find(tx, n.Path))
			if isDropped && n.Path != tx.Caller.Principal && keepOperator(tx, n.Path) == nil {
				endCredentialsOfPath(tx, n.Path, tx.Time)
			}
		}
	}
}

// revokeDisabledNewcomers revokes the certificates of disabled principals that the backup lacks. The restore
// removes such a principal, but an operator's certificate works even if its principal does not exist.
func revokeDisabledNewcomers(tx *command.Tx, r *command.Restore) {
	for d := range disabled.All(r.Cluster) {
		if d.enabled || IsPrincipal(tree.Find(tx, d.path)) {
			continue
		}
		if record := recordOf(tx, d.path); record.revokedAt < d.at {
			revocationRecords.Put(tx.Tx, revocationRecord{d.path, record.epoch, d.at, record.vacatedAt})
		}
	}
}

// restorePassword keeps the newer of the two passwords, with its two-factor codes and remembered devices. A
// password that was removed after the backup stays removed.
func (p *restoredPrincipal) restorePassword() {
	saved, ok := passwords.Get(p.tx, p.path)
	current, has := passwords.Get(p.Cluster, p.current)
	if !ok {
		// A password in an external directory still works after the restore, so keep its second factor.
		if has && current.Codes != "" && !current.HasHash() {
			current.Principal = p.path
			passwords.Put(p.tx.Tx, current)
		}
		return
	}
	switch {
	case !has && p.known && p.KnewAt(saved.Changed):
		passwords.Delete(p.tx.Tx, p.path)
	case !has, current.Changed < saved.Changed: // keep the backup's password
	case current.Changed == saved.Changed && current.Codes == "" && !p.KnewAll(): // the backup may know of newer codes
	default:
		current.Principal = p.path
		passwords.Put(p.tx.Tx, current)
	}
	if _, valid := PasswordOf(p.Backup, p.path); valid {
		restored, valid := PasswordOf(p.tx, p.path)
		p.Count(passwordKind, valid && restored.Changed == saved.Changed)
	}
}

// restoreAccessKeys deletes the access keys that were removed or revoked after the backup.
func (p *restoredPrincipal) restoreAccessKeys() {
	savedSeed, _ := CurrentSeed(p.Backup)
	revokedAt := RevokedAt(p.tx, p.path)
	for _, k := range AccessKeysOf(p.Backup, p.path) {
		key := kv.StringKey(k.ID)
		if _, has := accessKeys.Get(p.Cluster, key); !has && (p.KnewAt(k.Created) || k.Created < revokedAt) {
			accessKeys.Delete(p.tx.Tx, key)
		}
		if k.isValid(savedSeed, p.tx.Time) {
			_, kept := accessKeys.Get(p.tx, key)
			p.Count(accessKeyKind, kept && SameSeed(p.tx, p.Backup))
		}
	}
}

// restoreSSHKeys deletes the SSH keys that were removed after the backup, and applies shortened expiries.
func (p *restoredPrincipal) restoreSSHKeys() {
	for _, saved := range tree.Texts(p.Backup, p.path) {
		if saved.Tag != tree.TagSSHKey || saved.Ended(p.tx.Time) {
			continue
		}
		end := p.sshKeyEnd(saved.Text)
		kept := true
		switch {
		// Keep the key unchanged if it lasts at least as long in the cluster, or if the cluster has never had it.
		case end >= endOf(saved.Header), end == 0 && !p.knewSSHKey(saved):
		case end == 0:
			kept = false
		default: // it was given an earlier expiry
			saved.End = end
			_, err := tree.PutText(p.tx, p.path, saved, tree.AnyVersion)
			kept = err == nil
		}
		if !kept {
			if err := tree.RemoveText(p.tx, p.path, saved.Tag, saved.Unique, 0); err != nil {
				panic("restore: " + err.Error()) // it was just found
			}
		}
		p.Count(sshKeyKind, kept)
	}
}

// sshKeyEnd returns when an SSH key expires in the cluster, or 0 if it is not valid there.
func (p *restoredPrincipal) sshKeyEnd(line string) (end int64) {
	for _, text := range tree.Texts(p.Cluster, p.current) {
		if text.Tag == tree.TagSSHKey && text.Text == line && !text.Ended(p.tx.Time) {
			end = max(end, endOf(text.Header))
		}
	}
	return end
}

// endOf returns an annotation's expiry, or math.MaxInt64 if it never expires.
func endOf(h tree.Header) int64 {
	if h.End == 0 {
		return math.MaxInt64
	}
	return h.End
}

// knewSSHKey reports whether the cluster has ever had an SSH key of the backup. Keys do not record when
// they were added, but the tree's recent changes do.
func (p *restoredPrincipal) knewSSHKey(key tree.Text) bool {
	if !p.known || p.KnewAll() {
		return p.known
	}
	for e := range tree.Events(p.Backup, command.ID{Index: p.SharedIndex + 1}) {
		if e.What == tree.Annotated && e.Path == p.path && e.Tag == key.Tag && e.Unique == key.Unique {
			return false
		}
	}
	return true
}

// restoreKeyPairs deletes the key pairs that were removed after the backup.
func (p *restoredPrincipal) restoreKeyPairs() {
	saved := keyPairsOf(p.Backup, p.path)
	if len(saved) == 0 {
		return
	}
	current := keyPairsOf(p.Cluster, p.current)
	for _, pair := range saved {
		has := slices.ContainsFunc(current, func(k keyPair) bool { return k.line == pair.line })
		removed := !has && p.known && p.KnewAt(pair.created)
		if removed {
			keyPairs.Delete(p.tx.Tx, pair.keyPairKey)
		}
		p.Count(keyPairKind, !removed)
	}
}
