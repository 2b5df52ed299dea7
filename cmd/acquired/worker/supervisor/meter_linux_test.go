package supervisor

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The test is not parallel, because the meter counts all descendants of this process.
func TestTheMeterAddsUpProcesses(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	for range 2 { // each fills its buffer, and then blocks on the pipe
		holder := exec.Command("dd", "if=/dev/zero", "bs=100M", "count=1")
		output, err := holder.StdoutPipe()
		if err == nil {
			err = holder.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		defer holder.Wait()
		defer holder.Process.Signal(os.Kill)
		if _, err := io.ReadFull(output, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	var used meter
	done := make(chan struct{})
	defer close(done)
	go used.sampleUntil(done)
	for used.sampled.Load() == 0 {
		time.Sleep(firstPause)
	}
	if mib := used.sampled.Load() >> 20; mib < 200 || mib > 220 {
		t.Errorf("two processes of 100 MiB have %d MiB, want 200 to 220", mib)
	}
}

// mapArgument makes the test binary read 100 MiB through a mapping of the named file, or of shared memory. It then
// prints a line, and waits for the end of its input.
const mapArgument = "--map"

func mapAndWait(name string) error {
	const size = 100 << 20
	descriptor, flags := -1, syscall.MAP_SHARED|syscall.MAP_ANON
	if name != "" {
		file, err := os.Create(name)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := file.Truncate(size); err != nil {
			return err
		}
		descriptor, flags = int(file.Fd()), syscall.MAP_SHARED
	}
	if _, err := syscall.Mmap(descriptor, 0, size, syscall.PROT_READ, flags|syscall.MAP_POPULATE); err != nil {
		return err
	}
	if _, err := os.Stdout.WriteString("\n"); err != nil {
		return err
	}
	_, err := io.ReadAll(os.Stdin)
	return err
}

// peakOfMapping returns the peak in MiB of a process that calls mapAndWait.
func peakOfMapping(t *testing.T, name string) uint64 {
	t.Helper()
	holder := exec.Command(os.Args[0], mapArgument, name)
	input, inputErr := holder.StdinPipe()
	output, outputErr := holder.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, holder.Start()); err != nil {
		t.Fatal(err)
	}
	_, readErr := io.ReadFull(output, make([]byte, 1))
	var used meter
	used.sample()
	if err := errors.Join(readErr, input.Close(), holder.Wait()); err != nil {
		t.Fatal(err)
	}
	used.addEnded(holder.ProcessState.SysUsage().(*syscall.Rusage))
	return used.peakMemory() >> 20
}

// The test is not parallel, because the meter counts all descendants of this process.
func TestTheMeterCountsSharedMemoryButNoMappedFile(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	if mib := peakOfMapping(t, ""); mib < 100 || mib > 150 {
		t.Errorf("100 MiB of shared memory have a peak of %d MiB, want 100 to 150", mib)
	}
	directory := t.TempDir()
	var disk unix.Statfs_t
	if err := unix.Statfs(directory, &disk); err != nil || disk.Type == unix.TMPFS_MAGIC {
		t.Skip("the temporary directory is not on a disk")
	}
	if mib := peakOfMapping(t, filepath.Join(directory, "table")); mib > 50 {
		t.Errorf("a mapped file of 100 MiB has a peak of %d MiB, want at most 50", mib)
	}
}

func TestACgroupCountsFilesInMemory(t *testing.T) {
	startsProcesses(t)
	cgroups, err := FindCgroups()
	if err != nil {
		t.Skip("no cgroups: ", err)
	}
	file, err := os.CreateTemp("/dev/shm", "meter")
	if err != nil {
		t.Skip("no shared memory: ", err)
	}
	defer os.Remove(file.Name())
	defer file.Close()
	job := script("dd if=/dev/zero bs=1M count=50 of=" + file.Name())
	job.Limits = Limits{Cgroups: cgroups, CoreThousandths: 1000, MemoryMiB: 256}
	result, _, err := new(Pool).Run(t.Context(), job)
	if mib := result.PeakMemory >> 20; err != nil || mib < 48 || mib > 60 {
		t.Errorf("a file of 50 MiB in /dev/shm has a peak of %d MiB and the error %v, want 48 to 60", mib, err)
	}
}
