package console

import (
	"html"
	"net/url"
	"strings"
)

// This file removes links to pages that the user cannot open ("closed" pages). Most pages require only View, and
// the API already hides any name that the user may not View. But an account's page requires Read, and
// many pages link to accounts. So all links are checked in one place, after the page has been rendered.

// linkTarget matches the start of a link to this site, up to the end of its address.
var linkTarget = lazyRegexp(`<a((?: class="[^"]*")?) href="(/[^"]*)"`)

// hiddenName ends a path that the user may not View.
const hiddenName = "/~hidden"

// finishPage completes a rendered page for its reader.
func (v *visit) finishPage(page string) string {
	return v.unlinkClosedPages(v.nameAllocationLinks(v.fillNames(page)))
}

// unlinkClosedPages turns the links that the user could not open into text.
func (v *visit) unlinkClosedPages(page string) string {
	closed := make(map[string]bool)
	return linkTarget().ReplaceAllStringFunc(page, func(link string) string {
		found := linkTarget().FindStringSubmatch(link)
		target, err := url.Parse(html.UnescapeString(found[2]))
		if err != nil {
			return link
		}
		if _, known := closed[target.Path]; !known {
			closed[target.Path] = v.isClosed(target.Path)
		}
		if closed[target.Path] || strings.HasSuffix(target.Query().Get("queue"), hiddenName) {
			return "<a" + found[1]
		}
		return link
	})
}

func (v *visit) isClosed(page string) bool {
	if strings.HasSuffix(page, hiddenName) {
		return true
	}
	name, isAccount := strings.CutPrefix(page, "/accounts/")
	if !isAccount || name == "" {
		return false
	}
	_, err := v.accountAt("/account/" + name)
	return isHidden(err)
}
