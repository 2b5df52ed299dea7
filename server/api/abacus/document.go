// Package abacus implements the usage documents, reports and provider routes of Cloud Foundry Abacus.
package abacus

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/usagejson"
)

// document is a usage document of Cloud Foundry Abacus.
type document struct {
	Start        int64  `json:"start"`
	End          int64  `json:"end"`
	Organization string `json:"organization_id"`
	Space        string `json:"space_id"`
	Consumer     string `json:"consumer_id"`
	Resource     string `json:"resource_id"`
	Plan         string `json:"plan_id"`
	Instance     string `json:"resource_instance_id"`
	Region       string `json:"region"`
	Dedup        string `json:"dedup_id"`
	Measured     []struct {
		Measure  string      `json:"measure"`
		Quantity json.Number `json:"quantity"`
	} `json:"measured_usage"`
}

// source is the source of all records that come from documents.
const source = "abacus"

const (
	maxID       = 255
	millisecond = 1_000_000
)

// ParseDocument returns a usage document as a record. Its id consists of the fields by which Abacus
// detects duplicates.
func ParseDocument(text []byte) (*pb.UsageRecord, error) {
	var a document
	if err := usagejson.Decode(text, &a); err != nil {
		return nil, err
	}
	if a.Organization == "" || a.Resource == "" || a.Start == 0 || a.End == 0 {
		return nil, errors.New("organization_id, resource_id, start and end are required")
	}
	if min(a.Start, a.End) < 0 || max(a.Start, a.End) > math.MaxInt64/millisecond {
		return nil, errors.New("start and end must be milliseconds since 1970")
	}
	parts := []string{a.Organization, a.Instance, cmp.Or(a.Consumer, "UNKNOWN"), a.Resource, a.Plan}
	if a.Dedup != "" {
		parts = append(parts, a.Dedup)
	}
	r := &pb.UsageRecord{
		Source: source, Id: fmt.Sprintf("%s/%d/%d", strings.Join(parts, "/"), a.End, a.Start),
		Project: "/project/" + segment(a.Organization), Resource: "/resource/" + segment(a.Resource), Plan: a.Plan, Instance: a.Instance,
		Space: a.Space, Consumer: a.Consumer, Region: a.Region, StartUnixNanos: a.Start * millisecond, EndUnixNanos: a.End * millisecond,
	}
	// An id that is too long for a record is replaced by its hash.
	if len(r.Id) > maxID {
		r.Id = fmt.Sprintf("%x", sha256.Sum256([]byte(r.Id)))
	}
	for _, m := range a.Measured {
		r.Measures = append(r.Measures, &pb.UsageMeasure{Name: m.Measure, Quantity: usagejson.Decimal(m.Quantity.String())})
	}
	return r, nil
}

// segment returns an Abacus id as a path segment. Each byte that a path cannot have, and "~" itself,
// becomes "~" and two hexadecimal digits: "us:42" is "us~3A42".
func segment(name string) string {
	var b strings.Builder
	for i := range len(name) {
		c := name[i]
		plain := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("-._@", c) >= 0 || c == '+' && i > 0
		if plain {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "~%02X", c)
		}
	}
	return b.String()
}

// metered is a usage document after it was counted. It has the quantities of the plan's metrics instead of the reported
// measures.
type metered struct {
	Start        int64           `json:"start"`
	End          int64           `json:"end"`
	Processed    int64           `json:"processed"`
	Organization string          `json:"organization_id"`
	Space        string          `json:"space_id"`
	Consumer     string          `json:"consumer_id,omitempty"`
	Resource     string          `json:"resource_id"`
	Plan         string          `json:"plan_id"`
	Instance     string          `json:"resource_instance_id"`
	Usage        []meteredMetric `json:"metered_usage"`
}

type meteredMetric struct {
	Metric   string      `json:"metric"`
	Quantity json.Number `json:"quantity"`
}

// meteredOf returns a counted record as a document.
func meteredOf(r *pb.CountedUsage) metered {
	m := metered{
		Start: r.StartUnixNanos / millisecond, End: r.EndUnixNanos / millisecond, Processed: r.CountedUnixNanos / millisecond,
		Organization: idOf(strings.TrimPrefix(r.Project, "/project/")), Space: r.Space, Consumer: r.Consumer,
		Resource: idOf(strings.TrimPrefix(r.Resource, "/resource/")), Plan: r.Plan, Instance: r.Instance,
	}
	for _, q := range r.Quantities {
		m.Usage = append(m.Usage, meteredMetric{q.Name, json.Number(q.Quantity)})
	}
	return m
}
