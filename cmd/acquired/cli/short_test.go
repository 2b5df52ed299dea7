package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	pb "acquired/proto/acquired/v1"
)

func TestExpandShortNames(t *testing.T) {
	const submit = "submit QUEUE {SCRIPT [ARGUMENT...] | -- COMMAND...}"
	for _, c := range []struct{ noun, use, given, want string }{
		{"project", "show PATH", "physics/lab", "/project/physics/lab"},
		{"project", "show PATH", "am://project/physics", "am://project/physics"},
		{"ledger", "open-account PATH", "lab/grant", "/account/lab/grant"},
		{"drive", "sign PATH NAME...", "sky a b", "/data/sky a b"},
		{"slurm", "bind PROJECT ACCOUNT", "physics phys", "/project/physics phys"},
		{"project", "give PROJECT PRINCIPAL ROLE", "physics ada developer", "/project/physics ada developer"},
		{"acl", "describe PATH", "physics", "physics"},
		{"acl", "review PATH", "physics", "/project/physics"},
		{"acl", "review PATH", "/data", "/data"},
		{"quota", "set PROJECT RESOURCE [TOTAL]", "physics /resource/a 8", "/project/physics /resource/a 8"},
		{"worker", "run QUEUE... [-- COMMAND...]", "a b -- c", "/queue/a /queue/b c"},
		{"job", submit, "short fit.sh", "/queue/short fit.sh"},
		{"job", submit, "--max-cost 3 fit.sh", "fit.sh"},
		{"job", submit, "--max-cost 3 -- true", "true"},
		{"job", submit, "-- true", "true"},
	} {
		cmd := &cobra.Command{Use: c.use}
		cmd.Flags().String("max-cost", "", "")
		Noun("acquired", "", Noun(c.noun, "", cmd))
		if err := cmd.ParseFlags(strings.Fields(c.given)); err != nil {
			t.Fatal(err)
		}
		args := cmd.Flags().Args()
		ExpandShortNames(cmd, args)
		if got := strings.Join(args, " "); got != c.want {
			t.Errorf("%s %s with %q: got %q, want %q", c.noun, c.use, c.given, got, c.want)
		}
	}
}

func TestPathsInDrives(t *testing.T) {
	drives := []*pb.DriveInfo{{Path: "/drive/lab/data"}, {Path: "/drive/lab/sky"}, {Path: "/drive/sky/data"}, {Path: "/drive/lab/sub/raw"}}
	for name, want := range map[string]string{
		"lab":           "/drive/lab",
		"lab/data/a/":   "/drive/lab/data/a/",
		"raw/a.csv":     "/drive/lab/sub/raw/a.csv",
		"sub/raw":       "/drive/lab/sub/raw",
		"data/a.csv":    "/drive/lab/data/a.csv /drive/sky/data/a.csv",
		"sky/data":      "/drive/sky/data",
		"database":      "",
		"hidden/data/a": "",
	} {
		if got := strings.Join(pathsInDrives(drives, name), " "); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
