package console

import "strings"

// commandResults say what a command has done to the things whose ids it returns.
var commandResults = map[string]struct{ verb, noun string }{
	"allocation.grant":           {"created", "allocation"},
	"allocation.renew":           {"created", "allocation"},
	"allocation.change":          {"changed", "allocation"},
	"allocation.cancel":          {"cancelled", "allocation"},
	"claim.place":                {"placed", "claim"},
	"claim.change":               {"changed", "claim"},
	"drive.share":                {"created", "share"},
	"drive.adopt_share":          {"took over", "share"},
	"drive.renew_share":          {"renewed", "share"},
	"identity.create_access_key": {"created", "access key"},
	"job.submit":                 {"submitted", "job"},
}

// Result says what the approval has done, such as "created allocation 1". It is empty if that has no id.
func (p requestPage) Result() string {
	if len(p.ResultIds) == 0 {
		return ""
	}
	result, isKnown := commandResults[p.Command]
	if !isKnown {
		result.verb, result.noun = "ran "+p.Command+", which returned", "the id"
	}
	if len(p.ResultIds) > 1 {
		result.noun += "s"
	}
	return result.verb + " " + result.noun + " " + strings.Join(p.ResultIds, ", ")
}
