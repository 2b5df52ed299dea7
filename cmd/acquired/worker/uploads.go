package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// maxBatch is the API's limit on the uploads, steps or ranges of a call.
const maxBatch = 1000

// uploadRecorder is a drive client that tracks the uploads of one run. It lists unfinished uploads in a file in the
// run's workspace, so that they can be cancelled. It also reports each upload to the cluster before the upload becomes
// a file, so that a later run can remove the file even if this run is killed.
type uploadRecorder struct {
	pb.DriveClient
	task      *work.Task
	workspace *workspace

	mu       sync.Mutex
	reported map[string]bool
}

// Begin implements pb.DriveClient.
func (u *uploadRecorder) Begin(ctx context.Context, req *pb.BeginUploadsRequest, options ...grpc.CallOption) (*pb.BeginUploadsResponse, error) {
	res, err := u.DriveClient.Begin(ctx, req, options...)
	var ids []string
	for _, begun := range res.GetUploads() {
		if begun.Id != "" {
			ids = append(ids, begun.Id)
		}
	}
	u.note('+', ids)
	return res, err
}

// Op implements pb.DriveClient.
func (u *uploadRecorder) Op(ctx context.Context, req *pb.DriveOpRequest, options ...grpc.CallOption) (*pb.DriveOpResponse, error) {
	var ids []string
	for _, step := range req.Steps {
		if put := step.GetPut(); put != nil {
			ids = append(ids, put.Upload)
		}
	}
	if err := u.report(ctx, ids); err != nil {
		return nil, err
	}
	res, err := u.DriveClient.Op(ctx, req, options...)
	if err == nil {
		u.note('-', ids)
	}
	return res, err
}

func (u *uploadRecorder) report(ctx context.Context, ids []string) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return u.reported[id] })
	if len(ids) == 0 {
		return nil
	}
	if err := u.task.ReportStoring(ctx, "", rangesOf(ids)); err != nil {
		return err
	}
	for _, id := range ids {
		u.reported[id] = true
	}
	return nil
}

// note appends uploads that have begun (+) or finished (-) to the list. If that fails, they only expire later.
func (u *uploadRecorder) note(sign rune, ids []string) {
	if len(ids) == 0 {
		return
	}
	var lines []byte
	for _, id := range ids {
		lines = fmt.Appendf(lines, "%c%s\n", sign, id)
	}
	if file, err := os.OpenFile(u.workspace.uploads(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err == nil {
		_, _ = file.Write(lines)
		file.Close()
	}
}

// abandonUploads cancels the unfinished uploads of a workspace.
func abandonUploads(ctx context.Context, api pb.DriveClient, w *workspace) error {
	list, err := os.ReadFile(w.uploads())
	if err != nil {
		return err
	}
	unfinished := make(map[string]bool)
	for line := range strings.FieldsSeq(string(list)) {
		if unfinished[line[1:]] = true; line[0] == '-' {
			delete(unfinished, line[1:])
		}
	}
	for batch := range slices.Chunk(slices.Collect(maps.Keys(unfinished)), maxBatch) {
		if err := abandon(ctx, api, batch); err != nil {
			return err
		}
	}
	return nil
}

// abandon cancels uploads. The cluster refuses the whole call if one of them no longer exists, so abandon then retries
// each half, until it has isolated and skipped the missing uploads.
func abandon(ctx context.Context, api pb.DriveClient, ids []string) error {
	_, err := api.Abandon(ctx, &pb.AbandonUploadsRequest{Ids: ids})
	switch half := len(ids) / 2; {
	case !errors.Is(err, fault.NotFound):
		return err
	case half == 0:
		return nil
	default:
		return errors.Join(abandon(ctx, api, ids[:half]), abandon(ctx, api, ids[half:]))
	}
}

// parseID splits the id of an upload or version, which has the form INDEX.COUNTER. A malformed id is in no range.
func parseID(id string) (index uint64, counter uint32) {
	before, after, _ := strings.Cut(id, ".")
	index, _ = strconv.ParseUint(before, 10, 64)
	n, _ := strconv.ParseUint(after, 10, 32)
	return index, uint32(n)
}

// rangesOf merges consecutive ids, as those of one call are.
func rangesOf(ids []string) (ranges []*pb.VersionRange) {
	for _, id := range ids {
		index, counter := parseID(id)
		if n := len(ranges) - 1; n >= 0 && ranges[n].Index == index && ranges[n].Last+1 == counter {
			ranges[n].Last = counter
		} else {
			ranges = append(ranges, &pb.VersionRange{Index: index, First: counter, Last: counter})
		}
	}
	return ranges
}

func inRanges(ranges []*pb.VersionRange, id string) bool {
	index, counter := parseID(id)
	return slices.ContainsFunc(ranges, func(r *pb.VersionRange) bool { return r.Index == index && r.First <= counter && counter <= r.Last })
}
