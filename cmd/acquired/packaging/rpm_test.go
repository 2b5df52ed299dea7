package packaging_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/cmd/acquired/clitest"
	"acquired/jepsen/programtest"
)

const (
	reloadCall = "daemon-reload\n"
	stopCall   = "stop acquired@*.service acquired-slurm.service acquired-backup.service\n"
)

func TestRPM(t *testing.T) {
	for _, program := range []string{"rpm", "dpkg-deb", "useradd"} {
		programtest.Need(t, program)
	}
	if os.Getuid() != 0 {
		programtest.Missing(t, "root, which rpm needs to run a package's scripts in a chroot,")
	}
	dist := t.TempDir()
	program := filepath.Join(dist, "acquired")
	noError(t, programtest.Build(program))
	output(t, exec.Command("sh", "package.sh", dist, program))
	rpm := onlyFile(t, dist+"/acquired-*.rpm")
	deb := onlyFile(t, dist+"/acquired_*.deb")

	t.Run("install, upgrade and remove", func(t *testing.T) {
		root := newRPMRoot(t)
		root.rpm(t, "--upgrade", rpm)
		root.wantSystemctl(t, reloadCall)
		root.wantUser(t)
		wantFilesOfDebianPackage(t, root, deb)
		demo := exec.Command("sh", "../demo.sh", root.path("usr/bin/acquired"))
		demo.Env = append(os.Environ(), fmt.Sprint("BASE_PORT=", clitest.FreePorts(t, 3)))
		output(t, demo)

		// A reinstallation passes the scripts the same arguments as an upgrade.
		data := root.path("var/lib/acquired/data")
		noError(t, os.WriteFile(data, nil, 0o600))
		root.rpm(t, "--reinstall", rpm)
		root.wantSystemctl(t, reloadCall)

		root.rpm(t, "--erase", "acquired")
		root.wantSystemctl(t, stopCall)
		root.wantUser(t)
		_, err := os.Stat(data)
		noError(t, err)
		for _, name := range []string{"usr/bin/acquired", "usr/lib/systemd/system/acquired@.service", "usr/share/doc/acquired"} {
			if _, err := os.Stat(root.path(name)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the removal left /%s: %v", name, err)
			}
		}
	})
	for _, ansible := range []string{"ansible-playbook", "ansible-playbook-newest"} {
		t.Run(ansible, func(t *testing.T) { testRoleInstalls(t, programtest.Need(t, ansible), rpm) })
	}
}

func testRoleInstalls(t *testing.T, ansible, rpm string) {
	root := newRPMRoot(t)
	roles, err := filepath.Abs("ansible/roles")
	noError(t, err)
	play := func(flags ...string) string {
		variables := fmt.Sprintf("acquired_package=%s acquired_package_copy=%s/acquired.rpm", rpm, root.home)
		cmd := exec.Command(ansible, "-i", "127.0.0.1,", "-e", variables, "testdata/install-rpm.yaml")
		cmd.Args = append(cmd.Args, flags...)
		cmd.Env = append(root.environment(), "ANSIBLE_CONFIG=testdata/ansible.cfg", "ANSIBLE_ROLES_PATH="+roles)
		return output(t, cmd)
	}
	play("--check")
	root.wantSystemctl(t, "")
	play()
	root.wantSystemctl(t, reloadCall)
	root.rpm(t, "--query", "acquired")
	if again := play(); !strings.Contains(again, " changed=0 ") {
		t.Errorf("a second run changed something:\n%s", again)
	}
}

func wantFilesOfDebianPackage(t *testing.T, root rpmRoot, deb string) {
	t.Helper()
	debian := t.TempDir()
	output(t, exec.Command("dpkg-deb", "--extract", deb, debian))
	// The two families of systems keep the completions of zsh in different places.
	noError(t, os.Rename(debian+"/usr/share/zsh/vendor-completions", debian+"/usr/share/zsh/site-functions"))
	want := describeFiles(t, debian, strings.Fields(output(t, exec.Command("find", debian, "-type", "f", "-printf", "/%P\n"))))
	got := describeFiles(t, root.dir, strings.Fields(root.rpm(t, "--query", "--list", "acquired")))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("files (-Debian package +RPM):\n%s", diff)
	}
}

// describeFiles returns the mode and checksum of each of the named files that is not a directory.
func describeFiles(t *testing.T, dir string, names []string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, name := range names {
		info, err := os.Stat(dir + name)
		noError(t, err)
		if info.IsDir() {
			continue
		}
		content, err := os.ReadFile(dir + name)
		noError(t, err)
		files[name] = fmt.Sprintf("%v %x", info.Mode(), sha256.Sum256(content))
	}
	return files
}

// An rpmRoot is a system that has only what the package's scripts need. See testdata/rpm-root.sh.
type rpmRoot struct {
	home string
	dir  string
}

func newRPMRoot(t *testing.T) rpmRoot {
	home := t.TempDir()
	output(t, exec.Command("sh", "testdata/rpm-root.sh", home))
	return rpmRoot{home: home, dir: filepath.Join(home, "root")}
}

func (r rpmRoot) path(name string) string { return filepath.Join(r.dir, name) }

func (r rpmRoot) environment() []string {
	return []string{"PATH=" + r.home + "/bin:/usr/bin:/bin", "HOME=" + r.home, "LC_ALL=C.UTF-8"}
}

func (r rpmRoot) rpm(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command(r.home+"/bin/rpm", args...)
	cmd.Env = r.environment()
	printed := output(t, cmd)
	// If a script fails after the installation, rpm only warns.
	if strings.Contains(printed, "scriptlet failed") {
		t.Fatalf("%s:\n%s", cmd, printed)
	}
	return printed
}

// wantSystemctl checks the calls of systemctl since the last check.
func (r rpmRoot) wantSystemctl(t *testing.T, want string) {
	t.Helper()
	got, err := os.ReadFile(r.path("systemctl.log"))
	noError(t, err)
	if string(got) != want {
		t.Errorf("systemctl got %q, want %q", got, want)
	}
	noError(t, os.Truncate(r.path("systemctl.log"), 0))
}

func (r rpmRoot) wantUser(t *testing.T) {
	t.Helper()
	users, err := os.ReadFile(r.path("etc/passwd"))
	noError(t, err)
	if !regexp.MustCompile(`(?m)^acquired:.*:/var/lib/acquired:/usr/sbin/nologin$`).Match(users) {
		t.Errorf("the user acquired is missing from:\n%s", users)
	}
}

func onlyFile(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) != 1 {
		t.Fatalf("%s matches %q (%v), want one file", pattern, files, err)
	}
	return files[0]
}

// output runs a command, which must succeed, and returns all that it printed.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	printed, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, printed)
	}
	return string(printed)
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
