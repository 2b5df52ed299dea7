package acl

import (
	"encoding/json"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// A data service, such as a storage system, learns some of the caller's roles through delegation. A path below
// /data lists the roles that may be revealed in its data-info annotation. If that list is empty, the caller is
// referred to the path's credential provider instead.

// Delegate returns the caller's roles that a data service may learn for a path. It belongs to the Identity service,
// but is defined here because it checks the caller's permissions.
var Delegate = command.DefineQuery(&Commands, "identity.delegate", mayDelegate, answerDelegate)

// MaxDelegatedRoles is the maximum number of roles that a path can list for delegation.
const MaxDelegatedRoles = 64

// mayDelegate requires View on the path, and every operation that the data service is to perform for the caller.
func mayDelegate(_ kv.Reader, req *pb.DelegateRequest) ([]command.Need, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	if !tree.Data.Covers(p) || p == tree.Data {
		return nil, fault.Invalid.New("invalid data path %[2]s: it must be below %[1]s", tree.Data, p)
	}
	if len(req.Operations) > command.OperationCount {
		return nil, fault.Invalid.New("too many operations: %d given, but only %d exist", len(req.Operations), command.OperationCount-1)
	}
	if err := identity.CheckLifetime(req.LifetimeSeconds); err != nil {
		return nil, err
	}
	needs := []command.Need{{Operation: command.View, Path: p}}
	for _, name := range req.Operations {
		o, err := command.ParseOperation(name)
		if err != nil {
			return nil, err
		}
		needs = append(needs, command.Need{Operation: o, Path: p})
	}
	return needs, nil
}

func answerDelegate(v *command.ReadView, req *pb.DelegateRequest) (*pb.DelegateResponse, error) {
	p, err := path.Parse(req.Path)
	if err != nil {
		return nil, err
	}
	if v.Caller.Operator {
		return nil, fault.Denied.New("an operator has no roles to delegate: log in as a user or a workload")
	}
	delegated, err := delegatedAt(v, p)
	if err != nil {
		return nil, err
	}
	res := &pb.DelegateResponse{}
	if len(delegated) == 0 {
		res.Provider, err = providerOf(v, p)
		return res, err
	}
	for _, role := range heldOf(v, delegated) {
		res.Roles = append(res.Roles, string(role))
	}
	return res, nil
}

// delegatedAt returns the roles that the path's data-info annotation lists for delegation.
func delegatedAt(v *command.ReadView, p path.Path) (roles []path.Path, err error) {
	for _, text := range tree.Texts(v, p) {
		if text.Tag != tree.TagDataInfo || !text.InForce(v.Time) {
			continue
		}
		var info struct {
			DelegatedAttributes []string `json:"delegatedAttributes"`
		}
		if json.Unmarshal([]byte(text.Text), &info) != nil || len(info.DelegatedAttributes) > MaxDelegatedRoles {
			return nil, fault.Conflict.New("the annotation %s of %s must be JSON with a list delegatedAttributes of at most %d roles", tree.TagDataInfo, p, MaxDelegatedRoles)
		}
		for _, name := range info.DelegatedAttributes {
			role, err := parseRole(&pb.RoleName{Path: name})
			if err != nil {
				return nil, err
			}
			roles = append(roles, role)
		}
		return roles, nil
	}
	return nil, fault.Conflict.New("%s has no %s annotation, which is required to list the roles to delegate", p, tree.TagDataInfo).With("path", string(p))
}

// providerOf returns the credential provider that is set on the path or, failing that, on its nearest ancestor.
func providerOf(v *command.ReadView, p path.Path) (string, error) {
	text := inheritedProvider(v, v.Time, p)
	if text == "" {
		return "", fault.NotFound.New("no credential provider is configured for %s", p).With("path", string(p))
	}
	return text, nil
}

// inheritedProvider is providerOf, but returns "" if there is none.
func inheritedProvider(r kv.Reader, now int64, p path.Path) (text string) {
	for above := range p.Ancestors() {
		for _, t := range tree.Texts(r, above) {
			if t.Tag == tree.TagProvider && t.InForce(now) {
				text = t.Text
				break
			}
		}
	}
	return text
}
