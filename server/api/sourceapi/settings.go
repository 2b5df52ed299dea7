package sourceapi

import (
	"context"
	"encoding/hex"
	"slices"

	"acquired/fsm/core/command"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/auth/idp"
	"acquired/server/rpc"
)

// Put adds a source, or replaces all its settings.
func (a *API) Put(ctx context.Context, req *pb.PutSourceRequest) (*pb.PutSourceResponse, error) {
	if err := a.authorize(ctx); err != nil {
		return nil, err
	}
	record := &statev1.RecordSourceRequest{Source: req.Source, EndLocalPasswords: req.EndLocalPasswords, AdmitGuests: req.AdmitGuests, Replace: req.Replace}
	if err := a.validate(record, req.Secret); err != nil {
		return nil, err
	}
	if err := a.completeIdleLimit(ctx, req); err != nil {
		return nil, err
	}
	v := a.server.View(command.Caller{})
	old, _ := a.load(v, req.Source.Name) // a new source has no secret to keep, nor has one whose secret was lost
	v.Close()
	secret, err := a.sealSecret(record, old, req.Secret)
	if err != nil {
		return nil, err
	}
	return a.checkAndSave(ctx, record.Source, secret, func() (*pb.PutSourceResponse, error) {
		return rpc.Propose(ctx, a.server, source.Record, record)
	})
}

// Change merges the given settings into the stored settings, and saves the result as Put does. Contacting the source
// takes time, so the command requires that the stored settings have not changed in the meantime.
func (a *API) Change(ctx context.Context, req *pb.ChangeSourceRequest) (*pb.PutSourceResponse, error) {
	if err := a.authorize(ctx); err != nil {
		return nil, err
	}
	record, old, err := a.mergeChange(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := a.validate(record, req.Secret); err != nil {
		return nil, err
	}
	secret, err := a.sealSecret(record, old, req.Secret)
	if err != nil {
		return nil, err
	}
	// A retry would find a newer version and build a different command, so retries are recognized by the caller's
	// request instead. A hash of that request goes into the log. It covers the sealed secret, not the plain one, so
	// that nobody can use the hash to guess the secret.
	asked := &pb.ChangeSourceRequest{Source: req.Source, Fields: req.Fields}
	if req.Secret != "" {
		asked.Secret = hex.EncodeToString(record.SealedSecret)
	}
	return a.checkAndSave(ctx, record.Source, secret, func() (*pb.PutSourceResponse, error) {
		return rpc.ProposeDerived(ctx, a.server, source.Record, record, asked)
	})
}

// mergeChange returns the command for a change, and the source that it is based on.
func (a *API) mergeChange(ctx context.Context, req *pb.ChangeSourceRequest) (*statev1.RecordSourceRequest, loaded, error) {
	v, err := a.server.LatestView(ctx, command.Caller{})
	if err != nil {
		return nil, loaded{}, err
	}
	defer v.Close()
	record, err := source.MergeChange(v, req)
	if err != nil {
		return nil, loaded{}, err
	}
	old, err := a.load(v, record.Source.Name)
	// The stored secret may be lost, which matters only if it is to be kept.
	if err != nil && req.Secret == "" && usesSecret(record.Source) {
		return nil, loaded{}, err
	}
	return record, old, nil
}

func usesSecret(c *pb.SourceConfig) bool { return c.BindDn != "" || c.Client != "" }

// validate checks the settings and a newly given secret, as far as that needs no answer from the source.
func (a *API) validate(record *statev1.RecordSourceRequest, secret string) error {
	if err := a.ensureSeed(record); err != nil {
		return err
	}
	switch c := record.Source; {
	case len(secret) > maxSecretBytes:
		return fault.Invalid.New("the secret has %d bytes, over the limit of %d", len(secret), maxSecretBytes)
	case secret != "" && !usesSecret(c):
		return fault.Invalid.New("a secret requires a bind DN (--bind-dn) or a client id (--client)")
	case c.Kind != source.LDAP && a.console == "":
		return fault.Conflict.New("logins through a provider require the console: set https.url in the configuration of every node")
	}
	return nil
}

// sealSecret encrypts the given secret, or else the old secret, into the record. It returns that secret in plain
// text.
func (a *API) sealSecret(record *statev1.RecordSourceRequest, old loaded, secret string) (string, error) {
	c := record.Source
	if secret == "" && old.secret != "" && usesSecret(c) {
		if err := checkSameRecipient(old.config, c); err != nil {
			return "", err
		}
		secret = old.secret
	}
	if secret == "" {
		return "", nil
	}
	v := a.server.View(command.Caller{})
	defer v.Close()
	var err error
	record.SealedSecret, err = a.keyring.SealCredential(v, sourceSecrets, secretOwner(c.Name), []byte(secret))
	return secret, err
}

// checkSameRecipient refuses settings that would send the stored secret anywhere new.
func checkSameRecipient(old, c *pb.SourceConfig) error {
	if !slices.Equal([]string{old.Url, old.Ca, old.BindDn, old.Client}, []string{c.Url, c.Ca, c.BindDn, c.Client}) {
		return fault.Invalid.New("changing the URL, CA, bind DN or client of source %s requires its secret again (--secret-file)", c.Name)
	}
	for _, server := range c.FallbackUrls {
		if !slices.Contains(idp.Servers(old), server) {
			return fault.Invalid.New("adding a server to source %s requires its secret again (--secret-file)", c.Name)
		}
	}
	return nil
}

// checkAndSave contacts the source before it calls save, so that a typo cannot break a working source.
func (a *API) checkAndSave(ctx context.Context, c *pb.SourceConfig, secret string, save func() (*pb.PutSourceResponse, error)) (*pb.PutSourceResponse, error) {
	var (
		register   string
		federation *idp.Federation
		err        error
	)
	switch c.Kind {
	case source.LDAP:
		err = checkDirectory(ctx, c, secret)
	case source.OpenID:
		register = a.redirectURI(c.Name)
		_, err = idp.DiscoverOpenID(ctx, c)
	case source.SAML:
		register = a.console + "/saml/metadata"
		if federation, err = a.fetchMetadata(ctx, c); err == nil {
			err = a.ensureSAMLKey()
		}
	}
	if err != nil {
		return nil, err
	}
	res, err := save()
	if err != nil {
		return nil, err
	}
	if federation != nil {
		a.keepMetadata(c, res.Index, federation)
	}
	return &pb.PutSourceResponse{Index: res.Index, Register: register, KeptLocalPasswords: res.KeptLocalPasswords, Changed: res.Changed}, nil
}

// ensureSeed creates the seed that secrets derive from, unless the request would be refused anyway.
func (a *API) ensureSeed(record *statev1.RecordSourceRequest) error {
	v := a.server.View(command.Caller{})
	defer v.Close()
	if _, err := source.Record.Needs(v, record); err != nil {
		return err
	}
	return a.keyring.EnsureSeed()
}

func checkDirectory(ctx context.Context, c *pb.SourceConfig, secret string) error {
	if err := idp.CheckServers(ctx, c, secret); err != nil {
		return err
	}
	return checkMappings(c)
}
