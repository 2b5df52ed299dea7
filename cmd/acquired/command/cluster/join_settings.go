package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/server/transport/pki"
)

// askMembers returns the profile (the shared settings and key ids) of each member, or nil if c is nil.
func askMembers(ctx context.Context, c *client.Client) ([]profile, error) {
	if c == nil {
		return nil, nil
	}
	status, err := c.Cluster.Status(client.WithRead(ctx, client.Any), &pb.StatusRequest{})
	if err != nil {
		return nil, err
	}
	members := slices.DeleteFunc(describeNodes(status.Nodes), func(n NodeStatus) bool { return n.Suffrage == "none" })
	profiles := make([]profile, len(members))
	var wg sync.WaitGroup
	for i, member := range members {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Any), doctorTimeout)
			defer cancel()
			// A member that does not answer gets an incomplete profile.
			answer, _ := pb.NewClusterClient(c.Node(member.Address)).Doctor(ctx, &pb.DoctorRequest{})
			profiles[i] = profileOf(member, answer)
		})
	}
	wg.Wait()
	return profiles, nil
}

// A newNode collects the cluster's settings and keys for a joining node. Settings come from the running members. Keys
// never cross the network: they come from the cluster directory, and the members only report which are current.
type newNode struct {
	config AgentConfig
	files  []namedFile
	// warnings describe the settings and files that could not be copied or checked.
	warnings []string

	folder *clusterFolder
	// members is empty if the cluster did not answer.
	members []profile
}

func (n *newNode) warn(format string, args ...any) {
	n.warnings = append(n.warnings, fmt.Sprintf(format, args...))
}

// inherit fills in the settings and files, and returns the keys of the settings that it has changed.
func (n *newNode) inherit() (changed []string, err error) {
	defaults := n.config.sharedSettings()
	sources := n.sourceProfiles()
	n.inheritSettings(sources)
	n.inheritCertificate(sources)
	n.warnOfPlainDisk()
	for _, kind := range sharedKeys {
		if err := n.inheritKey(kind); err != nil {
			return nil, err
		}
	}
	for key, value := range n.config.sharedSettings() {
		if value != defaults[key] {
			changed = append(changed, key)
		}
	}
	changed = append(changed, n.inheritKeptLog()...)
	slices.Sort(changed)
	return changed, nil
}

// warnOfPlainDisk warns that the new node needs a disk key, if the other nodes seem to be encrypted. A later warning
// from doctor would be too late: once the node has stored the state in plain text, only a new disk removes all traces.
func (n *newNode) warnOfPlainDisk() {
	if sign := n.signOfEncryption(); sign != "" {
		n.warn("%s, so give this one its own disk_key before its first start: see docs/runbooks/encrypt-a-disk.md", sign)
	}
}

// signOfEncryption says why the other nodes seem to be encrypted, or returns "". It uses the cluster's folder
// only for nodes that did not report, such as those of a lost site.
func (n *newNode) signOfEncryption() string {
	if slices.ContainsFunc(n.members, func(p profile) bool { return p.encrypted }) {
		return "other nodes are encrypted"
	}
	for _, c := range n.memberConfigs() {
		hasReported := slices.ContainsFunc(n.members, func(p profile) bool { return p.node == c.Node && p.complete })
		if !hasReported && c.diskKeyFile() != "" {
			return "node " + c.Node + " is encrypted according to its agent.yaml"
		}
	}
	// Many sites set disk_key only on the machines, and keep just the keys in the cluster's folder.
	anyHasReported := slices.ContainsFunc(n.members, func(p profile) bool { return p.complete })
	if !anyHasReported && n.folder.hasDiskKeys {
		return "the cluster directory has keys of other nodes in " + diskKeysFolder
	}
	return ""
}

// memberConfigs returns the configurations of the current members, because nobody updates those of former members. If
// it finds no member, it returns all configurations.
func (n *newNode) memberConfigs() []AgentConfig {
	return preferring(n.folder.Nodes, func(c AgentConfig) bool {
		return slices.ContainsFunc(n.members, func(p profile) bool { return p.node == c.Node })
	})
}

// preferring returns the preferred elements, or all if there are none.
func preferring[T any](all []T, preferred func(T) bool) []T {
	if !slices.ContainsFunc(all, preferred) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(element T) bool { return !preferred(element) })
}

// sourceProfiles returns the profiles from which to copy settings: those that the members reported or, failing that,
// those in the cluster directory. It uses standbys only as a last resort, because their site may need other settings.
func (n *newNode) sourceProfiles() []profile {
	var sources []profile
	for _, p := range n.members {
		if p.complete {
			sources = append(sources, p)
		} else {
			n.warn("%s did not report its settings: it is down, or refuses this context", p.node)
		}
	}
	if len(sources) == 0 {
		n.warn("the settings and keys come from the other nodes' directories: check them with acquired cluster doctor once the node runs")
		for _, c := range n.memberConfigs() {
			sources = append(sources, c.storedProfile())
		}
	}
	return preferring(sources, func(p profile) bool { return !p.standby })
}

// storedProfile returns the settings of a node according to its agent.yaml.
func (c AgentConfig) storedProfile() profile {
	if pki.IsLoopback(c.advertisedHost()) { // on another machine, a relative path leads elsewhere
		c.Files.Folder = c.filesFolder()
	}
	values := c.sharedSettings()
	values[certificateSetting] = c.webCertificateID()
	return profile{node: c.Node, standby: c.Standby, values: values}
}

// keepSharedFilesRelative turns the path of the shared files folder back into a relative path, so that the directory of
// a cluster on loopback can be moved or copied.
func (n *newNode) keepSharedFilesRelative() {
	relative := filepath.Join("..", sharedFilesFolder)
	if pki.IsLoopback(n.config.advertisedHost()) && n.config.Files.Folder == n.config.Path(relative) {
		n.config.Files.Folder = relative
	}
}

// inheritSettings copies each shared setting to the new node, and warns of those that it cannot copy or does not know.
func (n *newNode) inheritSettings(sources []profile) {
	defaults := n.config.sharedSettings()
	unknown := keysOf(sources)
	for _, s := range n.config.settings() {
		unknown = slices.DeleteFunc(unknown, func(key string) bool { return key == s.key })
		defaultValue, shared := defaults[s.key]
		if !shared {
			continue
		}
		value := n.choose(sources, s.key, defaultValue)
		if value != defaultValue && !n.config.adopt(s, value) {
			n.warn("set %s in the new agent.yaml yourself: on the other nodes it is %s", s.key, variantsOf(sources, s.key))
		}
	}
	for _, key := range unknown {
		n.warn("%s was not copied, because this program is older than the nodes: on them it is %s", key, variantsOf(sources, key))
	}
}

// choose returns the most common value of a setting. In a tie, a customized value wins over defaultValue.
func (n *newNode) choose(sources []profile, key, defaultValue string) string {
	all := variantsOf(sources, key)
	if len(all) == 0 {
		return defaultValue
	}
	best := preferring(all.mostCommon(), func(v variant) bool { return v.value != defaultValue })
	value := best[0].value
	// If customized values tie for a setting such as https.url, each may be specific to its node, so copy none.
	if len(best) > 1 && mayBePerNode(key) {
		value = defaultValue
	}
	if len(all) > 1 {
		n.warn("%s differs between the nodes (%s), and the new node gets %s", key, all, value)
	}
	return value
}
