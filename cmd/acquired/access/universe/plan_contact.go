package universe

// numberSeveralContacts gives numbers to the addresses and display names that are to be written, if the file
// has several for one node. Earlier releases loaded such a file, and the cluster now accepts a second one
// only with a number.
func numberSeveralContacts(toWrite, inFile, inCluster []item) {
	for _, tag := range []string{tagEmail, tagDisplayName} {
		count, highest := 0, uint64(0)
		for _, it := range inFile {
			if it.tag == tag {
				count++
				highest = max(highest, it.unique)
			}
		}
		if count < 2 {
			continue
		}
		for _, it := range inCluster {
			if it.tag == tag {
				highest = max(highest, it.unique)
			}
		}
		for _, it := range toWrite {
			if it.tag == tag && it.unique == 0 {
				highest++
				it.pb.Unique = highest
			}
		}
	}
}
