// Package backup keeps copies outside a cluster: scheduled snapshots, and archives of the audit log. Both are stored
// at a [Destination], which is a local directory or an S3 bucket.
//
// A [Schedule] streams a snapshot from a node, verifies it and optionally encrypts it on the way, confirms it to the
// cluster, and then deletes outdated backups. [ArchiveAudit] moves old audit lines out of the cluster, into files
// that form a hash chain.
//
// Read backup.go, destination.go and bucket.go for snapshots, and audit.go and then audit_checkpoint.go for
// archives.
package backup
