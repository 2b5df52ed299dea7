package drive

import (
	"iter"
	"strconv"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// EndedShares describes the links and shares that are in the backup, but that the restore does not bring back.
// It leaves out those that have expired, and those whose file no longer exists.
func EndedShares(r *command.Restore, restored kv.Reader) iter.Seq[*pb.RestoredAccess] {
	return func(yield func(*pb.RestoredAccess) bool) {
		for saved := range shares.All(r.Backup) {
			_, isKept := shares.Get(restored, saved.id)
			if isKept || saved.hasExpired(r.Record.Time) || !saved.hasFile(restored) {
				continue
			}
			if !yield(saved.describeEnded(r, restored)) {
				return
			}
		}
	}
}

// BecomesFolder reports whether a restore turns the cluster's drive at a path back into a folder of its outer drive.
// Its files then stay, without the drive's own access rules.
func BecomesFolder(cluster, restored kv.Reader, at path.Path) bool {
	d, isDrive := drivesByPath.Find(cluster, at)
	if !isDrive {
		return false
	}
	folder, exists := itemsByID.Find(restored, d.root) // a folder keeps its id when it becomes a drive
	return exists && folder.drive == none
}

func (s *share) hasFile(r kv.Reader) bool {
	it, ok := itemsByID.Find(r, s.item)
	if ok {
		_, ok = loadChain(r, it).driveOf(r)
	}
	return ok
}

// describeEnded builds the report entry for a share that was not restored. It has the command that recreates the
// share, or the reason why there is none.
func (s *share) describeEnded(r *command.Restore, restored kv.Reader) *pb.RestoredAccess {
	chain, d, obstacle := s.resolve(restored, r.Record.Time)
	ended := &pb.RestoredAccess{Path: d.pathOf(chain), What: "share " + s.id.String()}
	if s.isLink() {
		ended.What = "link " + s.id.String()
	}
	if obstacle == forbiddenByLevel {
		obstacle = "the confidentiality level forbids it" // no apostrophe, because notes are pasted into shells
	}
	if obstacle == "" {
		obstacle = s.obstacleToRecreate(restored, r.Record.Time, &d)
	}
	if obstacle != "" {
		ended.Note = "no command because " + obstacle
		return ended
	}
	ended.Command = s.createCommand(restored, r.Record.Time, &d, ended.Path)
	ended.Note = "may have been revoked on purpose"
	if !s.hasFile(r.Cluster) {
		ended.Note = "its file or drive had been removed"
	}
	return ended
}

// obstacleToRecreate returns the reason why an equivalent new share would be rejected or would allow more than this
// one. It returns "" if there is none.
func (s *share) obstacleToRecreate(r kv.Reader, now int64, d *drive) string {
	_, hasVersion := versions.Get(r, s.version)
	switch {
	case s.version != none && !hasVersion:
		return "its version was deleted"
	case !s.isLink() && len(s.recipients(r, now)) == 0:
		return "its recipients were removed"
	case s.maxUpload > 0 && s.uploaded >= s.maxUpload:
		return "its size limit was used up"
	case s.fromFormat3 && s.read && s.write:
		return "a new link would also allow renaming and deleting"
	case s.read != s.allows(r, now, d, command.Read), s.write != s.allows(r, now, d, command.Write):
		return "its backers have only some of the permissions"
	}
	return ""
}

// createCommand returns the command-line arguments that create an equivalent share.
func (s *share) createCommand(r kv.Reader, now int64, d *drive, target string) []string {
	args := []string{"drive", "share", target}
	if s.isLink() {
		args = []string{"drive", "link", target}
	}
	for _, recipient := range s.recipients(r, now) {
		args = append(args, "--with", recipient)
	}
	switch {
	case !s.read:
		args = append(args, "--drop")
	case s.write:
		args = append(args, "--write")
	}
	if s.version != none {
		args = append(args, "--version", s.version.String())
	}
	if s.maxUpload > 0 {
		args = append(args, "--max-upload", strconv.FormatUint(s.maxUpload-s.uploaded, 10)+"B")
	}
	if end := s.effectiveEnd(r, d); end != 0 {
		args = append(args, "--expires", calendar.Format(end))
	}
	return args
}

// effectiveEnd returns when the share expires or the drive's confidentiality level disables it, or 0 for never.
func (s *share) effectiveEnd(r kv.Reader, d *drive) int64 {
	limit := s.created + maxModerateLink
	if s.isLink() && d.confidentiality(r) == moderateConfidentiality && !s.hasExpired(limit) {
		return limit
	}
	return s.expires
}

// recipients returns the names of the share's recipients that still exist, without former members.
func (s *share) recipients(r kv.Reader, now int64) (names []string) {
	for _, ref := range s.withoutFormerMembers(r, now) {
		n := ref.Find(r)
		switch {
		case n == nil:
		case s.isProject(ref):
			names = append(names, string(tree.ProjectOf(n.Path)))
		default:
			names = append(names, string(n.Path))
		}
	}
	return names
}
