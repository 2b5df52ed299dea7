package idp

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/crewjam/saml"
	"golang.org/x/oauth2"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Freshness says how recently the user must have logged in at the provider. The zero value lets the provider decide.
type Freshness struct {
	// Prompt and MaxAge are the parameters of OpenID Connect, or empty.
	Prompt, MaxAge string
}

// The attributes under which a SAML assertion's statement about the login is listed.
const (
	samlInstant = "AuthnInstant"
	samlContext = "AuthnContextClassRef"
)

// multiFactorContexts are the authentication contexts of REFEDS and of Microsoft that mean a second factor.
var multiFactorContexts = []string{"https://refeds.org/profile/mfa", "http://schemas.microsoft.com/claims/multipleauthn"}

// demands returns the parameters with which an OpenID login asks for a fresh login and a second factor.
func (o *OpenID) demands(fresh Freshness) (options []oauth2.AuthCodeOption) {
	if fresh.Prompt != "" {
		options = append(options, oauth2.SetAuthURLParam("prompt", fresh.Prompt))
	}
	if fresh.MaxAge != "" {
		options = append(options, oauth2.SetAuthURLParam("max_age", fresh.MaxAge))
	}
	// Some providers refuse a request for a context that they do not know.
	for _, context := range multiFactorContexts {
		if o.config.RequireTwoFactor && slices.Contains(o.metadata.Contexts, context) {
			return append(options, oauth2.SetAuthURLParam("acr_values", context))
		}
	}
	return options
}

// addDemands asks a SAML provider for a fresh login and a second factor. SAML has no maximum age, so any freshness
// requirement forces a new login.
func addDemands(req *saml.AuthnRequest, c *pb.SourceConfig, fresh Freshness) {
	if fresh != (Freshness{}) {
		req.ForceAuthn = new(true)
	}
	if c.RequireTwoFactor {
		req.RequestedAuthnContext = &saml.RequestedAuthnContext{Comparison: "exact", AuthnContextClassRefs: multiFactorContexts}
	}
}

// addStatements lists when and how the user logged in, in place of any attributes with the same names.
func (a Attributes) addStatements(statements []saml.AuthnStatement) {
	maps.DeleteFunc(a, func(name string, _ []string) bool { return isStatement(name) })
	for _, statement := range statements {
		if !statement.AuthnInstant.IsZero() {
			a[samlInstant] = append(a[samlInstant], statement.AuthnInstant.UTC().Format(time.RFC3339))
		}
		if class := statement.AuthnContext.AuthnContextClassRef; class != nil {
			a[samlContext] = append(a[samlContext], strings.TrimSpace(class.Value))
		}
	}
}

func isStatement(name string) bool { return name == samlInstant || name == samlContext }

// LoginTime returns when the user last proved their identity to the provider. It is zero if the
// provider does not say.
func (a Attributes) LoginTime() time.Time {
	if instant, err := time.Parse(time.RFC3339, a.first(samlInstant)); err == nil {
		return instant
	}
	const year2200 = 7_258_118_400
	if seconds, err := strconv.ParseFloat(a.first("auth_time"), 64); err == nil && seconds >= 1 && seconds < year2200 {
		return time.Unix(int64(seconds), 0)
	}
	return time.Time{}
}

// hasSecondFactor reports whether the provider asserts that it checked two factors: by a multi-factor context, by the
// method "mfa", or by a password together with a one-time code, a key or an SMS.
func (a Attributes) hasSecondFactor() bool {
	contexts := slices.Concat(a["acr"], a[samlContext], a["http://schemas.microsoft.com/claims/authnmethodsreferences"], a["amr"])
	methods := a["amr"] // RFC 8176
	return containsAny(contexts, multiFactorContexts) || slices.Contains(methods, "mfa") ||
		slices.Contains(methods, "pwd") && containsAny(methods, []string{"otp", "hwk", "swk", "sms"})
}

func containsAny(values, wanted []string) bool {
	return slices.ContainsFunc(wanted, func(one string) bool { return slices.Contains(values, one) })
}

// CheckRequirements refuses a verified login that lacks a group, claim or second factor that the source requires.
func CheckRequirements(c *pb.SourceConfig, a Attributes, user User) error {
	if len(c.RequiredGroups) > 0 && !containsAny(user.Groups, c.RequiredGroups) {
		return errNotAdmitted(c, "is not in a group that may log in here")
	}
	accepted := make(map[string][]string)
	for _, claim := range c.RequiredClaims {
		name, value, _ := strings.Cut(claim, "=")
		if known := attributeNames[name]; known != "" {
			name = known
		}
		accepted[name] = append(accepted[name], value)
	}
	// Every required claim must be present. Several values for the same claim are alternatives.
	for _, name := range slices.Sorted(maps.Keys(accepted)) {
		if !containsAny(a[name], accepted[name]) {
			return errNotAdmitted(c, "lacks the value of "+name+" that is required here")
		}
	}
	if c.RequireTwoFactor && !a.hasSecondFactor() {
		return fault.Denied.New("two-factor login is required, and your provider did not confirm a second factor: turn it on there, and log in again")
	}
	return nil
}

func errNotAdmitted(c *pb.SourceConfig, reason string) error {
	if c.Contact != "" {
		reason += ": ask " + c.Contact
	}
	return fault.Denied.New("your account %s", reason)
}
