package main

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
)

// createSharedState creates the semaphore and shared memory that libfaketime uses in all of the command's
// processes, and returns the environment variable that names them.
//
// Otherwise libfaketime creates its own, named by process id, and often leaves them behind. A later process
// with the same id then exits at startup if it cannot open its parent's either, as in a Slurm job.
func createSharedState() (variable string, remove func(), err error) {
	name := "ondate-" + rand.Text()
	semaphoreFile, memoryFile := "/dev/shm/sem."+name, "/dev/shm/"+name
	remove = func() {
		os.Remove(semaphoreFile)
		os.Remove(memoryFile)
	}

	// glibc's sem_t begins with its count. A fixed offset needs no lock, and with a high count a killed
	// process cannot block the others.
	semaphore := make([]byte, 32)
	binary.NativeEndian.PutUint64(semaphore, 1<<20)
	memory := make([]byte, os.Getpagesize())
	if err := errors.Join(writeForAllUsers(semaphoreFile, semaphore), writeForAllUsers(memoryFile, memory)); err != nil {
		remove()
		return "", nil, err
	}
	return fmt.Sprintf("FAKETIME_SHARED=/%s /%s", name, name), remove, nil
}

// writeForAllUsers creates a file that jobs of other Unix users can open too.
func writeForAllUsers(name string, content []byte) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Chmod(0o666), file.Close())
}
