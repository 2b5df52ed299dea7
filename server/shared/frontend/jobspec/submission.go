// Package jobspec reads and derives the specifications of jobs: their arrays, the tags that describe their submission,
// and the job that repeats an ended one. The command line, the worker and the console share it.
package jobspec

import (
	"bytes"
	"fmt"
	"path"

	pb "acquired/proto/acquired/v1"
)

// These tags carry details of a submission to the worker. They are not environment variables, because a job resumes
// the results of an earlier job only if both have the same variables.
const (
	// NameTag holds the job name from the #SBATCH lines. The job itself may have had to take another name.
	NameTag = "job-name"
	// HostTag holds the machine from which a script was submitted.
	HostTag = "submit-host"
	// arrayTag holds the extent of the original array, if a job reruns some of its tasks or runs them at a partner
	// site. A script that divides its work by the number of tasks must get the same share as before.
	arrayTag    = "whole-array"
	arrayFormat = "count=%d,min=%d,max=%d,step=%d"
)

// MaxTags and MaxTagBytes are the cluster's limits for the tags of a job.
const MaxTags, MaxTagBytes = 8, 128

// Submission is what Slurm's variables say about how a job was submitted. What is unknown is zero.
type Submission struct {
	Name, Host string
	Array      ArrayExtent
}

// SubmissionOf describes a job. As in Slurm, one without a name is named after its script.
func SubmissionOf(spec *pb.JobSpec) Submission {
	s := Submission{Name: spec.Name, Array: extentOf(spec.Array)}
	if s.Name == "" && len(spec.Command) > 0 {
		s.Name = path.Base(spec.Command[0])
	}
	for _, tag := range spec.Tags {
		switch tag.Key {
		case NameTag:
			s.Name = tag.Value
		case HostTag:
			s.Host = tag.Value
		case arrayTag:
			var whole ArrayExtent
			if _, err := fmt.Sscanf(tag.Value, arrayFormat, &whole.Count, &whole.Min, &whole.Max, &whole.Step); err == nil {
				s.Array = whole
			}
		}
	}
	return s
}

// Tags returns the tags that give another job the same description.
func (s Submission) Tags() (tags []*pb.Metadatum) {
	add := func(key, value string) {
		if value != "" && len(value) <= MaxTagBytes {
			tags = append(tags, &pb.Metadatum{Key: key, Value: value})
		}
	}
	add(NameTag, s.Name)
	add(HostTag, s.Host)
	if a := s.Array; a.Count > 0 {
		add(arrayTag, fmt.Sprintf(arrayFormat, a.Count, a.Min, a.Max, a.Step))
	}
	return tags
}

// NormalizeTasks applies NormalizeArray to a job. If that changes the step that a Slurm script would see, it keeps the
// original step in a tag.
func NormalizeTasks(spec *pb.JobSpec) {
	written := firstStep(spec.Array)
	spec.Array = NormalizeArray(spec.Array)
	extent := extentOf(spec.Array)
	if extent.Step != written && HasDirectives(spec.Script) {
		extent.Step = written
		spec.Tags = append(spec.Tags, Submission{Array: extent}.Tags()...)
	}
}

// Marker starts a line of a script that has options for sbatch.
const Marker = "#SBATCH"

// HasDirectives reports whether a script has #SBATCH lines.
func HasDirectives(script []byte) bool {
	return bytes.HasPrefix(script, []byte(Marker)) || bytes.Contains(script, []byte("\n"+Marker))
}

// IsHostTag reports whether a tag is HostTag.
func IsHostTag(tag *pb.Metadatum) bool { return tag.Key == HostTag }
