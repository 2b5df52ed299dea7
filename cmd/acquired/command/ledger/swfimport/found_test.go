package swfimport

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	ledgercli "acquired/cmd/acquired/command/ledger"
	"acquired/cmd/acquired/command/ledger/bookkeeping/bookkeepingtest"
	pb "acquired/proto/acquired/v1"
)

// january is a log of January 2000, of which later ones differ.
const january = "; UnixStartTime: 946684800"

// chargedLog imports a log into the books at a price of 1, or another, and gives the summary
// and what was said.
func chargedLog(t *testing.T, c *client.Client, price string, records ...string) (*reconciliation, string) {
	t.Helper()
	var notes strings.Builder
	i := importerOf(t, c, price, &notes, records...)
	done, err := i.run(t.Context(), nil)
	if err == nil {
		err = i.verify(done)
	}
	if err != nil {
		t.Fatal(err)
	}
	return done, notes.String()
}

// importerOf gives an import of a log that has not begun.
func importerOf(t *testing.T, c *client.Client, price string, notes io.Writer, records ...string) *importer {
	t.Helper()
	i := planned(t, records...)
	i.client, i.notes, i.progress, i.began = c, notes, cli.NewProgress(io.Discard, "jobs charged", 1), time.Now()
	i.flags.price, i.flags.batch, i.flags.scale, i.flags.overdraft, i.flags.per = price, ledgercli.MaxSteps, 2, ledgercli.Unlimited, "core-hour"
	return i
}

// wantCharges compares counts and the total of a summary, and how many lines were said.
func wantCharges(t *testing.T, done *reconciliation, notes string, created, existing, changed uint64, total string) {
	t.Helper()
	got := []any{done.Created, done.Existing, done.Changed, done.Total, strings.Count(notes, "line ")}
	if diff := cmp.Diff([]any{created, existing, changed, total, int(changed)}, got); diff != "" {
		t.Errorf("summary differs (-want +got):\n%s%s", diff, notes)
	}
}

// TestImportAfterAnEarlyRelease recognises what releases charged that described no charge.
func TestImportAfterAnEarlyRelease(t *testing.T) {
	t.Parallel()
	const user, centre = "/account/lab/user-7", "/account/centre"
	_, c := bookkeepingtest.StartUSD(t, &pb.OpenAccountRequest{Path: user, Overdraft: ledgercli.Unlimited, HoldOverdraft: true}, &pb.OpenAccountRequest{Path: centre})
	charge := func(id, amount string, ended int64) {
		bookkeepingtest.MustOp(t, c, bookkeepingtest.Holding(&pb.PlaceHold{Id: id, Debit: user, Credit: centre, Amount: "9"}),
			&pb.Step{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: id + ":use", Hold: id, Amount: amount, Final: true, EffectiveUnixNanos: ended * 1e9}}})
	}
	charge("swf:lab:1", "1.00", 946684800+3600)
	charge("swf:lab:2", "1.00", 946684800+3600)
	charge("swf:lab:3", "1.00", 0)
	charge("swf:lab:4", "0.00", 946684800+10)
	// The hold of job 5 is gone: it was never charged.
	bookkeepingtest.MustOp(t, c, bookkeepingtest.Holding(&pb.PlaceHold{Id: "swf:lab:5", Debit: user, Credit: centre, Amount: "9"}),
		&pb.Step{Step: &pb.Step_Release{Release: &pb.ReleaseHold{Id: "free", Hold: "swf:lab:5"}}})
	log := []string{
		january, record("1", "3600", "1", "1", "7"), record("2", "1800", "1", "1", "7"), record("3", "3600", "1", "1", "7"),
		record("4", "10", "1", "1", "7"), record("5", "3600", "1", "1", "7"),
	}
	for _, created := range []uint64{1, 0} {
		done, notes := chargedLog(t, c, "1", log...)
		wantCharges(t, done, notes, created, 5-created, 1, "4.00")
	}
	log[0] = "; UnixStartTime: 949363200" // February: all but what has no date, as a charge of nothing
	done, notes := chargedLog(t, c, "1", log...)
	wantCharges(t, done, notes, 3, 2, 0, "3.50")
}

// TestImportOvertaken has another import charge the log after this one has looked: for the
// first time, and with a job more.
func TestImportOvertaken(t *testing.T) {
	t.Parallel()
	log := []string{january, record("1", "3600", "1", "1", "7"), record("2", "3600", "1", "1", "7")}
	for name, before := range map[string][]string{"new accounts": nil, "a job more": log[:2]} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := bookkeepingtest.StartLedger(t)
			if before != nil {
				chargedLog(t, c, "1", before...)
			}
			slow := importerOf(t, c, "1", io.Discard, log...)
			missing, err := slow.prepare(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			chargedLog(t, c, "1", log...)
			if err := slow.createMissing(t.Context(), missing); err != nil {
				t.Fatal(err)
			}
			if err := slow.chargeAll(t.Context()); err != nil {
				t.Fatal(err)
			}
			done, err := slow.reconcile(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			wantCharges(t, done, "", 0, 2, 0, "2.00")
			if done.OtherDebits != 0 || len(slow.mismatches) > 0 {
				t.Errorf("%d accounts with other debits, want none; mismatches: %q", done.OtherDebits, slow.mismatches)
			}
		})
	}
}

func TestRunIsReadAgain(t *testing.T) {
	t.Parallel()
	for _, r := range []run{
		{moment{946684800, true}, moment{946688400, true}, 3600, 20, "0.05"},
		{moment{600, false}, moment{1 << 60, false}, 1, 1 << 63, "1"},
	} {
		if got, ok := parseRun(r.String()); !ok || got != r {
			t.Errorf("%s: got %v, %t", r, got, ok)
		}
	}
	if r, ok := parseRun("night 1"); ok {
		t.Errorf("got %v of another description", r)
	}
}

// TestLiken tells the jobs that have the number of one that was charged.
func TestLiken(t *testing.T) {
	t.Parallel()
	const start, week = 946684800, 7 * 24 * 3600
	// Submitted after 100 seconds, it waited for 10 and ran for 50, on 2 processors.
	was := &bookedJob{ended: true, debit: "/account/lab/user-7", known: true, run: run{moment{start + 100, true}, moment{start + 160, true}, 50, 2, "1"}}
	undated := &bookedJob{ended: true, debit: was.debit, known: true, run: run{moment{100, false}, moment{160, false}, 50, 2, "1"}}
	is := loggedJob{submitted: 100, ended: 160, ran: 50, coreSeconds: 100}
	with := func(change func(*loggedJob)) *loggedJob {
		job := is
		change(&job)
		return &job
	}
	for _, test := range []struct {
		name    string
		was     *bookedJob
		start   int64
		job     *loggedJob
		account string
		want    likeness
	}{
		{"the same", was, start, &is, was.debit, same},
		{"a corrected end", was, start, with(func(j *loggedJob) { j.ended, j.ran = 120, 10 }), was.debit, changed},
		{"corrected processors", was, start, with(func(j *loggedJob) { j.coreSeconds = 50 }), was.debit, changed},
		{"a corrected user", was, start, &is, "/account/lab/user-8", changed},
		{"requeued", was, start, with(func(j *loggedJob) { j.ended = 210 }), was.debit, differentJob},
		{"next week", was, start + week, &is, was.debit, differentJob},
		{"another time zone", was, start + 3600, &is, was.debit, changed},
		{"another job an hour later", was, start + 3600, with(func(j *loggedJob) { j.ended, j.ran = 120, 10 }), was.debit, differentJob},
		{"a log that lost its start", was, 0, &is, was.debit, same},
		{"a log that got one", undated, start, &is, was.debit, same},
		{"a log without a start", undated, 0, &is, was.debit, same},
		{"another log without a start", undated, 0, with(func(j *loggedJob) { j.submitted, j.ended = 200, 260 }), was.debit, differentJob},
	} {
		if got := test.was.compare(test.job, &jobLog{start: test.start, dated: test.start != 0}, test.account); got != test.want {
			t.Errorf("%s: got %d, want %d", test.name, got, test.want)
		}
	}
}
