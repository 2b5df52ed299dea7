package identityapi

import (
	"context"
	"time"

	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/authn"
	"acquired/server/transport/call"
	"acquired/server/transport/pki"
)

// RenewCertificate extends the expiry that the cluster records for the caller's client certificate. It runs on the
// node that has the caller's connection, because only that node saw the certificate.
func (a *API) RenewCertificate(ctx context.Context, _ *pb.RenewCertificateRequest) (*pb.RenewCertificateResponse, error) {
	c, certificate := call.Of(ctx), authn.CertificateOf(ctx)
	v, err := a.server.LatestView(ctx, c.Caller)
	if err != nil {
		return nil, err
	}
	defer v.Close()
	if err := identity.CheckCredential(v, &c.Caller, v.Time); err != nil {
		return nil, err
	}
	if certificate == nil || c.Node != "" {
		return nil, fault.Invalid.New("cannot renew: the call was not made with a client certificate")
	}
	limit, err := a.config.RenewableUntil(certificate)
	if err != nil {
		return nil, fault.Denied.New("the certificate cannot be renewed: %v", err)
	}
	now, expires := a.server.Clock().Now(), authn.ExpiryIn(v, certificate)
	next := now.Add(identity.RenewalNanos).Truncate(time.Second)
	if next.After(limit) {
		next = limit
	}
	// Renew only within RenewalWindow of the expiry, and only if that extends the certificate.
	if expires.Sub(now) > authn.RenewalWindow || !next.After(expires) {
		call.SetIndex(ctx, v.Index)
		return &pb.RenewCertificateResponse{ExpiresUnix: expires.Unix()}, nil
	}
	c.Caller.Session = pki.SerialOf(certificate)
	record := &statev1.RecordRenewalRequest{Serial: c.Caller.Session, ExpiresUnixNanos: next.UnixNano()}
	if err := a.server.SubmitAnywhere(ctx, identity.RecordRenewal.Definition, record); err != nil {
		return nil, err
	}
	return &pb.RenewCertificateResponse{ExpiresUnix: next.Unix(), Renewed: true}, nil
}
