package drive_test

import (
	"fmt"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const archive = "/drive/physics/archive"

// prepaid is a term of 100 GiB, which costs 1.00 a day.
func (w *world) prepaid(days int64, payer string) *pb.DriveSettings {
	return &pb.DriveSettings{SizeBytes: new(uint64(100 * gibibyte)), Payer: payer, PaidUntilUnixNanos: w.Position().Time + days*day}
}

func (w *world) verifyFunds() {
	equal(w.t, "findings", must(fsmtest.Ask(w.Operator, billing.Verify, &pb.VerifyUsageRequest{})).Findings, []string(nil))
}

// expectStorage checks this month's statement, and the last entry of the provider's account.
func (w *world) expectStorage(amount string) {
	s := must(fsmtest.Ask(w.mia, billing.Statement, &pb.UsageStatementRequest{Project: "/project/physics"})).Assets[0]
	equal(w.t, "statement", []string{s.Lines[0].Kind, s.Lines[0].Amount, s.Payments, s.ClosingBalance}, []string{"storage", amount, amount, "0.00"})
	lines := must(fsmtest.Ask(w.Operator, ledger.Statement, &pb.StatementRequest{Path: "/account/centre"})).Lines
	equal(w.t, "description", lines[len(lines)-1].Description, "Prepaid storage for /project/physics in "+archive)
}

func TestAProjectPrepaysFromItsFunds(t *testing.T) {
	w := newWorld(t)
	w.openBooks("200.00")
	fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/dean", Asset: "EUR", Overdraft: "1000", HoldOverdraft: true})
	fsmtest.Must(w.Operator, project.SetPayer, &pb.SetPayerRequest{
		Project: "/project/physics", Accounts: []string{"/account/physics", "/account/dean"}, Shares: []string{"60", "40"}, Most: "100", Resources: []string{"/resource/storage"},
	})
	fsmtest.Must(w.Operator, billing.GrantAllocation, &pb.GrantAllocationRequest{
		Project: "/project/physics", Amount: "11", Source: "/account/physics", EndUnixNanos: w.Position().Time + 113*day,
	})
	w.want("beyond the allocation", errOf(fsmtest.Do(w.mia, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: w.prepaid(114, "")})),
		fault.Insufficient, "allocations and payers that last for the whole term")
	w.want("over the budget", errOf(fsmtest.Do(w.mia, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: w.prepaid(112, "")})),
		fault.Insufficient, "it needs 112.00 EUR, but only 111.00 is available", "monthly budget is 100.00 EUR")
	w.create(archive, w.prepaid(111, ""))
	held := func() []string {
		return []string{w.balance("/account/physics").DebitsPending, w.balance("/account/dean").DebitsPending}
	}
	equal(t, "reserved", held(), []string{"60.00", "40.00"})
	w.verifyFunds()

	w.days(41) // the first month has 31 days, of which the allocation pays 11
	equal(t, "reserved after a month", held(), []string{"48.00", "32.00"})
	w.expectStorage("31.00")
	w.verifyFunds()

	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: archive})
	equal(t, "reserved after the removal", held(), []string{"0.00", "0.00"})
	equal(t, "the second account", w.balance("/account/dean").Balance, "-12.00")
	w.expectStorage("41.00")
	w.verifyFunds()
}

func TestAnAccountPrepaysOnTheProjectsStatement(t *testing.T) {
	w := newWorld(t)
	w.openBooks("200.00")
	w.Clause("/account/physics", command.Spend)
	w.want("no end", errOf(fsmtest.Do(w.mia, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: &pb.DriveSettings{Payer: "/account/physics"}})), fault.Invalid)
	w.create(archive, w.prepaid(100, "/account/physics"))
	w.days(3)
	w.verifyFunds()
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: archive})
	w.expectStorage("3.00")
}

// The first month is paid before the upgrade, and the next two after a downtime.
func TestPrepaidStorageIsInTheFileOfItsMonth(t *testing.T) {
	w := newWorldOfFormat(t, 4)
	w.openBooks("200.00")
	w.Clause("/account/physics", command.Spend)
	month, end := calendar.Month(w.Position().Time)
	w.create(archive, w.prepaid(150, "/account/physics"))
	w.days(35)
	w.Upgrade()
	w.days(1)
	w.pass(70 * day)
	w.days(1)
	for range 3 {
		file := must(fsmtest.Ask(w.Operator, billing.Recharges, &pb.RechargesRequest{Final: true, MonthUnixNanos: month}))
		want := fmt.Sprintf("%d.00", (end-month)/day)
		if file.Provisional || len(file.Rows) != 1 || file.Rows[0].Amount != want || file.Rows[0].UsageMonth != file.Month {
			t.Errorf("the file is %v, want a final one with %s", file, want)
		}
		month, end = calendar.Month(end)
	}
	w.verifyFunds()
}

func TestPrepaidStorageIsSpendingOfItsMonthWithoutDays(t *testing.T) {
	w := newWorld(t)
	w.openBooks("200.00")
	w.Clause("/account/physics", command.Spend)
	first, second := calendar.Month(w.Position().Time)
	w.create(archive, w.prepaid(100, "/account/physics"))
	w.days(35)
	rows := func(by string, month int64) (all []string) {
		for _, r := range must(fsmtest.Ask(w.Operator, billing.Recharges, &pb.RechargesRequest{By: by, MonthUnixNanos: month})).Rows {
			all = append(all, fmt.Sprintf("%s %s %q %v %s", r.Account, r.Amount, r.LastDay, r.Jobs, r.Reason))
		}
		return all
	}
	for _, by := range []string{"day", "job"} {
		equal(t, "the month of the usage by "+by, rows(by, first), []string{`/account/physics 31.00 "" [] prepaid storage`})
		equal(t, "the month of the payment by "+by, rows(by, second), []string(nil))
	}
}

func TestAPrepaidDriveReportsWhatIsReserved(t *testing.T) {
	w := newWorld(t)
	w.openBooks("200.00")
	d := fsmtest.Must(w.Operator, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: w.prepaid(100, "/account/physics")}).Drive
	equal(t, "at first", []string{d.PrepaidAmount, d.ReservedAmount, d.Asset}, []string{"100.00", "100.00", "EUR"})
	w.days(41)
	d = must(fsmtest.Ask(w.mia, drive.Describe, &pb.DrivePathRequest{Path: archive}))
	equal(t, "after a month", []string{d.PrepaidAmount, d.ReservedAmount}, []string{"100.00", w.balance("/account/physics").DebitsPending})
}
