// Package atresttest has disk keys for tests, and runs the tests of a package a second time with one.
package atresttest

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"acquired/server/store/atrest"
)

const encryptedVariable = "ATREST_TEST_ENCRYPTED"

// Key returns the key that repeats one hex digit.
func Key(digit byte) *atrest.Key {
	key, err := atrest.ParseKey(bytes.Repeat([]byte{digit}, 64))
	if err != nil {
		panic(err)
	}
	return key
}

// KeyOfRun returns a key in the processes below RunEncrypted, and otherwise nil.
func KeyOfRun() *atrest.Key {
	if os.Getenv(encryptedVariable) == "" {
		return nil
	}
	return Key('e')
}

// RunEncrypted runs the other tests of the package in a new process, in which KeyOfRun returns a key.
func RunEncrypted(t *testing.T) {
	if testing.Short() || KeyOfRun() != nil {
		t.Skip("it repeats all tests")
	}
	var args []string
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "rapid.") || f.Name == "test.timeout" {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	child := exec.CommandContext(t.Context(), os.Args[0], args...)
	child.Env = append(os.Environ(), encryptedVariable+"=1")
	if output, err := child.CombinedOutput(); err != nil {
		t.Errorf("with %s=1: %v\n%s", encryptedVariable, err, output)
	}
}
