package logstore

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData makes the file's content durable, without syncing its timestamps.
func syncData(file *os.File) error {
	for {
		if err := unix.Fdatasync(int(file.Fd())); err != unix.EINTR {
			return err
		}
	}
}
