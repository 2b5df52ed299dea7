package released

import (
	"path/filepath"
	"strings"
	"testing"
)

// corrected returns a recorded answer with the corrections that the upgrade notes name.
func (x terminal) corrected(t *testing.T, session string, e exchange) string {
	t.Helper()
	answer := e.expected()
	if replaced := leftWithoutAllowance.Replace(answer); replaced != answer && x.format(t) >= 4 {
		answer = replaced
	}
	if filepath.Base(filepath.Dir(session)) == "format4" {
		answer = x.underRulesOfFormat5(t, answer)
	}
	if settlesLateSale(session, e) && x.format(t) >= 6 {
		answer = `{"settled": 0, "due": 0}` // the sale was paid when it finished
	}
	if e.command == roleWithReusedNumber && x.format(t) >= 7 {
		answer = strings.Replace(answer, `"version": 1`, `"version": 3`, 1)
	}
	return x.underRulesOfFormat6(t, session, e.command, answer)
}

// roleWithReusedNumber is a command whose annotation reuses the number of a removed one. It starts at a
// higher version, so that a stale edit of the removed annotation fails.
const roleWithReusedNumber = "acquired role grant /role/reviewer /user/vera -o json"

// settlesLateSale reports whether the release collected the cost of an expired sale in this exchange.
func settlesLateSale(session string, e exchange) bool {
	return strings.HasSuffix(session, filepath.Join("format5", goOnFile)) && e.command == "acquired usage settle /project/pulsar -o json"
}

// leftWithoutAllowance corrects the recording of format 3. It did not count the 18.00 that the connector had
// reserved ahead as left, although its slurm balance did.
var leftWithoutAllowance = strings.NewReplacer(
	`"reserved": "21.75"`, `"reserved": "3.75"`, `"left": "1076.45"`, `"left": "1094.45"`, `"left": "1086.45"`, `"left": "1104.45"`)

// expected returns the recorded answer, unless the release wrongly allowed a disabled user.
func (e exchange) expected() string {
	if e.command != "acquired acl check View / --principal /user/left -o json" || strings.Contains(e.answer, "status 1\n") {
		return e.answer
	}
	return strings.ReplaceAll(e.answer, "true", "false") + "status 1\n" + `{"error":{"kind":"denied"}}` + "\n"
}
