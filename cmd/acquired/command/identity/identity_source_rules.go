package identity

import (
	"math"
	"time"

	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// loginRuleFlags are the flags of source put and change that set the requirements for logging in.
type loginRuleFlags struct {
	keyLifetime       time.Duration
	endLocalPasswords bool
}

func (f *loginRuleFlags) register(flags *pflag.FlagSet, c *pb.SourceConfig) {
	flags.BoolVar(&c.RequireTwoFactor, "require-two-factor", false, "require a second factor: a TOTP code for LDAP, or the provider's assertion that it checked one")
	flags.StringArrayVar(&c.RequiredGroups, "require-group", nil, "admit only the users of this group; may be repeated to admit several groups")
	flags.StringArrayVar(&c.RequiredClaims, "require-claim", nil, "OpenID, SAML: NAME=VALUE: admit only users with this claim or attribute; may be repeated")
	flags.BoolVar(&c.LocalPasswords, "local-passwords", false, "let the source's users also have a password in acquired")
	flags.BoolVar(&f.endLocalPasswords, "end-local-passwords", false, "refuse the local passwords that a provider has kept since format 3")
	cli.DurationVar(flags, &f.keyLifetime, "key-lifetime", 0, "longest lifetime of the keys and certificates that users create for themselves (default: no limit)")
}

// fill validates --key-lifetime and stores it in the configuration.
func (f *loginRuleFlags) fill(c *pb.SourceConfig) error {
	if f.keyLifetime < 0 || f.keyLifetime%time.Second != 0 || f.keyLifetime/time.Second > math.MaxUint32 {
		return cli.Usage("--key-lifetime %s must be 0 to %d whole seconds", f.keyLifetime, uint32(math.MaxUint32))
	}
	c.KeyLifetimeSeconds = uint32(f.keyLifetime / time.Second)
	return nil
}
