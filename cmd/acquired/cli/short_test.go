package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

func expanded(t *testing.T, cmd *cobra.Command, line string) string {
	t.Helper()
	if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
		t.Fatal(err)
	}
	args := cmd.Flags().Args()
	ExpandShortNames(cmd, args)
	return strings.Join(args, " ")
}

func TestExpandShortNames(t *testing.T) {
	submit := argtype.Args{argtype.Queue, argtype.CommandLine}
	for _, c := range []struct {
		types       argtype.Args
		given, want string
	}{
		{argtype.Args{argtype.Project}, "physics/lab", "/project/physics/lab"},
		{argtype.Args{argtype.Project}, "am://project/physics", "am://project/physics"},
		{argtype.Args{argtype.Project}, "/data", "/data"},
		{argtype.Args{argtype.ExactAccount}, "lab/grant", "/account/lab/grant"},
		{argtype.Args{argtype.Dataset, argtype.Repeated(argtype.Text)}, "sky a b", "/data/sky a b"},
		{argtype.Args{argtype.Repeated(argtype.Text), argtype.Dataset}, "a b sky", "a b /data/sky"},
		{argtype.Args{argtype.Project, argtype.Principal, argtype.Text}, "physics ada developer", "/project/physics ada developer"},
		{argtype.Args{argtype.Node}, "physics", "physics"},
		{argtype.Args{argtype.Project, argtype.Resource}, "physics /resource/a 8", "/project/physics /resource/a 8"},
		{argtype.Args{argtype.Repeated(argtype.Queue), argtype.CommandLine}, "a b -- c", "/queue/a /queue/b c"},
		{submit, "short fit.sh", "/queue/short fit.sh"},
		{submit, "--max-cost 3 fit.sh", "fit.sh"},
		{submit, "--max-cost 3 -- true", "true"},
		{submit, "-- true", "true"},
	} {
		cmd := argtype.Declare(&cobra.Command{Use: "verb ROLE ROLE ROLE"}, c.types...)
		cmd.Flags().String("max-cost", "", "")
		if got := expanded(t, cmd, c.given); got != c.want {
			t.Errorf("%v with %q: got %q, want %q", c.types, c.given, got, c.want)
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
