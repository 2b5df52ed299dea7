package acl

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	"acquired/cmd/acquired/cli/help"
	"acquired/cmd/acquired/cli/preview"
	pb "acquired/proto/acquired/v1"
)

func aclMkdirCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "mkdir PATH",
		Short:       "Create a directory",
		Annotations: help.Everyday(),
		Example:     "  acquired acl mkdir /data/physics/lhc --parents",
		Args:        cli.Arguments(1, 1, "PATH"),
	}
	createNode(g, cmd, true)
	return argtype.Declare(cmd, argtype.UnresolvedNode)
}

func aclCreateCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "create PATH",
		Short:       "Create a leaf node, such as a role or a data set",
		Annotations: help.Everyday(),
		Example:     "  acquired acl create /role/physics/member --parents",
		Args:        cli.Arguments(1, 1, "PATH"),
	}
	CreateLeaf(g, cmd)
	return argtype.Declare(cmd, argtype.UnresolvedNode)
}

// CreateLeaf sets up cmd to create the leaf node that its argument names.
func CreateLeaf(g *cli.Globals, cmd *cobra.Command) { createNode(g, cmd, false) }

func createNode(g *cli.Globals, cmd *cobra.Command, directory bool) {
	var request cli.RequestFlag
	var parents, ifNotExists bool
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		change := ChangesOf(CreateChange(args[0], directory, parents))
		if !ifNotExists {
			return changeTree(g, cmd, &request, change, saying("Created %s", args[0]))
		}
		return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
			return EnsureNode(ctx, c, &request, change)
		})
	}
	request.Register(cmd.Flags())
	cmd.Flags().BoolVar(&parents, "parents", false, "also create missing directories above the path")
	cmd.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed without a change if it already exists")
}

func aclRemoveCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:         "rm PATH|PATH#TAG-UNIQUE",
		Short:       "Remove a node, or an annotation of a node",
		Annotations: help.Everyday(),
		Long: `rm removes a node, and with -r its descendants. To remove only an annotation, give PATH#TAG-UNIQUE
as shown by acl describe.

Removing a node requires Write on its directory. Below /data, it also requires Admin on the node if
its own denial, or clause that is not a default, keeps you from writing it, or if its own rules keep
you from reading it although you may read its directory.`,
		Example: `  acquired acl rm /data/physics/old -r
  acquired acl rm '/data/physics#clause-2'`,
		Args: cli.Arguments(1, 1, "PATH or PATH#TAG-UNIQUE"),
	}
	cmd.Flags().BoolP("recursive", "r", false, "also remove all nodes below it")
	RemoveNode(g, cmd)
	return argtype.Declare(cmd, argtype.Node)
}

// RemoveNode sets up cmd to remove the node or annotation that its argument names. It removes descendants only if
// cmd has a flag --recursive.
func RemoveNode(g *cli.Globals, cmd *cobra.Command) {
	var request cli.RequestFlag
	var force bool
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		recursive, _ := cmd.Flags().GetBool("recursive")
		change, err := removal(args[0], recursive)
		if err != nil {
			return err
		}
		changes := &pb.ChangeRequest{Changes: []*pb.Change{change}, Force: force}
		if change.GetUnannotate().GetTag() != ClauseTag {
			return changeTree(g, cmd, &request, changes, saying("Removed %s", args[0]))
		}
		return new(preview.Flag).Run(g, cmd, func(ctx context.Context, c *client.Client) (preview.Plan, error) {
			return planChange(ctx, c, cmd, &request, changes, reporting("Removed %s", args[0])), nil
		})
	}
	request.Register(cmd.Flags())
	forceFlag(cmd, &force)
	removesNode := func(args []string) bool { return !strings.Contains(args[0], "#") }
	cli.AskFirst(cmd, removesNode)
}

// ForceHelp is the help of --force.
const ForceHelp = "operators only: apply the change even if it leaves a node without an administrator, or removes a role in use"

func forceFlag(cmd *cobra.Command, force *bool) {
	cmd.Flags().BoolVar(force, "force", false, ForceHelp)
}

// removal parses the argument of "acl rm", and returns the change that removes the node or the annotation.
func removal(argument string, recursive bool) (*pb.Change, error) {
	p, name, ok := strings.Cut(argument, "#")
	if !ok {
		return &pb.Change{Change: &pb.Change_Remove{Remove: &pb.RemoveNode{Path: p, Recursive: recursive}}}, nil
	}
	if recursive {
		return nil, cli.Usage("cannot use -r with the annotation %q: -r removes only nodes", argument)
	}
	tag, unique, ok := cutAnnotationName(name)
	if !ok {
		return nil, cli.WithHint(cli.Usage("%q is not TAG-UNIQUE, such as clause-2", name), "acquired acl describe %s", p)
	}
	return UnannotateChange(p, tag, unique, 0), nil
}

// annotationName returns the name of an annotation on its node, such as clause-2.
func annotationName(tag string, unique uint64) string { return tag + "-" + cli.Number(unique) }

// cutAnnotationName is the inverse of annotationName.
func cutAnnotationName(name string) (tag string, unique uint64, ok bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 {
		return "", 0, false
	}
	unique, err := strconv.ParseUint(name[i+1:], 10, 64)
	return name[:i], unique, err == nil && unique > 0
}

// LimitToDirectory makes a verb refuse a path outside the directory of a kind of node, such as /role.
// Only list takes that directory itself, which is its default.
func LimitToDirectory(cmd *cobra.Command, kind string) {
	run, directory := cmd.RunE, "/"+kind
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Name() == "list" && (len(args) == 0 || args[0] == directory) {
			return run(cmd, []string{directory})
		}
		path, err := cli.ParsePath(args[0])
		if err != nil {
			return err
		}
		if !strings.HasPrefix(path, directory+"/") {
			return cli.WithHint(cli.Usage("%s is not a %s: it is not below %s", path, kind, directory), "for other paths, see acquired acl --help")
		}
		return run(cmd, []string{path})
	}
}
