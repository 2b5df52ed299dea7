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
type acquired struct {
	pool
	name string
	// operatorContext is the context file with which the world is loaded.
	operatorContext string
}

func (a *acquired) String() string { return a.name }

// A build is a program of acquired. Its name is also the folder of its cluster.
type build struct {
	name, program string
	basePort      int
}

// portsPerBuild separates the ports of two builds.
const portsPerBuild = 30

func startAcquired(ctx context.Context, b build, servers *harness.Processes, w *world) (*acquired, error) {
	if err := servers.Run(ctx, b.program, "cluster", "init", b.name, "--host", "127.0.0.1", "--base-port", strconv.Itoa(b.basePort)); err != nil {
		return nil, err
	}
	for _, node := range []string{"node1", "node2", "node3"} {
		if err := servers.Start(ctx, b.program, "agent", "--config", filepath.Join(b.name, node, "agent.yaml")); err != nil {
			return nil, err
		}
	}
	a := &acquired{name: b.name, operatorContext: filepath.Join(servers.Folder, b.name, "operator.context")}
	if err := a.load(ctx, treeOf(w)); err != nil {
		return nil, err
	}
	contextFile := filepath.Join(servers.Folder, b.name+".context")
	if err := servers.Run(ctx, b.program, "identity", "certificate", service, "--files", b.name, "--context-file", contextFile); err != nil {
		return nil, err
	}
	if err := a.connect(contextFile); err != nil {
		return nil, err
	}
	if err := a.catchUp(ctx, w.repeated[0]); err != nil {
		return nil, err
	}
	return a, nil
}

// catchUp makes each node apply all completed writes, by asking it a consistent question.
func (a *acquired) catchUp(ctx context.Context, q question) error {
	for range connections {
		if err := q.verify(ctx, a, consistent); err != nil {
			return err
		}
	}
	return nil
}

func (a *acquired) loadGrants(ctx context.Context, w *world) error {
	if err := a.load(ctx, grantsOf(w)); err != nil {
		return err
	}
	grant := w.grants.stable[0]
	return a.catchUp(ctx, question{user: grant.user, file: grant.file, allowed: true})
}

// load applies changes as an operator.
func (a *acquired) load(ctx context.Context, all []*pb.Change) error {
	config, err := client.LoadContext(a.operatorContext)
	if err != nil {
		return err
	}
	config.MembersDir = "" // leave nothing in the home directory
	operator, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer operator.Close()
	for changes := range slices.Chunk(all, 1000) {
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

func (a *acquired) check(ctx context.Context, user, file int, level readLevel) (bool, error) {
	if level == stale {
		ctx = metadata.AppendToOutgoingContext(ctx, "acquired-read", string(client.Seen))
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
		change = applyRole(userPath(user), groupPath(group))
	}
	_, err := a.acl().Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{change}})
	return err
}

func (a *acquired) setGrant(ctx context.Context, grant personalGrant, isGranted bool) (err error) {
	permissions, req := pb.NewPermissionClient(a.next()), grantRequest(grant)
	var res *pb.ChangePermissionResponse
	if isGranted {
		res, err = permissions.Grant(ctx, req)
	} else {
		res, err = permissions.Revoke(ctx, &pb.RevokePermissionRequest{Path: req.Path, Operations: req.Operations, To: req.To})
	}
	if err == nil && res.Changed != 1 {
		return fmt.Errorf("changed grants of user %d on file %d: got %d, want 1", grant.user, grant.file, res.Changed)
	}
	return err
}
