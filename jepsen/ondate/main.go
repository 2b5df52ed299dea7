// Ondate runs a command as if it were another day, to find tests that depend on the date:
//
//	go run ./jepsen/ondate 2032-02-29 make test
//
// The clock starts at midnight UTC, or at a time such as 2032-02-29T18:00:00Z, and runs on from there.
// The machine's clock is not changed. Go programs that the command builds are linked with a moved clock,
// and other programs get theirs from libfaketime. Go programs that are already built, such as MinIO,
// keep the real time, and so do the modification times of files. Python's time.sleep fails with Debian 12's
// libfaketime.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"acquired/jepsen/internal/clockpatch"
)

func main() {
	err := run(os.Args[1:])
	if exit, ok := err.(*exec.ExitError); ok { // the command has printed its own error
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "ondate:", err)
		os.Exit(2)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("usage: ondate DATE COMMAND [ARGUMENT...]")
	}
	if args[0] == toolMode {
		return runTool(args[1], args[2:])
	}
	if os.Getenv(clockpatch.ShiftVariable) != "" {
		return errors.New("the clock is already moved: ondate cannot run inside ondate")
	}
	start, err := parseStart(args[0])
	if err != nil {
		return err
	}
	variables, err := clockVariables(start.Unix() - time.Now().Unix())
	if err != nil {
		return err
	}
	sharedState, removeSharedState, err := createSharedState()
	if err != nil {
		return err
	}
	defer removeSharedState()
	variables = append(variables, sharedState)
	cmd := attachedCommand(args[1], args[2:])
	cmd.Env = append(os.Environ(), variables...)
	return cmd.Run()
}

func parseStart(text string) (time.Time, error) {
	for _, layout := range []string{time.DateOnly, time.RFC3339} {
		if start, err := time.Parse(layout, text); err == nil {
			return start, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a date such as 2032-02-29 or a time such as 2032-02-29T18:00:00Z", text)
}

// clockVariables returns the environment variables that move the clock by that many seconds.
func clockVariables(seconds int64) ([]string, error) {
	library, err := findLibfaketime()
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	flags, err := exec.Command("go", "env", "GOFLAGS").Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOFLAGS: %w", err)
	}
	return []string{
		fmt.Sprintf("%s=%d", clockpatch.ShiftVariable, seconds),
		// Some tests build with -trimpath, and the patched package must be compiled like the others.
		fmt.Sprintf(`GOFLAGS=%s -trimpath "-toolexec='%s' %s"`, strings.TrimSpace(string(flags)), self, toolMode),
		"LD_PRELOAD=" + library,
		fmt.Sprintf("FAKETIME=%+d", seconds),
		"NO_FAKE_STAT=1",
		"FAKETIME_DONT_FAKE_MONOTONIC=1",
		"FAKETIME_FORCE_MONOTONIC_FIX=0",
	}, nil
}

func findLibfaketime() (string, error) {
	libraries, err := filepath.Glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
	if err != nil || len(libraries) == 0 {
		return "", errors.New("libfaketime is missing: install the Debian package of that name")
	}
	return libraries[0], nil
}

// attachedCommand returns a command that shares this process's input and output.
func attachedCommand(name string, args []string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd
}
