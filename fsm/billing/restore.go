package billing

import (
	"acquired/fsm/billing/internal/posting"
	"acquired/fsm/billing/internal/priceplan"
	"acquired/fsm/billing/internal/report"
	"acquired/fsm/billing/internal/slurm"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// A rebuild is a restore into a cluster that has no record of what happened after the backup. Plans may have had more
// versions in that time, whose numbers must not be reused, so a rebuild skips numbers. It continues from the higher of
// two estimates: the backup's highest number plus one for each minute since the backup, or one for each minute since
// the cluster's origin. spareVersions is added to both.
const spareVersions = 10

// OnRestore carries over the billing state that a restore must not roll back: the version numbers that plans have used,
// the known state of Slurm clusters, and the monthly accounting files that are final.
func OnRestore(tx *command.Tx, r *command.Restore) {
	if tx.Format < 4 {
		return
	}
	slurm.KeepSchedulerState(tx, r)
	keepFinalFiles(tx, r)
	if r.Record.Rebuild {
		skipped := spareVersions + uint32((r.Record.Time-r.Record.BackupTime)/(60*calendar.Second))
		sinceOrigin := spareVersions + uint32(r.Age/(60*calendar.Second))
		for version := range priceplan.Table.All(r.Backup) {
			if version.ID.Version == 1 {
				saved := priceplan.VersionsOf(r.Backup, version.ID.Resource, version.ID.Name).HighestNumber(r.Backup, version.ID)
				retireUpTo(tx, version.ID, max(sinceOrigin, saved+skipped))
			}
		}
	}
	// Keep the numbers that the cluster has used, for the resources that were created in the history that the cluster
	// shares with the backup.
	for version := range priceplan.Table.All(r.Cluster) {
		if r.Knew(tree.IndexOfBirth(version.ID.Resource)) {
			retireUpTo(tx, version.ID, version.VersionNumber())
		}
	}
	for highest := range priceplan.RetiredNumbers.All(r.Cluster) {
		if r.Knew(tree.IndexOfBirth(highest.Resource)) {
			retireUpTo(tx, highest, highest.Version)
		}
	}
}

// retireUpTo makes sure that the next version of a plan gets a number above highest.
func retireUpTo(tx *command.Tx, planID priceplan.ID, highest uint32) {
	if highest > priceplan.VersionsOf(tx, planID.Resource, planID.Name).HighestNumber(tx, planID) {
		planID.Version = highest
		priceplan.RetiredNumbers.Put(tx.Tx, planID)
	}
}

// keepFinalFiles keeps the monthly files that the cluster has closed since the backup. It does nothing in a new cluster
// (SharedIndex is 0), which does not know the files of the cluster that was lost.
func keepFinalFiles(tx *command.Tx, r *command.Restore) {
	if tx.Format < posting.Format || r.SharedIndex == 0 {
		return
	}
	finalInBackup := report.FirstProvisionalFile(r.Backup)
	finalInCluster := report.FirstProvisionalFile(r.Cluster)
	if finalInCluster <= finalInBackup { // no file has closed since the backup
		return
	}
	var from int64
	if r.Record.Rebuild { // the cluster may have closed these files again, from an older backup
		from = finalInBackup
	}
	files := loadOrStartFiles(tx)
	allocationOf := func(p *posting.Posting) string { return report.AllocationOf(r.Cluster, p) }
	files.KeepFiles(tx, r, from, finalInCluster, allocationOf)
}

// HoldNewBlocks adapts a request from an older Slurm connector, which does not know that job cancellations are put on
// hold after a restore. It returns the request to apply instead, or nil if the connector's request is safe.
func HoldNewBlocks(r kv.Reader, req *pb.SaveAssociationsRequest) *pb.SaveAssociationsRequest {
	return slurm.HoldNewBlocks(r, req)
}
