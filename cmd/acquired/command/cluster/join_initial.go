package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file keeps initial_nodes up to date as voters join. That setting lists the nodes that bootstrap a cluster
// together when none of them has data. If a cluster grew from one node and that node still listed only itself, it would
// bootstrap a second, empty cluster after losing its disk.

// enoughInitialNodes is the length at which join stops extending initial_nodes. A longer list has costs: each change
// must be copied to the machines, and a rebuild of the cluster waits for every listed node.
const enoughInitialNodes = 3

// completeInitialNodes lists all voters in each voter's initial_nodes, and returns the nodes whose files it changed.
//
// The machines keep their old lists until the operator copies the files. That is safe because the new list has every
// voter, and a node never bootstraps a cluster with a node whose list differs from its own.
func (f *clusterFolder) completeInitialNodes(joining string, members []profile, removed []string) (changed []string, err error) {
	voters := []string{joining}
	for _, member := range members {
		if !member.standby {
			voters = append(voters, member.node)
		}
	}
	listed := f.initialNodesOf(voters)
	canVote := func(id string) bool {
		c, found := f.node(id)
		isStandby := slices.ContainsFunc(members, func(p profile) bool { return p.node == id && p.standby })
		return found && !c.Standby && !isStandby && !slices.Contains(removed, id)
	}
	// Keep listed nodes that are not members yet: join has created their files, but they have not started.
	kept := slices.DeleteFunc(slices.Clone(listed), func(id string) bool { return !canVote(id) })
	// Leave the list alone if all its nodes can still vote, it is long enough, and they all have the same list.
	if len(kept) == len(listed) && len(listed) >= enoughInitialNodes && f.agreeOn(listed) {
		return nil, nil
	}
	for _, id := range voters {
		if !canVote(id) {
			return nil, fmt.Errorf("the cluster directory has no agent.yaml for voter %s", id)
		}
	}
	complete := sortedSet(append(voters, kept...))
	if len(complete) == 1 {
		return nil, nil
	}
	return f.writeInitialNodes(complete, removed)
}

// initialNodesOf returns all names in the initial_nodes of these nodes.
func (f *clusterFolder) initialNodesOf(ids []string) []string {
	var listed []string
	for _, id := range ids {
		c, _ := f.node(id)
		listed = append(listed, c.InitialNodes...)
	}
	return sortedSet(listed)
}

// agreeOn reports whether every node in the sorted list has exactly that list as its initial_nodes.
func (f *clusterFolder) agreeOn(list []string) bool {
	for _, id := range list {
		c, _ := f.node(id)
		if !slices.Equal(sortedSet(c.InitialNodes), list) {
			return false
		}
	}
	return true
}

func sortedSet(ids []string) []string { return slices.Compact(slices.Sorted(slices.Values(ids))) }

// writeInitialNodes sets initial_nodes to list on the listed nodes. It clears the setting on removed nodes, which could
// otherwise bootstrap a cluster of their own. It also adds the listed nodes to each other's gossip.join, so that a node
// with a new address finds the others. It prepares all files before it writes any.
func (f *clusterFolder) writeInitialNodes(list, removed []string) (changed []string, err error) {
	var files []namedFile
	for _, id := range slices.Concat(removed, list) {
		want := list
		if slices.Contains(removed, id) {
			want = nil
		}
		c, found := f.node(id)
		seeds := f.missingSeeds(c, want)
		upToDate := slices.Equal(sortedSet(c.InitialNodes), want) && len(seeds) == 0
		if !found || upToDate {
			continue
		}
		file, err := prepareInitialNodes(c.Path("agent.yaml"), want, seeds)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.Path("agent.yaml"), err)
		}
		files = append(files, file)
		changed = append(changed, id)
	}
	for i, file := range files {
		if err := rewriteFile(file.name, file.content); err != nil {
			return changed[:i], err
		}
	}
	return changed, nil
}

func prepareInitialNodes(path string, list, seeds []string) (namedFile, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return namedFile{}, err
	}
	if _, err := statWritable(path); err != nil {
		return namedFile{}, err
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return namedFile{}, err
	}
	content, err = prependSeeds(content, seeds)
	if err != nil {
		return namedFile{}, err
	}
	content, err = setInitialNodes(content, list)
	return namedFile{path, content}, err
}

// setInitialNodes replaces initial_nodes in the text of an agent.yaml, and preserves the other lines and all comments.
// It writes the list on one line, because the runbooks replace that line with sed.
func setInitialNodes(content []byte, list []string) ([]byte, error) {
	entry, err := yaml.Marshal(struct {
		List []string `yaml:"initial_nodes,flow"`
	}{list})
	if err != nil {
		return nil, err
	}
	var edited strings.Builder
	found, inList := false, false
	for line := range strings.Lines(strings.TrimSuffix(string(content), "\n") + "\n") {
		code, comment, hasComment := strings.Cut(line, "#") // node ids have no #
		switch {
		case strings.TrimSpace(code) == "":
			edited.WriteString(line)
			continue
		case strings.HasPrefix(line, "initial_nodes:"):
			found, inList = true, true
			edited.Write(entry)
		case !strings.ContainsAny(line[:1], " -]"): // the next top-level key ends the old list
			inList = false
		}
		if !inList {
			edited.WriteString(line)
		} else if hasComment {
			edited.WriteString("#" + comment)
		}
	}
	if !found {
		edited.Write(entry)
	}
	result := []byte(edited.String())
	return result, checkEdit(content, result, func(c *AgentConfig) { c.InitialNodes = append([]string{}, list...) })
}
