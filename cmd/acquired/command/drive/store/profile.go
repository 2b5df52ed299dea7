package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/cli/argtype"
	pb "acquired/proto/acquired/v1"
)

// "drive lend --profile" writes a profile to the AWS config file. The profile contains no key. Its credential_process
// setting makes S3 clients run "acquired drive lend" whenever they need a temporary key.

var profileName = argtype.LazyRegexp(`^[A-Za-z0-9._-]{1,64}$`)

// processFlag marks the profiles that lend wrote.
const processFlag = "--credential-process"

type savedProfile struct {
	Profile  string `json:"profile"`
	File     string `json:"file"`
	Endpoint string `json:"endpoint"`
	URL      string `json:"url"`
}

func (p savedProfile) Table(w io.Writer) {
	fmt.Fprintf(w, "Saved profile %s in %s\nTry: aws --profile %s s3 ls %s\n", p.Profile, p.File, p.Profile, shellescape.Quote(p.URL))
}

// saveProfile writes a profile that repeats the request with the same program and context. The key goes into
// the cache, and not into the profile.
func saveProfile(ctx context.Context, stderr io.Writer, g *cli.Globals, name string, req *pb.LendRequest, key *pb.LendResponse) (cli.Shape, error) {
	process, err := credentialProcess(ctx, g, req)
	if err != nil {
		return nil, err
	}
	file, err := configFile()
	if err != nil {
		return nil, err
	}
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, cli.Usage("%w", err)
	}
	config, ok := withProfile(string(old), name, []string{"credential_process = " + process, "region = " + key.Region, "endpoint_url = " + key.Endpoint})
	if !ok {
		return nil, cli.Usage("%s already has a profile %s that acquired did not write: choose another name", file, name)
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), cli.ReplaceFile(file, []byte(config))); err != nil {
		return nil, cli.Usage("%w", err)
	}
	cache, err := openKeyCache(ctx, g, req)
	if err != nil {
		return nil, err
	}
	cache.writeOrWarn(stderr, cachedKeyOf(key, time.Now()))
	if lifetime := time.Duration(req.LifetimeSeconds) * time.Second; lifetime != 0 && lifetime < 2*clientRefreshWindow {
		fmt.Fprintln(stderr, "warning: in the last 15 minutes of a key, aws and boto3 run acquired for every request, which is slow: use a --lifetime of 30m or more")
	}
	return savedProfile{name, file, key.Endpoint, "s3://" + key.Bucket + "/" + key.Prefix}, nil
}

func credentialProcess(ctx context.Context, g *cli.Globals, req *pb.LendRequest) (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	_, contextFile, err := g.AwaitContextFile(ctx)
	if err != nil {
		return "", err
	}
	if contextFile, err = filepath.Abs(contextFile); err != nil {
		return "", err
	}
	words := []string{program, "drive", "lend", req.Path, processFlag, "--operation", strings.Join(req.Operations, ","), "--context", contextFile}
	if req.LifetimeSeconds != 0 {
		words = append(words, "--lifetime", fmt.Sprintf("%ds", req.LifetimeSeconds))
	}
	if g.As != "" {
		words = append(words, "--as", g.As)
	}
	return shellescape.QuoteCommand(words), nil
}

// configFile returns the AWS config file, with symbolic links resolved so that replacing it keeps them.
func configFile() (string, error) {
	file := os.Getenv("AWS_CONFIG_FILE")
	if file == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", cli.Usage("%w", err)
		}
		file = filepath.Join(home, ".aws", "config")
	}
	if info, err := os.Stat(file); err != nil {
		return file, nil
	} else if !info.Mode().IsRegular() {
		return "", cli.Usage("the AWS config file %s is not a regular file", file)
	}
	return filepath.EvalSymlinks(file)
}

// withProfile returns config with the named profile created or updated, and all other lines unchanged. ok is false if
// the profile exists but was not written by "drive lend".
func withProfile(config, name string, settings []string) (_ string, ok bool) {
	headers := []string{"[profile " + name + "]"}
	if name == "default" {
		headers = []string{"[default]", "[profile default]"}
	}
	var lines []string
	if config != "" {
		lines = strings.Split(strings.TrimSuffix(config, "\n"), "\n")
	}
	start := slices.IndexFunc(lines, func(line string) bool {
		line = strings.Join(strings.Fields(line), " ")
		return slices.ContainsFunc(headers, func(header string) bool { return strings.HasPrefix(line, header) })
	})
	if start < 0 {
		if len(lines) > 0 {
			lines = append(lines, "")
		}
		return strings.Join(slices.Concat(lines, headers[:1], settings), "\n") + "\n", true
	}
	start++
	end := start
	for end < len(lines) && !strings.HasPrefix(strings.TrimSpace(lines[end]), "[") {
		end++
	}
	section := slices.Clone(lines[start:end])
	if !strings.Contains(strings.Join(section, "\n"), processFlag) {
		return "", false
	}
	settingName := func(line string) string { return strings.TrimRight(strings.SplitN(line, "=", 2)[0], " ") }
	section = slices.DeleteFunc(section, func(line string) bool {
		return slices.ContainsFunc(settings, func(setting string) bool { return settingName(setting) == settingName(line) })
	})
	return strings.Join(slices.Concat(lines[:start], settings, section, lines[end:]), "\n") + "\n", true
}
