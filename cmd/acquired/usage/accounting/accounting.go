// Package accounting reads the accounting files of schedulers and clouds as usage records.
package accounting

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/big"
	"time"

	"acquired/cmd/acquired/slurm/sacct"
	pb "acquired/proto/acquired/v1"
	"acquired/server/textfile"
)

// Formats are the values of Options.Format.
var Formats = []string{"sacct", "pbs", "gridengine", "htcondor", "focus", "table"}

// Options say how to read a file. Only Format is required.
type Options struct {
	Format string
	// Cluster names the system that wrote the file. Ids are unique within it.
	Cluster string
	// Zone is the time zone of local times.
	Zone *time.Location
	// Columns name the columns of a file without a header.
	Columns []string
	// Delimiter is detected if it is empty.
	Delimiter string
	// Fields and Measures map columns to a record, and override those of the format's preset.
	Fields, Measures map[string]string
	// UsageFactors are those of Slurm's QOS.
	UsageFactors map[string]*big.Rat
}

// Line is the outcome of one line. It has either a Record or an Err.
type Line struct {
	Number int
	// Record has no project, resource or plan yet.
	Record  *pb.UsageRecord
	Account string
	// Inexact says why the Slurm connector may know the record by another id.
	Inexact string
	Err     error
}

// Skip is the error of a valid line that has no usage to count.
type Skip struct {
	Reason string
	// Part is set for a line that repeats what another line counts, such as a job step.
	Part bool
}

func (s Skip) Error() string { return s.Reason }

var (
	errNotStarted = Skip{Reason: sacct.ErrNotStarted.Error()}
	errNoCluster  = errors.New("the file does not name its cluster: add --cluster with the ClusterName of slurm.conf")
)

const maxLine = 1 << 20

// Read passes each line of a file, which may be compressed with gzip, to handle. It stops at an error
// of handle, or one that affects the whole file.
func Read(file io.Reader, o Options, handle func(Line) error) error {
	raw := bufio.NewReader(file)
	file = raw
	if magic, _ := raw.Peek(2); string(magic) == "\x1f\x8b" {
		unpacked, err := gzip.NewReader(raw)
		if err != nil {
			return err
		}
		file = unpacked
	}
	in := &lineReader{Reader: bufio.NewReaderSize(textfile.NewReader(file), maxLine)}
	checked := func(l Line) error {
		switch {
		case errors.Is(l.Err, sacct.ErrNoZone):
			return fmt.Errorf("line %d: its times have no time zone: add --time-zone, such as Europe/Berlin or UTC", l.Number)
		case errors.Is(l.Err, errNoCluster):
			return l.Err
		}
		return handle(l)
	}
	if o.Format == "pbs" {
		return readPBS(in, o, checked)
	}
	return readTable(in, o, checked)
}

// lineReader counts the lines that it returns.
type lineReader struct {
	*bufio.Reader
	number int
}

// next returns the next line that is not blank, or io.EOF.
func (r *lineReader) next() (string, error) {
	for {
		text, err := r.ReadSlice('\n')
		r.number++
		switch {
		case err == bufio.ErrBufferFull:
			return "", fmt.Errorf("line %d is longer than %d bytes", r.number, maxLine)
		case err != nil && err != io.EOF:
			return "", err
		case len(bytes.TrimSpace(text)) > 0:
			return string(bytes.TrimSuffix(text, []byte("\n"))), nil
		case err == io.EOF:
			return "", err
		}
	}
}

// source returns the source of the records of formats other than sacct.
func (o *Options) source() string {
	if o.Cluster == "" {
		return o.Format
	}
	return o.Format + "/" + o.Cluster
}
