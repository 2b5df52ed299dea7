package paying

import (
	"slices"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/ledger"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// wantAlerts compares the events about budgets and funds, each with its reason if it has one.
func (c *course) wantAlerts(want ...string) {
	c.t.Helper()
	fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{})
	var got []string
	for _, event := range notifytest.Events(c.Machine) {
		if group, _, _ := strings.Cut(string(event.Type), "."); group == "budget" || group == "funds" {
			got = append(got, strings.TrimSpace(string(event.Type)+" "+event.Detail("reason")+" "+event.Detail("member")))
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("got the events %q, want %q", got, want)
	}
}

func TestEveryRefusalForMoneyIsAnnounced(t *testing.T) {
	obstacles := []struct {
		reason  string
		arrange func(*course)
		want    []string
	}{
		{"cap", func(c *course) { c.setCap("5") }, []string{"funds.refused cap " + student}},
		{"budget", func(c *course) { c.setBudget("5") }, []string{"funds.refused budget"}},
		{"funds", func(c *course) { c.withdraw(145 * dollar) }, []string{"funds.refused funds"}},
		{"membership", (*course).leave, nil},
	}
	for _, way := range waysToPrepay {
		for _, obstacle := range obstacles {
			t.Run(way.name+"/"+obstacle.reason, func(t *testing.T) {
				c := newCourse(t)
				obstacle.arrange(c)
				notifytest.Record(c.Machine)
				for range 2 {
					c.wantReason(obstacle.reason, func() error { return way.buy(c) })
					c.wantAlerts(obstacle.want...)
				}
			})
		}
	}
}

func hourLongJob() []*pb.JobSpec {
	return []*pb.JobSpec{{Queue: queue, Project: team, Command: []string{"true"}, TimeLimitSeconds: 3600}}
}

func TestAQuoteIsNotAnnounced(t *testing.T) {
	c := newCourse(t)
	c.setBudget("5")
	notifytest.Record(c.Machine)
	if _, err := fsmtest.Ask(c.student, job.Quote, &pb.QuoteJobsRequest{Jobs: hourLongJob()}); err != nil {
		t.Fatal(err)
	}
	c.wantAlerts()
}

func TestAnOverdraftPaysInEveryWayAfterTheUpgrade(t *testing.T) {
	for _, way := range waysToPrepay {
		t.Run(way.name, func(t *testing.T) {
			c := newCourseAt(t, 10)
			const account = "/account/credit-line"
			fsmtest.Must(c.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: "USD", Overdraft: "15"})
			fsmtest.Must(c.Operator, project.SetPayer, &pb.SetPayerRequest{Project: lab, Accounts: []string{account}, Resources: []string{"/resource"}, Most: "1000"})
			c.Upgrade()
			buy := func() error { return way.buy(c) }
			c.wantReason("", buy)
			c.wantReason("funds", buy)
		})
	}
}

// The job and the term of storage each reserve more than 80% of the budget at format 10.
func TestJobsAndStorageReachThresholdsWhenTheyPay(t *testing.T) {
	for name, reserve := range map[string]func(*course) (pay func()){
		"job": func(c *course) func() {
			fsmtest.Must(c.student, job.Submit, &pb.SubmitJobsRequest{Jobs: hourLongJob()})
			return func() {
				take := &pb.TakeJobsRequest{Worker: c.workerNumber, Free: &pb.JobSize{CoreThousandths: 1000}, Max: 1}
				taken := fsmtest.Must(c.worker, job.Take, take).Jobs[0]
				c.goTo(firstDay + hour)
				fsmtest.Must(c.worker, job.Complete, &pb.CompleteJobRequest{Id: taken.Id, Token: taken.Token, Milliseconds: 3_600_000})
			}
		},
		"storage": func(c *course) func() {
			c.wantReason("", c.prepayDrive)
			return func() { c.goTo(firstDay + 6*day) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCourseAt(t, 10)
			c.setBudget("11")
			pay := reserve(c)
			c.Upgrade()
			notifytest.Record(c.Machine)
			c.wantAlerts()
			pay()
			c.wantAlerts("budget.low")
			if findings := ask(c.centre, billing.Verify, &pb.VerifyUsageRequest{}).Findings; len(findings) > 0 {
				t.Errorf("usage verify finds %v", findings)
			}
		})
	}
}
