package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"acquired/jepsen/internal/clockpatch"
)

// toolMode is the first argument when the go command runs one of its tools through this program.
const toolMode = "-toolexec"

// runTool runs a tool of the go command. It changes only what the linker does, so compiled packages are
// shared with other builds.
func runTool(tool string, args []string) error {
	if filepath.Base(tool) != "link" {
		return attachedCommand(tool, args).Run()
	}
	if slices.Contains(args, "-V=full") {
		return printLinkerVersion(tool)
	}
	flagAt := slices.Index(args, "-importcfg")
	if flagAt < 0 {
		return errors.New("the linker was called without -importcfg")
	}
	config, err := clockpatch.ShiftImportConfig(args[flagAt+1])
	if err != nil {
		return err
	}
	args[flagAt+1] = config
	return attachedCommand(tool, args).Run()
}

// printLinkerVersion adds the shift to the version. The go command caches programs and test results under
// it, and so never reuses those of another date.
func printLinkerVersion(linker string) error {
	version, err := exec.Command(linker, "-V=full").Output()
	if err != nil {
		return err
	}
	_, err = fmt.Printf("%s clock=%s\n", strings.TrimSpace(string(version)), os.Getenv(clockpatch.ShiftVariable))
	return err
}
