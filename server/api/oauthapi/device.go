package oauthapi

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/identity"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/authn"
	"acquired/server/auth/token"
	"acquired/server/transport/limit"
)

const (
	deviceGrantType = "urn:ietf:params:oauth:grant-type:device_code"
	pollSeconds     = 5
)

var errNoDeviceFlow = refuse("unauthorized_client", "the client is not registered for the device flow")

// beginDeviceFlow starts a device login, which the user approves in the same way as a device login of the command
// line. The client gets the login's secret only in encrypted form, so it cannot exchange the secret for an
// unrestricted credential.
func (p *Provider) beginDeviceFlow(r *clientRequest) (object, error) {
	if !r.client.Device {
		return nil, errNoDeviceFlow
	}
	scopes, err := parseScopes(&r.client, cmp.Or(r.form.Get("scope"), scopeOpenID))
	if err != nil {
		return nil, err
	}
	userCode := token.NewUserCode()
	code := &statev1.DeviceCode{Secret: userCode + "." + rand.Text(), Grant: token.NewID(), ClientBorn: r.client.Workload.NodeID}
	digest := sha256.Sum256([]byte(code.Secret))
	err = p.server.ForwardSystem(r.ctx, identity.RecordAskedLogin.Name, &statev1.RecordAskedLoginRequest{
		Code: userCode, Secret: digest[:], Source: limit.Source(r.source), Client: string(r.client.Workload.Path), Scopes: scopes,
	})
	if err != nil {
		return nil, err
	}
	response := object{
		"user_code": userCode, "verification_uri": p.issuer + "/device", "verification_uri_complete": p.issuer + "/device?code=" + userCode,
		"expires_in": identity.AskedNanos / int64(1e9), "interval": pollSeconds,
	}
	return response, p.read(r.ctx, func(v *command.ReadView, _ int64) (err error) {
		response["device_code"], err = p.seal(v, kindDevice, code)
		return err
	})
}

func (p *Provider) redeemDeviceCode(r *clientRequest) (issuance, error) {
	if !r.client.Device {
		return issuance{}, errNoDeviceFlow
	}
	code := &statev1.DeviceCode{}
	var g *statev1.StartGrantRequest
	err := p.read(r.ctx, func(v *command.ReadView, now int64) (err error) {
		if !p.open(v, kindDevice, r.form.Get("device_code"), code) || code.ClientBorn != r.client.Workload.NodeID {
			return cmp.Or(r.require("device_code"), refuse("invalid_grant", "the device code was not issued to this client"))
		}
		g, err = approvedGrant(v, now, code, &r.client)
		return err
	})
	if err != nil {
		return issuance{}, err
	}
	// If the grant already exists, the response to an earlier poll may have been lost. Accept the code again, but
	// only shortly after the grant started and before any refresh.
	if err = p.server.ForwardSystem(r.ctx, identity.StartGrant.Name, g); errors.Is(err, fault.Exists) {
		err = p.read(r.ctx, func(v *command.ReadView, now int64) error {
			started, _, err := identity.ActiveGrant(v, g.Id, now)
			if err == nil && (started.Refreshes > 0 || now > started.Started+identity.RetryNanos) {
				return refuse("invalid_grant", "the device code has already been used")
			}
			return err
		})
	}
	return issuance{grant: g.Id}, err
}

// approvedGrant returns the grant of a device login, once the user has approved it.
func approvedGrant(v *command.ReadView, now int64, code *statev1.DeviceCode, c *identity.Client) (*statev1.StartGrantRequest, error) {
	login, ok := identity.AskedLoginOf(v, code.Secret)
	user, _ := identity.SubjectOf(v, login.By)
	switch {
	case !ok || now >= login.Asked+identity.AskedNanos:
		return nil, refuse("expired_token", "the device code has expired")
	case login.Denied:
		return nil, refuse("access_denied", "the user denied the request")
	case login.By == "":
		return nil, refuse("authorization_pending", "the user has not approved the login yet")
	// The approver was replaced (NodeID differs), or the approver's credentials were revoked (Epoch differs).
	case user != identity.Subject{NodeID: login.NodeID, Epoch: login.Epoch}:
		return nil, refuse("access_denied", "the user's credentials were revoked")
	case !c.Admits(v, login.By, now):
		return nil, errNotAdmitted
	}
	g := newGrant(code.Grant, c, login.Scopes)
	g.Principal, g.Born, g.Epoch, g.Origin = string(login.By), login.NodeID, identity.CredentialEpoch(v, login.By, login.NodeID), login.Origin
	g.AuthenticatedUnixNanos, g.ExpiresUnixNanos, g.Revocations = authn.LoginTime(login.Origin, login.Asked), login.Expires, login.Revocations
	if slices.Contains(g.Scopes, identity.ScopeOffline) {
		g.ExpiresUnixNanos = capOfflineAccess(v, now, login.By, g.ExpiresUnixNanos)
	} else {
		g.ExpiresUnixNanos = min(g.ExpiresUnixNanos, now+int64(tokenLifetime))
	}
	return g, nil
}
