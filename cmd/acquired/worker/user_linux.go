package worker

import (
	"errors"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// asUser calls do with the file permissions of a user, or of the worker if user is nil. It changes the ids of one
// locked thread. The thread is never unlocked, so Go destroys it when the goroutine returns.
func asUser(user *syscall.Credential, do func() error) error {
	if user == nil {
		return do()
	}
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		var groups []int
		for _, id := range user.Groups {
			groups = append(groups, int(id))
		}
		err := errors.Join(unix.Setgroups(groups), unix.Setfsgid(int(user.Gid)), unix.Setfsuid(int(user.Uid)))
		// Setfsuid reports no errors. With an invalid id, it returns the present one.
		if present, _ := unix.SetfsuidRetUid(-1); err == nil && uint32(present) != user.Uid {
			err = errors.New("the worker may not switch users")
		}
		// Drop all capabilities, because Setfsuid keeps the ones that open other users' /proc entries or override
		// quotas.
		if err == nil {
			var none [2]unix.CapUserData
			err = unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])
		}
		if err == nil {
			err = do()
		}
		result <- err
	}()
	return <-result
}
