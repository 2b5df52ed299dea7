package sbatch

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"acquired/cmd/acquired/cli/argtype"
)

var (
	errCount  = errors.New("use a whole number up to 65535")
	errMemory = errors.New("use a number of megabytes, or a whole number with K, M, G or T")
	errTime   = errors.New("use MINUTES, MINUTES:SECONDS, HOURS:MINUTES:SECONDS or DAYS-HOURS[:MINUTES[:SECONDS]]")

	memoryForm = argtype.LazyRegexp(`^(\d{1,9})(?:([KMGT])B?)?$`)
	timeForm   = argtype.LazyRegexp(`^(?:(\d{1,4})-)?(\d{1,6}(?::\d{1,6}){0,2})$`)
)

func parseCount(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil {
		return 0, errCount
	}
	return n, nil
}

// parseMemory returns MiB. Like Slurm, it rounds kilobytes up.
func parseMemory(s string) (uint64, error) {
	m := memoryForm().FindStringSubmatch(strings.ToUpper(s))
	if m == nil {
		return 0, errMemory
	}
	n, _ := strconv.ParseUint(m[1], 10, 64)
	switch m[2] {
	case "K":
		n = (n + 1023) >> 10
	case "G":
		n <<= 10
	case "T":
		n <<= 20
	}
	if n >= 1<<32 { // so that it can be multiplied by a number of cores
		return 0, errors.New("it must be below 4096T")
	}
	return n, nil
}

// parseTime returns 0 for no limit.
func parseTime(s string) (time.Duration, error) {
	if slices.Contains([]string{"INFINITE", "UNLIMITED", "-1"}, strings.ToUpper(s)) {
		return 0, nil
	}
	m := timeForm().FindStringSubmatch(s)
	if m == nil {
		return 0, errTime
	}
	days, fields := m[1], strings.Split(m[2], ":")
	// Without days, one or two fields start with the minutes: 5:30 is five and a half minutes, but in 1-5:30 the 5 is
	// hours.
	units := []time.Duration{time.Hour, time.Minute, time.Second}
	if days == "" && len(fields) < 3 {
		units = units[1:]
	}
	wholeDays, _ := strconv.Atoi(days)
	limit := time.Duration(wholeDays) * 24 * time.Hour
	for i, field := range fields {
		n, _ := strconv.Atoi(field)
		limit += time.Duration(n) * units[i]
	}
	return limit, nil
}

// parseGPUs reads [TYPE:]COUNT, TYPE or nothing. The last two mean one GPU.
func parseGPUs(s string) (count uint64, model string, err error) {
	model, number, hasBoth := strings.Cut(s, ":")
	switch {
	case hasBoth:
	case s == "" || strings.Trim(s, "0123456789") != "":
		number = "1"
	default:
		model, number = "", s
	}
	count, err = parseCount(number)
	return count, model, err
}
