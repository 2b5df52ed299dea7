package job

import (
	"acquired/fsm/billing"
	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/proto/fault"
)

// statedMemoryFormat is the first format in which a queue that charges for memory requires an amount.
const statedMemoryFormat = 10

// sampleMemoryMiB is so large that any price of memory changes the cost of a run.
const sampleMemoryMiB = 1 << 20

// checkMemoryIsStated refuses a priced job whose memory has a price but no amount, because it would be both unlimited
// and free. Audit scans have no size, and are exempt.
func (j *record) checkMemoryIsStated(r kv.Reader, q *queue, o *order) error {
	if o.memory != 0 || q.audit || j.price.isFree() || !j.paysForMemory(r, o) {
		return nil
	}
	return fault.Invalid.New("%s charges for memory, so the job must say how much it needs", q.path).
		With("path", string(q.path)).With("field", "memory_mib")
}

// paysForMemory reports whether a job without memory would cost more with some. It is false below statedMemoryFormat.
// Its reads are not metered, because pricing the job was charged for the same plan.
func (j *record) paysForMemory(r kv.Reader, o *order) (pays bool) {
	kv.MeterOf(r).Uncounted(func() {
		if system.CurrentFormat(r) < statedMemoryFormat {
			return
		}
		withMemory := o.size
		withMemory.memory = sampleMemoryMiB
		cost, err := j.price.cost(r, withMemory, o.limitMillis, billing.Up)
		pays = err != nil || cost != j.maxRunCost // only the memory can have made the cost too large
	})
	return pays
}
