// Package release tells the version of this build.
package release

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// latest is the newest release. Raise it in the commit that is released.
const latest = "v0.11.0"

// pseudoVersion ends the version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})(\+dirty)?$`)

// Version returns the tag that the program was built from. Without one, it returns the newest release,
// with the time and hash of the commit if the build recorded them: v0.11.0+20270105093000.872e630ac1d4.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return latest
	}
	return versionOf(info.Main.Version)
}

func versionOf(module string) string {
	if commit := pseudoVersion.FindStringSubmatch(module); commit != nil {
		return latest + "+" + commit[1] + "." + commit[2] + strings.Replace(commit[3], "+", ".", 1)
	}
	if strings.HasPrefix(module, "v") {
		return module
	}
	return latest
}
