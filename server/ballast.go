package server

import "sync/atomic"

// The heap's floor is the size of an allocation that is never used, and only makes garbage collections less frequent.
// Go collects garbage whenever the live heap has doubled. A small node has a heap of about 10 MB, so without this ballast
// it would collect several times a second, and each collection delays some calls by milliseconds.
const (
	smallHeapFloor = 32 << 20
	// largeHeapFloor saves CPU under load, but lets as much more garbage pile up.
	largeHeapFloor = 160 << 20
	// roomyMemory is a little less than a machine with 4 GiB reports.
	roomyMemory = 3 << 30
)

var ballast atomic.Pointer[[]byte]

// raiseHeapFloor allocates the ballast, once for the process. memory is Config.Memory.
func raiseHeapFloor(memory int64) {
	if ballast.Load() == nil {
		ballast.Store(new(make([]byte, heapFloor(memory))))
	}
}

func heapFloor(memory int64) int {
	if memory >= roomyMemory {
		return largeHeapFloor
	}
	return smallHeapFloor
}
