package jobspec

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// Limits are those of a job that repeats another. A zero field keeps the old job's limit.
type Limits struct{ Seconds, MemoryMiB uint64 }

// Repeat returns the spec of a new job that runs an ended one again, with the given tasks and limits.
func Repeat(old *pb.JobDescription, tasks []uint64, limits Limits) *pb.JobSpec {
	spec := proto.CloneOf(old.Spec)
	// The new job gets another name and may have fewer tasks, so record the original values in tags.
	inherited := Submission{Name: spec.Name}
	if HasDirectives(spec.Script) {
		inherited = SubmissionOf(spec)
	}
	for _, tag := range inherited.Tags() {
		if !slices.ContainsFunc(spec.Tags, func(own *pb.Metadatum) bool { return own.Key == tag.Key }) {
			spec.Tags = append(spec.Tags, tag)
		}
	}
	if len(spec.Tags) > MaxTags {
		spec.Tags = slices.DeleteFunc(spec.Tags, IsHostTag)
	}
	if len(tasks) > 0 {
		_, atOnce := SplitArray(spec.Array)
		spec.Array = FormatIndexes(tasks) + atOnce
	}
	spec.TimeLimitSeconds = cmp.Or(limits.Seconds, spec.TimeLimitSeconds)
	spec.Size.MemoryMib = cmp.Or(limits.MemoryMiB, spec.Size.MemoryMib)
	spec.StartByUnixNanos = 0
	// If the old job started, its dependencies were met. Drop them, because those jobs may have been deleted since.
	// A job that has ended while it waited for another run has a host, but no start time.
	if old.StartedUnixNanos != 0 || old.Host != "" {
		spec.After = nil
	}
	// Derive the name from the old job, the tasks and the limits. Names are unique, so repeating the call finds
	// the same new job and does not run it twice.
	sum := sha256.Sum256(fmt.Appendln(nil, old.Id, spec.Array, spec.TimeLimitSeconds, spec.Size.MemoryMib))
	base := "retry"
	if at := slices.IndexFunc(spec.Tags, func(tag *pb.Metadatum) bool { return tag.Key == NameTag }); at >= 0 {
		base = spec.Tags[at].Value
	}
	suffix := fmt.Sprintf("-%x", sum[:5])
	spec.Name = strings.ToValidUTF8(base[:min(len(base), MaxTagBytes-len(suffix))], "") + suffix
	return spec
}
