package source

import (
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	"acquired/fsm/system"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// loginRules are a source's requirements for logging in. They are as in pb.SourceConfig.
type loginRules struct {
	requireTwoFactor, localPasswords bool
	requiredGroups, requiredClaims   []string
	keyLifetimeSeconds               uint32
}

func (l *loginRules) fields(f kv.Fields) kv.Fields {
	f = f.Bool(&l.requireTwoFactor).Bool(&l.localPasswords).Uint32(&l.keyLifetimeSeconds)
	return f.Texts(&l.requiredGroups, maxListed).Texts(&l.requiredClaims, maxListed)
}

func (l *loginRules) isZero() bool {
	return !l.requireTwoFactor && !l.localPasswords && l.keyLifetimeSeconds == 0 && len(l.requiredGroups)+len(l.requiredClaims) == 0
}

func loginRulesOf(c *pb.SourceConfig) loginRules {
	return loginRules{
		requireTwoFactor: c.RequireTwoFactor, localPasswords: c.LocalPasswords, keyLifetimeSeconds: c.KeyLifetimeSeconds,
		requiredGroups: c.RequiredGroups, requiredClaims: c.RequiredClaims,
	}
}

func (l *loginRules) addTo(c *pb.SourceConfig) {
	c.RequireTwoFactor, c.LocalPasswords, c.KeyLifetimeSeconds = l.requireTwoFactor, l.localPasswords, l.keyLifetimeSeconds
	c.RequiredGroups, c.RequiredClaims = l.requiredGroups, l.requiredClaims
}

// hasRequirements reports whether a login must meet conditions that a local password would bypass.
func hasRequirements(c *pb.SourceConfig) bool {
	return c.RequireTwoFactor || len(c.RequiredClaims)+len(c.RequiredGroups) > 0
}

func checkLoginRules(c *pb.SourceConfig) error {
	switch n := max(len(c.RequiredGroups), len(c.RequiredClaims)); {
	case n > maxListed:
		return fault.Invalid.New("a list of required groups or claims has %d entries, over the limit of %d", n, maxListed)
	case c.Kind == LDAP && len(c.RequiredClaims) > 0:
		return fault.Invalid.New("--require-claim does not apply to a source of kind ldap: use --user-filter")
	case c.Kind == LDAP && c.NoPasswords && c.RequireTwoFactor:
		return fault.Invalid.New("--require-two-factor does not apply to an LDAP source with --no-passwords: set it on the source that users log in through")
	case c.Kind == LDAP && !c.NoPasswords && c.LocalPasswords:
		return fault.Invalid.New("--local-passwords requires --no-passwords for an LDAP source: otherwise the directory checks every password")
	case c.LocalPasswords && hasRequirements(c):
		return fault.Invalid.New("--local-passwords cannot be combined with --require-two-factor, --require-group or --require-claim: a local password would bypass them")
	}
	for _, text := range slices.Concat(c.RequiredGroups, c.RequiredClaims) {
		if text == "" || len(text) > maxSetting {
			return fault.Invalid.New("a required group or claim must have 1 to %d bytes, not %d", maxSetting, len(text))
		}
	}
	for _, claim := range c.RequiredClaims {
		if name, value, _ := strings.Cut(claim, "="); name == "" || value == "" {
			return fault.Invalid.New("the required claim %s must be NAME=VALUE", fault.Quote(claim))
		}
	}
	return nil
}

// describeLoginRules returns the rules for an audit line.
func describeLoginRules(c *pb.SourceConfig) (text string) {
	if c.GetRequireTwoFactor() {
		text += "; requires two-factor login"
	}
	for _, required := range slices.Concat(c.GetRequiredGroups(), c.GetRequiredClaims()) {
		text += "; requires " + required
	}
	if c.GetLocalPasswords() {
		text += "; allows local passwords"
	}
	if seconds := c.GetKeyLifetimeSeconds(); seconds != 0 {
		text += "; keys last at most " + strconv.Itoa(int(seconds)) + " seconds"
	}
	return text
}

// loginPolicy combines the login rules of all sources that a principal is linked to. The strictest rule wins.
// Formats before 4 have no login rules.
func loginPolicy(r kv.Reader, p path.Path) (policy command.LoginPolicy) {
	if system.CurrentFormat(r) < 4 {
		return policy
	}
	for _, l := range linksOf(r, tree.Find(r, p)) {
		if l.released() {
			continue
		}
		for s := range sources.All(r) {
			if s.owns(l) {
				s.restrict(&policy)
				policy.Sources = append(policy.Sources, s.Name)
				if s.Kind == LDAP {
					policy.SyncedBy, policy.DisabledBySyncAt = s.Name, l.disabledAt
				}
				policy.SSHKeys = append(policy.SSHKeys, l.sshKeys()...)
			}
		}
	}
	return policy
}

func (l *link) sshKeys() (keys []string) {
	for _, given := range l.texts {
		if given.tag == tree.TagSSHKey {
			keys = append(keys, given.text)
		}
	}
	return keys
}

// restrict tightens the policy with the login rules of this source.
func (s *Source) restrict(policy *command.LoginPolicy) {
	rules := &s.loginRules
	policy.Synced = policy.Synced || s.Kind == LDAP
	if s.Kind == LDAP && !s.noPasswords {
		policy.Directory, policy.RequireCodes = true, rules.requireTwoFactor
	}
	if policy.ManagedBy == "" && !rules.localPasswords {
		policy.ManagedBy = s.Name
	}
	if s.inherited.passwords {
		policy.PasswordsKeptBy = s.Name
	}
	lifetime := int64(rules.keyLifetimeSeconds) * 1e9 // in nanoseconds
	if lifetime != 0 && (policy.KeyLifetime == 0 || lifetime < policy.KeyLifetime) {
		policy.KeyLifetime = lifetime
	}
}
