package job

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
)

// Besides its id, every job, array and task has a number, which its script sees as SLURM_JOB_ID. Scripts use that as a
// seed and in the names of files, so it must be small, and no two stored jobs may share one. As in Slurm, the numbers
// come from a counter that wraps around, and skips those that are in use.

// numberFormat is the first format in which new jobs get a number.
const numberFormat = 11

const (
	// MaxNumber is the highest number of a job. It is the largest prime below 2^26, so that the doubling steps of
	// takeFreeNumber spread over all numbers.
	MaxNumber = 67_108_859
	// maxNumberProbes limits the numbers that are tried for one job.
	maxNumberProbes = 64
	// numbersPerSecond is how many numbers a rebuilt cluster skips for each second that it knows nothing of.
	numbersPerSecond = 10
	// numbersPerIndex is the factor with which workers derive SLURM_JOB_ID from the id of a job without a number.
	numbersPerIndex = 100_003
)

// numberSequence is a single row with the count of the numbers that were issued or skipped. Unlike the numbers, it does
// not wrap around, so a restore can tell which of two states is ahead.
type numberSequence struct{ last uint64 }

func (s *numberSequence) fields(f kv.Fields) kv.Fields { return f.Uint(&s.last) }

const numberSequenceKey = kv.StringKey("last")

var (
	numberSequences = kv.NewTable(&Schema, "job/number_sequence", (*numberSequence).fields,
		func(numberSequence) kv.StringKey { return numberSequenceKey }, kv.Resident).Since(numberFormat)

	ordersByNumber = kv.NewIndex(&Schema, orders, "job/order_by_number", func(o order, add func(numberKey)) {
		if o.number != 0 {
			add(numberKey(o.number))
		}
	})
)

func lastInSequence(r kv.Reader) uint64 {
	sequence, _ := numberSequences.Get(r, numberSequenceKey)
	return sequence.last
}

// nextNumber returns the number of a new job, or 0 below numberFormat. The search costs no work, so that whether a
// request fits its budget does not depend on which numbers are in use.
func nextNumber(tx *command.Tx) (number uint32) {
	if tx.Format >= numberFormat {
		kv.MeterOf(tx).Uncounted(func() { number = takeFreeNumber(tx) })
	}
	return number
}

// takeFreeNumber advances the sequence to a free number. Its steps double, so that it passes millions of stored jobs in
// a few reads. It returns 0 if nearly all numbers are in use: the job still runs, like one from before numberFormat.
func takeFreeNumber(tx *command.Tx) uint32 {
	last := lastInSequence(tx)
	step := uint64(1)
	for range maxNumberProbes {
		position := last + step
		number := (position-1)%MaxNumber + 1
		if !isNumberTaken(tx, number) {
			numberSequences.Put(tx.Tx, numberSequence{position})
			return uint32(number)
		}
		step = 2 * step % MaxNumber
	}
	numberSequences.Put(tx.Tx, numberSequence{last + 1}) // the next job tries other numbers
	return 0
}

// isNumberTaken reports whether a stored job has the number, or a worker could derive it from a stored job's id.
func isNumberTaken(r kv.Reader, number uint64) bool {
	for range ordersByNumber.Scan(r, numberKey(number), nil, false) {
		return true
	}
	derivedFrom := command.ID{Index: number / numbersPerIndex, Counter: uint32(number % numbersPerIndex)}
	return orders.Ref(r, derivedFrom) != nil
}

// OnRestore moves the sequence past the numbers of the jobs that the backup lacks, because their files still exist. A
// kv.Counter would not do: it is raised while a backup from before numberFormat cannot store the sequence yet.
func OnRestore(tx *command.Tx, r *command.Restore) {
	saved := lastInSequence(tx)
	last := max(saved, lastInSequence(r.Cluster))
	if r.Record.Rebuild {
		sinceBackup := uint64(max(r.Record.Time-r.Record.BackupTime, 0) / second)
		// Counting from the origin also passes the numbers of an earlier rebuild from another backup.
		sinceOrigin := uint64(max(r.Age, 0) / second)
		last = max(last, saved+numbersPerSecond*sinceBackup, numbersPerSecond*sinceOrigin)
	}
	if last > saved {
		numberSequences.Put(tx.Tx, numberSequence{last})
	}
}
