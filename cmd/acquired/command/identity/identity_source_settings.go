package identity

import (
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// sourceFlagFields maps flags to the fields of pb.SourceConfig that they set. It omits flags that set a single
// field of the same name.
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

// unclearableSourceFlags cannot be given to --clear, because they are required or have no stored value.
var unclearableSourceFlags = []string{"ldap", "openid", "saml", "into", "secret-file", "guests", "end-local-passwords"}

// fieldsOfSourceFlag returns the fields of pb.SourceConfig that a flag sets.
func fieldsOfSourceFlag(name string) []string {
	if fields, ok := sourceFlagFields[name]; ok {
		return fields
	}
	return []string{strings.ReplaceAll(name, "-", "_")}
}

// sourceFlagsByField is the inverse of sourceFlagFields, for the settings that are optional.
func sourceFlagsByField() map[string]string {
	flags := make(map[string]string)
	for flag, fields := range sourceFlagFields {
		if !slices.Contains(unclearableSourceFlags, flag) {
			flags[fields[0]] = "--" + flag
		}
	}
	return flags
}

// describeChangedSettings returns one indented line per change, each preceded by a newline. Settings are named as
// in "identity source list -o json".
func describeChangedSettings(changed []*pb.ChangedSourceSetting) string {
	var lines strings.Builder
	for _, change := range changed {
		from, to := cli.Printable(change.From), cli.Printable(change.To)
		var description string
		switch {
		case change.Field == "secret" && from != "" && to != "":
			description = "replaced"
		case change.Field == "secret" && to != "":
			description = "added"
		case change.Field == "secret":
			description = "removed"
		case from == "":
			description = "added " + to
		case to == "":
			description = "removed " + from
		default:
			description = from + " -> " + to
		}
		fmt.Fprintf(&lines, "\n  %s: %s", change.Field, description)
	}
	return lines.String()
}
