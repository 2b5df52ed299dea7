package swfimport

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/command/ledger/swf"
)

// A run is the ledger's record of how a job ran. It is stored as the description of the hold and the charge.
type run struct {
	submitted, ended moment
	seconds          int64
	processors       uint64
	// price is per core-hour.
	price string
}

// runForm matches the text of a run. The format must never change, because existing ledgers contain it.
var runForm = argtype.LazyRegexp(`^submitted (\S+), ended (\S+), (\d+) s on (\d+) processors at (\S+) per core-hour$`)

func (r run) String() string {
	return fmt.Sprintf("submitted %s, ended %s, %d s on %d processors at %s per core-hour", r.submitted, r.ended, r.seconds, r.processors, r.price)
}

// parseRun is the inverse of String.
func parseRun(description string) (r run, ok bool) {
	parts := runForm().FindStringSubmatch(description)
	if parts == nil {
		return run{}, false
	}
	var bad [4]error
	r.submitted, bad[0] = parseMoment(parts[1])
	r.ended, bad[1] = parseMoment(parts[2])
	r.seconds, bad[2] = strconv.ParseInt(parts[3], 10, 64)
	r.processors, bad[3] = strconv.ParseUint(parts[4], 10, 64)
	r.price = parts[5]
	return r, bad == [4]error{}
}

// runOf returns a job's run according to the log.
func (i *importer) runOf(job *loggedJob) run {
	return run{
		submitted:  i.log.moment(job.submitted),
		ended:      i.log.moment(job.ended),
		seconds:    job.ran,
		processors: job.coreSeconds / uint64(job.ran),
		price:      i.flags.price,
	}
}

// moment is a time in seconds: since 1970 if dated is set, and otherwise since the unknown start of the log.
type moment struct {
	seconds int64
	dated   bool
}

// lastMoment is the last second that RFC 3339 can write.
const lastMoment = 253_402_300_799

func (l *jobLog) moment(seconds int64) moment {
	if !l.dated || seconds > lastMoment-l.start {
		return moment{seconds: seconds}
	}
	return moment{l.start + seconds, true}
}

func (m moment) String() string {
	if m.dated {
		return time.Unix(m.seconds, 0).UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("+%ds", m.seconds)
}

func parseMoment(s string) (moment, error) {
	if digits, ok := strings.CutPrefix(s, "+"); ok {
		seconds, err := strconv.ParseInt(strings.TrimSuffix(digits, "s"), 10, 64)
		return moment{seconds: seconds}, err
	}
	at, err := time.Parse(time.RFC3339, s)
	return moment{at.Unix(), true}, err
}

// likeness is the result of comparing a job in the log with a record in the ledger.
type likeness int

const (
	// differentJob only has the same number.
	differentJob likeness = iota
	// changed is the same job, but its details in the log have changed.
	changed
	same
)

// Correcting a log's time zone moves all its jobs by a multiple of zoneStep seconds, up to maxZoneOffset.
const (
	zoneStep      = 15 * 60
	maxZoneOffset = 14 * 3600
)

// compare reports how well the record matches a job. A job is identified by its number, submission time and
// user. The price is ignored.
func (b *bookedJob) compare(job *loggedJob, l *jobLog, account string) likeness {
	if !b.known {
		return b.compareUndescribed(job, l, account)
	}
	submitted := l.moment(job.submitted)
	shift := submitted.seconds - b.run.submitted.seconds
	// A lifetime lasts from submission to end.
	lifetime := job.ended - job.submitted
	bookedLifetime := b.run.ended.seconds - b.run.submitted.seconds
	sameUsage := job.ran == b.run.seconds && job.coreSeconds == uint64(b.run.seconds)*b.run.processors
	sameRun := sameUsage && lifetime == bookedLifetime
	sameUser := b.debit == account
	switch {
	case b.run.submitted.dated && !submitted.dated: // the submission times cannot be compared
		if !sameUser {
			return differentJob
		}
		if !sameRun {
			return changed
		}
		return same
	case submitted.dated && !b.run.submitted.dated:
		shift = job.submitted - b.run.submitted.seconds
	}
	runsAreDisjoint := lifetime-job.ran >= bookedLifetime || bookedLifetime-b.run.seconds >= lifetime
	isZoneShift := shift%zoneStep == 0 && max(shift, -shift) <= maxZoneOffset
	switch {
	case shift == 0 && runsAreDisjoint:
		return differentJob // the job was requeued
	case shift == 0 && sameRun && sameUser:
		return same
	case shift == 0, isZoneShift && sameRun && sameUser:
		return changed
	}
	return differentJob
}

// compareUndescribed is compare for a record from an early release, which has no description. If a charge's
// time is a whole second, it is the end of the job. Otherwise it is the time of the import.
func (b *bookedJob) compareUndescribed(job *loggedJob, l *jobLog, account string) likeness {
	submitted, ended := l.moment(job.submitted), l.moment(job.ended)
	at := b.at / int64(time.Second)
	exact := b.ended && b.at%int64(time.Second) == 0
	switch {
	case submitted.dated && submitted.seconds > at:
		return differentJob
	case exact && ended.dated && (ended.seconds == at) != (b.debit == account): // only the end or only the user matches
		return changed
	case b.debit != account:
		return differentJob
	}
	return same
}

// samePrice reports whether two prices are numerically equal.
func samePrice(a, b string, scale uint8) bool {
	first, errFirst := swf.ParsePrice(a, scale)
	second, errSecond := swf.ParsePrice(b, scale)
	return errFirst == nil && errSecond == nil && first.Equal(second)
}
