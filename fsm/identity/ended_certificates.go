package identity

import (
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A certificate names a path, and becomes invalid when the principal there is renamed or removed. vacatedAt records
// that time. An upgrade or a restore can invalidate certificates by setting vacatedAt, and this file lists the
// affected paths for the operator.

// maxEndedCertificates is the maximum number of paths in a report.
const maxEndedCertificates = 1000

// CertificatesEndedByUpgrade lists the paths whose certificates the upgrade to StandingFormat invalidated.
// It returns nil if there are none.
func CertificatesEndedByUpgrade(r kv.Reader) *pb.EndedCertificates {
	upgradeTime := upgradedAt(r)
	return endedCertificates(r, func(p revocationRecord) bool { return p.vacatedAt != 0 && p.vacatedAt <= upgradeTime })
}

// certificatesEndedByRestore lists the paths whose certificates a restore invalidates. It includes the
// principals that the restore brings back, but whose certificates stay invalid.
func certificatesEndedByRestore(tx *command.Tx, r *command.Restore) *pb.EndedCertificates {
	return endedCertificates(tx, func(p revocationRecord) bool {
		// If the restored state (tx) has a later vacatedAt than another state, some certificates that worked in
		// that state no longer do.
		workedInBackup := p.vacatedAt > recordOf(r.Backup, p.path).vacatedAt
		workedInCluster := p.vacatedAt > recordOf(r.Cluster, p.path).vacatedAt
		return workedInBackup && (workedInCluster || IsPrincipal(tree.Find(tx, p.path)))
	})
}

// endedCertificates reports the paths whose records pass the filter, with existing principals first.
func endedCertificates(r kv.Reader, hasEnded func(revocationRecord) bool) *pb.EndedCertificates {
	var inUse, unused []string
	for p := range revocationRecords.All(r) {
		switch {
		case !hasEnded(p):
		case IsPrincipal(tree.Find(r, p.path)):
			inUse = append(inUse, string(p.path))
		default:
			unused = append(unused, string(p.path))
		}
	}
	all := slices.Concat(inUse, unused)
	if len(all) == 0 {
		return nil
	}
	return &pb.EndedCertificates{Principals: all[:min(len(all), maxEndedCertificates)], Count: uint64(len(all))}
}
