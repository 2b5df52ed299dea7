package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"acquired/client"
	"acquired/jepsen/versus/internal/harness"
	pb "acquired/proto/acquired/v1"
)

// acquired is three nodes, which are called as an ordinary workload.
type acquired struct{ pool }

func (*acquired) String() string { return "acquired" }

func startAcquired(ctx context.Context, s settings, servers *harness.Processes, w *world) (*acquired, error) {
	if err := servers.Run(ctx, s.acquired, "cluster", "init", "cluster", "--host", "127.0.0.1", "--base-port", strconv.Itoa(s.basePort)); err != nil {
		return nil, err
	}
	for _, node := range []string{"node1", "node2", "node3"} {
		if err := servers.Start(ctx, s.acquired, "agent", "--config", filepath.Join("cluster", node, "agent.yaml")); err != nil {
			return nil, err
		}
	}
	if err := loadTree(ctx, filepath.Join(servers.Folder, "cluster", "operator.context"), w); err != nil {
		return nil, err
	}
	contextFile := filepath.Join(servers.Folder, "service.context")
	if err := servers.Run(ctx, s.acquired, "identity", "certificate", service, "--files", "cluster", "--context-file", contextFile); err != nil {
		return nil, err
	}
	a := new(acquired)
	if err := a.connect(contextFile); err != nil {
		return nil, err
	}
	// A consistent read makes each node catch up.
	for range connections {
		if err := w.repeated[0].verify(ctx, a, true); err != nil {
			return nil, err
		}
	}
	return a, nil
}

func loadTree(ctx context.Context, contextFile string, w *world) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	config.MembersDir = "" // leave nothing in the home directory
	operator, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer operator.Close()
	for changes := range slices.Chunk(treeOf(w), 1000) {
		if _, err := operator.Acl.Change(ctx, &pb.ChangeRequest{Changes: changes}); err != nil {
			return err
		}
	}
	return nil
}

func (a *acquired) connect(contextFile string) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	certificate, key, err := config.GetCertificate()
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(config.CA)
	return a.dial(config.Addresses, credentials.NewTLS(&tls.Config{
		ServerName: "node." + config.Cluster + ".acquired.internal", RootCAs: roots, Certificates: []tls.Certificate{pair},
	}))
}

func (a *acquired) acl() pb.AclClient { return pb.NewAclClient(a.next()) }

func (a *acquired) check(ctx context.Context, user, file int, consistent bool) (bool, error) {
	if consistent {
		ctx = metadata.AppendToOutgoingContext(ctx, "acquired-read", string(client.Latest))
	}
	res, err := a.acl().Check(ctx, &pb.CheckRequest{Principal: userPath(user), Operation: "Read", Path: filePath(file)})
	return res.GetAllowed(), err
}

func (a *acquired) filesOf(ctx context.Context, user int) ([]int, error) {
	res, err := a.acl().WhatCan(ctx, &pb.WhatCanRequest{Principal: userPath(user), Operation: "Read", Under: "/data"})
	if err != nil {
		return nil, err
	}
	files := slices.DeleteFunc(res.Paths, func(p string) bool { return strings.Count(p, "/") == 2 })
	if folders := len(res.Paths) - len(files); folders != groupsPerUser {
		return nil, fmt.Errorf("folders of user %d: got %d, want %d", user, folders, groupsPerUser)
	}
	return numbersOf(files)
}

func (a *acquired) readersOf(ctx context.Context, file int) ([]int, error) {
	res, err := a.acl().WhoCan(ctx, &pb.WhoCanRequest{Operation: "Read", Path: filePath(file)})
	if err != nil {
		return nil, err
	}
	return numbersOf(res.Principals)
}

func (a *acquired) createFile(ctx context.Context, file int) error {
	change := create(inbox + "/" + strconv.Itoa(file))
	_, err := a.acl().Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	return err
}

func (a *acquired) setMember(ctx context.Context, user, group int, isMember bool) error {
	change := revokeOnlyRole(userPath(user))
	if isMember {
		change = grant(userPath(user), groupPath(group))
	}
	_, err := a.acl().Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	return err
}
