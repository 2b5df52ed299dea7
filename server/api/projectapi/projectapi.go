// Package projectapi signs the certificates of projects, and publishes their authorities and revocation lists.
// It also handles the codes of invitations.
package projectapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"google.golang.org/grpc"

	"acquired/fsm/core/command"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/secrets"
	"acquired/server/rpc"
	"acquired/server/transport/pki"
)

// API implements the calls that need more than a command or a query.
type API struct {
	pb.UnimplementedProjectServer
	cluster string
	server  *rpc.Server
	keyring *secrets.Keyring
	// consoleURL returns "" if the node has no console.
	consoleURL func() string
}

// New returns the service of projects.
func New(cluster string, consoleURL func() string, server *rpc.Server, keyring *secrets.Keyring) rpc.Service {
	a := &API{cluster: cluster, server: server, keyring: keyring, consoleURL: consoleURL}
	return rpc.Service{
		Register: func(to grpc.ServiceRegistrar) { pb.RegisterProjectServer(to, a) },
		Routes: map[string]http.HandlerFunc{
			"GET /.well-known/acquired-authority/{project...}": a.publicationHandler("application/x-pem-file", authorities),
			"GET /.well-known/acquired-crl/{project...}":       a.publicationHandler("application/pkix-crl", a.revocationList),
		},
	}
}

// estateIssuer returns the cluster-wide root CA (the "estate"), which signs the CAs of the projects.
func (a *API) estateIssuer(v *command.ReadView) (*pki.Issuer, error) {
	secret, err := a.keyring.Derive(v, certificates, "acquired estate v1", pki.IssuerSecret)
	if err != nil {
		return nil, err
	}
	return pki.NewIssuer("acquired estate "+a.cluster, secret, nil)
}

// issuerOf returns the CA of a project. Its key derives from the cluster's seed and the project's unique id (NodeID).
func (a *API) issuerOf(v *command.ReadView, of project.Authority) (*pki.Issuer, error) {
	estate, err := a.estateIssuer(v)
	if err != nil {
		return nil, err
	}
	secret, err := a.keyring.Derive(v, certificates, fmt.Sprintf("acquired project v1 %s %d %d", of.Path, of.NodeID, of.Created), pki.IssuerSecret)
	if err != nil {
		return nil, err
	}
	return pki.NewIssuer(string(of.Path), secret, estate)
}

// IssueCertificate issues a certificate to a project member. It signs only after the serial number is in the log, so
// every certificate can be revoked. A retry gets the same certificate.
func (a *API) IssueCertificate(ctx context.Context, req *pb.IssueCertificateRequest) (*pb.IssueCertificateResponse, error) {
	// A clone's certificate would be valid wherever the original's are, and the original could not revoke it.
	if err := a.server.RefuseInClone("issuing project certificates"); err != nil {
		return nil, err
	}
	public, err := pki.PublicKeyOf(req.Request)
	if err != nil {
		return nil, err
	}
	if err := a.keyring.EnsureSeed(); err != nil {
		return nil, err
	}
	made, err := rpc.Propose(ctx, a.server, project.IssueCertificate, req)
	if err != nil {
		return nil, err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	recorded, ok := project.CertificateNamed(v, made.Serial)
	of, err := project.AuthorityOf(v, req.Project)
	if !ok || err != nil || of.NodeID != recorded.Project {
		return nil, fault.Conflict.New("certificate %s has already been revoked", made.Serial)
	}
	issuer, err := a.issuerOf(v, of)
	if err != nil {
		return nil, err
	}
	certificate, err := issuer.Issue(public, pki.Member{
		Principal: string(recorded.Principal), Project: string(of.Path), Serial: recorded.Serial,
		From: time.Unix(0, recorded.Created), Until: time.Unix(0, recorded.Expires),
	})
	if err != nil {
		return nil, err
	}
	anchor, err := issuer.TrustAnchorPEM()
	return &pb.IssueCertificateResponse{
		Index: made.Index, Serial: made.Serial, ExpiresUnixNanos: made.ExpiresUnixNanos,
		Certificate: string(certificate) + string(issuer.CertificatesPEM()), Authorities: string(anchor),
	}, err
}

// publishTimeout is how long a node waits for a majority to confirm its state before it refuses to
// publish an authority or a revocation list.
const publishTimeout = 5 * time.Second

// publication encodes a document about an authority.
type publication func(*command.ReadView, *pki.Issuer, project.Authority) ([]byte, error)

// publicationHandler serves a document about the authority of the project in the URL, or about the estate's
// if the URL names no project.
func (a *API) publicationHandler(contentType string, encode publication) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answer, err := a.publish(r.Context(), r.PathValue("project"), encode)
		switch {
		case errors.Is(err, fault.Invalid):
			http.Error(w, "not a valid project name", http.StatusNotFound)
		case errors.Is(err, fault.Unavailable):
			http.Error(w, "unavailable: this node cannot reach a majority, or no certificate has been issued yet", http.StatusServiceUnavailable)
		case err != nil:
			a.server.Log.LogAttrs(r.Context(), slog.LevelError, "authority", slog.Any("error", err))
			http.Error(w, "internal error", http.StatusInternalServerError)
		default:
			w.Header().Set("Content-Type", contentType)
			w.Write(answer)
		}
	}
}

// publish encodes a document about a CA. It reads only a state that a majority has confirmed, because a stale node
// would sign a fresh revocation list that omits recent revocations.
func (a *API) publish(ctx context.Context, name string, encode publication) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	if name == "" {
		estate, err := a.estateIssuer(v)
		if err != nil {
			return nil, err
		}
		return encode(v, estate, project.Authority{})
	}
	of, err := project.PublishedAuthority(v, string(tree.Projects)+"/"+name)
	if err != nil {
		return nil, err
	}
	issuer, err := a.issuerOf(v, of)
	if err != nil {
		return nil, err
	}
	return encode(v, issuer, of)
}

func authorities(_ *command.ReadView, issuer *pki.Issuer, _ project.Authority) ([]byte, error) {
	return issuer.TrustAnchorPEM()
}

func (a *API) revocationList(v *command.ReadView, issuer *pki.Issuer, of project.Authority) ([]byte, error) {
	var revoked []pki.Revoked
	for serial, at := range project.Revoked(v, of) {
		revoked = append(revoked, pki.Revoked{Serial: serial, At: time.Unix(0, at)})
	}
	return issuer.RevocationList(revoked, v.Index, a.server.Clock().Real(time.Now()))
}
