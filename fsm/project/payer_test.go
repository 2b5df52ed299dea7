package project_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// billed is a world with two projects, one in the other, accounts for them, and resources.
func billed(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, "/user/ada", "/user/bo")
	w.create("/project/physics", "/user/ada")
	w.create("/project/physics/lab", "/user/ada", "/user/bo")
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD", Scale: 2})
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "HOUR"})
	for account, asset := range map[string]string{"/account/a": "USD", "/account/b": "USD", "/account/hours": "HOUR"} {
		fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account, Asset: asset})
	}
	w.Directory("/resource")
	return w
}

// until lets log time go on to a day.
func (w *world) until(year int, month time.Month, day int) {
	w.t.Helper()
	to := time.Date(year, month, day, 0, 0, 0, 0, time.UTC).UnixNano()
	w.Wait(to - w.Position().Time)
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: fmt.Sprint("D", to/1e9)})
}

// pays gives who pays for a resource on a day.
func (w *world) pays(p, resource path.Path, year int, month time.Month, day int) (account string) {
	w.t.Helper()
	w.View(func(v *command.ReadView) {
		at := time.Date(year, month, day, 0, 0, 0, 0, time.UTC).UnixNano()
		if _, payer, ok := project.PayerOf(v, p, resource, at); ok {
			account = string(payer.Accounts[0].Path)
		}
	})
	return account
}

// TestPayerChangesImmediately: a new payer takes over the whole current month.
func TestPayerChangesImmediately(t *testing.T) {
	t.Parallel()
	w := billed(t)
	set := func(account string) {
		t.Helper()
		fsmtest.Must(w.Operator, project.SetPayer, &pb.SetPayerRequest{
			Project: "/project/physics", Accounts: []string{account}, Resources: []string{"/resource"}, Most: "500",
		})
	}
	wantPayers := func(want ...string) {
		t.Helper()
		var got []string
		for month := time.January; month <= time.June; month++ {
			got = append(got, w.pays("/project/physics/lab", "/resource/cores", 2028, month, 1))
		}
		if strings.Join(got, " ") != strings.Join(want, " ") {
			t.Errorf("from January on %q pay, want %q", got, want)
		}
	}
	w.until(2028, time.February, 29)
	set("/account/a")
	wantPayers("", "/account/a", "/account/a", "/account/a", "/account/a", "/account/a")
	set("/account/b")
	wantPayers("", "/account/a", "/account/b", "/account/b", "/account/b", "/account/b")
	w.until(2028, time.March, 10)
	set("/account/a")
	wantPayers("", "/account/a", "/account/b", "/account/a", "/account/a", "/account/a")
	end := &pb.SetPayerRequest{Project: "/project/physics"}
	fsmtest.Must(w.Operator, project.SetPayer, end)
	wantPayers("", "/account/a", "/account/b", "", "", "")
	if account := w.pays("/project/physics", "/resource/cores", 2028, time.March, 11); account != "" {
		t.Errorf("%s still pays the day after it was ended", account)
	}
	w.until(2028, time.May, 5)
	_, err := fsmtest.Do(w.Operator, project.SetPayer, end)
	w.want("end what has ended", err, fault.NotFound)
	set("/account/b")
	wantPayers("", "/account/a", "/account/b", "", "/account/b", "/account/b")
}

func TestTheNearestPayerCounts(t *testing.T) {
	t.Parallel()
	w := billed(t)
	for _, payer := range [][2]string{{"/project/physics", "/account/a"}, {"/project/physics/lab", "/account/b"}} {
		fsmtest.Must(w.Operator, project.SetPayer, &pb.SetPayerRequest{Project: payer[0], Accounts: payer[1:], Resources: []string{"/resource"}, Most: "1"})
	}
	for _, test := range []struct{ resource, want string }{
		{"", "/project/physics/lab /account/b, /project/physics /account/a"},
		{"/resource/cores", "/project/physics/lab /account/b"},
	} {
		res, err := fsmtest.Ask(w.Operator, project.Payers, &pb.PayersRequest{Project: "/project/physics/lab", Resource: test.resource})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range res.Payers {
			got = append(got, p.Project+" "+p.Accounts[0])
		}
		if strings.Join(got, ", ") != test.want {
			t.Errorf("%q is paid for by %q, want %s", test.resource, got, test.want)
		}
	}
}

func TestWhoSetsPayers(t *testing.T) {
	t.Parallel()
	w := billed(t)
	ada := w.as("/user/ada")
	req := &pb.SetPayerRequest{Project: "/project/physics", Accounts: []string{"/account/a"}, Resources: []string{"/resource"}, Most: "500"}
	set := func(c *fsmtest.Client, req *pb.SetPayerRequest) error {
		_, err := fsmtest.Do(c, project.SetPayer, req)
		return err
	}
	w.want("a manager without Spend", set(ada, req), fault.Denied)
	w.Clause("/account/a", command.Spend, "/role/in/physics/+manager")
	w.Clause("/account/a", command.Admin, "/role/bank")
	w.want("a manager with Spend", set(ada, req), "")
	w.want("a member", set(w.as("/user/bo"), req), fault.NotFound)
	end := &pb.SetPayerRequest{Project: "/project/physics"}
	w.want("a stranger ends it", set(w.as("/user/bo"), end), fault.NotFound)
	w.want("who administers the account ends it", set(w.Principal("/user/cy", "/role/bank"), end), "")
	for what, bad := range map[string]*pb.SetPayerRequest{
		"two assets":    {Accounts: []string{"/account/a", "/account/hours"}, Resources: req.Resources, Most: "1"},
		"twice":         {Accounts: []string{"/account/a", "/account/a"}, Resources: req.Resources, Most: "1"},
		"no resource":   {Accounts: req.Accounts, Most: "1"},
		"a bad most":    {Accounts: req.Accounts, Resources: req.Resources, Most: "1.234"},
		"no account":    {Resources: req.Resources, Most: "1"},
		"not a account": {Accounts: []string{"/user/ada"}, Resources: req.Resources, Most: "1"},
	} {
		bad.Project = "/project/physics"
		w.want(what, set(w.Operator, bad), fault.Invalid)
	}
}
