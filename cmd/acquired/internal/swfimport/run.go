package swfimport

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"acquired/cmd/acquired/books/swf"
	"acquired/cmd/acquired/internal/lazyregexp"
)

// A run is what the books keep of a job: the description of its hold and of its charge.
type run struct {
	submitted, ended moment
	seconds          int64
	processors       uint64
	// price is that of a core-hour.
	price string
}

// runForm is how a run is written. It is never changed: books are full of it.
var runForm = lazyregexp.New(`^submitted (\S+), ended (\S+), (\d+) s on (\d+) processors at (\S+) per core-hour$`)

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

// runOf gives what the log says of a job.
func (i *importer) runOf(job *loggedJob) run {
	return run{i.log.moment(job.submitted), i.log.moment(job.ended), job.ran, job.coreSeconds / uint64(job.ran), i.flags.price}
}

// moment is in seconds since 1970 if dated is set, and otherwise from the start of a log
// that does not say when it began.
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

// likeness says how a job of the log is to one that was charged.
type likeness int

const (
	// another job has the same number.
	another likeness = iota
	// changed is the same job, of which the log says something else now.
	changed
	same
)

// A clock that was put right moves all jobs of a log by whole quarters of an hour.
const (
	zoneStep = 15 * 60
	mostZone = 14 * 3600
)

// compare says whether what was charged is the job. A job is known by its number, by when it
// was submitted, and by its user. The price is no part of it.
func (b *booked) compare(job *loggedJob, l *jobLog, account string) likeness {
	if !b.known {
		return b.compareUnnamed(job, l, account)
	}
	now := l.moment(job.submitted)
	apart := now.seconds - b.run.submitted.seconds
	alike := job.ran == b.run.seconds && job.coreSeconds == uint64(b.run.seconds)*b.run.processors
	waited := job.ended-job.submitted == b.run.ended.seconds-b.run.submitted.seconds
	switch {
	case b.run.submitted.dated && !now.dated: // only how it ran can be compared
		if b.debit != account {
			return another
		}
		if !alike || !waited {
			return changed
		}
		return same
	case now.dated && !b.run.submitted.dated:
		apart = job.submitted - b.run.submitted.seconds
	}
	ended, began := b.run.ended.seconds-b.run.submitted.seconds, job.ended-job.ran-job.submitted
	switch {
	case apart == 0 && (began >= ended || ended-b.run.seconds >= job.ended-job.submitted):
		return another // it was requeued
	case apart == 0 && alike && waited && b.debit == account:
		return same
	case apart == 0, apart%zoneStep == 0 && max(apart, -apart) <= mostZone && alike && waited && b.debit == account:
		return changed
	}
	return another
}

// compareUnnamed is compare for a charge of an early release, which has no description. The
// time of a charge that ended on a whole second is when the job ended, and otherwise when it
// was charged.
func (b *booked) compareUnnamed(job *loggedJob, l *jobLog, account string) likeness {
	submitted, ended := l.moment(job.submitted), l.moment(job.ended)
	at, exact := b.at/int64(time.Second), b.ended && b.at%int64(time.Second) == 0
	switch {
	case submitted.dated && submitted.seconds > at:
		return another
	case exact && ended.dated && (ended.seconds == at) != (b.debit == account):
		return changed
	case b.debit != account:
		return another
	}
	return same
}

// samePrice says whether two prices of a core-hour are, however they are written.
func samePrice(a, b string, scale uint8) bool {
	first, err := swf.ParsePrice(a, scale)
	second, other := swf.ParsePrice(b, scale)
	return err == nil && other == nil && first.Equal(second)
}
