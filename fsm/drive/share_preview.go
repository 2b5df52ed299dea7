package drive

import (
	"fmt"

	"acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/tree"
)

// endingShares implements command.Hooks.AfterAccessLoss. It describes the shares and links of a drive that would
// stop granting a permission, because all their backers lose it.
func endingShares(v *command.ReadView, after kv.Reader, p path.Path) (sentences []string) {
	if !tree.Drives.Covers(p) {
		return nil
	}
	d, ok := drivesByPath.Find(v, p)
	if !ok || !acl.MayOne(v, &v.Caller, v.Time, command.Admin, command.Share, command.Publish)(p) {
		return nil
	}
	for s := range sharesByDrive.Scan(v, d.root, nil, false) {
		if _, _, inactive := s.resolve(v, v.Time); inactive != "" {
			continue
		}
		kind := "share"
		if s.isLink() {
			kind = "link"
		}
		for _, o := range s.permissions() {
			if s.allows(v, v.Time, &d, o) && !s.allows(after, v.Time, &d, o) {
				sentences = append(sentences, fmt.Sprintf("%s %s of %s stops giving %s, because nobody who backs it keeps the permission", kind, s.id, p, o))
			}
		}
	}
	return sentences
}
