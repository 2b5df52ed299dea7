package drive

import (
	"context"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/text/unicode/norm"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func isRemote(s string) bool {
	return strings.HasPrefix(s, "/drive/") || strings.HasPrefix(s, "share:")
}

// normalizeArguments wraps a command so that it converts drive paths to Unicode NFC, because a cluster does that
// itself only from format 4 on. The local paths of put and get are left unchanged.
func normalizeArguments(g *cli.Globals, cmd *cobra.Command) {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var unusual []*string
		for i, arg := range args {
			local := cmd.Name() == "put" && i < len(args)-1 || cmd.Name() == "get" && i > 0
			switch {
			case local:
			case !utf8.ValidString(arg):
				return fault.Invalid.New("%s is not valid UTF-8", fault.Quote(arg))
			case isRemote(arg) && !norm.NFC.IsNormalString(arg):
				unusual = append(unusual, &args[i])
			}
		}
		if err := normalizePaths(cmd.Context(), g, unusual); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

func normalizePaths(ctx context.Context, g *cli.Globals, paths []*string) error {
	if len(paths) == 0 {
		return nil
	}
	c, err := g.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, p := range paths {
		if *p, err = normalPath(ctx, c.Drive, *p); err != nil {
			return err
		}
	}
	return nil
}

// normalPath converts a path to NFC, except for the longest prefix that exists exactly as it was typed. That prefix
// is kept because format 3 stored names without normalizing them.
func normalPath(ctx context.Context, api pb.DriveClient, typed string) (string, error) {
	for start := typed; !norm.NFC.IsNormalString(start); start = start[:strings.LastIndexByte(strings.TrimSuffix(start, "/"), '/')+1] {
		_, err := api.Stat(ctx, &pb.StatFileRequest{Path: start})
		if err == nil {
			return start + norm.NFC.String(typed[len(start):]), nil
		}
		if errors.Is(err, fault.Unavailable) {
			return "", err
		}
	}
	return norm.NFC.String(typed), nil
}
