package connector

import (
	"context"
	"fmt"
	"strings"
)

// version is a major release of Slurm, such as 2205 for 22.05.
type version int

// testedVersions are those that the connector's tests run against.
var testedVersions = [...]version{2205, 2411}

// exclusiveFieldVersion moved whole nodes from squeue's field OverSubscribe to Exclusive.
const exclusiveFieldVersion version = 2605

func (v version) String() string { return fmt.Sprintf("%d.%02d", int(v)/100, int(v)%100) }

// parseVersion reads "22.05.8" or "slurm-wlm 22.05.8". It returns 0 for a text without a version.
func parseVersion(text string) version {
	for word := range strings.FieldsSeq(text) {
		var year, month int
		if _, err := fmt.Sscanf(word, "%d.%d", &year, &month); err == nil {
			return version(100*year + month)
		}
	}
	return 0
}

// readWholeNodeField returns the field of squeue that shows whether a job gets whole nodes, and the values
// that mean so. It asks squeue, which can be older than slurmctld.
func readWholeNodeField(ctx context.Context) (field string, values []string, err error) {
	output, err := runTool(ctx, "squeue", "--version")
	if err != nil {
		return "", nil, err
	}
	if parseVersion(output) >= exclusiveFieldVersion {
		return "Exclusive", []string{"NODE", "TOPO"}, nil
	}
	return "OverSubscribe", []string{"NO"}, nil
}
