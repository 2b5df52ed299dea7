package service

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the read-only steps of "service create". They find out what an earlier run has created, and refuse
// bad input before anything is written. A run marks its nodes with an annotation that names the service's resource.

// describe returns nil for a node that does not exist.
func (s *setup) describe(ctx context.Context, path string) (*pb.DescribeResponse, error) {
	node, err := s.client.Acl.Describe(ctx, &pb.DescribeRequest{Path: path})
	if errors.Is(err, fault.NotFound) {
		return nil, nil
	}
	return node, err
}

// markOf returns the annotation with a tag that ties a node to this service, or nil.
func (s *setup) markOf(node *pb.DescribeResponse, tag string) *pb.Annotation {
	for _, a := range node.GetAnnotations() {
		if a.Tag == tag && a.GetText() == s.Resource {
			return a
		}
	}
	return nil
}

func (s *setup) inspectNames(ctx context.Context) error {
	role, err := s.describe(ctx, s.Role)
	if err != nil {
		return err
	}
	s.workload, err = s.describe(ctx, s.Workload)
	if err != nil {
		return err
	}
	s.resource, err = s.describe(ctx, s.Resource)
	if err != nil {
		return err
	}
	for _, node := range []*pb.DescribeResponse{s.resource, role, s.workload} {
		if node != nil && s.markOf(node, serviceTag) == nil && !s.isUnfinishedResource(node) {
			return cli.WithHint(fault.Exists.New("%s exists, and was not created for this service", node.Node.Path), "choose another name")
		}
	}
	s.hasRole = role != nil
	// The keys and role holders of a removed service must not be able to charge for a new one.
	if s.resource == nil && (s.hasRole || s.workload != nil) && s.markOf(s.workload, pendingTag) == nil {
		return cli.WithHint(fault.Exists.New("%s or %s is left over from an earlier service with this name", s.Workload, s.Role),
			"remove them with acquired acl rm, or choose another name")
	}
	return nil
}

// isUnfinishedResource reports whether an interrupted run has created the node, but not yet marked it.
func (s *setup) isUnfinishedResource(node *pb.DescribeResponse) bool {
	return node == s.resource && len(node.Annotations) == 0 && s.markOf(s.workload, pendingTag) != nil
}

func (s *setup) inspectRevenue(ctx context.Context) error {
	if s.preview == nil {
		return nil
	}
	asset := s.preview.Prices[0].Asset
	account, err := s.client.Ledger.Account(ctx, &pb.AccountRequest{Path: s.Revenue})
	switch {
	case errors.Is(err, fault.NotFound):
		return cli.WithHint(fault.NotFound.New("revenue account %s not found", s.Revenue),
			"acquired account create %s --asset %s", s.Revenue, asset)
	case errors.Is(err, fault.Denied):
		return cli.WithHint(err, "you need Read and Spend on the revenue account: give yourself both with acquired permission grant, or open one with acquired account create --for USER")
	case err != nil:
		return err
	case account.Asset != asset:
		return cli.Usage("the price is in %s, but %s holds %s", asset, s.Revenue, account.Asset)
	case account.State != "open":
		return fault.Conflict.New("the revenue account %s is %s", s.Revenue, account.State)
	}
	return nil
}

// inspectFile accepts a file that can be created, or that already has a valid key of the workload.
func (s *setup) inspectFile(ctx context.Context) error {
	_, err := os.Lstat(s.ContextFile)
	if errors.Is(err, fs.ErrNotExist) {
		return checkWritable(filepath.Dir(s.ContextFile))
	}
	if err != nil {
		return cli.Usage("--context-file: %w", err)
	}
	taken := cli.WithHint(fault.Exists.New("%s already exists, and contains no valid key for %s", s.ContextFile, s.Workload), "choose another --context-file")
	existing, err := cli.ReadContextFile(s.ContextFile)
	if err != nil || s.workload == nil {
		return taken
	}
	list, err := s.client.Identity.AccessKeys(ctx, &pb.AccessKeysRequest{Principal: s.Workload})
	if err != nil {
		return err
	}
	for _, key := range list.Keys {
		if strings.HasPrefix(existing.Token, key.Id+":") {
			s.AccessKeyID = key.Id
			return nil
		}
	}
	return taken
}

func checkWritable(directory string) error {
	probe, err := os.CreateTemp(directory, ".context.*")
	if err != nil {
		return cli.Usage("--context-file: cannot create a file in %s: %w", directory, errors.Unwrap(err))
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}
