package accounting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/server/shared/sheet"
)

// namedFormats write the job with an id and a name. It belongs to lab, and used 120 core-seconds.
var namedFormats = []struct {
	name, header string
	options      Options
	row          func(id int, name string) string
}{
	{"sacct", "JobIDRaw|JobName|Account|Start|End|AllocTRES\n", slurm, func(id int, name string) string {
		return fmt.Sprintf("%d|%s|lab|1772445540|1772445600|billing=2,cpu=2\n", id, name)
	}},
	{"sacct with semicolons", "JobIDRaw;JobName;Account;Start;End;AllocTRES\n", slurm, func(id int, name string) string {
		return fmt.Sprintf("%d;%s;lab;1772445540;1772445600;billing=2,cpu=2\n", id, name)
	}},
	{"PBS", "", Options{Format: "pbs"}, func(id int, name string) string {
		return fmt.Sprintf("03/02/2026 10:00:00;E;%d;user=ada group=lab jobname=%s queue=q start=1772445540 end=1772445600 "+
			"exec_host=a/0*2 Resource_List.note=\"a b\" resources_used.walltime=00:01:00\n", id, name)
	}},
	{"Grid Engine", "", Options{Format: "gridengine"}, func(id int, name string) string {
		return strings.Replace(gridEngineLine("1", "1772445540", "1772445600", "60", "2", "NONE"), "job:7", fmt.Sprint(name, ":", id), 1)
	}},
	{"CSV", "Id,Name,Lab,End,Used\n", Options{
		Format: "table", Zone: time.UTC, Fields: map[string]string{"id": "Id", "account": "Lab", "end": "End"}, Measures: map[string]string{"h": "Used"},
	}, func(id int, name string) string {
		return fmt.Sprintf("%d,\"%s\",lab,1772445600,120\n", id, strings.ReplaceAll(name, `"`, `""`))
	}},
}

// readNamed returns the jobs that were counted, and how many lines were refused.
func readNamed(t *testing.T, format int, names ...string) (counted []string, refused int) {
	t.Helper()
	f := namedFormats[format]
	text := f.header
	for i, name := range names {
		text += f.row(i+1, name)
	}
	err := Read(strings.NewReader(text), f.options, func(l Line) error {
		if l.Err != nil {
			refused++
			return nil
		}
		id, _, _ := strings.Cut(l.Record.Id, "-")
		if l.Account != "lab" || l.Record.Measures[0].Quantity != "120" {
			t.Errorf("%s, names %q: line %d was read as %s %v", f.name, names, l.Number, l.Account, l.Record)
		}
		counted = append(counted, id)
		return nil
	})
	if err != nil {
		t.Errorf("%s, names %q: %v", f.name, names, err)
	}
	return counted, refused
}

func TestNoNameChangesItsRow(t *testing.T) {
	pieces := []string{"m\xe9t\xe9o", "\x00", "\x1b[1m", "\r", "\n", "\r\n", `"`, "'", "|", ";", ":", ",", " ", "\t", "#", "x", " account=other ", " start=0 ", " queue=z "}
	random := rand.New(rand.NewPCG(41, 4))
	for format := range namedFormats {
		for _, piece := range pieces {
			if got, refused := readNamed(t, format, "a"+piece+"b", "c"+piece, piece+"d", "last"); len(got) != 4 || refused > 0 {
				t.Errorf("%s, names with %q: counted %v, and refused %d lines", namedFormats[format].name, piece, got, refused)
			}
		}
		for range 60 {
			var name string
			for range 1 + random.IntN(6) {
				name += pieces[random.IntN(len(pieces))]
			}
			if got, refused := readNamed(t, format, "first", name, "last"); !slices.Equal(got, []string{"1", "2", "3"}) && (refused == 0 || !slices.Contains(got, "3")) {
				t.Errorf("%s, name %q: counted %v, and refused %d lines", namedFormats[format].name, name, got, refused)
			}
		}
	}
}

func TestANameThatFillsItsLineKeepsItsRow(t *testing.T) {
	for _, name := range []string{"a||||\nb", "||||||||\n", "a|b|c|d|e\nf", "a|b|c|d|e\n\nf\ng"} {
		if got, refused := readNamed(t, 0, "first", name, "last"); !slices.Equal(got, []string{"1", "2", "3"}) || refused > 0 {
			t.Errorf("name %q: counted %v, and refused %d lines", name, got, refused)
		}
	}
}

func TestARowInANameIsNotCounted(t *testing.T) {
	for format, f := range namedFormats {
		forged := f.row(9, "forged")
		_, rest, _ := strings.Cut(strings.ReplaceAll(forged, "lab", "other"), "forged")
		for _, name := range []string{"x\n" + forged + "y", "x" + rest + "y"} {
			got, refused := readNamed(t, format, "first", name, "last")
			if !slices.Equal(got, []string{"1", "2", "3"}) && (!slices.Equal(got, []string{"1", "3"}) || refused == 0) {
				t.Errorf("%s, name %q: counted %v, and refused %d lines", f.name, name, got, refused)
			}
		}
	}
}

func TestOddLines(t *testing.T) {
	const header, rest = "JobIDRaw|Account|Start|End|AllocTRES\n", "|1772445540|1772445600|"
	withPolicy := func(policy string) Options {
		o := slurm
		o.MissingBilling = policy
		return o
	}
	for _, c := range []struct {
		name       string
		options    Options
		text, want string
	}{
		{"no billing", slurm, header + "1|a" + rest + "cpu=2\n", "2 refuse"},
		{"no billing is 0", withPolicy("zero"), header + "1|a" + rest + "cpu=2\n", "2 a 03-02T10:00 0 120 0 0"},
		{"no billing is the CPUs", withPolicy("cpus"), header + "1|a" + rest + "cpu=2\n", "2 a 03-02T10:00 120 120 0 0"},
		{"Latin-1 in an account", slurm, header + "1|\xe9" + rest + "billing=1\n", "2 refuse"},
		{"a long line", slurm, header + strings.Repeat("x", 2*sheet.MaxLine) + "\n1|a" + rest + "billing=1", "2 refuse; 3 a 03-02T10:00 60 0 0 0"},
		{"carriage returns", slurm, strings.ReplaceAll(header+"1|a"+rest+"billing=1\n", "\n", "\r"), "2 a 03-02T10:00 60 0 0 0"},
		{"a name at the end", slurm, "JobIDRaw|Account|Start|End|AllocTRES|JobName\n1|a" + rest + "billing=1|x|\ny\n", "2 a 03-02T10:00 60 0 0 0; 3 skip"},
		{"two texts", slurm, "JobIDRaw|JobName|Account|Comment|Start|End|AllocTRES\n1|x|y|a|z" + rest + "billing=1\n", "2 refuse"},
		{"a stray quote", mapped, "Lab Name,Note,End,Hours\na,\"x,2026-03-02,1\nb,y,2026-03-02,2\n", "2 a 03-02T00:00 2; 3 b 03-02T00:00 4"},
		{"two stray quotes", mapped, "Lab Name,Note,End,Hours\na,\"x,2026-03-02,1\nb,y\",2026-03-02,2\n", "2 refuse; 3 refuse"},
	} {
		if got, _, err := describe(strings.NewReader(c.text), c.options); err != nil || strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %q, %v, want %s", c.name, got, err, c.want)
		}
	}
}
