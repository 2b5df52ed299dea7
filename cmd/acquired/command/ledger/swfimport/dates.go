package swfimport

import (
	"context"
	"fmt"
	"io"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
)

// undatedReason says why a charge is effective now instead of when its job ended. It is empty if there is
// nothing to warn of.
type undatedReason string

const (
	noStart  undatedReason = "the log has no start time (UnixStartTime): set one with --start"
	inClosed undatedReason = "their jobs ended in a closed period"
	inFuture undatedReason = "their jobs end in the future: set the log's start time with --start"
)

// effective returns the time at which a job's charge takes effect, in nanoseconds since 1970. That is the
// job's end, if it is known, in the past and not in a closed period. Otherwise it is 0, which means now.
func (i *importer) effective(job *loggedJob) (nanos int64, why undatedReason) {
	const second = int64(time.Second)
	ended := i.log.moment(job.ended)
	latest := i.began.Add(-bookkeeping.MaxClockSkew).Unix()
	switch {
	case !i.log.dated:
		return 0, noStart
	case !ended.dated, ended.seconds > i.began.Add(bookkeeping.MaxClockSkew).Unix():
		return 0, inFuture
	case ended.seconds > latest: // so recent that the cluster's clock may not have reached it
		return 0, ""
	case ended.seconds*second < i.closedUntil:
		return 0, inClosed
	}
	return ended.seconds * second, ""
}

// confirmDates warns of the charges that cannot be backdated, before any is made. At a terminal, it asks
// whether to continue.
func (i *importer) confirmDates(ctx context.Context, in io.Reader) error {
	late := make(map[undatedReason]int)
	ends := 0
	for _, e := range i.pending {
		if !e.ends() {
			continue
		}
		ends++
		if _, why := i.effective(&i.log.jobs[e.job()]); why != "" {
			late[why]++
		}
	}
	for _, why := range []undatedReason{noStart, inClosed, inFuture} {
		if late[why] > 0 {
			fmt.Fprintf(i.notes, "%d of %d charges are effective now, not when their jobs ended: %s\n", late[why], ends, why)
		}
	}
	if len(late) == 0 || i.flags.dryRun || i.flags.yes {
		return nil
	}
	return cli.Confirm(ctx, in, i.notes, "nothing was charged")
}
