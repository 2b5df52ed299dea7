package sbatch

import (
	"regexp"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/jobspec"
)

var variableName = argtype.LazyRegexp(`\b(SLURM_\w+|SLURMD_NODENAME)`)

// MissingVariables returns the variables of Slurm that a job's code names, but its runs do not get. The code is its
// command, its script, and the other scripts that those call.
//
// A variable is empty if a shell would expand it to nothing. It is only mentioned if it always has a default, or if its
// name is just a word, as in Python's os.environ.get("SLURM_PROCID"). One that the code sets itself is neither.
func MissingVariables(spec *pb.JobSpec, called [][]byte) (empty, mentioned []string) {
	scripts := []string{strings.Join(spec.Command, " ") + "\n" + WithoutComments(spec.Script)}
	for _, script := range called {
		scripts = append(scripts, WithoutComments(script))
	}
	all := strings.Join(scripts, "\n")
	given := givenVariables(spec)
	names := variableName().FindAllString(all, -1)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		v := variable(name)
		if _, isGiven := given[name]; isGiven {
			continue
		}
		isEmptyIn := func(code string) bool { return v.isExpandedIn(code) && !v.isAssignedIn(code) }
		switch {
		case slices.ContainsFunc(scripts, isEmptyIn) && !v.isExportedIn(all):
			empty = append(empty, name)
		case !v.isAssignedIn(all):
			mentioned = append(mentioned, name)
		}
	}
	return empty, mentioned
}

// givenVariables has the names of the variables that a job's runs get.
func givenVariables(spec *pb.JobSpec) map[string]string {
	const known = "known to the worker"
	given := Variables(spec.Script, Run{
		Array: spec.Array, Host: known, User: known, Queue: known, Restarts: 1,
		MemoryMiB: spec.Size.GetMemoryMib(), GPUs: uint64(spec.Size.GetGpus()), Submission: jobspec.SubmissionOf(spec),
	})
	for _, v := range spec.Environment {
		given[v.Key] = v.Value
	}
	return given
}

// A variable is a name that variableName matches.
type variable string

// pattern compiles an expression in which NAME stands for the variable.
func (v variable) pattern(expression string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(expression, "NAME", string(v)))
}

// withoutHarmlessUses removes ${NAME:-default} and its like, and the name in quotes. It turns NAME=$NAME, which assigns
// nothing, into $NAME.
func (v variable) withoutHarmlessUses(code string) string {
	code = v.pattern(`\$\{NAME:?[-+?]|["']NAME["']`).ReplaceAllString(code, "")
	return v.pattern(`\bNAME="?\$\{?NAME\b([^:=]|$)`).ReplaceAllString(code, "$$"+string(v)+"$1")
}

// isExpandedIn looks for $NAME, ${NAME}, Perl's $ENV{NAME}, and the bare name in $((...)) or in an array's index.
func (v variable) isExpandedIn(code string) bool {
	return v.pattern(`(\$|\$\{#?|\$ENV\{|\(\(.*\b|\w\[[^]\n]*\b)NAME\b`).MatchString(v.withoutHarmlessUses(code))
}

// isAssignedIn looks for NAME=value at the start of a command, also with Python's spaces, and for ${NAME:=default}.
func (v variable) isAssignedIn(code string) bool {
	return v.pattern(`(?m)(^|[;&|{]|\b(export|local|readonly|then|else|do)\s)\s*NAME(:| *)=`).MatchString(v.withoutHarmlessUses(code))
}

// isExportedIn looks for export NAME=value, which also reaches the scripts that the code calls.
func (v variable) isExportedIn(code string) bool {
	return v.pattern(`\bexport\s+NAME=`).MatchString(v.withoutHarmlessUses(code))
}
