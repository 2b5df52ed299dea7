//go:build !linux

package worker

import (
	"errors"
	"syscall"
)

// asUser calls do with a user's access to files; nil is the worker's.
func asUser(user *syscall.Credential, do func() error) error {
	if user != nil {
		return errors.New("the worker can use the directory of a job that runs as another user only on Linux")
	}
	return do()
}
