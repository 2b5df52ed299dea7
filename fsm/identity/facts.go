package identity

import (
	"acquired/fsm/core/facts"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
)

// This file declares how changes to the package's tables appear in the audit log: see package facts.

var _ = facts.Watch(roles, func(_ kv.Reader, record *applied, s *facts.Set) {
	for _, a := range record.all {
		o := s.AddFor(facts.At(record.path), "role", facts.At(a.Role)).SeenBy(facts.RelatedReaders)
		o.Time("from", a.Start).Time("until", a.End)
		if tree.ProjectRoles.Covers(a.Role) {
			o.Names(facts.At(tree.ProjectOf(a.Role)))
		}
	}
}).Omit(facts.Derived, "all.Unique", "all.Version")

var _ = facts.Watch(disabled, func(_ kv.Reader, d *disabledPrincipal, s *facts.Set) {
	status := "disabled"
	if d.enabled {
		status = "enabled"
	}
	o := s.Add(facts.At(d.path), "principal", "").Text("status", status).Time("until", d.end)
	if d.idle {
		o.Flag("idle", true)
	}
	if !d.enabled || d.end != 0 {
		o.Replaces().Text("status", "enabled")
	}
}).Omit(facts.InLine, "at")

var _ = facts.Watch(unixNames, func(_ kv.Reader, u *unixName, s *facts.Set) {
	s.Add(facts.Node(u.principal), "Unix name", "").Text("name", u.name).Text("origin", u.origin)
})

var _ = facts.Watch(accessKeys, func(_ kv.Reader, k *AccessKey, s *facts.Set) {
	o := s.Add(facts.At(k.Principal), "access key", k.ID).SeenBy(facts.Admins).Text("project", string(k.Project)).Time("expires", k.Expires)
	o.Text("resource", string(k.service.Path)).Text("name", k.name)
	if k.limits != nil {
		var under []string
		for _, ref := range k.limits.Under {
			under = append(under, string(ref.Path))
		}
		o.Flag("read_only", k.limits.ReadOnly).List("under", under)
	}
}).Omit(facts.InLine, "Created").
	Omit(facts.Derived, "projectNodeID").
	Omit(facts.Traffic, "lastSale").
	Omit(facts.Secret, "Seed")

var _ = facts.Watch(keyPairs, func(_ kv.Reader, k *keyPair, s *facts.Set) {
	s.Add(facts.At(k.principal), "key pair", k.name).Text("public_key", k.line)
}).Omit(facts.InLine, "created")

var _ = facts.Watch(issuers, func(_ kv.Reader, i *Issuer, s *facts.Set) {
	o := s.Add(facts.Cluster, "issuer", i.Name).Text("audience", i.Audience).Text("algorithm", i.Algorithm).Text("subject", i.Subject)
	o.Flag("discover", i.Discover).Fingerprint("ca", []byte(i.CA)).Flag("shared_secret", i.RootKey != "")
	if i.RootKey == "" {
		o.Fingerprint("keys", i.Keys)
	} else {
		o.Number("secret_set_at_index", i.Index)
	}
	for _, scope := range i.Scopes {
		var names []string
		for _, role := range scope.Roles {
			names = append(names, string(role))
			o.Names(facts.At(role))
		}
		o.List("scope "+scope.Name, names)
	}
})

var _ = facts.Watch(clients, func(_ kv.Reader, c *Client, s *facts.Set) {
	o := s.Add(facts.Node(c.Workload), "OpenID client", "").Message(c.Describe(), "id", "keys")
	o.Fingerprint("keys", []byte(c.Keys)).Number("secret_set_at_index", c.SecretIndex)
}).Omit(facts.Derived, "Generation", "epoch", "registered")

var _ = facts.Watch(signatureSettings, func(_ kv.Reader, v *signatureSetting, s *facts.Set) {
	s.Add(facts.Cluster, "signature versions", "").List("enabled", v.enabled)
})

var _ = facts.Watch(twoFactorRoles, func(_ kv.Reader, t *twoFactorRole, s *facts.Set) {
	s.Add(facts.At(t.role), "two-factor login", "").Flag("required", true)
})

var _ = facts.Watch(demonstrations, func(_ kv.Reader, d *demonstration, s *facts.Set) {
	s.Add(facts.Cluster, "demo mode", "").Flag("on", d.on)
})

var (
	_ = facts.Ignore(facts.Secret, rootKeys, signingKeys, idTokenKeys, seeds, formerSeeds)
	_ = facts.Ignore("credentials: the summary of a line says what was set or revoked", passwords, revocationRecords, revokedSessions, renewals, consents)
	_ = facts.Ignore(facts.Traffic, askedLogins, grants, lastLogins, loginFailures, spentAssertions, plainNames)
	_ = facts.Ignore(facts.InLine, disablings)
	_ = facts.Ignore(facts.Derived, grantExpiries, loginEpochs, vacatedPaths, operators)
)
