package console_test

import (
	"bytes"
	"mime/multipart"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// startUniversity is startCentre with students, two of whom have the same name.
func startUniversity(t testing.TB) *servertest.Cluster {
	cluster := startCentre(t)
	cluster.Make("/user/uni/hk1", "/user/uni/am1", "/user/uni/am2")
	cluster.Change(
		servertest.Text("/user/uni/hk1", "display-name", "Hiro <i>Kato"), servertest.Text("/user/uni/hk1", "email", "hiro@example.org"),
		servertest.Text("/user/uni/am1", "display-name", "Anna Meier"), servertest.Text("/user/uni/am2", "display-name", "Anna Meier"),
	)
	return cluster
}

var confirmButton = regexp.MustCompile(`name="confirm" value="(\w+)"`)

func TestPeopleAreFoundAndShownByName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startUniversity(t)
		manager := logIn(t, cluster, "/user/manager")
		form := manager.get("/do/add-member?project=/project/p")
		manager.submit(form, "principal", "hiro@example.org", "end", "2099-07-31").says(t, "Added Hiro <i>Kato", "Hiro <i>Kato hk1, until 31 Jul 2099")
		manager.submit(manager.get("/do/change-member?project=/project/p&principal=/user/uni/hk1"), "end", "").says(t, "Saved the membership", "!until 31 Jul")

		refused := manager.submit(manager.get("/do/add-deputy?project=/project/p"), "principal", "anna meier")
		refused.want(t, 400, "2 users match", `name="choice:anna meier" value="/user/uni/am2"`)
		manager.submit(refused, "principal", "anna meier", "choice:anna meier", "/user/other").want(t, 400, "2 users match")
		manager.submit(refused, "principal", "anna meier", "choice:anna meier", "/user/uni/am2").says(t, "Anna Meier am2 deputy")

		deputy := logIn(t, cluster, "/user/uni/am2")
		deputy.get("/projects/p").says(t, "Add a class", "Leave project")
		deputy.submit(deputy.get("/do/leave-project?project=/project/p&principal=/user/uni/am2")).says(t, "You have left")
		manager.get("/projects/p").says(t, "!Anna Meier", "!Leave project")
	})
}

func TestAClassIsShownBeforeItIsAdded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startUniversity(t)
		manager := logIn(t, cluster, "/user/manager")
		const class = "Name;E-Mail\r\nHiro;hiro@example.org\r\nAnna Meier;\r\nGuest;guest@example.com\r\n"
		shown := manager.uploadClass("\ufeff" + class)
		shown.says(t, "Line 3: 2 users match", "will be invited guest@example.com", "Add members, leaving out 1")

		// A confirmation is for the people that were shown, so a choice leads to the list again.
		confirm := func(p page) page {
			return manager.submit(p, "people", class, "choice:Anna Meier", "/user/uni/am1", "confirm", confirmButton.FindStringSubmatch(p.html)[1])
		}
		shown = confirm(shown)
		shown.says(t, "Found 3", "!leaving out")
		confirm(shown).says(t, "Members added: 2. Invited: 1.", "does not mail invitations", "Members 4", "guest@example.com")

		page := manager.submit(manager.get("/do/invitation-link?project=/project/p&address=guest@example.com"))
		link := regexp.MustCompile(`/invitation\?code=[\w.-]+`).FindString(page.html)
		guest := logIn(t, cluster, "/user/other")
		guest.get(link+"0").want(t, 404, "not valid")
		offer := guest.get(link)
		guest.get("/projects/p").want(t, 404, "nothing here")
		guest.submit(offer).says(t, "You are now a member", "Members 5")
		logIn(t, cluster, "/user/uni/am2").submit(offer).want(t, 404, "not valid")
	})
}

func TestTermsComeBeforeEveryPage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startCentre(t)
		setTerms := func(text string) {
			check(t)(cluster.Operator().People.SetTerms(t.Context(), &pb.SetTermsRequest{Text: text}))
		}
		setTerms("No mining.")
		// Whoever acts for a user by vouching is not asked, so the member logs in herself.
		const password = "four-or-five-long-words"
		check(t)(cluster.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/member", Password: password}))
		member := logIn(t, cluster, "/user/member")
		member.post("/login", "principal", "member", "password", password).says(t, "No mining.")
		for _, address := range []string{"/device", "/oauth/authorize?client_id=wiki"} {
			member.get(address).says(t, "No mining.", "Accept")
		}
		terms := member.get("/projects/p")
		setTerms("No games.")
		terms = member.submit(terms)
		terms.want(t, 409, "have changed since you read them", "No games.")
		member.submit(terms).says(t, "Members 2")
	})
}

func TestWarningsAboutPeople(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startUniversity(t)
		cluster.Clause("/project", "Write", "/role/admin")
		admin := logIn(t, cluster, "/user/admin")
		const contact = "/do/set-contact?principal=/user/uni/am1"
		admin.submit(admin.get(contact), "display_name", "Anna Meier", "email", "anna@example.org").says(t, "Saved", "!also belongs")
		admin.submit(admin.get(contact), "display_name", "Anna Meier", "email", "Hiro@example.org").says(t, "also belongs to Hiro <i>Kato")

		const lastDay = "/do/set-last-day?principal=/user/manager"
		admin.submit(admin.get(lastDay), "end", "2099-09-30").says(t, "30 Sep 2099")
		admin.submit(admin.get(lastDay), "end", "").says(t, "Saved", "!30 Sep 2099")

		admin.get("/projects/p").says(t, "!is disabled")
		admin.submit(admin.get("/do/disable-user?principal=/user/member")).says(t, "Disabled", "!still manages")
		cluster.Clause("/user", "Read", "/role/admin")
		admin.get("/tree/project/p?operation=View").says(t, "disabled")
		admin.get("/tree/project/p?operation=View&principal=/user/member").says(t, "may not View", "The account is disabled")
		admin.submit(admin.get("/do/disable-user?principal=/user/manager")).says(t, "still manages /project/p: name another manager")
		admin.get("/projects/p").says(t, "The user manager is disabled")
		admin.submit(admin.get("/do/create-project"), "project", "q", "manager", "member").says(t, "member is disabled")
		admin.submit(admin.get("/do/add-deputy?project=/project/p"), "principal", "member").says(t, "The user member is disabled")
	})
}

func TestAClassListFromExcel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startUniversity(t)
		cluster.Change(servertest.Text("/user/other", "display-name", "Jörg Müller"))
		manager := logIn(t, cluster, "/user/manager")
		const list = "Name\r\nJ\xf6rg M\xfcller\r\n"
		manager.uploadClass(list).want(t, 400, "line 2: it is not UTF-8", "choose it again with its encoding", "Central Europe (Windows-1250)")
		manager.uploadClassIn("windows-1252", list).says(t, "Found 1", "Jörg Müller")
		manager.uploadClassIn("ansi", list).want(t, 400, "is not an encoding")
	})
}

func TestOnlyAManagersClassListIsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := startUniversity(t)
		tooLong := "login" + strings.Repeat(",", 16383) + strings.Repeat("\nhk1", 20_000)
		logIn(t, cluster, "/user/member").uploadClass(tooLong).want(t, 403, "Admin")
		logIn(t, cluster, "/user/manager").uploadClass(tooLong).want(t, 400, "the limit is 2000 people")
	})
}

// uploadClass sends a file as the class list of /project/p.
func (b *browser) uploadClass(content string) page {
	b.t.Helper()
	return b.uploadClassIn("", content)
}

func (b *browser) uploadClassIn(encoding, content string) page {
	b.t.Helper()
	var body bytes.Buffer
	upload := multipart.NewWriter(&body)
	check(b.t)(nil, upload.WriteField("project", "/project/p"))
	check(b.t)(nil, upload.WriteField("encoding", encoding))
	file, err := upload.CreateFormFile("file", "class.csv")
	check(b.t)(nil, err)
	check(b.t)(file.Write([]byte(content)))
	check(b.t)(nil, upload.Close())
	return b.read(b.Post(console+"/members/add", upload.FormDataContentType(), &body))
}

func TestAClassListsOtherColumnsAreNamedOrRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		manager := logIn(t, startUniversity(t), "/user/manager")
		const list = "Login,Credits,Valid until,Active\nother,5,2099-01-31,No\n"
		send := func(ignore string) page {
			return manager.post("/members/add", "project", "/project/p", "people", list, "ignore", ignore)
		}
		manager.uploadClass(list).want(t, 400, "looks like the end of a membership", "Columns to ignore")
		send("valid until").want(t, 400, "looks like a status", `value="valid until"`)
		checked := send("valid until, Active")
		checked.says(t, "Found 1", "These columns are ignored: Credits")
		digest := regexp.MustCompile(`name="confirm" value="(\w+)"`).FindStringSubmatch(checked.html)[1]
		manager.submit(checked, "people", list, "ignore", "valid until, Active", "confirm", digest).says(t, "Members added: 1")
	})
}
