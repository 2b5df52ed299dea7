// Package drive stores the metadata of files: their names, versions and shares. The content of a file is an
// immutable object in one of the stores that package bucket registers. The server transfers the bytes.
//
// A drive is a tree node below /drive, and all permissions are set on that node. Its files and folders are rows
// keyed by their parent's id, so moving a folder rewrites only one row and the totals of its ancestors. Each drive
// has two root folders, one for files and one for the trash. Permanently deleted items are moved below a purge
// root, which [Expire] empties in batches.
//
// An upload has three stages: [Begin] allocates an object, [Arrived] reports that the store has it, and a put step
// of [Op] makes it a version of a file. An object is recorded before its first byte is sent, and its record is
// removed only after it has been deleted from the store. A crash can therefore leave work unfinished, but cannot
// leak an object.
//
// # Terms
//
//   - Item: a file or a folder. Its tally is the total of the files, bytes and rows at and below it.
//   - Tier: a storage class of a store. A drive holds claims, or reserved quota, for the space it uses in each.
//   - Term: a prepaid period for a drive of fixed size.
//   - Share: access to one item for other principals. A link is a share for anyone who has its secret URL.
//   - Backer: a principal whose permissions a share relies on. The share works only while a backer has them.
//   - [Condemned]: the state of an object that is scheduled for deletion, normally after its store's grace period.
//     [Garbage] is the queue of deletions, and [Swept] reports the completed ones.
//   - Lost version: a version that is missing from a restored backup, but whose object is still in a store.
//     [Salvage] turns such an object back into a file. A label is the metadata that is stored with the object.
//   - [command.Restore.KnewAll]: the restored backup is an earlier state of this same cluster, so the two can be
//     compared. [command.Restore.Knew] asks whether the cluster has seen one log index of the backup.
//   - NodeID: the permanent id of a tree node, which survives renames. See [tree.Ref].
//
// # Files
//
// Read drive.go, item.go and version.go first for the records, then access.go for path lookup, and then upload.go
// and op.go for the life of a file. The other files are named by topic:
//
//   - Drives and their records: create.go, mode.go, origin.go, tally.go
//   - Paths and permissions: address.go, normalize.go, key_limit.go, run.go, former_member.go, former_drive.go, place.go
//   - Changing files: edit.go, replace.go, lock.go, trash.go, prune.go
//   - Recognizing an editor's save on a mount: save.go, vacated_name.go
//   - Reading: read.go, browse.go, query.go
//   - Sharing: share*.go, link.go, revived_link.go
//   - Objects in the stores: object.go, garbage.go, repair.go, drain.go, moved_copy.go
//   - Tiers and billing: tier.go, billing.go, admission.go, plan_use.go
//   - Destroying data: destroy*.go, scope.go, stale_object.go
//   - Requests for approval that name a file: target.go
//   - Recovery after a restore: restore*.go, hold.go, lost.go, salvage.go
//   - Expiry, auditing and history: expire.go, facts.go, history.go
//   - Personal data, per-user limits and verification: personal.go, user_limits.go, verify.go
//   - Older formats: format3.go
package drive
