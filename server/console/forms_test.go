//go:build !quick

package console

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

// TestEnterHasOneMeaning: Enter in a field presses the first button of its form. So a form that has
// a field to type in must have only one button, or typing a reason to deny could approve.
func TestEnterHasOneMeaning(t *testing.T) {
	t.Parallel()
	forms := regexp.MustCompile(`(?s)<form.*?</form>`)
	names, err := fs.Glob(files, "templates/*.html")
	if err != nil || len(names) == 0 {
		t.Fatalf("got the templates %v, %v", names, err)
	}
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, form := range forms.FindAllString(string(text), -1) {
			typed := strings.Count(form, "<input") > strings.Count(form, `<input type="hidden"`)
			// In a folder's listing nothing is typed, and the first button only downloads the selected files.
			isListing := strings.HasPrefix(form, `<form class="listing" method="post" action="/files/zip">`)
			if typed && !isListing && strings.Contains(form, `method="post"`) && strings.Count(form, "<button") > 1 {
				t.Errorf("%s has a form with a field and several buttons:\n%s", name, form)
			}
		}
	}
}
