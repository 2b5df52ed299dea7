package drive_test

import (
	"math/big"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	gibibyte = 1 << 30
	tebibyte = 1 << 40
)

func (w *world) putLarge(p string, size uint64) {
	id := must(begin(w.rosa, p, p, size))
	w.arrive(id)
	w.want("put", do(w.rosa, put(&pb.PutFile{Upload: id})), "")
}

func TestFixedSize(t *testing.T) {
	w := newWorld(t)
	const small = "/drive/physics/small"
	w.create(small, &pb.DriveSettings{SizeBytes: new(uint64(100))})
	req := &pb.BeginUploadsRequest{Uploads: []*pb.NewUpload{{Path: small + "/f", Size: 60, Sha256: hashOf("x")}}}
	both := w.Apply(fsmtest.Command(w.rosa, drive.Begin, req), fsmtest.Command(w.mia, drive.Begin, req))
	w.want("first", both[0].Err, "")
	w.want("second", both[1].Err, fault.Insufficient, "but its size is 100")
	w.want("shrinking", errOf(fsmtest.Do(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: small, Settings: &pb.DriveSettings{SizeBytes: new(uint64(59))}})), fault.Insufficient)
	abandon := &pb.AbandonUploadsRequest{Ids: []string{both[0].Response.(*pb.BeginUploadsResponse).Uploads[0].Id}}
	w.want("Bo abandons", errOf(fsmtest.Do(w.bo, drive.Abandon, abandon)), fault.NotFound)
	fsmtest.Must(w.mia, drive.Abandon, abandon)
	fsmtest.Must(w.mia, drive.Begin, req)
	equal(t, "claim", w.info(small).Claims[0].Amount, 100)
}

func TestProjectQuota(t *testing.T) {
	w := newWorld(t)
	fsmtest.Must(w.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: "/project/physics", Resource: "/resource/storage", Total: "1099511627776"})
	w.create("/drive/physics/b", nil)
	w.create("/drive/physics/c", nil)
	w.putLarge(run7+"/f", tebibyte/2)
	w.putLarge("/drive/physics/b/f", tebibyte/4)
	w.putLarge("/drive/physics/c/f", tebibyte/4)
	w.want("one more byte", errOf(begin(w.rosa, run7+"/g", "x", 1)), fault.Insufficient, "/project/physics", "1099511627776")
	w.want("a copy counts", do(w.rosa, cp(run7+"/f", run7+"/g")), fault.Insufficient)
	w.want("moving between drives", do(w.rosa, mv(run7+"/f", "/drive/physics/b/g"), rm("/drive/physics/b/g")), "")
	w.want("the trash counts", errOf(begin(w.rosa, run7+"/g", "x", 1)), fault.Insufficient)
	fsmtest.Must(w.mia, drive.EmptyTrash, &pb.EmptyTrashRequest{Path: "/drive/physics/b"})
	w.put(w.rosa, run7+"/g", "x")

	fsmtest.Must(w.Operator, claim.SetLimit, &pb.SetLimitRequest{Project: "/project/physics", Resource: "/resource/drive-files", Total: "3"})
	w.want("a fourth file", errOf(begin(w.rosa, run7+"/h", "", 0)), fault.Insufficient, "/resource/drive-files")
}

// openBooks prices a GiB for 30 days at 0.30 EUR, and goes to the start of a month.
func (w *world) openBooks(funds string) {
	fsmtest.Must(w.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
	fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: "/account/bank", Asset: "EUR", Overdraft: "unlimited"})
	for _, p := range []string{"/account/physics", "/account/centre"} {
		fsmtest.Must(w.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: p, Asset: "EUR"})
	}
	w.fund(funds)
	w.price("0.30")
	fsmtest.Must(w.Operator, project.SetPayer, &pb.SetPayerRequest{Project: "/project/physics", Accounts: []string{"/account/physics"}, Resources: []string{"/resource/storage"}})
	_, next := calendar.Month(w.Position().Time)
	w.EntryNanos = 0
	w.pass(next - w.Position().Time)
}

func (w *world) fund(amount string) {
	fsmtest.Must(w.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{{Id: "fund-" + amount, Debit: "/account/bank", Credit: "/account/physics", Amount: amount}}})
}

func (w *world) price(amount string) {
	fsmtest.Must(w.Operator, billing.PutPlan, &pb.PutPlanRequest{Plan: &pb.UsagePlan{
		Resource: "/resource/storage/hot", Name: "storage", WithoutPrice: "fail", Revenue: []string{"/account/centre"},
		Metrics: []*pb.UsageMetric{{Name: "storage", Unit: "GiB-month", Function: "sum", Per: gibibyte * 30 * 86_400_000, Prices: []*pb.UsagePrice{{Asset: "EUR", Amount: amount}}}},
	}})
}

func (w *world) days(n int) {
	for range n {
		w.pass(day)
	}
}

func (w *world) balance(p string) *pb.BalanceResponse {
	return must(fsmtest.Ask(w.Operator, ledger.Balance, &pb.BalanceRequest{Path: p}))
}

func TestBillIsSpaceTimesTime(t *testing.T) {
	w := newWorld(t)
	w.openBooks("100.00")
	month := w.Position().Time
	w.putLarge(run7+"/small", 10*gibibyte)
	w.putLarge(run7+"/large", 90*gibibyte)
	w.days(10)
	w.pass(day / 2)
	fsmtest.Must(w.mia, drive.Destroy, &pb.DestroyFileRequest{Path: run7 + "/large"})
	w.days(15)
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: run7, Purge: true})
	w.days(10)
	// 100 GiB for 10.5 days and 10 GiB for 15, at one cent a day.
	b := must(fsmtest.Ask(w.mia, billing.Bills, &pb.UsageBillsRequest{Project: "/project/physics", MonthUnixNanos: month})).Bills[0]
	equal(t, "bill", []string{b.Amount, b.Paid}, []string{"12.00", "12.00"})
}

func TestPrepaidTerm(t *testing.T) {
	w := newWorld(t)
	w.openBooks("20000.00")
	first, _ := calendar.Month(w.Position().Time)
	const archive = "/drive/physics/archive"
	term := func(days int64) *pb.DriveSettings {
		return &pb.DriveSettings{SizeBytes: new(uint64(2 * tebibyte)), Payer: "/account/physics", PaidUntilUnixNanos: w.Position().Time + days*day}
	}
	w.want("without Spend", errOf(fsmtest.Do(w.mia, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: term(730)})), fault.Denied)
	w.Clause("/account/physics", command.Spend)
	w.want("too dear", errOf(fsmtest.Do(w.mia, drive.Create, &pb.CreateDriveRequest{Path: archive, Settings: term(3000)})), fault.Insufficient)
	w.create(archive, term(730))
	equal(t, "available", w.balance("/account/physics").Available, "5049.60") // 2048 GiB, 730 days
	w.want("resizing", errOf(fsmtest.Do(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: archive, Settings: &pb.DriveSettings{SizeBytes: new(uint64(1))}})), fault.Conflict)
	w.price("0.60")
	w.days(40)
	equal(t, "paid after the first month", w.balance("/account/centre").Balance, "634.88") // 31 days
	w.days(325)
	fsmtest.Must(w.mia, drive.Remove, &pb.RemoveDriveRequest{Path: archive})
	w.days(2)
	equal(t, "after half of the term", []string{w.balance("/account/centre").Balance, w.balance("/account/physics").Available}, []string{"7475.20", "12524.80"})
	fsmtest.Must(w.Operator, project.Change, &pb.ChangeProjectRequest{Path: "/project/physics", Fields: []*pb.ProjectField{{Name: "department", Value: "Physics"}}})
	_, end := calendar.Month(w.Position().Time)
	years := &pb.UsageByDepartmentRequest{FromUnixNanos: first, UntilUnixNanos: end}
	reported := new(big.Rat)
	for _, row := range must(fsmtest.Ask(w.mia, billing.ByDepartment, years)).Rows {
		if amount, _ := new(big.Rat).SetString(row.Amount); row.Department == "Physics" && row.Resource == "/resource/storage/hot" {
			reported.Add(reported, amount)
		}
	}
	equal(t, "in the report by department", reported.FloatString(2), "7475.20")

	w.create(archive, term(1))
	w.days(2)
	w.pass(day / 2)
	equal(t, "one prepaid day and one billed, at the new price", w.balance("/account/centre").Balance, "7557.12")
}

func TestADrainKeepsAPrepaidTerm(t *testing.T) {
	w := newWorld(t)
	w.openBooks("100.00")
	w.Clause("/account/physics", command.Spend)
	const archive = "/drive/physics/archive"
	w.create(archive, &pb.DriveSettings{SizeBytes: new(uint64(100 * gibibyte)), Payer: "/account/physics", PaidUntilUnixNanos: w.Position().Time + 20*day})
	w.putLarge(archive+"/f", 50*gibibyte)
	w.want("by its manager", errOf(fsmtest.Do(w.mia, drive.Change, &pb.ChangeDriveRequest{Path: archive, Tier: "cold"})), fault.Conflict, "prepaid")
	w.pass(day / 2)
	fsmtest.Must(w.Operator, drive.DrainStore, &pb.DrainStoreRequest{Store: "local", Tier: "hot", To: "cold"})
	w.days(3)
	w.finishMoves()
	w.days(40)
	equal(t, "paid for 100 GiB and 20 days", w.balance("/account/centre").Balance, "20.00")
}

func TestOverdueBillMakesDrivesReadOnly(t *testing.T) {
	w := newWorld(t)
	w.openBooks("1.00")
	w.putLarge(run7+"/f", 100*gibibyte)
	w.days(31 + 29)
	w.put(w.rosa, run7+"/g", "x")
	w.days(2)
	w.want("put", errOf(begin(w.rosa, run7+"/h", "x", 1)), fault.Denied, "read-only", "overdue")
	w.want("get", errOf(stat(w.rosa, run7+"/f")), "")
	w.want("remove", do(w.rosa, rm(run7+"/g")), "")
	w.fund("100.00")
	fsmtest.Must(w.mia, billing.Settle, &pb.SettleUsageRequest{Project: "/project/physics"})
	w.put(w.rosa, run7+"/h", "x")
}
