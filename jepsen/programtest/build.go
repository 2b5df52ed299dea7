package programtest

import (
	"fmt"
	"os/exec"
)

// copyScript copies the program $0 to $1 in large blocks. Linux then caches the copy in large pages, so it
// starts about a fifth faster than the linker's file. Some tests start it thousands of times.
const copyScript = `dd if="$0" of="$1" bs=8388608 && chmod 755 "$1"`

// Build builds acquired from the working tree, and writes it to path.
func Build(path string) error {
	// Unlike go build, go run caches what it links, so the tests of all packages share one link.
	return run("go", "run", "-exec", "sh -c '"+copyScript+"'", "acquired/cmd/acquired", path)
}

// Copy copies a program that was linked in another way, so that it starts as fast as one from Build.
func Copy(from, to string) error {
	return run("sh", "-c", copyScript, from, to)
}

func run(program string, args ...string) error {
	command := exec.Command(program, args...)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, output)
	}
	return nil
}
