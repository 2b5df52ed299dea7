package cli

import (
	"strings"
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for s, want := range map[string]time.Duration{
		"0": 0, "-5s": -5 * time.Second, "1.5h": 90 * time.Minute, "250ms": 250 * time.Millisecond,
		"1d": day, "1d12h30m": 36*time.Hour + 30*time.Minute, "106751d": 106751 * day,
		"01:30:00": 90 * time.Minute, "100:00:09": 100*time.Hour + 9*time.Second,
		"1-00:00:00": day, "2-12": 60 * time.Hour, "0-01:30": 90 * time.Minute, "1-02:03:04": 26*time.Hour + 184*time.Second,
	} {
		if got, err := parseDuration(s); got != want || err != nil {
			t.Errorf("%q is %s, %v; want %s", s, got, err, want)
		}
	}
	for _, s := range []string{
		"", "30", "1:30", "d", "1d2", "1d-1h", "-1d", "1d1d", "1:60:00", "1:00:60", "1-24", "1-", "1-00:00:00:00",
		"106752d", "106751d24h", "99999999999999999999d", "9999999:00:00",
	} {
		if got, err := parseDuration(s); err == nil {
			t.Errorf("%q is %s, want an error", s, got)
		}
	}
}

func TestParseSize(t *testing.T) {
	t.Parallel()
	for s, want := range map[string]uint64{
		"0MiB": 0, "7B": 7, "2k": 2 << 10, "512M": 512 << 20, "0512MiB": 512 << 20, "4G": 4 << 30, "4gb": 4 << 30, "4Gi": 4 << 30,
		"1.5GiB": 3 << 29, "1 TiB": 1 << 40, "1.1G": 1181116007, "0.3K": 308, "1,023 MiB": 1023 << 20,
	} {
		if got, err := ParseSize("memory", s); got != want || err != nil {
			t.Errorf("%q is %d, %v; want %d", s, got, err, want)
		}
	}
	for _, s := range []string{"", "4", "G", "-1G", "1e3M", "1,5G", "1,500G", "1,000G", "1,024 MiB", "1 234,567B", "4iB", "4X", "0.3B", "16384P"} {
		if got, err := ParseSize("memory", s); err == nil || !strings.HasPrefix(err.Error(), "--memory ") {
			t.Errorf("%q is %d, %v; want an error that names the flag", s, got, err)
		}
	}
}
