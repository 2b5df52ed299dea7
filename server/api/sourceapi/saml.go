package sourceapi

import (
	"context"
	"encoding/base64"

	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
	"acquired/server/transport/call"
)

const samlKeyOwner = "the SAML key"

// ensureSAMLKey creates the cluster's SAML key if there is none (NotFound), or if the stored key cannot be decrypted
// because the cluster's seed was replaced (Conflict).
func (a *API) ensureSAMLKey() error {
	a.samlKey.Lock()
	defer a.samlKey.Unlock()
	if _, err := a.samlService(); fault.KindOf(err) != fault.NotFound && fault.KindOf(err) != fault.Conflict {
		return err
	}
	key, certificate, err := idp.NewSAMLKey(a.now())
	if err != nil {
		return err
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	sealed, err := a.keyring.SealCredential(v, samlKeys, samlKeyOwner, key)
	if err != nil {
		return err
	}
	return a.server.ProposeSystem(source.PutSAMLKey.Name, &statev1.PutSamlKeyRequest{Certificate: certificate, SealedKey: sealed})
}

func (a *API) samlService() (*idp.SAMLService, error) {
	v := a.server.View(command.Caller{})
	defer v.Close()
	stored, ok := source.CurrentSAMLKey(v)
	if !ok {
		return nil, fault.NotFound.New("the cluster has no SAML source")
	}
	key, err := a.keyring.OpenCredential(v, samlKeys, samlKeyOwner, stored.Sealed)
	if err != nil {
		return nil, err
	}
	return idp.NewSAMLService(a.console, key, stored.Certificate, a.now())
}

// SAMLMetadata returns the cluster's metadata as a service provider.
func (a *API) SAMLMetadata(ctx context.Context) ([]byte, error) {
	if v, err := a.server.LatestView(call.WithoutHold(ctx), command.Caller{}); err == nil { // a follower may not have the key yet
		v.Close()
	}
	service, err := a.samlService()
	if err != nil {
		return nil, err
	}
	return service.Metadata()
}

func requestID(state loginState) string { return "id-" + state.id() }

func (a *API) beginSAML(ctx context.Context, s loaded, state loginState, start Start) (started Started, err error) {
	f, err := a.metadata(ctx, s)
	if err != nil {
		return started, err
	}
	if start.Provider == "" && len(f.Providers) > 1 {
		started.Chooser, err = choose(f, start.Search)
		return started, err
	}
	if start.Provider == "" {
		start.Provider = f.Providers[0].EntityID
	}
	provider, err := f.Provider(start.Provider, a.now())
	if err != nil {
		return started, err
	}
	service, err := a.samlService()
	if err != nil {
		return started, err
	}
	if provider.Probe(ctx) != nil {
		started.Unreachable = provider.Name
	}
	started.URL, err = service.Begin(f, provider, requestID(state), state.text, start.Freshness)
	return started, err
}

// FinishSAML handles the form that a SAML provider has the browser post.
func (a *API) FinishSAML(ctx context.Context, encoded, relayState, address string) (Finished, error) {
	return a.finish(ctx, source.SAML, relayState, address, func(s loaded, state loginState) (_ idp.Attributes, user idp.User, err error) {
		response, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			return nil, user, fault.Unauthenticated.New("the SAML response is not in base64")
		}
		service, err := a.samlService()
		if err != nil {
			return nil, user, err
		}
		f, err := a.metadata(ctx, s)
		if err != nil {
			return nil, user, err
		}
		provider, attributes, newKey, err := service.Finish(f, requestID(state), response)
		// The provider may have a new signing key, so refresh the metadata and verify once more.
		if newKey {
			if f, err = a.federation(s.config, s.Version).Refresh(ctx); err == nil {
				provider, attributes, _, err = service.Finish(f, requestID(state), response)
			}
		}
		if err != nil {
			return nil, user, err
		}
		user, err = f.User(provider, attributes)
		return attributes, user, err
	})
}
