package access

import (
	"fmt"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// sourceFlagFields has the flags of a source that are not named after their one field of the settings.
var sourceFlagFields = map[string][]string{
	"ldap":                {"kind", "url", "fallback_urls"},
	"openid":              {"kind", "url"},
	"saml":                {"kind", "url"},
	"secret-file":         {},
	"member":              {"members"},
	"role":                {"roles"},
	"name":                {"user_name"},
	"link-domain":         {"link_domains"},
	"ca-file":             {"ca"},
	"login-domain":        {"login_domains"},
	"interval":            {"interval_seconds"},
	"guests":              {"no_guests"},
	"disable-after":       {"disable_after_seconds"},
	"scope":               {"scopes"},
	"provider":            {"providers"},
	"require-group":       {"required_groups"},
	"require-claim":       {"required_claims"},
	"end-local-passwords": {"local_passwords"},
	"key-lifetime":        {"key_lifetime_seconds"},
}

// unclearableSourceFlags are required, or have no value of their own.
var unclearableSourceFlags = []string{"ldap", "openid", "saml", "into", "secret-file", "guests", "end-local-passwords"}

// fieldsOfSourceFlag returns the fields of pb.SourceConfig that a flag sets.
func fieldsOfSourceFlag(name string) []string {
	if fields, ok := sourceFlagFields[name]; ok {
		return fields
	}
	return []string{strings.ReplaceAll(name, "-", "_")}
}

// describeChangedSettings returns an indented line for each change, which starts with a line break. Settings
// have the names of "identity source list -o json".
func describeChangedSettings(changed []*pb.ChangedSourceSetting) string {
	var lines strings.Builder
	for _, c := range changed {
		from, to := cli.Printable(c.From), cli.Printable(c.To)
		var what string
		switch {
		case c.Field == "secret" && from != "" && to != "":
			what = "replaced"
		case c.Field == "secret" && to != "":
			what = "added"
		case c.Field == "secret":
			what = "removed"
		case from == "":
			what = "added " + to
		case to == "":
			what = "removed " + from
		default:
			what = from + " -> " + to
		}
		fmt.Fprintf(&lines, "\n  %s: %s", c.Field, what)
	}
	return lines.String()
}
