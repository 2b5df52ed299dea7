package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
	web "acquired/server/console"
	"acquired/server/servertest"
)

// This file has the fixtures of the tests that cover every form. A new form needs none if a page of filledCentre links
// to it, and its inputs have the usual names. Otherwise add a line to formSamples, or an object to fill.

// formSamples are valid values, by the name of an input or by "form.input". The clock of synctest starts in 2000.
var formSamples = map[string]string{
	"project": "/project/p", "principal": "/user/ann", "member": "/user/ann", "manager": "/user/mia", "with": "/user/bo", "to": "/user/bo",
	"role": "/role/helper", "resource": "/resource/hpc", "plan": "basic", "metric": "billing", "unit": "core-hour", "price": "2",
	"account": "/account/grant", "source": "/account/grant", "revenue": "/account/revenue", "allocation": "1",
	"asset": "EUR", "amount": "1", "add": "1", "reduce": "1", "most": "500", "overdraft": "100000", "total": "64", "renews": "none",
	"month": "2000-01-01", "end": "2003-12-31", "expires": "2003-12-31", "paid_until": "2003-12-31",
	"path": "/drive/p/d/notes.txt", "version": "1", "operations": "Read",
	"name": "sample", "title": "A title", "text": "Be kind.", "reason": "a reason", "address": "guest@example.org", "email": "ann@example.org",
	"password": "four-or-five-long-words", "key": sampleSSHKey,

	"add-member.principal": "/user/newcomer", "create-user.principal": "fresh", "create-project.project": "p/fresh",
	"create-drive.path": "p/fresh", "create-drive.paid_until": "", "create-resource.resource": "fresh", "open-account.account": "fresh",
	"create-folder.path": "/drive/p/d/", "prepay-drive.path": "/drive/p/d", "lend-key.path": "/drive/p/d",
	"leave-project.principal": "/user/admin", "remove-deputy.principal": "/user/bo", "remove-project.project": "/project/old",
	"unarchive-project.project": "/project/old", "archive-project.project": "/project/old", "renew-allocation.end": "2005-12-31",
	"rename-user.principal": "/user/misspelt", "login": "spelt", "create-project.parent": "/project/p", "remove-user.principal": "/user/unwanted", "join-project.project": "old",
	"summary": "We worked.", "project_review_months": "6", "mail-statements.month": "1999-10",
	"rename-file.path": "/drive/p/d/misnamed.txt", "move-file.path": "/drive/p/d/misplaced.txt", "folder": "/drive/p/d/sorted/",
	"resize-drive.path": "/drive/p/d", "resize-drive.size_bytes": "1 GiB",
	"empty-trash.path": "/drive/p/spare", "remove-drive.path": "/drive/p/spare",
	"first-month": "2000-01", "charged-month": "2000-01", "correct-price.version": "0", "close-account.account": "/account/spare",
	"freeze-account.account": "/account/spare", "remove-resource.resource": "/resource/spare", "remove-payer.id": "2",
	"change-account.overdraft": "90,000", "change-allocation-dates.end": "2002-12-31",
	"refund-slurm-job.run": "5000-1", "undo-slurm-refund.run": "5000-1", "request-project.source": "/account/centre/pool/hpc",
}

// menuTargets finds the entries of the menu.
var menuTargets = regexp.MustCompile(`<a href="([^"]*)"[^>]*><svg`)

const sampleSSHKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPw1D9ey1N6QnMD2UTzAiVx4IchDxXQJ3lH4OBJtoDzf"

func formSample(form, input string) (value string, found bool) {
	if value, found = formSamples[form+"."+input]; !found {
		value, found = formSamples[input]
	}
	return value, found
}

// filledCentre has one of everything that a form acts on.
type filledCentre struct {
	*servertest.Cluster
	admin *browser
	// job is the id of a waiting job.
	job string
	// pages are those that the admin reaches by following links, by address. links are the addresses of forms on them.
	pages map[string]page
	links []*url.URL
}

// startFilledCentre must run in a bubble of synctest.
func startFilledCentre(t *testing.T) *filledCentre {
	c := &filledCentre{Cluster: startWithDrive(t), pages: make(map[string]page)}
	c.Principal("/user/admin", "/role/admin", "/role/cloudadmin")
	c.Make("/user/misspelt", "/user/unwanted", "/user/newcomer", "/user/stranger", "/role/helper", "/account/centre/note")
	c.admin = logIn(t, c.Cluster, "/user/admin")
	c.fillMoney(t)
	c.fillPeople(t)
	c.fillFiles(t)
	return c
}

func (c *filledCentre) fillMoney(t *testing.T) {
	api, ctx, must := c.Operator(), t.Context(), check(t)
	must(api.Ledger.CreateAsset(ctx, &pb.CreateAssetRequest{Code: "EUR", Scale: 2}))
	must(api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/ports"}))
	must(api.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/q"}))
	c.Clause("/queue", "Submit")
	c.Clause("/", "Audit", "/role/admin")
	for _, operation := range []string{"Read", "Write", "Admin", "Spend", "UseRole", "ApplyRole", "Share", "Publish"} {
		must(api.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: "/", Operations: []string{operation}, To: []string{"/user/admin"}}))
	}
	for _, account := range []string{"/account/grant", "/account/revenue", "/account/spare"} {
		must(api.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: account, Asset: "EUR", Overdraft: "unlimited"}))
	}
	c.admin.newResource("hpc", "slurm").want(t, http.StatusOK, "Created")
	c.admin.newResource("gpu", "slurm").want(t, http.StatusOK, "Created")
	must(pb.NewUsageClient(api).SetPrice(ctx, &pb.SetPriceRequest{
		Resource: "/resource/gpu", Prices: []*pb.PriceChange{{Price: "3"}}, FromUnixNanos: time.Date(2000, time.March, 1, 0, 0, 0, 0, time.UTC).UnixNano(),
	}))
	must(api.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: "/project/p", Source: "/account/grant", Amount: "9000", EndUnixNanos: inDays(300)}))
	must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{Project: "/project/p", Accounts: []string{"/account/grant"}, Resources: []string{"/resource"}, Most: "700"}))
	must(api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/spare"}))
	must(api.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: "/resource/planned"}))
	must(api.Project.SetPayer(ctx, &pb.SetPayerRequest{
		Project: "/project/p", Accounts: []string{"/account/spare"}, Resources: []string{"/resource/planned"},
		StartUnixNanos: inDays(3000), KeepOthers: true,
	}))
	must(api.Usage.SetMemberCap(ctx, &pb.SetMemberCapRequest{Project: "/project/p", Member: "/user/ann", Amount: "800", Asset: "EUR"}))
	must(api.Claim.SetLimit(ctx, &pb.SetLimitRequest{Project: "/project/p", Resource: "/resource/ports", Total: "8"}))
	for i, start := range []int64{0, inDays(30)} {
		price := &pb.PriceChange{Price: fmt.Sprint(i+3, " EUR per hour"), Metric: "seconds"}
		must(api.Usage.SetPrice(ctx, &pb.SetPriceRequest{Resource: "/resource/planned", Revenue: "/account/revenue", FromUnixNanos: start, Prices: []*pb.PriceChange{price}}))
	}
	time.Sleep(time.Second) // in virtual time
	var records []*pb.UsageRecord
	for id, plan := range map[string]string{"5000-1": "basic", "5001-1": "mistyped"} {
		records = append(records, &pb.UsageRecord{
			Source: "slurm/hpc", Id: id, Project: "/project/p", Resource: "/resource/hpc", Plan: plan, Instance: "batch", Consumer: "ann",
			EndUnixNanos: time.Now().UnixNano(), Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: "3600000"}},
		})
	}
	must(api.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: records}))
	must(api.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: "/project/p"}))
}

func (c *filledCentre) fillPeople(t *testing.T) {
	api, ctx, must := c.Operator(), t.Context(), check(t)
	must(api.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/old", Manager: "/user/mia"}))
	must(api.Project.AddMembers(ctx, &pb.AddMembersRequest{Project: "/project/p", Members: []*pb.NewMember{{Principal: "/user/admin"}, {Address: "guest@example.org"}}}))
	must(api.Request.SetPolicy(ctx, &pb.SetRequestPolicyRequest{ProjectReviewMonths: new(uint32(12))}))
	must(api.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: "/user/admin"}))
	// A page offers to filter its grants only if they do not all fit.
	var roles []string
	for i := range 60 {
		roles = append(roles, fmt.Sprint("/role/many/", i))
	}
	c.Make(append(roles, "/data/wide")...)
	for some := range slices.Chunk(roles, 15) {
		must(api.Permission.Grant(ctx, &pb.GrantPermissionRequest{Path: "/data/wide", Operations: []string{"Read"}, To: some}))
	}
	c.Change(servertest.Apply("/user/ann", "/role/helper"), servertest.Text("/user/admin", "ssh-pubkey", sampleSSHKey))
	must(pb.NewPeopleClient(c.As("/user/admin")).SetTerms(ctx, &pb.SetTermsRequest{Text: "Do no harm."}))
	submitted, err := c.As("/user/admin").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/q", Project: "/project/p", Command: []string{"true"}}}})
	must(submitted, err)
	c.job = submitted.Jobs[0].Id
}

func (c *filledCentre) fillFiles(t *testing.T) {
	c.admin.uploadFiles("notes.txt", "first", "old.txt", "old", "misnamed.txt", "a", "misplaced.txt", "b").want(t, http.StatusOK, "Uploaded")
	c.admin.submit(c.admin.get("/do/remove-file?path=/drive/p/d/old.txt")).want(t, http.StatusOK, "to the trash")
	check(t)(c.As("/user/mia").Drive.Share(t.Context(), &pb.CreateShareRequest{Path: "/drive/p/d/", With: []string{"/user/newcomer"}}))
	makeFolders(t, c.Cluster, "/drive/p/d/sorted")
	shareAs(t, c.Cluster, "/user/mia", &pb.CreateShareRequest{Path: "/drive/p/d/sorted/", With: []string{"/user/newcomer", "/user/bo"}})
	check(t)(c.Operator().Drive.Create(t.Context(), &pb.CreateDriveRequest{Path: "/drive/p/spare"}))
	// The share of a disabled user is inactive.
	c.Principal("/user/leaver")
	check(t)(c.Operator().Project.AddMember(t.Context(), &pb.AddMemberRequest{Project: "/project/p", Principal: "/user/leaver"}))
	shareAs(t, c.Cluster, "/user/leaver", &pb.CreateShareRequest{Path: "/drive/p/d/notes.txt", With: []string{"/user/newcomer"}})
	check(t)(c.Operator().Identity.Disable(t.Context(), &pb.DisableRequest{Principal: "/user/leaver"}))
}

// crawl follows the links of the console. It opens one address of each shape.
func (c *filledCentre) crawl(t *testing.T) {
	// Links do not lead to all pages.
	waiting := []string{"/", "/me", "/me/keys", "/terms", "/device", "/review", "/search?q=p", "/files/?path=/drive/p/d/", "/files/trash?path=/drive/p/d", "/tree/data/wide?operation=Read&principal=/user/ann&to="}
	seen := make(map[string]bool)
	for ; len(waiting) > 0; waiting = waiting[1:] {
		address, err := url.Parse(waiting[0])
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(address.Path, "/do/") {
			c.links = append(c.links, address)
			continue
		}
		shape := shapeOfAddress(address)
		if seen[shape] || !strings.HasPrefix(waiting[0], "/") || address.Query().Has("format") {
			continue
		}
		seen[shape] = true
		p := c.admin.get(address.RequestURI())
		c.pages[address.RequestURI()] = p
		for _, link := range p.elements(t, "a") {
			target, _ := attributeOf(link, "href")
			waiting = append(waiting, target)
		}
		if address.Path == "/" {
			for _, entry := range menuTargets.FindAllStringSubmatch(p.html, -1) {
				waiting = append(waiting, entry[1])
			}
		}
	}
}

// preferLinksOf puts the links of a page before those that were found earlier, which a change may have outdated.
func (c *filledCentre) preferLinksOf(t *testing.T, p page) {
	var links []*url.URL
	for _, link := range p.elements(t, "a") {
		target, _ := attributeOf(link, "href")
		address, err := url.Parse(target)
		check(t)(address, err)
		links = append(links, address)
	}
	c.links = append(links, c.links...)
}

// shapeOfAddress returns the path, the resource and the names of the parameters. All pages of the access tree count as one path.
func shapeOfAddress(address *url.URL) string {
	parts := []string{address.Path, address.Query().Get("resource")}
	if strings.HasPrefix(address.Path, "/tree/") {
		parts[0] = "/tree/"
	}
	for name := range address.Query() {
		parts = append(parts, name)
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// addressOf returns the link to a form that agrees best with formSamples. Without a link, it uses only the samples.
func (c *filledCentre) addressOf(form web.DeclaredForm) string {
	best, bestScore := url.Values{}, -1
	for _, link := range c.links {
		score := 0
		for name := range link.Query() {
			if sample, _ := formSample(form.Name, name); sample == link.Query().Get(name) {
				score++
			}
		}
		if link.Path == "/do/"+form.Name && score > bestScore {
			best, bestScore = link.Query(), score
		}
	}
	for _, name := range form.Fixed {
		_, isOwn := formSamples[form.Name+"."+name]
		if isOwn || !best.Has(name) {
			sample, _ := formSample(form.Name, name)
			if name == "id" && !isOwn {
				sample = c.job
			}
			best.Set(name, sample)
		}
	}
	return "/do/" + form.Name + "?" + best.Encode()
}

// openAt returns the form of an action.
func (c *filledCentre) openAt(t testing.TB, address string) (_ shownForm, opened bool) {
	t.Helper()
	p := c.admin.get(address)
	forms := p.shownForms(t, "post")
	if p.status != http.StatusOK || len(forms) != 1 {
		t.Errorf("%s does not open, so it needs a fixture: got status %d and %q", address, p.status, p.messages(t))
		return shownForm{}, false
	}
	return forms[0], true
}

// fillIn returns an opened form with the samples in its fields.
func fillIn(t testing.TB, f shownForm) shownForm {
	t.Helper()
	for _, field := range f.fields {
		sample, found := formSample(strings.TrimPrefix(f.action, "/do/"), field.name)
		switch {
		case found && (field.kind != "select" || slices.Contains(field.options, sample)):
			f = f.with(field.name, sample)
		case field.required && f.values.Get(field.name) == "":
			t.Errorf("formSamples lacks a value for %s", field.name)
		}
	}
	return f
}
