package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"acquired/jepsen/estate"
)

// startSlurm is the script command that starts a Slurm, and sets SLURM_CONF.
func startSlurm(ts *testscript.TestScript, _ bool, _ []string) {
	slurm := estate.StartSlurm(ts.Value(scriptTest{}).(testing.TB))
	ts.Setenv("SLURM_CONF", slurm.Getenv("SLURM_CONF"))
}

// scriptTest is the key of the test that runs a script.
type scriptTest struct{}
