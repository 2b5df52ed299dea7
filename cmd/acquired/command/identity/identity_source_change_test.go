package identity

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/reflect/protoreflect"

	pb "acquired/proto/acquired/v1"
)

func parseSourceChange(args ...string) (*pb.ChangeSourceRequest, error) {
	var f sourceChangeFlags
	cmd := &cobra.Command{Use: "change"}
	cmd.SetIn(strings.NewReader("BEGIN CERTIFICATE"))
	cmd.SetErr(io.Discard)
	f.registerChange(cmd.Flags())
	if err := cmd.ParseFlags(args); err != nil {
		return nil, err
	}
	return f.changeRequest(cmd, "uni")
}

// Each flag must name exactly the fields that it sets: one that names more would reset them.
func TestEverySourceFlagChangesOnlyItsSetting(t *testing.T) {
	var f sourceChangeFlags
	f.registerChange(pflag.NewFlagSet("change", pflag.ContinueOnError))
	turnsOff := map[string]string{"guests": "no_guests", "end-local-passwords": "local_passwords"}
	covered := []string{"name"}
	f.settings.VisitAll(func(flag *pflag.Flag) {
		value := map[string]string{"bool": "true", "duration": "1h", "string": "-", "stringArray": "a"}[flag.Value.Type()]
		if flag.Name == "ldap" {
			value = "ldaps://a,ldaps://b"
		}
		req, err := parseSourceChange("--" + flag.Name + "=" + value)
		if err != nil {
			t.Fatalf("--%s: %v", flag.Name, err)
		}
		want := strings.Fields(turnsOff[flag.Name])
		req.Source.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
			if field.Name() != "name" {
				want = append(want, string(field.Name()))
			}
			return true
		})
		slices.Sort(want)
		if got := slices.Sorted(slices.Values(req.Fields)); !slices.Equal(got, want) {
			t.Errorf("--%s names the fields %q, want %q: see sourceFlagFields", flag.Name, got, want)
		}
		covered = append(covered, req.Fields...)

		cleared, err := parseSourceChange("--clear", flag.Name)
		if slices.Contains(unclearableSourceFlags, flag.Name) != (err != nil) || err == nil && !slices.Equal(cleared.Fields, req.Fields) {
			t.Errorf("--clear %s: got %v, %v; want the fields %q", flag.Name, cleared, err, req.Fields)
		}
	})
	fields := f.config.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if name := string(fields.Get(i).Name()); !slices.Contains(covered, name) {
			t.Errorf("no flag changes %s", name)
		}
	}
}

func TestContradictorySourceChangesAreRefused(t *testing.T) {
	for args, want := range map[string]string{
		"":                            "nothing to change",
		"--clear colour":              "not a setting",
		"--title a --clear title":     "cannot be combined",
		"--guests --no-guests":        "cannot be combined",
		"--guests=false":              "use --no-guests",
		"--end-local-passwords=false": "use --local-passwords",
		"--end-local-passwords --local-passwords": "cannot be combined",
		"--ldap ldaps://a --saml https://b":       "exactly one of",
	} {
		if _, err := parseSourceChange(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
}
