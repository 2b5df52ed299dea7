package accessfile

import "acquired/fsm/core/path"

// numberSeveralContacts assigns explicit numbers to the new e-mail addresses of a node that will have more than one,
// and likewise to its display names. The cluster accepts a second address or name only if it is numbered, but files
// without the numbers must still load, because earlier releases accepted them.
func (p *planner) numberSeveralContacts(at path.Path, toWrite, inFile, inCluster []item) {
	for _, tag := range []string{tagEmail, tagDisplayName} {
		count, highest := 0, uint64(0)
		for _, it := range inFile {
			if it.tag == tag {
				count++
				highest = max(highest, it.unique)
			}
		}
		for _, it := range inCluster {
			if it.tag != tag {
				continue
			}
			highest = max(highest, it.unique)
			// Only Replace removes the cluster's items. In other modes they remain, and count too.
			if p.mode != Replace {
				count++
			}
		}
		if count < 2 {
			continue
		}
		for _, it := range toWrite {
			if it.tag == tag && it.unique == 0 {
				highest++
				it.pb.Unique = highest
				if p.mode != Replace && highest > 1 {
					p.note(at, "has several "+tag+" annotations, and only the first is used: change it with acquired identity set-contact")
				}
			}
		}
	}
}
