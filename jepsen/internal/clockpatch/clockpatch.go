// Package clockpatch links Go programs with a wall clock that tests can move.
//
// It links the usual compiled packages with a patched package time. The patch moves no line and declares
// nothing, so no other package needs recompiling.
package clockpatch

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const mainPackage = "acquired/cmd/acquired"

// ShiftVariable names the environment variable with the seconds that every program linked by this package
// adds to its wall clock. It is read when the program is linked, and jepsen/ondate sets it.
const ShiftVariable = "ACQUIRED_CLOCK_SHIFT"

// importConfigLine makes go list print a package as the linker's -importcfg expects it.
const importConfigLine = "{{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"

// addShift leaves the virtual time of testing/synctest alone, which has no monotonic reading.
const addShift = `; if mono != 0 { sec += %s }`

// addOffset follows the line in which time.Now reads the system clock. The scheduler calls time.Now
// too, so this must not block or allocate.
const addOffset = `; var offset [1]int64; syscall.RawSyscall6(syscall.SYS_PREAD64, %d,` +
	` uintptr(unsafe.Pointer(&offset)), 8, 0, 0, 0); sec += offset[0]`

var (
	readsClock  = regexp.MustCompile(`(?m)^func Now\(\) Time \{\n\tsec, nsec, mono := .*$`)
	importBlock = regexp.MustCompile(`(?m)^import \($`)
	timePackage = regexp.MustCompile(`(?m)^packagefile time=.*\n`)
)

// Build builds the working tree into dir, with a Go overlay file if overlay is not empty. The program adds
// to its wall clock the seconds in the file with the descriptor fd, an int64 in native byte order.
func Build(dir, overlay string, fd int) (binary string, err error) {
	return BuildCheckout(".", dir, overlay, fd)
}

// BuildCheckout is Build for the module around the directory checkout.
func BuildCheckout(checkout, dir, overlay string, fd int) (binary string, err error) {
	// Without this flag, the patched package gets another fingerprint, which the linker refuses.
	const trimPath = "-trimpath"
	list := []string{"list", "-C", checkout, trimPath, "-export", "-deps", "-f", importConfigLine}
	if overlay != "" { // an empty flag would override the one in GOFLAGS
		list = append(list, "-overlay", overlay)
	}
	packages, err := runGo(append(list, mainPackage)...)
	if err != nil {
		return "", err
	}
	config, err := writeImportConfig(dir, packages, patch{imports: `"syscall"; "unsafe";`, code: fmt.Sprintf(addOffset, fd)}, trimPath)
	if err != nil {
		return "", err
	}
	_, archive, _ := strings.Cut(packages, "packagefile "+mainPackage+"=")
	binary = filepath.Join(dir, "acquired")
	_, err = runGo("tool", "link", "-w", "-importcfg", config, "-o", binary, strings.TrimSpace(archive))
	return binary, err
}

// ShiftImportConfig returns a replacement for the linker's -importcfg file, with which the program's
// clock is moved by ShiftVariable. It writes into the directory of that file.
func ShiftImportConfig(config string) (string, error) {
	packages, err := os.ReadFile(config)
	if err != nil {
		return "", err
	}
	return writeImportConfig(filepath.Dir(config), string(packages), patch{})
}

// A patch is code for time.Now, with the imports that it needs.
type patch struct{ imports, code string }

// writeImportConfig writes the list of packages into dir, with a patched package time, and returns its path.
// flags are the build flags with which the other packages were compiled, beyond GOFLAGS.
func writeImportConfig(dir, packages string, p patch, flags ...string) (config string, err error) {
	if shift := os.Getenv(ShiftVariable); shift != "" {
		p.code += fmt.Sprintf(addShift, shift)
	}
	overlay, err := patchTime(dir, p)
	if err != nil {
		return "", err
	}
	list := append([]string{"list"}, flags...)
	patched, err := runGo(append(list, "-export", "-overlay", overlay, "-f", importConfigLine, "time")...)
	if err != nil {
		return "", err
	}
	config = filepath.Join(dir, "importcfg.clock")
	packages = timePackage.ReplaceAllLiteralString(packages, patched)
	return config, os.WriteFile(config, []byte(packages), 0o600)
}

// patchTime writes an overlay for package time into dir, and returns its path.
func patchTime(dir string, p patch) (overlay string, err error) {
	library, err := runGo("list", "-f", "{{.Dir}}", "time")
	if err != nil {
		return "", err
	}
	original := filepath.Join(strings.TrimSpace(library), "time.go")
	source, err := os.ReadFile(original)
	if err != nil {
		return "", err
	}
	if !readsClock.Match(source) || !importBlock.Match(source) {
		return "", fmt.Errorf("%s has changed how it reads the clock: update readsClock", original)
	}
	source = readsClock.ReplaceAll(source, []byte("${0}"+p.code))
	source = importBlock.ReplaceAll(source, []byte("import ( "+p.imports))
	patched, overlay := filepath.Join(dir, "time.go"), filepath.Join(dir, "time.json")
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {original: patched}})
	if err != nil {
		return "", err
	}
	return overlay, errors.Join(os.WriteFile(patched, source, 0o600), os.WriteFile(overlay, replace, 0o600))
}

// runGo returns the output of the go command.
func runGo(args ...string) (string, error) {
	var complaints strings.Builder
	command := exec.Command("go", args...)
	command.Stderr = &complaints
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", command, err, &complaints)
	}
	return string(output), nil
}
