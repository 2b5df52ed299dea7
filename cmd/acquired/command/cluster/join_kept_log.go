package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

// This file copies limits.keep_log to a joining node. That setting makes a node retain its Raft log (the "kept log")
// for point-in-time restores.

// defaultKeepLogBytes is the size that a node reports if limits.keep_log_bytes is not set.
const defaultKeepLogBytes = 1 << 30

// inheritKeptLog copies the longest limits.keep_log of any member, with that member's size limit, and returns the keys
// that it has set. Unlike for other settings, the most common value would be wrong: a cluster may keep the log on only
// one node, and the new node may be replacing that node.
func (n *newNode) inheritKeptLog() (changed []string) {
	var longest *pb.KeptLog
	for _, kept := range n.keptLogs() {
		isLonger := kept.GetKeepNanos() > longest.GetKeepNanos()
		isLarger := kept.GetKeepNanos() == longest.GetKeepNanos() && kept.GetKeepBytes() > longest.GetKeepBytes()
		if isLonger || isLarger {
			longest = kept
		}
	}
	if longest == nil {
		return nil
	}
	n.config.Limits.KeepLog = strings.Replace(time.Duration(longest.KeepNanos).String(), "h0m0s", "h", 1)
	if longest.KeepBytes == defaultKeepLogBytes {
		return []string{"limits.keep_log"}
	}
	n.config.Limits.KeepLogBytes = longest.KeepBytes
	return []string{"limits.keep_log", "limits.keep_log_bytes"}
}

// keptLogs returns each member's retention settings, or nil for a member that keeps no log. If a member does not report
// them, or the cluster did not respond, they come from the agent.yaml files in the cluster directory.
func (n *newNode) keptLogs() (all []*pb.KeptLog) {
	if len(n.members) == 0 {
		for _, c := range n.folder.Nodes {
			all = append(all, n.storedKeptLog(c.Node))
		}
	}
	for _, member := range n.members {
		kept := member.keptLog
		if !member.complete {
			kept = n.storedKeptLog(member.node)
		}
		all = append(all, kept)
	}
	return all
}

func (n *newNode) storedKeptLog(node string) *pb.KeptLog {
	i := slices.IndexFunc(n.folder.Nodes, func(c AgentConfig) bool { return c.Node == node })
	if i < 0 {
		return nil
	}
	limits := n.folder.Nodes[i].Limits
	duration, err := limits.keepLog()
	if err != nil {
		n.warn("limits.keep_log was not copied from the agent.yaml of %s: %v", node, err)
	}
	if duration == 0 {
		return nil
	}
	return &pb.KeptLog{KeepNanos: duration.Nanoseconds(), KeepBytes: cmp.Or(limits.KeepLogBytes, defaultKeepLogBytes)}
}

// encodeForNewNode returns the content of a new agent.yaml. If log retention is the only limit that is set, it is
// written under YAML's merge key (<<) and not as a limits section. Sites append their own limits section to the file,
// and a YAML key cannot appear twice.
func (c AgentConfig) encodeForNewNode() ([]byte, error) {
	kept := limitsConfig{KeepLog: c.Limits.KeepLog, KeepLogBytes: c.Limits.KeepLogBytes}
	if kept.KeepLog == "" || kept != c.Limits {
		return c.encode()
	}
	settings := "keep_log: " + kept.KeepLog
	if kept.KeepLogBytes != 0 {
		settings += fmt.Sprint(", keep_log_bytes: ", kept.KeepLogBytes)
	}
	const comment = "# Copied from the other nodes. A limits section replaces this line, so repeat it there."
	c.Limits = limitsConfig{}
	content, err := c.encode()
	return fmt.Appendf(nil, "%s\n<<: {limits: {%s}}\n%s", comment, settings, content), err
}
