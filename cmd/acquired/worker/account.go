package worker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"acquired/client/work"
	"acquired/cmd/acquired/cli"
)

// The ids of "nobody" and "no id" on 16-bit systems.
const firstNobody, lastNobody = 65534, 65535

// users decides who runs a job.
type users struct {
	// user runs all jobs, unless the worker isolates them; nil is the worker's own user.
	user *syscall.Credential
	// asSubmitter runs each job as the Unix user of its submitter. uids, if set, gives the other jobs temporary ids.
	asSubmitter bool
	uids        *uidRange
	// secrets are the files that no job may read. checked caches the user ids that were found unable to read them.
	secrets []string
	checked sync.Map
}

// account is the Unix user of one run.
type account struct {
	// user is nil for the worker's own.
	user      *syscall.Credential
	variables map[string]string
	// isTemporary is set for an id from the range, which a later job gets too.
	isTemporary bool
	release     func()
}

// isolates reports whether jobs of different submitters have different Unix users.
func (u *users) isolates() bool { return u.asSubmitter || u.uids != nil }

// checkIsolation refuses a worker that would run its submitters' commands as its own user without being told to.
func checkIsolation(config Config) error {
	switchesUser := config.AsSubmitter || config.UIDRange != "" || config.User != ""
	switch {
	case switchesUser && config.NoIsolation:
		return cli.Usage("--no-isolation cannot be combined with --as-submitter, --uid-range or --user")
	case switchesUser || config.NoIsolation || len(config.Command) > 0:
		return nil
	}
	err := cli.Usage("jobs would run as the worker's Unix user, and could read its credential and each other's files")
	return cli.WithHint(err, "start it as root with --as-submitter, --uid-range 200000-200999 or --user NAME; on a trial cluster, --no-isolation accepts the risk")
}

// configure sets up --as-submitter and --uid-range.
func (u *users) configure(config Config) (err error) {
	if u.asSubmitter = config.AsSubmitter; config.UIDRange != "" {
		if u.uids, err = parseUIDRange(config.UIDRange); err != nil {
			return err
		}
	}
	switch {
	case !u.isolates():
		return nil
	case config.User != "":
		return cli.Usage("--user runs all jobs as one user, and cannot be combined with --as-submitter or --uid-range")
	case os.Geteuid() != 0:
		return cli.Usage("--as-submitter and --uid-range require root: only root can switch users")
	case u.uids != nil:
		return u.uids.open()
	}
	return nil
}

// accountFor returns the user of a run. Call its release when all of the run's processes have ended.
func (u *users) accountFor(ctx context.Context, t *work.Task) (account, error) {
	switch {
	case u.asSubmitter && t.UnixName != "":
		return u.submitterAccount(ctx, t.UnixName)
	case u.uids != nil:
		a, err := u.uids.take(ctx)
		if err != nil {
			return a, &work.Postponed{Err: err}
		}
		return a, nil
	case u.asSubmitter:
		return account{}, refusal{fmt.Errorf("this worker runs jobs as their submitters, and %s has no Unix name: ask an admin to set one", t.Submitter)}
	}
	return account{user: u.user, release: func() {}}, nil
}

func (u *users) submitterAccount(ctx context.Context, name string) (a account, err error) {
	a.release = func() {}
	if a.user, a.variables, err = findUser(ctx, name); err != nil {
		// Postpone instead of failing: an unreachable directory service gives the same error, and another worker may
		// know the name.
		return a, &work.Postponed{Err: fmt.Errorf("the worker cannot find the Unix user %s: %w", name, err)}
	}
	switch id := a.user.Uid; {
	case !strings.EqualFold(a.variables["USER"], name): // getent takes a number for an id
		return a, refusal{fmt.Errorf("%s is not the name of a Unix user", name)}
	case id < firstRegularUID() || id == firstNobody || id == lastNobody || id >= math.MaxUint32-1:
		return a, refusal{fmt.Errorf("the worker does not run jobs as system users, and %s is one (uid %d)", name, id)}
	case a.user.Gid == 0 || slices.Contains(a.user.Groups, 0):
		return a, refusal{fmt.Errorf("the worker does not run jobs as %s, who is in root's group", name)}
	case u.uids != nil && u.uids.first <= id && id <= u.uids.last:
		return a, refusal{fmt.Errorf("the worker does not run jobs as %s: that user's uid is in the worker's --uid-range", name)}
	}
	if _, ok := u.checked.Load(a.user.Uid); ok {
		return a, nil
	}
	for _, secret := range u.secrets {
		if err := checkUnreadable(ctx, a.user, secret); err != nil {
			return a, &work.Postponed{Err: fmt.Errorf("the worker cannot run jobs as %s: %w", name, err)}
		}
	}
	u.checked.Store(a.user.Uid, true)
	return a, nil
}

// findUser asks getent and id where they exist: a static program sees only the users in /etc/passwd, not
// those of LDAP or SSSD.
func findUser(ctx context.Context, name string) (*syscall.Credential, map[string]string, error) {
	if strings.HasPrefix(name, "-") { // Alpine's getent does not accept "--"
		return nil, nil, errors.New("a user's name cannot start with a hyphen")
	}
	entry, err := exec.CommandContext(ctx, "getent", "passwd", name).Output()
	if errors.Is(err, exec.ErrNotFound) {
		return findLocalUser(name)
	}
	const nameField, uidField, gidField, homeField = 0, 2, 3, 5
	fields := strings.Split(string(entry), ":")
	if err != nil || len(fields) <= homeField {
		return nil, nil, errors.New("getent passwd does not list it")
	}
	groups, err := exec.CommandContext(ctx, "id", "-G", "--", fields[nameField]).Output()
	if err != nil {
		return nil, nil, fmt.Errorf("id -G: %w", err)
	}
	ids, err := credentialOf(fields[uidField], fields[gidField], strings.Fields(string(groups)))
	return ids, userVariables(fields[nameField], fields[homeField]), err
}

var uidMinSetting = regexp.MustCompile(`(?m)^\s*UID_MIN\s+(\d+)`)

// firstRegularUID returns the first id that is not a system user's.
func firstRegularUID() uint32 {
	settings, _ := os.ReadFile("/etc/login.defs")
	if match := uidMinSetting.FindSubmatch(settings); match != nil {
		if id, err := strconv.ParseUint(string(match[1]), 10, 31); err == nil && id > 0 {
			return uint32(id)
		}
	}
	return 1000
}
