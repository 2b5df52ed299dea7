package identityapi

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/token"
	"acquired/server/transport/call"
)

// AskLogin starts a device login, which a logged-in user then approves by entering its code. The pending login is
// stored in the replicated state, so that every node can complete it.
func (a *API) AskLogin(ctx context.Context, req *pb.AskLoginRequest) (*pb.AskLoginResponse, error) {
	if n := len(req.Label); n < 1 || n > identity.MaxLoginLabel {
		return nil, fault.Invalid.New("a login's label must be 1 to %d bytes long, not %d", identity.MaxLoginLabel, n)
	}
	code := token.NewUserCode()
	secret := code + "." + rand.Text()
	hash := sha256.Sum256([]byte(secret))
	err := a.server.ForwardSystem(ctx, identity.RecordAskedLogin.Name, &statev1.RecordAskedLoginRequest{
		Code: code, Secret: hash[:], Label: req.Label, Source: call.Source(ctx),
	})
	if err != nil {
		return nil, err
	}
	res := &pb.AskLoginResponse{Secret: secret, Code: code, ExpiresUnixNanos: a.server.Clock().Now().UnixNano() + identity.AskedNanos}
	if url := a.config.ConsoleURL; url != "" {
		res.Address = strings.TrimSuffix(url, "/") + "/device?code=" + code
	}
	return res, nil
}

// limitCodeGuesses limits how often a caller may enter a device login code that does not exist. Once the limit is
// reached, it rejects correct codes too.
func (a *API) limitCodeGuesses(ctx context.Context, req proto.Message) error {
	v := a.server.View(command.Caller{})
	defer v.Close()
	known := identity.IsLoginCode(v, req.(interface{ GetCode() string }).GetCode())
	if !a.passwords.codes.Attempt(string(call.Of(ctx).Caller.Principal), a.server.Clock().Real(time.Now()), !known) {
		return fault.Exhausted.New("too many unknown login codes (%d within a minute): wait a minute, then retry", failuresByName)
	}
	return nil
}

// TakeLogin returns a credential for the user who approved a device login. The credential is empty while the login is
// pending.
func (a *API) TakeLogin(ctx context.Context, req *pb.TakeLoginRequest) (*pb.Credential, error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	asked, ok := identity.AskedLoginOf(v, req.Secret)
	subject, there := identity.SubjectOf(v, asked.By)
	switch {
	case !ok:
		return nil, fault.Unauthenticated.New("login refused: the login request is unknown, or expired after 10 minutes")
	case asked.Denied:
		return nil, fault.Denied.New("the login was denied")
	case asked.By == "":
		return &pb.Credential{}, nil
	// The approver was removed or replaced (NodeID differs), or the approver's credentials were revoked (Epoch
	// differs).
	case !there || subject != identity.Subject{NodeID: asked.NodeID, Epoch: asked.Epoch}:
		return nil, fault.Denied.New("the login was revoked")
	}
	// A retry gets another credential for the same session.
	session := sha256.Sum256([]byte("session " + req.Secret))
	claims := token.Claims{
		ID: hex.EncodeToString(session[:identity.SessionDigits/2]), Subject: string(asked.By), Method: command.ByApproval, Origin: asked.Origin,
	}
	return a.authn.Issue(ctx, v, claims, token.MaxLifetime, asked.Expires)
}
