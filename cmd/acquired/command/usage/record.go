package usage

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/server/api/abacus"
	"acquired/server/shared/usagejson"
)

const (
	ownFormat    = "acquired"
	abacusFormat = "abacus"
)

// maxLine bounds a line of a file of records.
const maxLine = 64 << 10

// record is a line of a file.
type record struct {
	Source   string       `json:"source"`
	ID       textOrNumber `json:"id"`
	Project  string       `json:"project"`
	Resource string       `json:"resource"`
	Plan     string       `json:"plan"`
	Instance textOrNumber `json:"instance"`
	Space    string       `json:"space"`
	Consumer string       `json:"consumer"`
	Region   string       `json:"region"`
	Start    textOrNumber `json:"start"`
	End      textOrNumber `json:"end"`
	Measures measures     `json:"measures"`
}

// textOrNumber is a JSON string, or a JSON number as it was written.
type textOrNumber string

func (t *textOrNumber) UnmarshalJSON(b []byte) error {
	if b[0] == '-' || '0' <= b[0] && b[0] <= '9' {
		*t = textOrNumber(b)
		return nil
	}
	return json.Unmarshal(b, (*string)(t))
}

// measures are an object of names and numbers. A repeated name is kept, and the cluster refuses it.
type measures []*pb.UsageMeasure

func (m *measures) UnmarshalJSON(b []byte) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') {
		return errors.New(`measures must be an object such as {"calls": 1000}`)
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return err
		}
		value, err := d.Token()
		if err != nil {
			return err
		}
		switch value.(type) {
		case json.Number, string:
		default:
			return fmt.Errorf("measure %v is not a number", name)
		}
		*m = append(*m, &pb.UsageMeasure{Name: name.(string), Quantity: usagejson.Decimal(fmt.Sprint(value))})
	}
	return nil
}

func parseLine(format string, text []byte) (*pb.UsageRecord, error) {
	if err := cli.CheckLine(text); err != nil {
		return nil, err
	}
	if format == abacusFormat {
		return abacus.ParseDocument(text)
	}
	var r record
	err := usagejson.Decode(text, &r)
	parsed := &pb.UsageRecord{
		Source: r.Source, Id: string(r.ID), Project: r.Project, Resource: r.Resource, Plan: r.Plan, Instance: string(r.Instance),
		Space: r.Space, Consumer: r.Consumer, Region: r.Region, Measures: r.Measures,
	}
	if err != nil {
		return parsed, err
	}
	if parsed.StartUnixNanos, err = usagejson.Time(string(r.Start)); err != nil {
		return parsed, fmt.Errorf("start %w", err)
	}
	if parsed.EndUnixNanos, err = usagejson.Time(string(r.End)); err != nil {
		return parsed, fmt.Errorf("end %w", err)
	}
	return parsed, nil
}

// inputLine is a line that is not blank. If it has an error, its record is partial or nil.
type inputLine struct {
	number int
	record *pb.UsageRecord
	err    error
}

// eachLine parses all lines. It stops only if the input cannot be read, or handle returns an error.
func eachLine(in io.Reader, title, format string, handle func(inputLine) error) error {
	reader, empty := bufio.NewReaderSize(in, maxLine), true
	for number := 1; ; number++ {
		line := inputLine{number: number}
		text, err := reader.ReadSlice('\n')
		for err == bufio.ErrBufferFull {
			line.err = fmt.Errorf("the line is longer than %d bytes", maxLine)
			text, err = reader.ReadSlice('\n')
		}
		if err != nil && err != io.EOF {
			return cli.Usage("%s, line %d: %w", title, number, err)
		}
		if line.err == nil && len(bytes.TrimSpace(text)) > 0 {
			line.record, line.err = parseLine(format, text)
		}
		if line.record != nil || line.err != nil {
			empty = false
			if err := handle(line); err != nil {
				return err
			}
		}
		switch {
		case err == io.EOF && empty:
			return cli.Usage("%s has no records", title)
		case err == io.EOF:
			return nil
		}
	}
}
