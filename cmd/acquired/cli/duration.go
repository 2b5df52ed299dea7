package cli

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli/argtype"
)

var errDuration = errors.New("expected a duration of at most 292 years, such as 90s, 1h30m, 2d, 1d12h, 01:30:00 or 1-00:00:00")

var (
	// daysForm matches whole days, optionally followed by smaller units.
	daysForm = argtype.LazyRegexp(`^(\d+)d([\d.].*)?$`)
	// These are Slurm's two unambiguous forms. Its "30" and "1:30" are rejected, because their units are easily
	// misread.
	clockForm    = argtype.LazyRegexp(`^(\d+):([0-5]?\d):([0-5]?\d)$`)
	dayClockForm = argtype.LazyRegexp(`^(\d+)-([01]?\d|2[0-3])(?::([0-5]?\d))?(?::([0-5]?\d))?$`)
)

// parseDuration parses the durations of all flags: what time.ParseDuration accepts, days ("2d",
// "1d12h"), hours:minutes:seconds, and days-hours[:minutes[:seconds]].
func parseDuration(s string) (time.Duration, error) {
	days, rest := "0", s
	if m := daysForm().FindStringSubmatch(s); m != nil {
		days, rest = m[1], cmp.Or(m[2], "0")
	} else if m := clockForm().FindStringSubmatch(s); m != nil {
		rest = m[1] + "h" + m[2] + "m" + m[3] + "s"
	} else if m := dayClockForm().FindStringSubmatch(s); m != nil {
		days, rest = m[1], m[2]+"h0"+m[3]+"m0"+m[4]+"s"
	}
	// Go has no unit for days, so parse them as hours and multiply by 24 after checking for overflow.
	daysAsHours, err := time.ParseDuration(days + "h")
	if err != nil {
		return 0, errDuration
	}
	d, err := time.ParseDuration(rest)
	const longest = time.Duration(1<<63 - 1)
	if err != nil || daysAsHours > (longest-max(d, 0))/24 {
		return 0, errDuration
	}
	return 24*daysAsHours + d, nil
}

// ParseDays parses a duration in any form that flags accept, but rejects a leading sign.
func ParseDays(s string) (time.Duration, error) {
	if strings.HasPrefix(s, "-") || strings.HasPrefix(s, "+") {
		return 0, errors.New("the duration must not start with + or -")
	}
	return parseDuration(s)
}

// DurationVar is like pflag's DurationVar, but also accepts forms such as 2d and 01:30:00.
func DurationVar(flags *pflag.FlagSet, d *time.Duration, name string, value time.Duration, help string) {
	*d = value
	flags.Var((*durationValue)(d), name, help)
	if value == 0 {
		flags.Lookup(name).DefValue = "0" // pflag omits this default from the help
	}
}

type durationValue time.Duration

func (d *durationValue) String() string { return time.Duration(*d).String() }
func (d *durationValue) Type() string   { return "duration" }

func (d *durationValue) Set(s string) error {
	parsed, err := parseDuration(s)
	if err == nil {
		*d = durationValue(parsed)
	}
	return err
}
