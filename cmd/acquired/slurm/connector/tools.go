package connector

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
)

// toolTimeout limits one run of a Slurm command.
const toolTimeout = 90 * time.Second

// runTool runs a Slurm command and returns its output. Slurm's commands can report an error and
// still exit with 0 and partial output, so that is an error too.
func runTool(ctx context.Context, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = toolEnvironment(), &stdout, &stderr
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return "", cli.WithHint(err, "run this on a host with Slurm's commands in PATH")
	case ctx.Err() != nil:
		return "", fmt.Errorf("%s: %w", name, ctx.Err())
	case err == nil && !reportsError(stderr.String()):
		return stdout.String(), nil
	}
	message := stderr.String()
	if message == "" { // sacctmgr explains some refusals on standard output
		message = fmt.Sprintf("%s (%v)", stdout.Bytes()[max(0, stdout.Len()-200):], err)
	}
	return "", fmt.Errorf("%s failed: %.500s", name, strings.Join(strings.Fields(message), " "))
}

// configWarning matches what every command says about harmless lines of slurm.conf, as an error.
var configWarning = argtype.LazyRegexp(`(?i)more than once|ignor|obsolete|defunct|deprecated`)

func reportsError(stderr string) bool {
	for line := range strings.Lines(stderr) {
		if strings.Contains(line, "error:") && !configWarning().MatchString(line) {
			return true
		}
	}
	return false
}

// toolEnvironment leaves out the variables that filter or reformat output, such as SQUEUE_USERS.
// Times are in seconds, because a local time can occur twice.
func toolEnvironment() []string {
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		prefix, _, _ := strings.Cut(variable, "_")
		return slices.Contains([]string{"SACCT", "SQUEUE", "SCANCEL", "SCONTROL", "SSHARE", "SINFO"}, prefix) || strings.HasPrefix(variable, "SLURM_CLUSTERS=")
	})
	return append(env, "TZ=UTC", "LC_ALL=C", "SLURM_TIME_FORMAT=%s", "SLURM_BITSTR_LEN=0")
}

// readTable runs a Slurm command that prints rows of so many fields, separated by "|".
func readTable(ctx context.Context, fields int, name string, args ...string) (rows [][]string, err error) {
	output, err := runTool(ctx, name, args...)
	for line := range strings.Lines(output) {
		row := strings.SplitN(strings.TrimSpace(line), "|", fields)
		if len(row) != fields {
			return nil, fmt.Errorf("unexpected output: %s printed %q: expected %d fields", name, line, fields)
		}
		rows = append(rows, row)
	}
	return rows, err
}
