package testbed

import (
	"fmt"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SyncDelay holds back every fsync and fdatasync of a host's programs, as a slow disk does. The delay
// comes before the real sync, so a power cut during it loses the data.
//
// It uses seccomp_unotify(2). Unlike strace, that lets the delay change while a program runs, and
// leaves its signals and exit status alone.
type SyncDelay struct {
	listener    uintptr
	nanoseconds atomic.Int64
	delayed     atomic.Int64
}

// Set changes the delay of later syncs, and returns the previous one.
func (d *SyncDelay) Set(delay time.Duration) (previous time.Duration) {
	return time.Duration(d.nanoseconds.Swap(int64(delay)))
}

// Delayed returns the number of syncs that have been held back so far.
func (d *SyncDelay) Delayed() int64 { return d.delayed.Load() }

// seccompNotification is the kernel's struct seccomp_notif.
type seccompNotification struct {
	id uint64
	_  [72]byte
}

// seccompResponse is the kernel's struct seccomp_notif_resp.
type seccompResponse struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// interceptSyncs applies to the calling thread, and to all processes that it starts.
func interceptSyncs() (*SyncDelay, error) {
	const jumpIfEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // load the number of the system call
		{Code: jumpIfEqual, K: unix.SYS_FSYNC, Jt: 2},
		{Code: jumpIfEqual, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, fmt.Errorf("intercept syncs with seccomp, which requires Linux 5.5: %w", errno)
	}
	d := &SyncDelay{listener: listener}
	go d.serve()
	return d, nil
}

func (d *SyncDelay) serve() {
	for {
		var call seccompNotification
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, d.listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		switch errno {
		case 0:
			go d.release(call.id, time.Now())
		case unix.EINTR, unix.ENOENT: // a signal has interrupted this thread, or the caller
		default:
			panic(fmt.Errorf("receive an intercepted sync: %w", errno))
		}
	}
}

// release lets a sync proceed after the delay.
func (d *SyncDelay) release(id uint64, called time.Time) {
	delay := time.Duration(d.nanoseconds.Load())
	if delay > 0 {
		d.delayed.Add(1)
		sleepUntil(called.Add(delay))
	}
	response := seccompResponse{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, d.listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&response)))
		if errno != unix.EINTR {
			return // any other error means that the caller was killed, or will repeat the sync
		}
	}
}

// sleepUntil is more precise than time.Sleep, which an idle process rounds up to a millisecond.
func sleepUntil(due time.Time) {
	for time.Now().Before(due) {
		remaining := unix.NsecToTimespec(int64(time.Until(due)))
		_ = unix.Nanosleep(&remaining, nil) // the loop continues after a signal
	}
}
