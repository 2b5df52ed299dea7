package command

import (
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// A restore replaces the cluster's state with a backup. It must not bring back access that was revoked after the
// backup, so each domain compares the two states in a hook. In a rebuild, the cluster does not know everything that
// happened after the backup, for example because it is a new cluster that replaces a lost one.

// A RestoreHook adjusts a domain's records during a restore. tx holds the state of the backup, and the hook changes
// it so that anything revoked since the backup stays revoked. Below format 4, the hook must make only the changes
// that the releases of those formats made.
type RestoreHook func(tx *Tx, r *Restore)

// RestoreAsSaved is the hook of a domain that holds nothing that can be revoked.
func RestoreAsSaved(*Tx, *Restore) {}

// Restore is a restore in progress, as the hooks see it.
type Restore struct {
	// Cluster is the state that is being replaced. During a preview it goes on applying commands, so a
	// hook must not modify or append to the slices in its records.
	Cluster kv.Reader
	// Backup is the state as it was saved, before any hook changed it.
	Backup kv.Reader
	// SameName is set if the backup was saved by a cluster of this name.
	SameName bool
	// Members are the ids of the cluster's nodes.
	Members []string
	// Resealed are the backup's secrets, encrypted with the cluster's root key.
	Resealed Resealed
	// Record describes the restore. The audit hook sets its fields about the audit log.
	Record RestoreRecord
	// SharedIndex and SharedTime are the last point of the backup's history that is also in the
	// cluster's: usually the backup itself. They are 0 for a new cluster.
	SharedIndex uint64
	SharedTime  int64
	// Age is the time since the common starting point of the backup and the cluster (system.Origin), in
	// nanoseconds.
	Age int64
	// Report collects the results that are shown to the operator.
	Report RestoreReport
}

// KnewAll reports whether the backup's whole history is part of the cluster's history, which means that the backup is
// an earlier state of this cluster.
func (r *Restore) KnewAll() bool { return r.SharedIndex == r.Record.BackupIndex }

// Knew reports whether the backup's log entry at an index is also part of the cluster's history. If so, a record
// that this entry created and that the cluster lacks must have been removed from the cluster.
func (r *Restore) Knew(index uint64) bool { return r.SharedIndex > 0 && index <= r.SharedIndex }

// KnewAt is like Knew, but identifies the backup's log entry by its time.
func (r *Restore) KnewAt(nanos int64) bool {
	return r.KnewAll() || r.SharedIndex > 0 && nanos <= r.SharedTime
}

// Count adds a credential that is valid in the backup to the report. valid says whether it is still valid after the
// restore. After a rebuild, valid credentials are reported too, because they may have been revoked since the
// backup.
func (r *Restore) Count(kind AccessKind, valid bool) {
	switch {
	case !valid:
		r.Report.StillRevoked.Add(AccessKind{Name: kind.Name})
	case r.Record.Rebuild:
		r.Report.CameBack.Add(kind)
	}
}

// Resealed holds a backup's secrets, encrypted again with the cluster's root key. It omits secrets that could not
// be decrypted.
type Resealed struct {
	// Issuers are by name.
	Issuers map[string][]byte
	Seed    []byte
	// FileKeys are the keys of encrypted folders, by id.
	FileKeys map[uint64][]byte
}

// RestoreRecord describes a restore. Times are log times.
type RestoreRecord struct {
	// Index is higher than the log index of every command before the restore, and lower than that of every later
	// command.
	Index uint64
	Time  int64
	// By is the principal that restored the backup.
	By          path.Path
	BackupIndex uint64
	BackupTime  int64
	// Rebuild is set if the cluster had no record of what happened after the backup.
	Rebuild           bool
	DroppedAuditLines uint64
	// AuditHash is the hash of the cluster's last audit line before the restore.
	AuditHash string
	// LastRevocation is the log index of the last dropped change that may have revoked access, or 0.
	// It is recorded from format 8.
	LastRevocation uint64
}

// Fields implements [kv.Layout].
func (r *RestoreRecord) Fields(f kv.Fields) kv.Fields {
	f = f.Uint(&r.Index).Int(&r.Time).Path(&r.By).Uint(&r.BackupIndex).Int(&r.BackupTime)
	f = f.Bool(&r.Rebuild).Uint(&r.DroppedAuditLines).Text(&r.AuditHash)
	if f.End(r.LastRevocation == 0) {
		return f
	}
	return f.Uint(&r.LastRevocation)
}

// RestoreReport is what a restore dropped, and what it did to credentials and permissions.
type RestoreReport struct {
	// StillRevoked counts the credentials that are valid in the backup, but were revoked since and stay revoked.
	StillRevoked AccessCounts
	// CameBack counts the access that is valid again, although it was or may have been revoked since the backup.
	CameBack AccessCounts
	// RemovedIssuers are the external issuers whose secrets could not be decrypted.
	RemovedIssuers []string
	// Dropped counts the commands since the backup, and DroppedChanges are the last audited ones.
	Dropped        []*pb.DroppedCount
	DroppedChanges []*pb.DroppedChange
	// EndedCertificates is nil unless some principals need new certificates.
	EndedCertificates *pb.EndedCertificates
	// These name the access that the operator should review. An empty list is nil.
	EndedShares, LostDenials, RevivedGrants, RevivedRoles, RevertedClauses, UndoneRestrictions *pb.RestoredAccessList
	// RevivesAccess is set if the restore gives back access that was taken away, which an operator must accept.
	RevivesAccess bool
	// RaisedFormat is the backup's format if that is newer than the cluster's, and otherwise 0.
	RaisedFormat uint32
}

// An AccessKind is a kind of credential or permission.
type AccessKind struct {
	// Name is a plural, such as "access keys".
	Name string
	// List and Revoke are the commands that list and revoke them, without "acquired".
	List, Revoke string
}

// AccessCounts are in the order in which their kinds were first added.
type AccessCounts []*pb.AccessCount

// Add counts one more of a kind.
func (c *AccessCounts) Add(kind AccessKind) {
	for _, count := range *c {
		if count.Kind == kind.Name {
			count.Count++
			return
		}
	}
	*c = append(*c, &pb.AccessCount{Kind: kind.Name, Count: 1, List: kind.List, Revoke: kind.Revoke})
}
