package identityapi

import (
	"cmp"
	"context"
	"strings"
	"time"

	"acquired/fsm"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/rpc"
	"acquired/server/transport/call"
)

// CreateAccessKey creates an access key. It derives the secret after the command has been applied, so the secret is
// never in the log. A retry gets the same secret.
func (a *API) CreateAccessKey(ctx context.Context, req *pb.CreateAccessKeyRequest) (*pb.CreateAccessKeyResponse, error) {
	if err := a.keyring.EnsureSeed(); err != nil {
		return nil, err
	}
	made, err := rpc.Propose(ctx, a.server, identity.CreateAccessKey, req)
	if err != nil {
		return nil, err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	secret, err := a.keyring.AccessSecret(v, made.Id)
	return &pb.CreateAccessKeyResponse{Index: made.Index, Id: made.Id, Secret: secret}, err
}

// keyAsSeenBy returns the full description of an inspected key if the caller may list the keys of its owner. Other
// callers see only the names that Whoami would show to the key itself.
func (a *API) keyAsSeenBy(caller command.Caller, key *pb.AccessKey) *pb.AccessKey {
	v := a.server.View(caller)
	defer v.Close()
	listed, _ := fsm.Ask(v, identity.AccessKeys, &pb.AccessKeysRequest{Principal: key.Principal}) // a refusal lists none
	for _, whole := range listed.GetKeys() {
		if whole.Id == key.Id {
			whole.Principal = key.Principal
			return whole
		}
	}
	if key.Resource != "" {
		key.Principal, key.Resource = "", ""
	}
	return key
}

// errSigned is the error for every signature that fails to authenticate, so that it does not reveal the reason.
func errSigned() error {
	return fault.Unauthenticated.New("invalid signature: the access key or secret is wrong, the key has expired or been revoked, or the principal is not in the project")
}

// LoginSigned verifies a request that a service (the caller) received signed with an access key, and issues a
// credential for the signer. The caller must be allowed to vouch for the signer.
func (a *API) LoginSigned(ctx context.Context, req *pb.LoginSignedRequest) (*pb.LoginSignedResponse, error) {
	caller := call.Of(ctx).Caller
	v, err := a.server.LatestView(ctx, caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	call.SetIndex(ctx, v.Index)
	signed, err := readSignature(req, identity.AcceptedSignatures(v), a.server.Clock().Real(time.Now()))
	if err != nil {
		return nil, err
	}
	id, name, _ := strings.Cut(signed.access, ":")
	key, known := identity.AccessKeyNamed(v, id)
	if _, ok := identity.CurrentSeed(v); !ok {
		return nil, errSigned()
	}
	secret, err := a.keyring.AccessSecret(v, id)
	if err != nil {
		return nil, err
	}
	if !signed.verify(secret) || !known {
		return nil, errSigned()
	}
	res := &pb.LoginSignedResponse{Principal: string(key.Principal)}
	if name = cmp.Or(name, string(key.Project)); name != "" {
		of, err := project.AuthorityOf(v, name)
		if one := project.PersonIn(v, key.Principal, of.Path, v.Time); err != nil || !one.Enters() {
			return nil, errSigned()
		}
		res.Project = string(of.Path)
	}
	limits := key.Limits()
	if limits.IsReadOnly() || !limits.Covers(v, path.Path(cmp.Or(res.Project, "/"))) {
		return nil, fault.Unauthenticated.New("signature refused: a limited access key can sign only for a project within its limits, and a read-only key cannot sign")
	}
	vouch := &pb.VouchRequest{Subject: string(key.Principal), LifetimeSeconds: req.LifetimeSeconds}
	// Identify the signer but issue no credential for a presigned URL, which can be shared, or for a limited key,
	// whose limits a credential would not have.
	if signed.shareable || limits != nil {
		_, err = fsm.Ask(v, identity.Vouch, vouch)
	} else {
		if key.Expires != 0 && (v.Caller.Expires == 0 || key.Expires < v.Caller.Expires) {
			v.Caller.Expires = key.Expires // the credential outlives neither the service's nor the key
		}
		res.Credential, err = a.vouch(ctx, v, vouch)
	}
	if err != nil {
		return nil, err
	}
	return res, nil
}
