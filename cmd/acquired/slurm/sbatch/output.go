package sbatch

import (
	"cmp"
	"strconv"
	"strings"

	"acquired/cmd/acquired/cli/argtype"
)

// The variables of a job that carry --output, --error and --open-mode to its worker. The worker does not
// read these options from the script: it must not replace a file if the submitter was told that they are ignored.
const (
	OutputVariable   = "ACQUIRED_STDOUT"
	ErrorVariable    = "ACQUIRED_STDERR"
	OpenModeVariable = "ACQUIRED_OPEN_MODE"
)

// OutputOption is an option that applies only in a shared directory.
type OutputOption struct {
	Line                  int
	Name, Variable, Value string
}

var outputVariables = map[string]string{"output": OutputVariable, "error": ErrorVariable, "open-mode": OpenModeVariable}

// placeholder matches a placeholder in a file name, such as %j or %4a.
var placeholder = argtype.LazyRegexp(`%\d*[%a-zA-Z]`)

// WithJobName fills in the %x of a file name, which workers do not know.
func WithJobName(pattern, name string) string {
	if strings.Contains(pattern, `\`) { // in Slurm, this turns off all placeholders
		return strings.NewReplacer(`\\`, `\`, `\`, "", "%", "%%").Replace(pattern)
	}
	return placeholder().ReplaceAllStringFunc(pattern, func(found string) string {
		if strings.HasSuffix(found, "x") {
			return strings.ReplaceAll(name, "%", "%%")
		}
		return found
	})
}

// FileName fills in the placeholders other than %x, and pads numbers with zeros: for task 7, %3a becomes 007. As in
// Slurm, unknown placeholders stay unchanged.
func (r Run) FileName(pattern string) string {
	const maxWidth = 10
	host, _, _ := strings.Cut(r.Host, ".")
	texts := map[byte]string{'%': "%", 'N': host, 'u': r.User, 's': "batch"}
	numbers := map[byte]string{'j': r.Job, 'J': r.Job, 'A': cmp.Or(r.Array, r.Job), 'a': cmp.Or(r.Task, "0"), 'n': "0", 't': "0"}
	return placeholder().ReplaceAllStringFunc(pattern, func(found string) string {
		letter := found[len(found)-1]
		number, ok := numbers[letter]
		if !ok {
			return cmp.Or(texts[letter], found)
		}
		width, _ := strconv.Atoi(found[1 : len(found)-1]) // 0 without digits, and the maximum if too large
		return strings.Repeat("0", max(min(width, maxWidth)-len(number), 0)) + number
	})
}

// DefaultFile returns the name that Slurm gives the output.
func (r Run) DefaultFile() string {
	if r.Array != "" {
		return r.FileName("slurm-%A_%a.out")
	}
	return r.FileName("slurm-%j.out")
}

// NamesJob reports whether a file name contains the number of the job or its array.
func (r Run) NamesJob(pattern string) bool {
	other := r
	other.Job, other.Array = "other", "other"
	return r.FileName(pattern) != other.FileName(pattern)
}

// SharesFile reports whether other tasks of the array get the same file name.
func (r Run) SharesFile(pattern string) bool {
	other := r
	other.Job, other.Task = "other", "other"
	return r.Array != "" && r.FileName(pattern) == other.FileName(pattern)
}
