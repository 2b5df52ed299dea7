//go:build !quick

package notifyapi

import (
	"math"
	"strings"
	"testing"
	"time"

	"acquired/fsm/calendar"
	"acquired/fsm/claim"
	"acquired/fsm/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	"acquired/fsm/usage"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// chargedProject has /project/busy, which ada manages and which has used 5.00 EUR, and /project/idle.
func chargedProject(t *testing.T) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.Upgrade()
	m.Principal("/user/ada")
	m.LocalClause("/project", command.View)
	fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/secret", Asset: "EUR", Overdraft: "100"})
	fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/centre", Asset: "EUR"})
	fsmtest.Must(m.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/api"})
	fsmtest.Must(m.Operator, usage.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/api", Name: "basic", WithoutPrice: "fail", Revenue: []string{"/account/centre"},
		Metrics: []*pb.UsageMetric{{Name: "calls", Function: "sum", Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: "1.25"}}}},
	}})
	for _, name := range []string{"/project/busy", "/project/idle"} {
		fsmtest.Must(m.Operator, project.Create, &pb.CreateProjectRequest{Path: name, Manager: "/user/ada"})
	}
	fsmtest.Must(m.Operator, project.SetPayer, &pb.SetPayerRequest{Project: "/project/busy", Accounts: []string{"/account/secret"}, Resources: []string{"/resource"}})
	m.Wait(int64(time.Minute))
	fsmtest.Must(m.Operator, usage.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Id: "r", Project: "/project/busy", Resource: "/resource/api", Plan: "basic", Instance: "i",
		EndUnixNanos: m.Position().Time, Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: "4"}},
	}}})
	return m
}

func TestStatementIsMailedOnceItsMonthHasClosed(t *testing.T) {
	m := chargedProject(t)
	notifytest.Record(m)
	m.Annotate("/user/ada", &pb.Annotation{Tag: "email", Content: &pb.Annotation_Text{Text: "ada@example.org"}})
	fsmtest.Must(m.Operator, notify.RecordMailServer, &statev1.RecordMailServerRequest{Address: "localhost:25", From: "hpc@example.org", Tls: "none", Events: []string{"statement"}})
	for range 70 {
		m.Wait(calendar.Day)
		fsmtest.Must(m.Cluster, system.Tick, &statev1.TickRequest{})
	}
	var mails []string
	m.View(func(v *command.Reading) {
		d, _ := notify.FindDestination(v, notify.Mail)
		for _, message := range d.Due(v, math.MaxInt64, math.MaxInt) {
			if out, ok := renderEvent(v, &d, &message); ok {
				var text strings.Builder
				out.link = linkTo("https://localhost", &out.event)
				writeEvent(&text, out)
				mails = append(mails, text.String())
			}
		}
	})
	if len(mails) != 1 || strings.Contains(mails[0], "secret") {
		t.Fatalf("got %q, want one mail without the hidden account", mails)
	}
	for _, want := range []string{"owes nothing", "Paid   5.00", "/statements/busy?month="} {
		if !strings.Contains(mails[0], want) {
			t.Errorf("the mail lacks %q:\n%s", want, mails[0])
		}
	}
	if events := notifytest.Events(m); len(events) > 0 {
		t.Errorf("a destination that did not ask for statements got %v", events)
	}
}
