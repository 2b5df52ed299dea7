package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	"acquired/proto/fault"
	"acquired/server/transport/pki"
)

// This file decides which host names and addresses a node's certificate has.

// namesFile, in a cluster directory, lists the names that all nodes' certificates share, such as a load balancer's.
const namesFile = "ca/names"

// maxNames limits the shared names, which every handshake sends.
const maxNames = 32

// checkNames validates the values of --name.
func checkNames(names []string) error {
	if len(names) > maxNames {
		return cli.Usage("--name lists %d names, over the limit of %d", len(names), maxNames)
	}
	for _, name := range names {
		if err := pki.ValidateHost(name); err != nil {
			return cli.Usage("--name: %w", err)
		}
	}
	return nil
}

func encodeNames(names []string) []byte { return []byte(strings.Join(names, "\n") + "\n") }

// readNames returns the shared names of a cluster directory.
func readNames(folder string) ([]string, error) {
	content, err := os.ReadFile(filepath.Join(folder, namesFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, &cli.UsageError{Err: err}
	}
	return strings.Fields(string(content)), nil
}

// checkHasNames returns an error unless the cluster directory has all the given shared names.
func checkHasNames(folder string, wanted []string) error {
	names, err := readNames(folder)
	if err != nil {
		return err
	}
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			err := fault.Exists.New("%s has a cluster, but its certificates lack the name %s", folder, name)
			return cli.WithHint(err, "acquired cluster renew --files %s --name %s", folder, strings.Join(wanted, ","))
		}
	}
	return nil
}

// certifiedHosts returns the hosts for the node's certificate: the one that it advertises, the shared names, and
// loopback, where its HTTPS port listens at first.
func (c AgentConfig) certifiedHosts(names []string) []string {
	hosts := append([]string{"localhost", "127.0.0.1"}, names...)
	if host := c.advertisedHost(); host != "" {
		hosts = append(hosts, host)
	}
	return hosts
}
