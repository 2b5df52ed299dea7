package released

import (
	"strings"
	"testing"
)

// An upgradeStep is a flag that CHANGELOG.md tells users to add to a command.
type upgradeStep struct {
	// command is what follows "acquired" and its global flags. Include arguments to select only some uses of a verb.
	command string
	// flag may be followed by its value.
	flag string
}

// upgradeSteps has a row for each breaking change that a recorded session meets.
var upgradeSteps = []upgradeStep{
	{"worker run", "--no-isolation"},
}

// withUpgradeSteps returns a recorded command line as its user would write it for the terminal's program. The line
// stays unchanged if it already has the flag, or if the program is from before the step.
func (x terminal) withUpgradeSteps(t *testing.T, line string) string {
	t.Helper()
	line += " " // so that a command at the end matches too
	for _, step := range upgradeSteps {
		words := " " + step.command + " "
		if strings.Contains(line, words) && !strings.Contains(line, " "+step.flag+" ") && x.knowsFlag(t, step) {
			line = strings.ReplaceAll(line, words, words+step.flag+" ")
		}
	}
	return strings.TrimSuffix(line, " ")
}

func (x terminal) knowsFlag(t *testing.T, step upgradeStep) bool {
	t.Helper()
	help := x.run(t, "acquired "+step.command+" --help")
	name, _, _ := strings.Cut(step.flag, " ")
	return strings.Contains(help, "  "+name+" ")
}
