package accounting

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// describe returns the number and outcome of each line: "skip", "refuse", or the account, the end and
// the quantities.
func describe(in io.Reader, o Options) (lines []string, ids map[string]bool, err error) {
	ids = make(map[string]bool)
	err = Read(in, o, func(l Line) error {
		text := "refuse"
		if _, ok := errors.AsType[Skip](l.Err); ok {
			text = "skip"
		} else if l.Err == nil {
			text, ids[l.Record.Id] = l.Account+" "+time.Unix(0, l.Record.EndUnixNanos).UTC().Format("01-02T15:04"), true
			for _, m := range l.Record.Measures {
				text += " " + m.Quantity
			}
		}
		lines = append(lines, fmt.Sprint(l.Number, " ", text))
		return nil
	})
	return lines, ids, err
}

func gridEngineLine(submit, start, end, wall, slots, task string) string {
	return fmt.Sprintf("q:h:lab:ada:job:7:sge:0:%s:%s:%s:0:0:%s:%sNONE:dep:mpi:%s:0:1:1:0:-pe mpi 4:0:%s:0:0\n",
		submit, start, end, wall, strings.Repeat("0:", 17), slots, task)
}

func pbsLine(id, attributes string) string {
	return "03/02/2026 10:00:00;E;" + id + ";user=ada group=lab start=1772442000 end=1772445600 resources_used.walltime=00:00:10 " + attributes + "\n"
}

var (
	slurm   = Options{Format: "sacct", Cluster: "hpc", Zone: time.UTC}
	mapped  = Options{Format: "table", Zone: time.UTC, Fields: map[string]string{"account": "Lab Name", "end": "End"}, Measures: map[string]string{"h": "Hours*2"}}
	samples = []struct {
		name    string
		options Options
		text    string
		want    []string
	}{
		{"sacct -p with a title, a step, a delimiter in a name and a second header", slurm,
			"March\nAccount|JobName|NCPUS|JobID|Elapsed|End|\na|x|y|2|1|1-00:00:00|2026-03-02T10:00:00|\na|batch|2|1.batch|00:01:00|2026-03-02T10:00:00|\n\n" +
				"Account|JobName|NCPUS|JobID|Elapsed|End|\na|x|2|2|00:01:00|Unknown|\na|x|2\n",
			[]string{"1 skip", "3 a 03-02T10:00 172800 172800 0 0", "4 skip", "6 skip", "7 skip", "8 refuse"}},
		{"sacct without a header", Options{Format: "sacct", Cluster: "hpc", Columns: []string{"JobID", "Account%30", "Start", "End", "AllocTRES"}},
			"1|a|1772445540|1772445600|billing=3,cpu=2,gres/gpu=1|\r\n", []string{"1 a 03-02T10:00 180 120 0 60"}},
		{"sacct with fixed widths", slurm,
			"JobID    Account NCPUS  Elapsed        End\n------ --------- ----- -------- ----------\n1              a     2 00:01:00 1772445600\n" +
				"1.bat+               2 00:01:00 1772445600\n2      astrophy+     2 00:01:00 1772445600\n",
			[]string{"3 a 03-02T10:00 120 120 0 0", "4 skip", "5 refuse"}},
		{"PBS", Options{Format: "pbs"},
			pbsLine("1", `account="big lab" exec_host=a/0+a/1+b/2-4,7 Resource_List.ncpus=1`) +
				pbsLine("2", "project=_pbs_project_default exec_host=a/0*0 exec_vnode=(a[0]:ncpus=4:ngpus=1+a[1]:ncpus=4)+(b:ncpus=1)") +
				pbsLine("3[1].s", "project=p Resource_List.select=2:ncpus=3:ngpus=2+1:mem=1gb") + pbsLine("3[].s", "") +
				pbsLine("4", "Resource_List.nodes=2:ppn=4:gpus=1") + pbsLine("5", "") + "03/02/2026 10:00:00;Q;6;queue=a\nnoise\n",
			[]string{"1 big lab 03-02T10:00 60 60 0 10", "2 lab 03-02T10:00 90 90 10 10", "3 p 03-02T10:00 70 70 40 10", "4 skip", "5 lab 03-02T10:00 80 80 20 10", "6 refuse", "7 skip", "8 refuse"}},
		{"Grid Engine", Options{Format: "gridengine"},
			"# Version: 8.1.9\n" + gridEngineLine("1", "1772445540", "1772445600", "60", "4", "NONE") + gridEngineLine("1", "1772445541000", "1772445600500", "59.5", "3", "NONE") +
				gridEngineLine("1", "1772445540", "1772445600", "60", "4", "1.node2") + gridEngineLine("1", "0", "0", "0", "1", "NONE"),
			[]string{"1 skip", "2 lab 03-02T10:00 240 240", "3 lab 03-02T10:00 178.5 178.5", "4 skip", "5 skip"}},
		{"HTCondor with identical jobs", Options{Format: "htcondor"},
			"Owner JobStartDate CompletionDate RequestCpus RemoteWallClockTime\nada 1772445540 1772445600 2 60.0\nada 1772445540 1772445600 2 60.0\nbo undefined 0 1 0.0\n",
			[]string{"2 ada 03-02T10:00 120 120", "3 ada 03-02T10:00 120 120", "4 skip"}},
		{"HTCondor with DAGMan, a local job and removed jobs", Options{Format: "htcondor"},
			"Owner JobUniverse JobStartDate CompletionDate EnteredCurrentStatus RequestCpus RemoteWallClockTime\n" +
				"ada 7 1772445540 1772445600 1772445600 1 60.0\nada 12 1772445540 0 undefined 1 60.0\n" +
				"ada 5 1762445540 0 1772445600 2 60.0\nada 5 1762445540 undefined 1772449200 2 60.0\n" +
				"ada 5 1772445540 1772445600 1772449200 1 60.0\n",
			[]string{"2 skip", "3 skip", "4 ada 03-02T10:00 120 120", "5 ada 03-02T11:00 120 120", "6 ada 03-02T10:00 60 60"}},
		{"HTCondor without the time of a removal", Options{Format: "htcondor"},
			"Owner JobStartDate CompletionDate RequestCpus RemoteWallClockTime\nada 1772445540 0 2 60.0\n",
			[]string{"2 refuse"}},
		{"FOCUS", Options{Format: "focus"},
			"BilledCost,BillingCurrency,SubAccountId,ProviderName,ServiceName,ChargePeriodStart,ChargePeriodEnd\n" +
				"-1.6E-11,USD,a,\"A, Inc.\",NULL,2026-03-31 23:00:00,2026-04-01T00:00:00Z\n1,EUR,a,A,B,2026-03-31,2026-04-01\n",
			[]string{"2 a 03-31T23:59 -0.000016", "3 refuse"}},
		{"a spreadsheet", mapped,
			"\ufeffLab Name;Note;End;Hours\r\na;\"two\r\nlines;\";2026-03-02 10:00;1.25\r\n;;;\r\na;;2026-03-02T11:00+01:00;1,5\r\na;;02/03/2026;1\r\n",
			[]string{"2 a 03-02T10:00 2.5", "5 a 03-02T10:00 3", "6 refuse"}},
	}
)

func TestFormats(t *testing.T) {
	for _, c := range samples {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if _, err := io.WriteString(w, c.text); err != nil || w.Close() != nil {
			t.Fatal("cannot compress", err)
		}
		for _, in := range []io.Reader{strings.NewReader(c.text), &packed} {
			got, ids, err := describe(in, c.options)
			if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
				t.Errorf("%s: %v (-want +got):\n%s", c.name, err, diff)
			}
			if records := strings.Count(strings.Join(c.want, ""), ":"); len(ids) != records {
				t.Errorf("%s: got the ids %v, want %d different ones", c.name, ids, records)
			}
		}
	}
}

func TestUnreadableFiles(t *testing.T) {
	const jobs = "JobID|End|Elapsed|NCPUS\n1|2026-03-02T10:00:00|00:01:00|1\n"
	for _, c := range []struct {
		options    Options
		text, want string
	}{
		{Options{Format: "sacct", Cluster: "hpc"}, jobs, "line 2: its times have no time zone"},
		{Options{Format: "sacct", Zone: time.UTC}, jobs, "--cluster"},
		{slurm, "1|a|b\n", "--columns"},
		{slurm, "", "empty"},
		{mapped, "Lab Name,End\n", "the column hours"},
		{mapped, "Lab Name,End,Hours,hours\n", `line 1: columns 3 and 4 are both headed "Hours"`},
		{mapped, "L\x00a\x00b\x00", "--encoding utf-16le"},
		{Options{Format: "table"}, jobs, "--measure"},
		{Options{Format: "focus", Fields: map[string]string{"who": "a"}}, jobs, "--map who"},
	} {
		if _, _, err := describe(strings.NewReader(c.text), c.options); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.40q: got %v, want an error with %q", c.text, err, c.want)
		}
	}
}

func TestAFOCUSFileWithDecimalCommasHasNoRecords(t *testing.T) {
	const header = "BilledCost;BillingCurrency;SubAccountId;ProviderName;ServiceName;ChargePeriodStart;ChargePeriodEnd\n"
	const rest = ";EUR;a;A;B;2026-03-30;2026-03-31\n"
	for _, cost := range []string{"12,5", `"-0,25"`, "1.234,56", "1.234.567"} {
		lines, _, err := describe(strings.NewReader(header+"2.500"+rest+cost+rest), Options{Format: "focus"})
		if len(lines) > 0 || err == nil || !strings.Contains(err.Error(), "line 3: a spreadsheet has saved") {
			t.Errorf("%s: got %q and %v, want only a refusal of the file", cost, lines, err)
		}
	}
	got, _, err := describe(strings.NewReader(header+"2.500"+rest+"free"+rest), Options{Format: "focus"})
	if diff := cmp.Diff([]string{"2 a 03-30T23:59 2500000", "3 refuse"}, got); err != nil || diff != "" {
		t.Errorf("with decimal points: %v (-want +got):\n%s", err, diff)
	}
}

func FuzzRead(f *testing.F) {
	for i, c := range samples {
		f.Add(uint8(i), c.text)
	}
	f.Fuzz(func(t *testing.T, sample uint8, text string) {
		_ = Read(strings.NewReader(text), samples[int(sample)%len(samples)].options, func(l Line) error {
			if (l.Record == nil) == (l.Err == nil) {
				t.Errorf("got %+v, want either a record or an error", l)
			}
			return nil
		})
	})
}
