package project_test

import (
	"strings"
	"testing"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestWhoPaysAfterAPayerWithAnEnd(t *testing.T) {
	t.Parallel()
	firstOf := func(month time.Month) int64 {
		if month == 0 {
			return 0
		}
		return time.Date(2028, month, 1, 0, 0, 0, 0, time.UTC).UnixNano()
	}
	type payer struct {
		account    string
		start, end time.Month
		budget     string
	}
	first, later := payer{"a", 1, 0, ""}, payer{"b", 7, 0, ""}
	for name, test := range map[string]struct {
		payers []payer // set on 20 April
		want   string  // from January to July
	}{
		"a past month":           {[]payer{first, {"b", 3, 4, ""}}, "aabaaaa"},
		"this month":             {[]payer{first, later, {"b", 4, 5, ""}}, "aaabaab"},
		"a coming month":         {[]payer{first, later, {"b", 5, 6, ""}}, "aaaabab"},
		"a successor":            {[]payer{first, {"a", 1, 7, ""}, {"b", 5, 7, ""}}, "aaaabb-"},
		"a new end and budget":   {[]payer{first, {"a", 0, 6, "5"}}, "aaaaa--"},
		"shortened to the past":  {[]payer{first, {"a", 1, 3, ""}}, "aa-----"},
		"shortened from now":     {[]payer{first, later, {"a", 0, 6, ""}}, "aaaaa-b"},
		"a month that it has":    {[]payer{first, {"a", 2, 3, ""}}, "aaaaaaa"},
		"a budget for one month": {[]payer{first, {"a", 1, 2, "5"}}, "aaaaaaa"},
	} {
		t.Run(name, func(t *testing.T) {
			w := billed(t)
			w.until(2028, time.April, 20)
			for _, p := range test.payers {
				fsmtest.Must(w.Operator, project.SetPayer, &pb.SetPayerRequest{
					Project: "/project/physics", Accounts: []string{"/account/" + p.account}, Resources: []string{"/resource"},
					StartUnixNanos: firstOf(p.start), EndUnixNanos: firstOf(p.end), Most: p.budget,
				})
			}
			var got string
			w.View(func(v *command.ReadView) {
				for month := time.January; month <= time.July; month++ {
					account := "-"
					if _, p, ok := project.PayerOf(v, "/project/physics", "/resource", firstOf(month)); ok {
						account = strings.TrimPrefix(string(p.Accounts[0].Path), "/account/")
					}
					got += account
				}
			})
			if got != test.want {
				t.Errorf("the months are paid by %s, want %s", got, test.want)
			}
		})
	}
}

func TestPastDaysAreACorrectionOnlyOfAPayerFromThatTime(t *testing.T) {
	t.Parallel()
	for firstSetOn, want := range map[int]fault.Kind{2: "", 20: fault.Conflict} {
		w := billed(t)
		set := func(account string, start, end int64) error {
			_, err := fsmtest.Do(w.Operator, project.SetPayer, &pb.SetPayerRequest{
				Project: "/project/physics", Accounts: []string{account}, Resources: []string{"/resource"}, StartUnixNanos: start, EndUnixNanos: end,
			})
			return err
		}
		w.until(2028, time.March, firstSetOn)
		w.want("set the first payer", set("/account/a", modelDay(0), 0), "")
		w.until(2028, time.March, 21)
		w.want("set a payer for some past days", set("/account/b", modelDay(9), modelDay(15)), want)
		if got := w.pays("/project/physics", "/resource", 2028, time.March, 16); got != "/account/a" {
			t.Errorf("after those days %q pays, want the payer that was set on %d March", got, firstSetOn)
		}
	}
}
