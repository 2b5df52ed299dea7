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

// usage is what the nodes and this process have used since they started.
type usage struct {
	nodes               int
	nodesCPU, clientCPU time.Duration
	// written is how many bytes the nodes wrote to their disks.
	written uint64
	// memory is how many bytes the nodes have now.
	memory uint64
}

func membersOf(ctx context.Context, c *client.Client) ([]*pb.NodeStatus, error) {
	res, err := c.Cluster.Members(ctx, &pb.MembersRequest{})
	return slices.DeleteFunc(res.GetNodes(), func(node *pb.NodeStatus) bool { return node.Suffrage == "none" }), err
}

// usageOf asks all members but the one with the id except.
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
	settleLooks = 60
	// calm is the processor time that a node with nothing to do takes at most between two looks.
	calm = 100 * time.Millisecond
)

// settle waits until the nodes have sorted what was stored, or for a minute: else they would do
// that during the measurement.
func settle(ctx context.Context, c *client.Client) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	before := time.Duration(0)
	for range settleLooks {
		now, err := usageOf(ctx, c, "")
		if err != nil || now.nodesCPU-before < time.Duration(now.nodes)*calm {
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

// metricsOf gives the metrics of a node as text.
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

// metric gives the value of a metric without labels, or 0 if the node does not have it.
func metric(text []byte, name string) float64 {
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(text)
	if found == nil {
		return 0
	}
	value, _ := strconv.ParseFloat(string(found[1]), 64)
	return value
}

// syncs is how often syncTime asks the disk.
const syncs = 51

// syncTime gives the median time in which the disk of the folder keeps 4 KiB.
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
