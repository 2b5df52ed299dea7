package worker

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"acquired/cmd/acquired/cli"
)

// gpuVariable lists the GPUs that a process may use.
const gpuVariable = "CUDA_VISIBLE_DEVICES"

// gpuPool assigns a worker's GPUs to runs.
type gpuPool struct {
	// managed is false for a worker that offers no GPUs.
	managed bool

	mu   sync.Mutex
	free []string
}

// fill adds the first n of the GPUs that the worker itself may use.
func (p *gpuPool) fill(n uint32) error {
	if p.managed = n > 0; !p.managed {
		return nil
	}
	visible, limited := os.LookupEnv(gpuVariable)
	if !limited {
		for i := range min(int(n), maxGPUs) {
			p.free = append(p.free, strconv.Itoa(i))
		}
		return nil
	}
	devices := strings.FieldsFunc(visible, func(r rune) bool { return r == ',' || r == ' ' })
	if len(devices) < int(n) {
		return cli.Usage("--gpus is %d, but %s lists only %d", n, gpuVariable, len(devices))
	}
	p.free = devices[:n]
	return nil
}

// maxGPUs is the cluster's limit: it refuses a worker that has more.
const maxGPUs = 1_000_000

// take removes n GPUs from the pool. At least n must be free, which is true for any job that the worker has accepted.
func (p *gpuPool) take(n int) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := slices.Clone(p.free[:n])
	p.free = p.free[n:]
	return taken
}

func (p *gpuPool) release(devices []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, devices...)
}
