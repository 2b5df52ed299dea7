package console_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
	web "acquired/server/console"
)

// rawAnswer is the response to a form, before the browser follows it.
type rawAnswer struct {
	Status   int
	Location string
	Cookies  []string
	Body     string
}

func (a rawAnswer) isRefusal() bool { return a.Status >= http.StatusBadRequest }

// postOnly submits a form to an address, and does not follow a redirect. It is safe for concurrent use.
func (b *browser) postOnly(ctx context.Context, address string, f shownForm) (rawAnswer, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, console+address, strings.NewReader(f.values.Encode()))
	if err != nil {
		return rawAnswer{}, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	client := b.Client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	res, err := client.Do(req)
	if err != nil {
		return rawAnswer{}, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return rawAnswer{res.StatusCode, res.Header.Get("Location"), res.Header.Values("Set-Cookie"), string(body)}, err
}

// writesAfter returns the log indexes of the admin's successful writes after an index, from the oldest.
func (c *filledCentre) writesAfter(t testing.TB, index uint64) (indexes []uint64) {
	t.Helper()
	res, err := c.Operator().Ledger.Audit(t.Context(), &pb.AuditRequest{All: true, NewestFirst: true, Principal: "/user/admin", Limit: 50})
	check(t)(res, err)
	for _, line := range slices.Backward(res.Lines) {
		if line.Index > index && line.Refusal == "" {
			indexes = append(indexes, line.Index)
		}
	}
	return slices.Compact(indexes)
}

// submitRepeatedly sends a form twice at once, and then reloads. It returns the refusal, if the form has got one.
func (c *filledCentre) submitRepeatedly(t testing.TB, f shownForm) (refusal []string) {
	t.Helper()
	before := slices.Max(append(c.writesAfter(t, 0), 0))
	var answers [3]rawAnswer
	send := func(i int) {
		var err error
		if answers[i], err = c.admin.postOnly(t.Context(), f.action, f); err != nil {
			t.Errorf("submission %d: %v", i+1, err)
		}
	}
	var clicks sync.WaitGroup
	clicks.Go(func() { send(0) })
	clicks.Go(func() { send(1) })
	clicks.Wait()
	if answers[0].isRefusal() && answers[1].isRefusal() {
		return append(page{answers[0].Status, answers[0].Body}.messages(t), http.StatusText(answers[0].Status))
	}
	send(2)
	for i, repeated := range answers[1:] {
		if diff := cmp.Diff(answers[0], repeated); diff != "" {
			t.Errorf("submission %d got another answer:\n%.1500s", i+2, diff)
		}
	}
	// Another address stands for another node, which has not kept the answer.
	check(t)(c.admin.postOnly(t.Context(), f.action+"?elsewhere", f))
	if writes := c.writesAfter(t, before); len(writes) > 1 {
		t.Errorf("the form wrote at the indexes %v, want at most one", writes)
	}
	return nil
}

// acceptedSamples replace those of formSamples that filledCentre refuses, by form and input.
var acceptedSamples = map[string]map[string]string{
	"add-price":       {"revenue": "/account/centre/revenue/hpc"},
	"grant-role":      {"principal": "/user/bo"},
	"grant-this-role": {"principal": "/user/bo"},
	"prepay-drive":    {"size_bytes": "1 GiB", "paid_until": "2000-01-31"},
	"restore-file":    {"to": ""},
	"set-tiers":       {"free": "5 core-hours", "from": "2000-06-01"},
}

// formsWithAStore need a real S3 store, which a bubble of synctest cannot reach. TestEverydayTasks sends them twice.
var formsWithAStore = []string{"lend-key"}

// prepareMoneyForms adds a debt, a job that has run, a price for drives and a mail server. It returns the addresses
// of the forms that need them.
func (c *filledCentre) prepareMoneyForms(t *testing.T) (addresses map[string]string) {
	api, ctx, must := c.Operator(), t.Context(), check(t)
	must(api.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/storage/main", Name: "storage", WithoutPrice: "fail", Revenue: []string{"/account/revenue"},
		Metrics: []*pb.UsageMetric{{Name: "storage", Unit: "GiB-day", Function: "sum", Per: 86_400_000 << 30, Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "0.01"}}}},
	}}))
	// The month's statements are empty, so nothing connects to this address.
	must(pb.NewNotifyClient(api).PutMailServer(ctx, &pb.PutMailServerRequest{Address: "localhost:1", From: "hpc@example.org"}))
	return map[string]string{
		"pay-debts":  "/do/pay-debts?project=/project/debtor&allocation=" + c.allocateAfterADebt(t),
		"refund-job": "/do/refund-job?asset=EUR&id=" + c.runPricedJob(t),
	}
}

// allocateAfterADebt returns an allocation of /project/debtor that begins after the usage for which the project owes.
func (c *filledCentre) allocateAfterADebt(t *testing.T) (allocation string) {
	const project = "/project/debtor"
	api, ctx, must := c.Operator(), t.Context(), check(t)
	must(api.Project.Create(ctx, &pb.CreateProjectRequest{Path: project, Manager: "/user/mia"}))
	must(api.Allocation.Grant(ctx, &pb.GrantAllocationRequest{Project: project, Source: "/account/grant", Amount: "1", EndUnixNanos: inDays(1)}))
	time.Sleep(time.Second) // in virtual time
	must(api.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Source: "slurm/hpc", Id: "6000-1", Project: project, Resource: "/resource/hpc", Plan: "basic", Instance: "batch", Consumer: "mia",
		EndUnixNanos: time.Now().UnixNano(), Measures: []*pb.UsageMeasure{{Name: "billing", Quantity: "36000000"}},
	}}}))
	must(api.Usage.Settle(ctx, &pb.SettleUsageRequest{Project: project}))
	time.Sleep(time.Second)
	later, err := api.Allocation.Grant(ctx, &pb.GrantAllocationRequest{
		Project: project, Source: "/account/grant", Amount: "500", StartUnixNanos: time.Now().UnixNano(), EndUnixNanos: inDays(300),
	})
	must(later, err)
	return later.Allocation.Id
}

// runPricedJob returns the id of a job that has cost 10 EUR.
func (c *filledCentre) runPricedJob(t *testing.T) (id string) {
	ctx, must := t.Context(), check(t)
	c.admin.newResource("farm", "queue", "price", "3600").says(t, "per core-hour")
	must(c.Operator().Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: "/queue/farm", Resource: "/resource/farm", Plan: "basic"}))
	c.Clause("/queue/farm", "Work")
	size, worker := &pb.JobSize{CoreThousandths: 1000}, c.As("/user/stranger").Job
	spec := &pb.JobSpec{Queue: "/queue/farm", Project: "/project/p", Command: []string{"true"}, Size: size, TimeLimitSeconds: 10}
	must(c.As("/user/admin").Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}))
	joined, err := worker.Join(ctx, &pb.JoinWorkersRequest{Queues: []string{"/queue/farm"}, Size: size, LeaseSeconds: 60})
	must(joined, err)
	taken, err := worker.Take(ctx, &pb.TakeJobsRequest{Worker: joined.Worker, Free: size, Max: 1})
	must(taken, err)
	job := taken.Jobs[0]
	time.Sleep(10 * time.Second) // in virtual time
	must(worker.Complete(ctx, &pb.CompleteJobRequest{Id: job.Id, Token: job.Token, Milliseconds: 10_000}))
	return job.Id
}

// prepareAllForms gives more forms something to do, and returns the addresses of those that need a certain one.
func (c *filledCentre) prepareAllForms(t *testing.T) (addresses map[string]string) {
	api, ctx, must := c.As("/user/admin"), t.Context(), check(t)
	const password = "four-or-five-long-words" // only a login of one's own can create keys
	must(c.Operator().Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: "/user/admin", Password: password}))
	c.admin.post("/login", "principal", "admin", "password", password).want(t, http.StatusOK, "Log out")
	c.admin.submit(c.admin.getAfterTerms("/do/invite-guest?project=/project/p"), "address", "guest@example.org").says(t, "Invited")
	c.admin.submit(c.admin.get("/do/create-folder?path=/drive/p/d/"), "name", "inner").says(t, "Created")
	c.admin.uploadFiles("notes.txt", "second").want(t, http.StatusOK, "Uploaded")
	must(c.Operator().Permission.Deny(ctx, &pb.DenyPermissionRequest{Path: "/data/wide", To: []string{"/user/bo"}, Operations: []string{"Read"}}))
	ended, err := api.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: "/queue/q", Project: "/project/p", Command: []string{"false"}}}})
	must(ended, err)
	must(api.Job.Cancel(ctx, &pb.CancelJobsRequest{Ids: []string{ended.Jobs[0].Id}}))

	addresses = c.prepareMoneyForms(t)
	c.crawl(t)
	c.preferLinksOf(t, c.admin.get("/files/?path=/drive/p/d/notes.txt"))
	time.Sleep(time.Second) // in virtual time, so that what the fixture has set is in the past
	addresses["remove-denial"] = "/do/remove-denial?path=/data/wide&to=/user/bo&operations=Read"
	addresses["retry-job"] = "/do/retry-job?id=" + ended.Jobs[0].Id
	addresses["separate-folder"] = "/do/separate-folder?path=/drive/p/d/inner/"
	return addresses
}

// getAfterTerms opens a form, and first accepts the terms of use if the console asks for that.
func (b *browser) getAfterTerms(address string) page {
	b.t.Helper()
	opened := b.get(address)
	if strings.Contains(opened.html, `method="post" action="/terms`) {
		return b.submit(opened)
	}
	return opened
}

// submitTwice is submitRepeatedly for the form at an address, with its samples.
func (c *filledCentre) submitTwice(t testing.TB, name, address string) (refusal []string) {
	opened := c.admin.getAfterTerms(address)
	forms := opened.shownForms(t, "post")
	at := slices.IndexFunc(forms, func(f shownForm) bool { return f.action == "/do/"+name }) // a notice can have an Undo form
	if at < 0 {
		return append(opened.messages(t), "it does not open")
	}
	f := fillIn(t, forms[at])
	for input, value := range acceptedSamples[name] {
		f = f.with(input, value)
	}
	return c.submitRepeatedly(t, f)
}

// TestEveryFormHasOneEffectAndOneAnswer submits the forms in one centre. Those that the others have made impossible
// get another, until no more are accepted.
func TestEveryFormHasOneEffectAndOneAnswer(t *testing.T) {
	t.Parallel()
	waiting := web.DeclaredForms()
	slices.SortStableFunc(waiting, func(a, b web.DeclaredForm) int {
		return takesAway(shownForm{action: "/do/" + a.Name}) - takesAway(shownForm{action: "/do/" + b.Name})
	})
	refusals := make(map[string][]string)
	for count := 0; len(waiting) != count && len(waiting) > 0; {
		count = len(waiting)
		synctest.Test(t, func(t *testing.T) {
			c := startFilledCentre(t)
			addresses := c.prepareAllForms(t)
			waiting = slices.DeleteFunc(waiting, func(declared web.DeclaredForm) bool {
				address, hasOwn := addresses[declared.Name]
				if !hasOwn {
					address = c.addressOf(declared)
				}
				refusals[declared.Name] = c.submitTwice(namedTest{t, declared.Name}, declared.Name, address)
				return refusals[declared.Name] == nil || slices.Contains(formsWithAStore, declared.Name)
			})
		})
	}
	for _, declared := range waiting {
		t.Errorf("%s needs a fixture or a sample: %q", declared.Name, refusals[declared.Name])
	}
}

func TestTheTermsAreAcceptedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		check(t)(c.Operator().Identity.SetPassword(t.Context(), &pb.SetPasswordRequest{Principal: "/user/admin", Password: formSamples["password"]}))
		c.admin.post("/login", "principal", "admin", "password", formSamples["password"]).want(t, http.StatusOK, "accept these terms")
		terms := c.admin.get("/terms").shownForms(t, "post")[0]
		if terms.values.Get("once") == "" {
			t.Error("the form has no id")
		}
		if refusal := c.submitRepeatedly(t, terms); refusal != nil {
			t.Errorf("got the refusal %q", refusal)
		}
		c.admin.get("/terms").says(t, "You accepted them")
	})
}

// The browser never shows the first answer to a double click. A new copy of the form is another submission.
func TestADoubleClickOnNewFolderIsConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		f, _ := c.openAt(t, "/do/create-folder?path=/drive/p/d/")
		f = f.with("name", "results")
		check(t)(c.admin.postOnly(t.Context(), f.action, f))
		c.admin.sendForm("", f).says(t, "Created the folder results")

		again, _ := c.openAt(t, "/do/create-folder?path=/drive/p/d/")
		c.admin.sendForm("", again.with("name", "results")).want(t, http.StatusConflict, "already exists")
	})
}

func TestASecretIsRepeatedOnlyToItsSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startFilledCentre(t)
		f, _ := c.openAt(t, "/do/publish-file?path=/drive/p/d/notes.txt")
		const link = console + "/s/"
		c.admin.sendForm("", f).want(t, http.StatusOK, link)
		c.admin.sendForm("", f).want(t, http.StatusOK, link)
		logIn(t, c.Cluster, "/user/stranger").sendForm("", f).omits(t, link)

		check(t)(c.Operator().Identity.Revoke(t.Context(), &pb.RevokeRequest{Principal: "/user/admin"}))
		c.admin.sendForm("", f).omits(t, link)
	})
}
