package console_test

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	web "acquired/server/console"
)

// undoneBy has, for each form that creates or starts something, the forms that change or end it.
var undoneBy = map[string][]string{
	"add-deputy":             {"remove-deputy"},
	"add-member":             {"change-member", "remove-member"},
	"add-price":              {"change-price", "correct-price"},
	"add-ssh-key":            {"remove-ssh-key"},
	"adopt-share":            {"end-share"},
	"archive-project":        {"unarchive-project"},
	"ask-for-project-review": {"waive-project-review"},
	"create-access-key":      {"revoke-access-key"},
	"create-drive":           {"remove-drive"},
	"create-folder":          {"remove-file"},
	"create-project":         {"change-project", "archive-project", "remove-project"},
	"create-resource":        {"change-price", "remove-resource"},
	"create-service-key":     {"revoke-access-key"},
	"create-user":            {"disable-user", "rename-user", "remove-user"},
	"deny-permission":        {"remove-denial"},
	"disable-user":           {"enable-user"},
	"freeze-account":         {"unfreeze-account"},
	"give-credit":            {"undo-credit"},
	"grant-allocation":       {"increase-allocation", "reduce-allocation", "extend-allocation", "change-allocation-dates", "cancel-allocation"},
	"grant-permission":       {"revoke-permission"},
	"grant-role":             {"revoke-role"},
	"grant-this-role":        {"revoke-role"},
	"invite-guest":           {"revoke-invitation"},
	"join-project":           {"leave-project"},
	"open-account":           {"change-account", "freeze-account", "close-account"},
	"prepay-drive":           {"remove-drive"},
	"publish-file":           {"end-share"},
	"refund-slurm-job":       {"undo-slurm-refund"},
	"renew-allocation":       {"reduce-allocation", "cancel-allocation"},
	"request-project":        {"change-project", "remove-project"},
	"retry-job":              {"cancel-job"},
	"review-project":         {"review-project"},
	"set-cap":                {"remove-cap", "remove-caps"},
	"set-payer":              {"change-payer", "end-payer", "remove-payer", "move-charges"},
	"set-quota":              {"change-quota"},
	"share-file":             {"end-share"},
}

// notUndone lists the other forms that create something, with the reason why no form ends it.
var notUndone = map[string]string{
	"separate-folder": "remove-drive requires an empty drive, so it cannot make this a folder again, and the form says so",
	"lend-key":        "the store has issued the credentials, and no call revokes them before they expire",
	"mail-statements": "mail cannot be recalled",
	"refund-job":      "the API cannot charge a refunded job again, and the form says so",
	"pay-debts":       "the API cannot make a paid debt due again, and the form says so",
}

// verbsThatCreateNothing start the names of the forms that change, end or show something that exists.
var verbsThatCreateNothing = []string{
	"cancel", "change", "close", "correct", "discard", "empty", "enable", "end", "extend", "increase", "invitation", "leave", "link", "log",
	"move", "reduce", "remove", "rename", "reset", "restore", "revoke", "unarchive", "undo", "unfreeze", "unlock", "waive", "withdraw",
}

// formsOfSettings replace a value that always exists, so each undoes itself.
var formsOfSettings = []string{
	"mail-settings", "request-policy", "resize-drive", "retry-usage", "set-centre", "set-contact", "set-last-day", "set-password", "set-project-reviews", "set-terms", "set-tiers",
}

func TestWhateverAFormCreatesAnotherChangesOrEnds(t *testing.T) {
	t.Parallel()
	var names []string
	for _, declared := range web.DeclaredForms() {
		names = append(names, declared.Name)
		verb, _, _ := strings.Cut(declared.Name, "-")
		createsNothing := slices.Contains(verbsThatCreateNothing, verb) || slices.Contains(formsOfSettings, declared.Name)
		if !createsNothing && undoneBy[declared.Name] == nil && notUndone[declared.Name] == "" {
			t.Errorf("no form is known to change or end what %s creates: list one in undoneBy", declared.Name)
		}
	}
	for name, undoing := range undoneBy {
		for _, listed := range append([]string{name}, undoing...) {
			if !slices.Contains(names, listed) {
				t.Errorf("%s is listed, but is no form", listed)
			}
		}
	}
}

func TestAPageLinksToEveryFormThatUndoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		for _, address := range []string{
			"/do/add-deputy?project=/project/p&principal=/user/bo", "/do/archive-project?project=/project/old",
			"/do/disable-user?principal=/user/stranger", "/do/freeze-account?account=/account/revenue",
			"/do/deny-permission?path=/data/wide&to=/user/bo&operations=Read",
		} {
			f, _ := c.openAt(t, address)
			done := c.admin.sendForm("", f)
			done.says(t, "!Permission denied")
			c.preferLinksOf(t, done)
		}
		refund, _ := c.openAt(t, "/do/refund-slurm-job?resource=/resource/hpc&run=5000-1")
		c.preferLinksOf(t, c.admin.sendForm("", fillIn(t, refund)))
		c.preferLinksOf(t, c.admin.get("/files/?path=/drive/p/d/notes.txt"))
		c.preferLinksOf(t, c.admin.get("/files/?path=/drive/p/spare/"))
		c.crawl(t)
		for name, undoing := range undoneBy {
			for _, form := range undoing {
				isLinked := slices.ContainsFunc(c.links, func(link *url.URL) bool { return link.Path == "/do/"+form })
				if !isLinked {
					t.Errorf("no page links to %s, which undoes %s", form, name)
				}
			}
		}
	})
}
