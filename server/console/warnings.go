package console

import (
	"fmt"
	"net/url"
	"strings"

	"google.golang.org/protobuf/proto"
)

// warningsIn returns the warnings of a response that has such a field.
func warningsIn(res proto.Message) []string {
	if warned, ok := res.(interface{ GetWarnings() []string }); ok {
		return warned.GetWarnings()
	}
	return nil
}

// warningCookie carries warnings to the next page, as noticeCookie does a confirmation.
const warningCookie, maxWarningBytes = "acquired-warning", 1200

// confirmWith is confirm with warnings.
func (v *visit) confirmWith(notice string, warnings []string, address string) error {
	var shown []string
	size := 0
	for i, warning := range warnings {
		if size += len(warning); size > maxWarningBytes {
			shown = append(shown, fmt.Sprintf("Warnings that do not fit here: %d.", len(warnings)-i))
			break
		}
		shown = append(shown, sentence(warning))
	}
	if len(shown) > 0 {
		v.site.setCookie(v.w, warningCookie, url.QueryEscape(strings.Join(shown, "\n")), 60)
	}
	return v.confirm(notice, address)
}

// takeWarnings returns the warnings that confirmWith stored for this page, and deletes their cookie.
func (v *visit) takeWarnings() []string {
	text, _ := url.QueryUnescape(v.site.cookie(v.Request, warningCookie))
	if text == "" {
		return nil
	}
	v.site.setCookie(v.w, warningCookie, "", -1)
	return strings.Split(text, "\n")
}
