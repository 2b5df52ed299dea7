//go:build !linux

package cluster

import "os/exec"

// killWithParent does nothing, because it requires Linux. The test's cleanup still kills the process.
func killWithParent(*exec.Cmd) {}
