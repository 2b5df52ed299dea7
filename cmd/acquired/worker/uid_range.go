package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"acquired/cmd/acquired/cli"
)

// uidLocks is the lock file that the workers of a machine share. A worker reserves user id N by locking byte N.
const uidLocks = "/var/run/acquired-uids.lock"

// maxUID is the last id that all programs can handle.
const maxUID = 1<<31 - 1

// lookupTimeout limits how long a hanging directory service, such as LDAP, can keep other jobs from getting or
// releasing an id.
const lookupTimeout = 30 * time.Second

// publicDirectories are where any user can leave files.
var publicDirectories = []string{"/tmp", "/var/tmp", "/dev/shm", "/run/lock"}

// uidRange gives each running job a user id that nothing else on the machine has.
type uidRange struct {
	first, last uint32
	locks       *os.File

	mu sync.Mutex
	// next cycles through the range, so that an id is reused as late as possible.
	next  uint32
	taken map[uint32]bool
}

func parseUIDRange(text string) (*uidRange, error) {
	from, to, _ := strings.Cut(text, "-")
	first, errFirst := strconv.ParseUint(from, 10, 31)
	last, errLast := strconv.ParseUint(to, 10, 31)
	switch least := firstRegularUID(); {
	case errFirst != nil || errLast != nil || first > last:
		return nil, cli.Usage("--uid-range %q is not FIRST-LAST, such as 200000-200999, with ids up to %d", text, maxUID)
	case first < uint64(least) || first <= lastNobody && last >= firstNobody:
		return nil, cli.Usage("--uid-range %s includes system users: it must not include ids below %d, or the ids %d and %d", text, least, firstNobody, lastNobody)
	}
	next := first + rand.Uint64N(last-first+1) // a random start tends to avoid the previous worker's ids
	return &uidRange{first: uint32(first), last: uint32(last), next: uint32(next), taken: make(map[uint32]bool)}, nil
}

func (u *uidRange) open() (err error) {
	if u.locks, err = os.OpenFile(uidLocks, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return cli.Usage("--uid-range: %w", err)
	}
	return nil
}

// take returns an account whose user and group id is free.
func (u *uidRange) take(ctx context.Context) (account, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	running := usersWithProcesses()
	for range u.last - u.first + 1 {
		id := u.next
		if u.next++; id == u.last {
			u.next = u.first
		}
		if u.taken[id] || running[id] {
			continue
		}
		known, err := isKnownID(ctx, id)
		if err != nil {
			return account{}, err
		}
		if known || u.lock(id, syscall.F_WRLCK) != nil {
			continue
		}
		u.taken[id] = true
		removePublicFiles(id) // of a job whose worker was killed
		name := fmt.Sprint(id)
		return account{
			user: &syscall.Credential{Uid: id, Gid: id}, variables: map[string]string{"USER": name, "LOGNAME": name},
			isTemporary: true, release: func() { u.release(id) },
		}, nil
	}
	return account{}, fmt.Errorf("all user ids from %d to %d are in use on the worker", u.first, u.last)
}

func (u *uidRange) release(id uint32) {
	removePublicFiles(id)
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.taken, id)
	_ = u.lock(id, syscall.F_UNLCK) // it ends with the process anyway
}

func (u *uidRange) lock(id uint32, kind int16) error {
	return syscall.FcntlFlock(u.locks.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: kind, Whence: io.SeekStart, Start: int64(id), Len: 1})
}

// isKnownID reports whether a user or a group has the id. Like findUser, it asks getent.
func isKnownID(ctx context.Context, id uint32) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	const statusNotFound = 2
	for _, database := range []string{"passwd", "group"} {
		getent := exec.CommandContext(ctx, "getent", database, fmt.Sprint(id))
		switch err := getent.Run(); {
		case err == nil:
			return true, nil
		case errors.Is(err, exec.ErrNotFound):
			return isLocalID(id), nil
		case getent.ProcessState.ExitCode() != statusNotFound:
			return false, fmt.Errorf("getent %s %d: %w", database, id, err)
		}
	}
	return false, nil
}

// isLocalID is isKnownID for a system without getent.
func isLocalID(id uint32) bool {
	_, noUser := user.LookupId(fmt.Sprint(id))
	_, noGroup := user.LookupGroupId(fmt.Sprint(id))
	return noUser == nil || noGroup == nil
}

// usersWithProcesses finds the ids of jobs that outlived both their worker and their supervisor.
func usersWithProcesses() map[uint32]bool {
	users := make(map[uint32]bool)
	processes, _ := os.ReadDir("/proc") // without it, the locks must do
	for _, process := range processes {
		if info, err := process.Info(); err == nil {
			users[ownerOf(info)] = true
		}
	}
	return users
}

// removePublicFiles removes what a user id left in the public directories, where its next job could read it.
func removePublicFiles(id uint32) {
	for _, directory := range publicDirectories {
		entries, _ := os.ReadDir(directory)
		for _, entry := range entries {
			if info, err := entry.Info(); err == nil && ownerOf(info) == id {
				_ = os.RemoveAll(filepath.Join(directory, entry.Name()))
			}
		}
	}
}

// nameTemporaryUser writes copies of /etc/passwd and /etc/group with an entry for the run's id, because Apptainer
// refuses to run as a user without a name. It returns a map from each original file to its copy.
func nameTemporaryUser(w *workspace, id uint32) (map[string]string, error) {
	replace := make(map[string]string)
	for name, entry := range map[string]string{
		"/etc/passwd": fmt.Sprintf("job%d:x:%[1]d:%[1]d::%s:/bin/sh\n", id, w.userHome()),
		"/etc/group":  fmt.Sprintf("job%d:x:%[1]d:\n", id),
	} {
		entries, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		replace[name] = filepath.Join(w.root, filepath.Base(name))
		if err := os.WriteFile(replace[name], append([]byte(entry), entries...), 0o600); err != nil {
			return nil, err
		}
		if err := os.Chmod(replace[name], 0o644); err != nil { // whatever the umask
			return nil, err
		}
	}
	return replace, nil
}
