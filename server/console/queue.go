package console

import (
	"strconv"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// queueLoad says how busy a queue is. It names no jobs or projects.
type queueLoad struct {
	*pb.QueueDescription
	Workers list[workerRow]
}

// Queued counts the jobs that have not started.
func (l queueLoad) Queued() uint64 { return l.Waiting + l.Ready }

type workerRow struct{ *pb.WorkerDescription }

// Cores, Memory and GPUs are texts such as "3 of 8", or empty if the worker offers none.
func (w workerRow) Cores() string {
	return usedOf(w.InUse.GetCoreThousandths(), w.Size.GetCoreThousandths(), coresText)
}

func (w workerRow) Memory() string {
	return usedOf(w.InUse.GetMemoryMib()<<20, w.Size.GetMemoryMib()<<20, textfile.FormatSize)
}

func (w workerRow) GPUs() string {
	return usedOf(uint64(w.InUse.GetGpus()), uint64(w.Size.GetGpus()), func(n uint64) string { return strconv.FormatUint(n, 10) })
}

func usedOf(used, total uint64, format func(uint64) string) string {
	if total == 0 {
		return ""
	}
	return format(used) + " of " + format(total)
}

// loadOf returns nil if the path is not a queue whose load the user may see.
func (v *visit) loadOf(queue string) (*queueLoad, error) {
	if queue == "" {
		return nil, nil
	}
	res, err := v.job.Queues(v.Context(), &pb.QueuesRequest{Under: queue, Limit: 1})
	if err != nil || len(res.Queues) == 0 || res.Queues[0].Path != queue || res.Queues[0].CountsHidden {
		return nil, err
	}
	load := &queueLoad{QueueDescription: res.Queues[0]}
	load.Workers, err = fetchList(v, "workers_cursor", rows, func(cursor string, limit uint32) (page []workerRow, _ string, _ error) {
		res, err := v.job.Workers(v.Context(), &pb.WorkersRequest{Queue: queue, Cursor: cursor, Limit: limit})
		for _, w := range res.GetWorkers() {
			page = append(page, workerRow{w})
		}
		return page, res.GetCursor(), err
	})
	return load, err
}
