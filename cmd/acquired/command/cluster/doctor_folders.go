package cluster

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// This file tests the stores that hold users' files. A folder store is a directory that all nodes must share, for
// example over NFS. To check that they do, each node writes a probe file, then looks for the other nodes' files, and
// finally removes its own. A separate step tests an upload to every store, including S3 stores.

const (
	mountAdvice = "mount the same file system at files.folder on every node; see docs/connect/buckets.md#use-a-folder"
	writeAdvice = "check the mount, its owner and free space, and that ReadWritePaths of the systemd unit includes files.folder; " +
		"see docs/connect/buckets.md#use-a-folder"
	mergeAdvice = "copy the files of all these folders into one, and " + mountAdvice
)

// A nodeFolder is a folder store as one node sees it.
type nodeFolder struct {
	node string
	*pb.ProbedFolder
}

// A folderTest runs the steps of pb.FolderProbe on all nodes.
type folderTest struct {
	client *client.Client
	id     uint64
	// nodes are those that take part in the next step.
	nodes []examinedNode
	// unanswered has a finding for each node that dropped out.
	unanswered []finding
}

// findFolderProblems tests that the nodes can write to their folder stores, that they share them, and that uploads work
// in all stores. It omits problems that are already listed in paused.
func findFolderProblems(ctx context.Context, c *client.Client, nodes []examinedNode, paused []*pb.PausedPart) (found []finding) {
	test := folderTest{client: c, id: max(1, rand.Uint64())}
	for _, n := range nodes {
		if n.Error == "" && n.Suffrage != "none" && !n.isStandby() {
			test.nodes = append(test.nodes, n)
		}
	}
	// The upload step runs concurrently with the other steps, so that a store that hangs does not add to doctor's time.
	uploadTest := test
	var uploaded map[string][]nodeFolder
	var uploading sync.WaitGroup
	uploading.Go(func() { uploaded = uploadTest.runStep(ctx, uploadStep) })
	written := test.runStep(ctx, "write")
	searched := test.runStep(ctx, "find")
	removed := test.runStep(context.WithoutCancel(ctx), "remove")
	uploading.Wait()

	hasProblem := make(map[string]bool)
	for _, store := range slices.Sorted(maps.Keys(written)) {
		// A store that is paused because it belongs to another cluster is already reported, so skip it.
		isPaused := slices.ContainsFunc(paused, func(part *pb.PausedPart) bool { return part.Name == store && part.GetReadOnly() })
		isOwned := slices.ContainsFunc(written[store], func(f nodeFolder) bool { return !f.NotOwned })
		if isOwned || !isPaused {
			problems := diagnoseFolder(written[store], searched[store], removed[store])
			hasProblem[store] = len(problems) > 0
			found = append(found, problems...)
		}
	}
	found = append(found, diagnoseUploads(uploaded, paused, hasProblem)...)
	if len(test.unanswered) > 0 {
		return append(found, test.unanswered...)
	}
	return append(found, uploadTest.unanswered...)
}

// runStep runs one step on all remaining nodes, and returns the results by store. Only nodes that succeed in at least
// one store take part in the next step.
func (t *folderTest) runStep(ctx context.Context, step string) map[string][]nodeFolder {
	ctx, cancel := context.WithTimeout(client.WithRead(ctx, client.Any), 2*doctorTimeout) // the node waits for its mounts
	defer cancel()
	probe := &pb.FolderProbe{Id: t.id, Step: step}
	for _, n := range t.nodes {
		probe.Nodes = append(probe.Nodes, n.ID)
	}
	answers := make([]*pb.DoctorResponse, len(t.nodes))
	failures := make([]error, len(t.nodes))
	var wg sync.WaitGroup
	for i, n := range t.nodes {
		wg.Go(func() {
			answers[i], failures[i] = pb.NewClusterClient(t.client.Node(n.Address)).Doctor(ctx, &pb.DoctorRequest{FolderProbe: probe})
		})
	}
	wg.Wait()

	results := make(map[string][]nodeFolder)
	var remaining []examinedNode
	for i, n := range t.nodes {
		if failures[i] != nil {
			t.unanswered = append(t.unanswered, finding{n.ID, "answer", "it did not finish testing the stores: " + failures[i].Error(), "run doctor again"})
			continue
		}
		for _, folder := range answers[i].Folders {
			results[folder.Store] = append(results[folder.Store], nodeFolder{n.ID, folder})
		}
		if slices.ContainsFunc(answers[i].Folders, func(f *pb.ProbedFolder) bool { return f.Error == "" }) {
			remaining = append(remaining, n)
		}
	}
	t.nodes = remaining
	return results
}

// diagnoseFolder reports each node's first failure in one store, and whether the other nodes share it.
func diagnoseFolder(written, searched, removed []nodeFolder) (found []finding) {
	failed := make(map[string]bool)
	for _, f := range slices.Concat(written, searched, removed) {
		if f.Error == "" || failed[f.node] {
			continue
		}
		failed[f.node] = true
		advice := writeAdvice
		if f.NotOwned {
			advice = mountAdvice
		}
		found = append(found, finding{f.node, "store", fmt.Sprintf("it cannot write to store %s in %s: %s", f.Store, f.Directory, f.Error), advice})
	}
	working := slices.DeleteFunc(slices.Clone(searched), func(f nodeFolder) bool { return failed[f.node] })
	if groups := groupByFolder(working); len(groups) > 1 {
		problem := fmt.Sprintf("store %s is in %d separate folders, so nodes miss each other's files: %s", working[0].Store, len(groups), groups)
		found = append(found, finding{"", "store", problem, mergeAdvice})
	}
	return found
}

// groupByFolder groups the nodes by the directory that they really use. Two nodes are in one group if they found a
// probe file in common, directly or through other nodes. So a node whose stale cache hides some files is not mistaken
// for a node with a separate directory.
func groupByFolder(searched []nodeFolder) (groups variants) {
	// A node that misses its own file proves nothing.
	rest := slices.DeleteFunc(slices.Clone(searched), func(f nodeFolder) bool { return !slices.Contains(f.Found, f.node) })
	for len(rest) > 0 {
		group := variant{value: rest[0].Directory}
		files := make(map[string]bool)
		sharesFile := func(f nodeFolder) bool {
			return slices.ContainsFunc(f.Found, func(writer string) bool { return files[writer] })
		}
		// Start with the first remaining node, and keep adding nodes that found one of the group's files.
		for next := 0; next >= 0; next = slices.IndexFunc(rest, sharesFile) {
			group.nodes = append(group.nodes, rest[next].node)
			for _, writer := range rest[next].Found {
				files[writer] = true
			}
			rest = slices.Delete(rest, next, next+1)
		}
		groups = append(groups, group)
	}
	return groups
}
