package console_test

import (
	"testing"
	"testing/synctest"
)

func TestRemovingAProjectOffersToArchive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		admin, manager := logIn(t, cluster, "/user/admin"), logIn(t, cluster, "/user/manager")
		const of = "?project=/project/p"
		admin.submit(admin.get("/do/grant-allocation"+of), "source", "pool", "amount", "900", "end", "2099-12-31").want(t, 200, "/do/remove-project")
		admin.get("/do/remove-project"+of).want(t, 200, "cannot be undone", "900 EUR left", "/do/archive-project?project=", "Archive instead")

		admin.submit(admin.get("/do/archive-project"+of)).want(t, 200, "Archived p.", "This project was archived", "/do/unarchive-project")
		for _, page := range []string{"/", "/projects/", "/projects/p", "/allocations/", "/search?q=p"} {
			manager.get(page).want(t, 200, `class="state archived"`)
		}
		manager.get("/statements/p").want(t, 200)
		refused := manager.submit(manager.get("/do/unarchive-project" + of))
		refused.want(t, 403, "an administrator of all projects", "<button>Request</button>")
		manager.submit(refused, "why", "The paper needs another run.").want(t, 200, "to unarchive p")

		admin.submit(admin.get("/do/unarchive-project"+of)).want(t, 200, "Unarchived p.", "/do/increase-allocation")
		admin.submit(admin.get("/do/remove-project"+of)).want(t, 200, "Removed ")
		admin.get("/projects/p").want(t, 404)
	})
}
