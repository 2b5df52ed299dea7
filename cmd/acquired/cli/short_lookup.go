package cli

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	// maxSearched is how many paths are read to find a name.
	maxSearched = 100_000
	// maxListed is how many paths an error lists.
	maxListed = 20
)

// applyNameRules makes a command, and those below it, look up short names before their other checks.
func (g *Globals) applyNameRules(cmd *cobra.Command) {
	for _, below := range cmd.Commands() {
		g.applyNameRules(below)
	}
	markOwnOptional(cmd)
	checks := cmd.PreRunE
	cmd.PreRunE = g.lookUpNames
	if checks != nil {
		Check(cmd, checks)
	}
}

// lookUpNames replaces the short names that ExpandShortNames left. It connects only if there is one.
func (g *Globals) lookUpNames(cmd *cobra.Command, args []string) (err error) {
	var c *client.Client
	replaceNames(cmd, args, func(kind nameKind, name string) (found string) {
		if err != nil || kind.lookup == byCommand {
			return name
		}
		if c == nil {
			if c, err = g.Connect(cmd.Context()); err != nil {
				return name
			}
		}
		found, err = kind.find(cmd.Context(), c, name)
		isObvious := found == name || found == kind.directory+"/"+name || found == "/project/"+name || kind == personName
		if err == nil && !isObvious && g.Output == FormatTable {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s is %s\n", name, found)
		}
		return found
	})
	if c != nil {
		c.Close()
	}
	return err
}

// find returns the path for a short name. If nothing matches, the command is left to report that.
func (k nameKind) find(ctx context.Context, c *client.Client, name string) (string, error) {
	if k.lookup == byPerson {
		return findPrincipal(ctx, c, name)
	}
	matches, err := k.matches(ctx, c, name)
	switch {
	case err != nil:
		return "", HintRead(err)
	case len(matches) > 0:
		return onlyMatch(name, matches)
	case k.lookup == byLevels:
		return "/project/" + name, nil
	case k.directory == "/":
		return name, nil
	}
	return k.directory + "/" + name, nil
}

// FindAccount returns the visible account with a short name, or "" if there is none.
func FindAccount(ctx context.Context, c *client.Client, name string) (string, error) {
	matches, err := accountName.matches(ctx, c, name)
	if err != nil || len(matches) == 0 {
		return "", err
	}
	return onlyMatch(name, matches)
}

func onlyMatch(name string, matches []string) (string, error) {
	if len(matches) == 1 {
		return matches[0], nil
	}
	refusal := fault.Conflict.New("%q is ambiguous: it could be %s", name, listPaths(matches))
	candidates := strings.Join(matches[:min(len(matches), maxListed)], " ")
	return "", WithHint(refusal.With("reason", "ambiguous").With("candidates", candidates), "use the full path")
}

func listPaths(paths []string) string {
	if len(paths) > maxListed {
		return fmt.Sprintf("%s or %d more", strings.Join(paths[:maxListed], ", "), len(paths)-maxListed)
	}
	return strings.Join(paths, " or ")
}

// matches returns every path that the caller could mean by a name.
func (k nameKind) matches(ctx context.Context, c *client.Client, name string) ([]string, error) {
	switch k.lookup {
	case byDrive:
		drives, err := visibleDrives(ctx, c)
		return pathsInDrives(drives, name), err
	case byAudience:
		return pathsEndingIn(ctx, c, name, "/project", "/role")
	case byLevels:
		_, err := c.Acl.Describe(ctx, &pb.DescribeRequest{Path: "/project/" + name})
		if !errors.Is(err, fault.NotFound) {
			return []string{"/project/" + name}, nil
		}
		return pathsEndingIn(ctx, c, name, "/data", "/drive", "/project", "/queue", "/resource", "/workload")
	}
	return pathsEndingIn(ctx, c, name, k.directory)
}

// pathsEndingIn returns the visible paths in some directories whose last parts are the name.
func pathsEndingIn(ctx context.Context, c *client.Client, name string, directories ...string) (matches []string, _ error) {
	suffix := "/" + strings.TrimRight(name, "/")
	for _, directory := range directories {
		paths, err := permittedPaths(ctx, c, "View", directory)
		if err != nil {
			return nil, err
		}
		for _, p := range paths {
			mirrorsProject := strings.HasPrefix(p, "/role/in/") && !strings.Contains(p, "+")
			if p != directory && !mirrorsProject && strings.HasSuffix(p, suffix) {
				matches = append(matches, p)
			}
		}
	}
	return matches, nil
}

// permittedPaths returns where the caller may perform an operation. Unlike a listing, it requires no
// permission on the directory.
func permittedPaths(ctx context.Context, c *client.Client, operation, directory string) ([]string, error) {
	return search(10_000, func(cursor string, limit uint32) ([]string, string, error) {
		page, err := c.Acl.WhatCan(ctx, &pb.WhatCanRequest{Operation: operation, Under: directory, Cursor: cursor, Limit: limit})
		return page.GetPaths(), page.GetCursor(), err
	})
}

// search reads a whole list. It never returns a part, in which an ambiguous name could look unique.
func search[T any](pageSize uint32, ask func(cursor string, limit uint32) ([]T, string, error)) ([]T, error) {
	all, cursor, err := Gather(&ListFlags{Most: maxSearched, Page: pageSize}, ask)
	switch {
	case errors.Is(err, fault.NotFound):
		return nil, nil
	case cursor != "":
		return nil, fault.Exhausted.New("there are more than %d paths to search for a short name: use the full path", maxSearched)
	}
	return all, err
}

func visibleDrives(ctx context.Context, c *client.Client) ([]*pb.DriveInfo, error) {
	return search(1000, func(cursor string, limit uint32) ([]*pb.DriveInfo, string, error) {
		page, err := c.Drive.Drives(ctx, &pb.DrivesRequest{Cursor: cursor, Limit: limit})
		return page.GetDrives(), page.GetCursor(), err
	})
}

// pathsInDrives returns the paths for a name that starts with a drive, or with a project that has one.
func pathsInDrives(drives []*pb.DriveInfo, name string) (matches []string) {
	first, _, _ := strings.Cut(name, "/")
	for _, drive := range drives {
		if strings.HasPrefix(drive.Path, "/drive/"+first+"/") {
			matches = append(matches, "/drive/"+name)
		}
		for above := path.Dir(drive.Path); len(above) > 1; above = path.Dir(above) {
			if full := above + "/" + name; strings.HasPrefix(full+"/", drive.Path+"/") {
				matches = append(matches, full)
			}
		}
	}
	slices.Sort(matches)
	return slices.Compact(matches)
}

// hintNamesakes lists the deeper paths that a missing project, resource, queue or role may have meant. They are
// never used in its place: removing the role "member" twice must not remove /role/physics/member.
func (g *Globals) hintNamesakes(ctx context.Context, err error) error {
	refusal, ok := errors.AsType[*fault.Fault](err)
	if !ok || g.Output != FormatTable {
		return err
	}
	missing := refusal.Details["path"]
	top, name, _ := strings.Cut(strings.TrimPrefix(missing, "/"), "/")
	if name == "" || !slices.Contains([]string{"project", "resource", "queue", "role"}, top) {
		return err
	}
	c, failed := g.Connect(ctx)
	if failed != nil {
		return err
	}
	defer c.Close()
	matches, _ := pathsEndingIn(ctx, c, name, "/"+top)
	if len(matches) == 0 || slices.Contains(matches, missing) {
		return err
	}
	return &hintedError{err, "did you mean " + listPaths(matches) + "?"}
}
