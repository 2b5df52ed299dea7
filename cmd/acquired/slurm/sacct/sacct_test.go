package sacct

import (
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

// rowOf reads "name=value name=value". The first value of a name counts.
func rowOf(fields string) Row {
	return func(name string) string {
		for _, field := range strings.Fields(fields) {
			if value, ok := strings.CutPrefix(field, name+"="); ok {
				return value
			}
		}
		return ""
	}
}

const ordinary = " jobidraw=7 cluster=HPC state=COMPLETED submit=1000 start=1010 end=1077 elapsedraw=67 timelimitraw=2 alloctres=billing=125,cpu=1,mem=1.50G,gres/gpu:a100=2,gres/gpu=2"

func TestRecord(t *testing.T) {
	for _, c := range []struct {
		fields string
		factor *big.Rat
		want   string
	}{
		{"", nil, "8375 67 102912 134"},
		{"timelimitraw=1 state=TIMEOUT", nil, "7500 67 102912 134"},
		{"timelimitraw=Partition_Limit", big.NewRat(1, 2), "4187 67 102912 134"},
		{"timelimitraw=1 elapsedraw=1120 alloctres=billing=1", nil, "1000 0 0 0"},
		{"state=NODE_FAIL", nil, "0 67 102912 134"},
		{"elapsedraw= elapsed=1-00:00:01 timelimitraw= timelimit=2-00:00:00 alloctres= ncpus=2", nil, "172802 172802 0 0"},
		{"elapsedraw= alloctres=cpu=1,gres/gpu:a=1,gres/gpu:b=2", nil, "0 67 0 201"},
	} {
		run, err := Parse(rowOf(c.fields+ordinary), nil)
		if err != nil {
			t.Fatalf("%s: %v", c.fields, err)
		}
		record := run.Record("/project/a", "/resource/hpc", "basic", c.factor)
		var quantities []string
		for _, m := range record.Measures {
			quantities = append(quantities, m.Quantity)
		}
		if got := strings.Join(quantities, " "); got != c.want || record.Source != "slurm/hpc" || record.Id != "7-1000" {
			t.Errorf("%s: got %s %s %s, want slurm/hpc 7-1000 %s", c.fields, record.Source, record.Id, got, c.want)
		}
	}
}

func TestRowsThatAreNotCharged(t *testing.T) {
	for fields, want := range map[string]error{
		"jobidraw=7.batch": ErrStep, "start=None": ErrNotStarted, "elapsedraw=0 alloctres=": ErrNotStarted,
		"end=Unknown": ErrNotEnded, "start=2026-01-01T00:00:00": ErrNoZone,
	} {
		if _, err := Parse(rowOf(fields+ordinary), nil); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", fields, err, want)
		}
	}
	for _, fields := range []string{"jobidraw=", "end=5", "start=soon", "elapsedraw=-1", "timelimitraw=1:2:3:4", "alloctres=cpu", "alloctres=mem=NaN", "start= end="} {
		if run, err := Parse(rowOf(fields+ordinary), nil); err == nil {
			t.Errorf("%s: got %+v, want an error", fields, run)
		}
	}
}

func TestLocalTimesGiveTheConnectorsID(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	// 02:00 to 03:00 occurs twice on this day, and the job ran from the first into the second.
	run, err := Parse(rowOf("submit=2026-10-25T02:30:00 start=2026-10-25T02:50:00 end=2026-10-25T02:10:00 elapsedraw=1200"+ordinary), berlin)
	want := ID("7", time.Date(2026, 10, 25, 0, 30, 0, 0, time.UTC).Unix())
	if err != nil || run.ID != want || run.Inexact != "" || run.End.Sub(run.Start) != 20*time.Minute {
		t.Errorf("got %+v, %v; want a run of 20 minutes with the id %s", run, err, want)
	}
	run, err = Parse(rowOf("submit=2026-10-25T02:30:00 start=2026-10-25T04:00:00 end="+ordinary), berlin)
	if err != nil || run.Inexact == "" {
		t.Errorf("got %+v, %v; want an inexact id", run, err)
	}
}
