package cluster

import (
	"fmt"
	"io"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

const (
	encryptionCheck      = "encryption"
	seeEncryptionRunbook = "; see docs/runbooks/encrypt-a-disk.md"
)

// nodeEncryption is a node's report on encryption at rest. DiskKey and OldDiskKey are key ids. exposedKeys are the
// settings whose key files are on the data disk, and plainStores are the unencrypted folder stores.
type nodeEncryption struct {
	DiskKey     string `json:"disk_key,omitempty"`
	OldDiskKey  string `json:"old_disk_key,omitempty"`
	exposedKeys []string
	plainStores []string
}

func encryptionOf(answer *pb.DoctorResponse) nodeEncryption {
	e := answer.DiskEncryption
	return nodeEncryption{e.GetKeyId(), e.GetOldKeyId(), e.GetExposedKeys(), e.GetPlainStores()}
}

func (n examinedNode) isEncrypted() bool { return n.DiskKey != "" }

// showDiskKeys prints the id of each node's disk key. It prints nothing if no node is encrypted.
func (d clusterDoctor) showDiskKeys(w io.Writer) {
	if !slices.ContainsFunc(d.Nodes, examinedNode.isEncrypted) {
		return
	}
	for _, n := range d.Nodes {
		switch {
		case n.Error != "":
			fmt.Fprintf(w, "%s: disk key unknown\n", n.ID)
		case n.isEncrypted():
			fmt.Fprintf(w, "%s: disk key %s\n", n.ID, n.DiskKey)
		default:
			fmt.Fprintf(w, "%s: no disk key\n", n.ID)
		}
	}
	fmt.Fprintln(w)
}

// diagnoseEncryption warns of old disk keys, and of keys, nodes and stores that encryption leaves unprotected.
func diagnoseEncryption(nodes []examinedNode) (warnings []finding) {
	for _, n := range nodes {
		if n.OldDiskKey != "" {
			warnings = append(warnings, diagnoseOldDiskKey(n, nodes))
		}
		warnings = append(warnings, diagnoseExposedKeys(n)...)
	}
	return slices.Concat(warnings, diagnosePlainNodes(nodes), diagnosePlainStores(nodes))
}

// joinNodeIDs lists the matching nodes, or returns "" if there are none.
func joinNodeIDs(nodes []examinedNode, matches func(examinedNode) bool) string {
	var ids []string
	for _, n := range nodes {
		if matches(n) {
			ids = append(ids, n.ID)
		}
	}
	return strings.Join(ids, ", ")
}

// diagnoseOldDiskKey advises whether a node's old disk key can be destroyed. The node itself no longer needs the key,
// because it converts its files before it serves calls. But other nodes may still use the same key.
func diagnoseOldDiskKey(node examinedNode, all []examinedNode) finding {
	key := node.OldDiskKey
	using := joinNodeIDs(all, func(n examinedNode) bool { return n.DiskKey == key })
	silent := joinNodeIDs(all, func(n examinedNode) bool { return n.Error != "" })
	configured := joinNodeIDs(all, func(n examinedNode) bool { return n.OldDiskKey == key })

	warning := finding{Node: node.ID, Check: encryptionCheck}
	switch {
	case using != "":
		warning.Problem = fmt.Sprintf("keep its old disk key %s, which still encrypts %s", key, using)
		warning.Advice = "rotate the key there too, and run doctor again"
	case silent != "":
		warning.Problem = fmt.Sprintf("keep its old disk key %s, which may still encrypt %s", key, silent)
		warning.Advice = "run doctor again when all nodes answer"
	default:
		warning.Problem = fmt.Sprintf("its old disk key %s can be destroyed, unless you keep a copy of a data directory that needs it", key)
		warning.Advice = "first remove old_disk_key from the settings of " + configured + ", and restart; then destroy only the file that it named"
	}
	warning.Advice += seeEncryptionRunbook
	return warning
}

func diagnoseExposedKeys(n examinedNode) (warnings []finding) {
	const advice = "use a systemd credential, a Kubernetes secret or a separate mount" + seeEncryptionRunbook
	var others []string
	for _, setting := range n.exposedKeys {
		if setting != diskKeySetting {
			others = append(others, setting)
			continue
		}
		const problem = "its disk key is on the same file system as its data, so it protects only copies of the data directory"
		warnings = append(warnings, finding{n.ID, encryptionCheck, problem, advice})
	}
	if len(others) > 0 {
		problem := "these keys are on the same file system as its data, and the disk key does not encrypt them: " + strings.Join(others, ", ")
		warnings = append(warnings, finding{n.ID, encryptionCheck, problem, advice})
	}
	return warnings
}

func diagnosePlainNodes(nodes []examinedNode) []finding {
	plain := joinNodeIDs(nodes, func(n examinedNode) bool { return n.Error == "" && !n.isEncrypted() })
	if plain == "" || !slices.ContainsFunc(nodes, examinedNode.isEncrypted) {
		return nil
	}
	return []finding{{
		Check:   encryptionCheck,
		Problem: "only some nodes are encrypted: the same data is in plain text on " + plain,
		Advice:  "set disk_key on every node" + seeEncryptionRunbook,
	}}
}

func diagnosePlainStores(nodes []examinedNode) (warnings []finding) {
	var stores []string
	for _, n := range nodes {
		stores = append(stores, n.plainStores...)
	}
	slices.Sort(stores)
	for _, store := range slices.Compact(stores) {
		warnings = append(warnings, finding{
			Check:   encryptionCheck,
			Problem: fmt.Sprintf("the folder store %s is not encrypted, and disk keys do not cover its files", store),
			Advice:  "drain it into a store with --encrypt, and remove it; see docs/connect/buckets.md",
		})
	}
	return warnings
}
