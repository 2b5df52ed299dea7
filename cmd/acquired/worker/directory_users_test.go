package worker

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"acquired/jepsen/programtest"
)

// useDirectory makes the name service know a user and a group that are not in /etc, as LDAP does.
func useDirectory(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it runs getent")
	}
	libraries, err := filepath.Glob("/usr/lib/*/libnss_wrapper.so")
	if err != nil || len(libraries) == 0 {
		programtest.Missing(t, "libnss-wrapper")
	}
	t.Setenv("LD_PRELOAD", libraries[0])
	for variable, entries := range map[string]string{
		"NSS_WRAPPER_PASSWD": "batch-jobs:x:731000:731001::/home/batch-jobs:/bin/sh\n",
		"NSS_WRAPPER_GROUP":  "physics:x:731001:\nsoftware:x:731005:batch-jobs\n",
	} {
		file := filepath.Join(t.TempDir(), variable)
		if err := os.WriteFile(file, []byte(entries), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv(variable, file)
	}
}

func TestUserFlagFindsUsersOfADirectory(t *testing.T) {
	useDirectory(t)
	if os.Geteuid() != 0 {
		t.Skip("--user requires root")
	}
	for _, name := range []string{"batch-jobs", "731000"} {
		ids, variables, err := lookUpUser(name)
		if err != nil || ids.Uid != 731000 || !slices.Contains(ids.Groups, 731005) || variables["HOME"] != "/home/batch-jobs" {
			t.Errorf("--user %s: got %+v, %v, %v, want batch-jobs with its groups and home", name, ids, variables, err)
		}
	}
	for _, name := range []string{"batch", "--"} {
		if ids, _, err := lookUpUser(name); err == nil {
			t.Errorf("--user %s: got %+v, want an error", name, ids)
		}
	}
}

func TestUIDRangeSkipsIDsOfADirectory(t *testing.T) {
	useDirectory(t)
	uids, err := parseUIDRange("731000-731002")
	if err != nil {
		t.Fatal(err)
	}
	if uids.locks, err = os.Create(filepath.Join(t.TempDir(), "locks")); err != nil {
		t.Fatal(err)
	}
	defer uids.locks.Close()
	if got, err := uids.take(t.Context()); err != nil || got.user.Uid != 731002 {
		t.Errorf("the first job: got %+v, %v, want the id 731002", got.user, err)
	}
	if got, err := uids.take(t.Context()); err == nil {
		t.Errorf("the second job: got %+v, want no free id", got.user)
	}
}
