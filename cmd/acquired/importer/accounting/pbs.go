package accounting

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/sheet"
	"acquired/server/shared/usagejson"
)

// readPBS reads the log of PBS Professional, OpenPBS or Torque: "time;type;job id;name=value ...".
func readPBS(in *sheet.Lines, o Options, handle func(Line) error) error {
	parse := func(text string) Line { return parsePBS(text, o.source()) }
	return readRows(in, rowFormat{parse: parse, isWhole: isWholePBS}, handle)
}

var (
	pbsStart     = argtype.LazyRegexp(`^[^;\n]*\d:\d\d[^;\n]*;[A-Za-z];[^;\n]*;`)
	pbsAttribute = argtype.LazyRegexp(`([^\s=]+)=("[^"]*"|'[^']*'|\S*)`)
)

// isWholePBS reports whether text is a complete record, and not one that was cut off by a line break in the job name.
// It must begin like a record and, if it has a job name, contain an attribute that PBS writes after the name.
func isWholePBS(text string) bool {
	return pbsStart().MatchString(text) && (!strings.Contains(text, "jobname=") || strings.Contains(text, "ctime=") || strings.Contains(text, "resources_used.") ||
		strings.Contains(text, " queue=") && !strings.Contains(text, ";E;"))
}

// withoutJobName removes the jobname attribute, because its value is not quoted and can imitate other attributes. PBS
// writes the queue after the name and the times after the queue, so the name extends to the last " queue=". If
// cutting there would remove the only start time, the text is returned unchanged.
func withoutJobName(attributes string) string {
	for _, at := range pbsAttribute().FindAllStringSubmatchIndex(attributes, -1) {
		if attributes[at[2]:at[3]] != "jobname" {
			continue
		}
		end := strings.LastIndex(attributes, " queue=")
		if end < at[0] {
			break
		}
		if rest := attributes[end:]; strings.Contains(rest, " start=") || !strings.Contains(attributes[at[0]:end], " start=") {
			return attributes[:at[0]] + rest
		}
		break
	}
	return attributes
}

// pbsKeys are the attributes that are read.
var pbsKeys = strings.Fields(`user group account project queue start end resources_used.walltime exec_vnode exec_host exec_gpus
	Resource_List.ncpus Resource_List.select Resource_List.nodes Resource_List.procs Resource_List.ngpus Resource_List.gpu`)

func parsePBSAttributes(text string) (map[string]string, error) {
	text = withoutJobName(text)
	attributes := make(map[string]string)
	for _, found := range pbsAttribute().FindAllStringSubmatch(text, -1) {
		key, value := found[1], strings.Trim(found[2], `"'`)
		if earlier, ok := attributes[key]; ok && earlier != value && slices.Contains(pbsKeys, key) {
			return nil, fmt.Errorf("%w: it has two values for %s", errAmbiguous, key)
		}
		attributes[key] = value
	}
	if _, ok := attributes["start"]; !ok && strings.Contains(text, " start=") {
		return nil, fmt.Errorf("%w: its start is inside quotes", errAmbiguous)
	}
	return attributes, nil
}

func parsePBS(text, source string) Line {
	parts := strings.SplitN(text, ";", 4)
	switch {
	case len(parts) < 4 || len(parts[1]) != 1:
		return Line{Err: errors.New(`expected "time;type;job id;attributes"`)}
	case parts[1] == "R":
		return Line{Err: Skip{Reason: "a requeued run: only the job's E record is counted"}}
	case parts[1] != "E":
		return Line{Err: Skip{"an event other than the end of a job", true}}
	case strings.Contains(parts[2], "[]"):
		return Line{Err: Skip{"an array, whose subjobs are charged", true}}
	}
	a, err := parsePBSAttributes(parts[3])
	if err != nil {
		return Line{Err: err, understood: true}
	}
	if a["start"] == "" || a["start"] == "0" {
		return Line{Err: errNotStarted}
	}
	if a["resources_used.walltime"] == "" {
		return Line{Err: errors.New("the job has no resources_used.walltime")}
	}
	wall, errWall := parseQuantity(a["resources_used.walltime"])
	start, errStart := usagejson.Time(a["start"])
	end, errEnd := usagejson.Time(a["end"])
	if err := cmp.Or(errWall, errStart, errEnd); err != nil {
		return Line{Err: err}
	}
	// Prefer the resources that were allocated (exec_*) to those that were requested (Resource_List.*).
	cores := cmp.Or(sumChunks(a["exec_vnode"], "ncpus", 0), countSlots(a["exec_host"]), count(a["Resource_List.ncpus"]),
		sumChunks(a["Resource_List.select"], "ncpus", 1), sumChunks(a["Resource_List.nodes"], "ppn", 1), count(a["Resource_List.procs"]))
	gpus := cmp.Or(sumChunks(a["exec_vnode"], "ngpus", 0), countSlots(a["exec_gpus"]), count(a["Resource_List.ngpus"]),
		sumChunks(a["Resource_List.select"], "ngpus", 0), sumChunks(a["Resource_List.nodes"], "gpus", 0), count(a["Resource_List.gpu"]))
	if cores == 0 {
		return Line{Err: fmt.Errorf("job %s has no number of cores", parts[2])}
	}
	measure := func(name string, n int64) *pb.UsageMeasure {
		return &pb.UsageMeasure{Name: name, Quantity: FormatDecimal(new(big.Rat).Mul(wall, big.NewRat(n, 1)))}
	}
	return Line{
		Account: cmp.Or(a["account"], strings.TrimPrefix(a["project"], "_pbs_project_default"), a["group"]),
		Record: &pb.UsageRecord{
			Source: source, Id: parts[2] + "-" + a["start"], Instance: cmp.Or(a["queue"], "jobs"), Consumer: a["user"],
			StartUnixNanos: start, EndUnixNanos: end,
			Measures: []*pb.UsageMeasure{measure("billing", cores), measure("core", cores), measure("gpu", gpus), measure("wall", 1)},
		},
	}
}

// count parses a whole number below 2^24, and returns 0 for any other text.
func count(text string) int64 {
	n, err := strconv.ParseUint(text, 10, 24)
	if err != nil {
		return 0
	}
	return int64(n)
}

// sumChunks adds up a resource in a list such as "2:ncpus=8+1:ncpus=4" or "(a:ncpus=8)+(b:ncpus=4)".
// A chunk that does not name the resource has the default.
func sumChunks(list, resource string, byDefault int64) (sum int64) {
	for _, chunk := range strings.FieldsFunc(list, func(r rune) bool { return r == '+' }) {
		items, each := strings.Split(strings.TrimSuffix(chunk, ")"), ":"), byDefault
		for _, item := range items {
			if value, ok := strings.CutPrefix(item, resource+"="); ok {
				each = count(value)
			}
		}
		sum += cmp.Or(count(items[0]), 1) * each
	}
	return sum
}

// countSlots counts the slots of a list such as "a/0+a/1", "a/0*8" or "a/0-3,6".
func countSlots(list string) (sum int64) {
	for host := range strings.SplitSeq(list, "+") {
		_, slots, ok := strings.Cut(host, "/")
		if !ok {
			continue
		}
		for slot := range strings.SplitSeq(slots, ",") {
			if _, n, ok := strings.Cut(slot, "*"); ok {
				sum += count(n)
			} else if first, last, ok := strings.Cut(slot, "-"); ok {
				sum += max(0, count(last)-count(first)+1)
			} else {
				sum++
			}
		}
	}
	return sum
}
