package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	pb "acquired/proto/acquired/v1"
)

// noCertificate is the id of https.certificate on a node that has none.
const noCertificate = "none"

// A profile holds the settings of one node that should be the same on all nodes. values maps each key of agent.yaml to
// its JSON value or, for a key or certificate file, to the ids of its content. A key is absent if its value is unknown.
type profile struct {
	node    string
	standby bool
	// complete is false if the node did not report its settings.
	complete bool
	values   map[string]string
	// keptLog is the node's log retention. It is not among the values, because it may differ between nodes.
	keptLog *pb.KeptLog
	// encrypted is set if the node has a disk key.
	encrypted bool
}

// profileOf builds a profile from a running node's reports. answer is nil if the node did not respond.
func profileOf(status NodeStatus, answer *pb.DoctorResponse) profile {
	p := profile{node: status.ID, standby: status.Suffrage == "standby", complete: len(answer.GetSettings()) > 0}
	p.keptLog = answer.GetKeptLog()
	p.encrypted = answer.GetDiskEncryption().GetKeyId() != ""
	p.values = map[string]string{
		gossipKeySetting:  strings.Join(status.GossipKeys, " "),
		sealingKeySetting: strings.Join(answer.GetSealingKeys(), " "),
		authoritySetting:  strings.Join(slices.Sorted(slices.Values(status.Authorities)), " "),
	}
	maps.DeleteFunc(p.values, func(_, ids string) bool { return ids == "" })
	if p.complete {
		maps.Copy(p.values, answer.Settings)
		p.values[certificateSetting] = cmp.Or(answer.HttpsCertificateSha256, noCertificate)
	}
	return p
}

// keysOf returns the keys that any profile has, sorted.
func keysOf(profiles []profile) []string {
	all := make(map[string]string)
	for _, p := range profiles {
		maps.Copy(all, p.values)
	}
	return slices.Sorted(maps.Keys(all))
}

// A variant is a value of a setting, with the nodes that have it.
type variant struct {
	value string
	nodes []string
}

func (v variant) String() string { return v.value + " on " + strings.Join(v.nodes, ", ") }

// variants are the values of one setting, the most common first.
type variants []variant

// variantsOf groups the nodes by their value of a setting. It skips nodes whose value is unknown.
func variantsOf(profiles []profile, key string) variants {
	var all variants
	for _, p := range profiles {
		value, known := p.values[key]
		if !known {
			continue
		}
		i := slices.IndexFunc(all, func(v variant) bool { return v.value == value })
		if i < 0 {
			i = len(all)
			all = append(all, variant{value: value})
		}
		all[i].nodes = append(all[i].nodes, p.node)
	}
	slices.SortStableFunc(all, func(a, b variant) int { return len(b.nodes) - len(a.nodes) })
	return all
}

func (all variants) String() string {
	var parts []string
	for _, v := range all {
		parts = append(parts, v.String())
	}
	return strings.Join(parts, "; ")
}

// mostCommon returns the variants that tie for first place.
func (all variants) mostCommon() variants {
	return slices.DeleteFunc(slices.Clone(all), func(v variant) bool { return len(v.nodes) < len(all[0].nodes) })
}

// mayBePerNode reports whether a setting depends on the public host name, which may be different for each node.
func mayBePerNode(key string) bool {
	return key == "https.url" || key == "https.files" || key == certificateSetting
}

// allDistinct reports whether there are at least three nodes, and each has its own non-empty value. That pattern looks
// deliberate. Two nodes with different values do not qualify, because one of them may simply be misconfigured.
func (all variants) allDistinct() bool {
	unset := slices.ContainsFunc(all, func(v variant) bool { return v.value == `""` || v.value == noCertificate })
	return len(all) > 2 && len(all[0].nodes) == 1 && !unset
}

// diagnoseSettings names the nodes whose settings or keys differ from those of most others.
func diagnoseSettings(nodes []examinedNode) []finding {
	var profiles []profile
	for _, n := range nodes {
		if n.Error == "" && n.Suffrage != "none" {
			profiles = append(profiles, n.profile)
		}
	}
	var found []finding
	for _, key := range keysOf(profiles) {
		found = append(found, diagnoseSetting(key, variantsOf(profiles, key))...)
	}
	// Mention a node that does not report its settings only if another node does report them.
	anyComplete := slices.ContainsFunc(profiles, func(p profile) bool { return p.complete })
	for _, p := range profiles {
		if anyComplete && !p.complete {
			found = append(found, finding{p.node, "settings", "its release does not report its settings, so they were not compared",
				"upgrade the node, and run doctor again"})
		}
	}
	return found
}

// diagnoseSetting reports each node that deviates from the most common value of a setting. If several values are
// equally common, it returns one finding for the whole cluster.
func diagnoseSetting(key string, all variants) []finding {
	// A site may give every node its own host name, which is not a misconfiguration.
	if mayBePerNode(key) && all.allDistinct() {
		return nil
	}
	check, advice := "settings", "unless that is intended, correct agent.yaml or the agent's environment, and restart the agent"
	switch key {
	case sealingKeySetting:
		check, advice = "keys", "copy the current file to every node, and restart their agents"
	case gossipKeySetting, authoritySetting, certificateSetting:
		check, advice = "keys", "copy the current file to every node; agents reload it when it changes"
	}
	if len(all.mostCommon()) > 1 {
		return []finding{{"", check, fmt.Sprintf("%s differs between the nodes: %s", key, all), advice}}
	}
	var found []finding
	for _, other := range all[1:] {
		for _, node := range other.nodes {
			found = append(found, finding{node, check, fmt.Sprintf("its %s differs: %s, but %s", key, other.value, all[0]), advice})
		}
	}
	return found
}
