package sbatch

import (
	"regexp"

	"acquired/cmd/acquired/cli/argtype"
)

var comment = argtype.LazyRegexp(`(?m)(^|\s)#.*`)

// WithoutComments returns the code of a script.
func WithoutComments(script []byte) string { return comment().ReplaceAllString(string(script), "$1") }

// missingCommands lists the commands that scripts expect on a Slurm cluster, but that a job here lacks. The patterns
// also match within quotes, which is acceptable because they only cause warnings.
var missingCommands = []struct {
	call    *regexp.Regexp
	warning string
}{
	{
		regexp.MustCompile(`(?m)(^|[;&|({]|\b(if|then|else|do)\s)\s*(module|ml)[ \t]+[-\w$"']|\bmodule[ \t]+(load|add|purge)\b`),
		`the script calls module, which a job does not inherit from your shell; unless the script sets it up, start it with "#!/bin/bash -l"`,
	},
	{
		regexp.MustCompile("(?m)(^|[\\s;&|(`\"'=/])srun($|[\\s\"';)])"),
		"the script calls srun, but the job has no Slurm allocation; call the program directly, or with mpirun",
	},
}

// CommandWarnings returns a warning for each command of a script that is unlikely to work in a job.
func CommandWarnings(script []byte) (warnings []string) {
	code := WithoutComments(script)
	for _, command := range missingCommands {
		if command.call.MatchString(code) {
			warnings = append(warnings, command.warning)
		}
	}
	return warnings
}
