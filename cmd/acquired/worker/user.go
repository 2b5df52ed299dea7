package worker

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
	"time"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/worker/supervisor"
)

// lookUpUser returns the ids of the Unix user with a name or number, and the variables that name it. It refuses the
// worker's own user, under any name.
func lookUpUser(name string) (*syscall.Credential, map[string]string, error) {
	if os.Geteuid() != 0 {
		return nil, nil, cli.Usage("--user %s: only a worker that runs as root can switch users", name)
	}
	ids, variables, err := findUser(context.Background(), name)
	if err != nil {
		return nil, nil, cli.Usage("--user %s: %w", name, err)
	}
	if ids.Uid == uidOf(nil) {
		err := cli.Usage("--user %s is the worker's own user, so jobs could read its credential", name)
		return nil, nil, cli.WithHint(err, "name another user, or use --as-submitter or --uid-range")
	}
	return ids, variables, nil
}

// findLocalUser is findUser for a system without getent.
func findLocalUser(name string) (*syscall.Credential, map[string]string, error) {
	who, err := user.Lookup(name)
	if _, notNumber := strconv.Atoi(name); err != nil && notNumber == nil {
		who, err = user.LookupId(name)
	}
	if err != nil {
		return nil, nil, err
	}
	groups, err := who.GroupIds()
	if err != nil {
		return nil, nil, err
	}
	ids, err := credentialOf(who.Uid, who.Gid, groups)
	return ids, userVariables(who.Username, who.HomeDir), err
}

func credentialOf(uid, gid string, groups []string) (*syscall.Credential, error) {
	var ids []uint32
	for _, s := range append([]string{uid, gid}, groups...) {
		id, err := strconv.ParseUint(s, 10, 32)
		if err != nil {
			return nil, err
		}
		ids = append(ids, uint32(id))
	}
	return &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}

// uidOf returns the id of a user; nil is the worker's.
func uidOf(user *syscall.Credential) uint32 {
	if user == nil {
		return uint32(os.Geteuid())
	}
	return user.Uid
}

func userVariables(name, home string) map[string]string {
	return map[string]string{"HOME": home, "USER": name, "LOGNAME": name}
}

// checkUnreadable refuses a user for jobs who can read a secret of the worker.
func checkUnreadable(ctx context.Context, as *syscall.Credential, secret string) error {
	readable, err := testAs(ctx, as, "-r", secret)
	// The owner can change the file's mode, or reach it from a working directory below a closed one.
	info, statErr := os.Stat(secret)
	isOwner := statErr == nil && ownerOf(info) == as.Uid
	if readable || isOwner {
		return cli.WithHint(cli.Usage("the user that runs the jobs can read the worker's credential in %s", secret), "chown root %s; chmod 600 %[1]s", secret)
	}
	return err
}

// testAs runs test(1) on a file as a user, with an operator such as -r. This also proves that the worker can start
// processes as that user.
func testAs(ctx context.Context, as *syscall.Credential, operator, file string) (bool, error) {
	result, _, err := new(supervisor.Pool).Run(ctx, supervisor.Job{
		Command: []string{"/bin/sh", "-c", `test "$0" "$1"`, operator, file}, User: as, Limit: time.Minute,
	})
	switch {
	case err != nil:
		return false, err
	case ctx.Err() != nil:
		return false, ctx.Err()
	case result.StartError != "":
		return false, cli.Usage("cannot start a process as the user that runs the jobs: %s", result.StartError)
	case result.Status > 1:
		return false, fmt.Errorf("checking access to %s as the user that runs the jobs failed with exit status %d", file, result.Status)
	}
	return result.Status == 0, nil
}
