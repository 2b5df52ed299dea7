package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// usage is the resource usage of the nodes and of this process, since they started.
type usage struct {
	nodes               int
	nodesCPU, clientCPU time.Duration
	// written is the number of bytes that the nodes wrote to disk.
	written uint64
	// memory is the nodes' current resident memory, in bytes.
	memory uint64
}

func membersOf(ctx context.Context, c *client.Client) ([]*pb.NodeStatus, error) {
	res, err := c.Cluster.Members(ctx, &pb.MembersRequest{})
	return slices.DeleteFunc(res.GetNodes(), func(node *pb.NodeStatus) bool { return node.Suffrage == "none" }), err
}

// usageOf reads the usage of this process, and of all members except the one with the id except.
func usageOf(ctx context.Context, c *client.Client, except string) (u usage, err error) {
	ctx = client.WithRead(ctx, client.Any)
	members, err := membersOf(ctx, c)
	if err != nil {
		return u, err
	}
	for _, node := range members {
		if node.Id == except {
			continue
		}
		metrics, err := metricsOf(ctx, pb.NewClusterClient(c.Node(node.Address)))
		if err != nil {
			return u, fmt.Errorf("metrics of %s: %w", node.Id, err)
		}
		u.nodes++
		u.nodesCPU += time.Duration(metric(metrics, "process_cpu_seconds_total") * float64(time.Second))
		u.memory += uint64(metric(metrics, "process_resident_memory_bytes"))
		u.written += uint64(metric(metrics, "acquired_disk_written_bytes_total"))
	}
	var own syscall.Rusage
	err = syscall.Getrusage(syscall.RUSAGE_SELF, &own)
	u.clientCPU = time.Duration(own.Utime.Nano() + own.Stime.Nano())
	return u, err
}

const (
	maxIdlePolls = 60
	// idleCPU is the most CPU time that an idle node uses between two polls.
	idleCPU = 100 * time.Millisecond
)

// waitUntilIdle waits up to a minute for the nodes to finish compacting the stored transfers, which would
// otherwise distort the measurement.
func waitUntilIdle(ctx context.Context, c *client.Client) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	before := time.Duration(0)
	for range maxIdlePolls {
		now, err := usageOf(ctx, c, "")
		if err != nil || now.nodesCPU-before < time.Duration(now.nodes)*idleCPU {
			return err
		}
		before = now.nodesCPU
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// metricsOf returns a node's metrics as text.
func metricsOf(ctx context.Context, node pb.ClusterClient) (text []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // the other files are not needed
	stream, err := node.Debug(ctx, &pb.DebugRequest{})
	if err != nil {
		return nil, err
	}
	for {
		part, err := stream.Recv()
		switch {
		case err != nil:
			return nil, err
		case part.File == "metrics.txt":
			text = append(text, part.Data...)
		case len(text) > 0:
			return text, nil
		}
	}
}

// metric returns the value of a metric without labels, or 0 if it is missing.
func metric(text []byte, name string) float64 {
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(text)
	if found == nil {
		return 0
	}
	value, _ := strconv.ParseFloat(string(found[1]), 64)
	return value
}

// syncs is the number of samples that syncTime takes.
const syncs = 51

// syncTime returns the median time to write and sync 4 KiB in the folder.
func syncTime(folder string) (time.Duration, error) {
	file, err := os.Create(filepath.Join(folder, "sync"))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	took, block := make([]time.Duration, syncs), bytes.Repeat([]byte{1}, 4096)
	for i := range took {
		start := time.Now()
		if _, err := file.WriteAt(block, 0); err != nil {
			return 0, err
		}
		if err := file.Sync(); err != nil {
			return 0, err
		}
		took[i] = time.Since(start)
	}
	slices.Sort(took)
	return took[syncs/2], nil
}
