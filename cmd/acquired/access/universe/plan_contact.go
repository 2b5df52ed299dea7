package universe

import "acquired/fsm/path"

// numberSeveralContacts assigns numbers to new addresses and display names if a node
// will have several. Earlier releases loaded such a file, and the cluster now accepts a second one
// only with a number.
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
