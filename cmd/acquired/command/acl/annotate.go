package acl

import (
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/fsm/identity"
	pb "acquired/proto/acquired/v1"
)

func aclAnnotateCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	var times TimesFlag
	var unique uint64
	var version int64
	cmd := &cobra.Command{
		Use:         "annotate PATH TAG=TEXT",
		Short:       "Attach a text annotation to a path",
		Annotations: help.Everyday(),
		Long: `annotate attaches TEXT to a path, under a tag of a-z, 0-9 and "-", or one such as example.org/ticket.
Use @FILE to read the text from a file, or - for standard input.

Without --unique, it adds another annotation with the tag: to replace them, use acl set. With --unique,
it writes the annotation with that number, provided that its current version is --version.

On a user or workload, a new ssh-public-key annotation is saved as ssh-pubkey, the tag of login keys.`,
		Example: `  acquired acl annotate /data/physics owner='Alice Ng'
  acquired acl annotate /data/physics data-info=@info.json --unique 1 --version -1`,
		Args: cli.Arguments(2, 2, "PATH TAG=TEXT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			tag, text, ok := strings.Cut(args[1], "=")
			if !ok || tag == "" {
				return cli.Usage("%q is not TAG=TEXT", args[1])
			}
			if version != 0 && unique == 0 {
				return cli.Usage("--version requires --unique, which identifies the annotation")
			}
			text, err := readText(cmd.InOrStdin(), text)
			if err != nil {
				return err
			}
			start, end, err := times.Parse(time.Now())
			if err != nil {
				return err
			}
			if unique == 0 { // --unique refers to the tag exactly as it was typed
				tag = canonicalTag(args[0], tag)
			}
			a := &pb.Annotation{
				Tag: tag, Unique: unique, StartUnixNanos: start, EndUnixNanos: end, Content: &pb.Annotation_Text{Text: text},
			}
			return changeTree(g, cmd, &request, ChangesOf(AnnotateChange(args[0], a, version)), func(answer *pb.ChangeResponse) cli.Shape {
				saved := AnnotatedBy(answer)
				return cli.Say(saved, "Saved annotation %s#%s (version %d)", args[0], annotationName(tag, saved.Unique), saved.Version)
			})
		},
	}
	argtype.Declare(cmd, argtype.Node, argtype.Text)
	request.Register(cmd.Flags())
	cmd.Flags().Uint64Var(&unique, "unique", 0, "number of the annotation among those with its tag (default: the next free number)")
	cmd.Flags().Int64Var(&version, "version", 0, "the expected current version: 0 if it must not exist, -1 for any")
	times.Register(cmd)
	return cmd
}

// canonicalTag accepts the spelling that Access Manager's README uses for a login key.
func canonicalTag(at, tag string) string {
	_, err := identity.ParsePrincipal(at)
	if err == nil && tag == "ssh-public-key" {
		return SSHKeyTag
	}
	return tag
}

// readText returns the content of FILE for "@FILE", standard input for "-", and otherwise the argument itself.
func readText(in io.Reader, argument string) (string, error) {
	path, ok := strings.CutPrefix(argument, "@")
	if !ok && argument == "-" {
		path, ok = argument, true
	}
	if !ok {
		return argument, nil
	}
	content, err := cli.ReadInput(in, path)
	return string(content), err
}
