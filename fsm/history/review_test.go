package history_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/bucket"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/history"
	"acquired/fsm/identity"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const run7 = "/drive/physics/run7"

// withDrive adds /project/physics with the drive run7 and its folder plots, and returns the manager.
func (l *lab) withDrive() *fsmtest.Client {
	mia := l.Principal("/user/mia")
	fsmtest.Must(l.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "local", Folder: true, Tiers: []*pb.StorageTier{{Name: "hot"}}}, Features: &pb.StoreFeatures{}, Owner: "test",
	})
	fsmtest.Must(l.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/physics", Manager: "/user/mia"})
	fsmtest.Must(mia, drive.Create, &pb.CreateDriveRequest{Path: run7})
	fsmtest.Must(mia, drive.Op, &pb.DriveOpRequest{Steps: []*pb.FileStep{{Step: &pb.FileStep_Mkdir{Mkdir: run7 + "/plots"}}}})
	return mia
}

// withBucket places /data/sky in a bucket.
func (l *lab) withBucket() {
	fsmtest.Must(l.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{
		Name: "lab", Bucket: "drives", Endpoint: "https://s3.example.org", AccessKeyId: "id",
	}})
	fsmtest.Must(l.Operator, bucket.Place, &pb.PlaceDatasetRequest{Path: "/data/sky", Store: "lab", Bucket: "sky"})
}

func (l *lab) lend(to *fsmtest.Client, dataset string, expires int64) (issued int64) {
	fsmtest.Must(to, bucket.RecordLoan, &statev1.RecordLoanRequest{Path: dataset, Store: "lab", Bucket: "sky", AccessKeyId: "k", ExpiresUnixNanos: expires})
	return l.now()
}

// reviewDelegated describes the delegated rows of a review, which must be the same in pages of any size.
func (l *lab) reviewDelegated(as *fsmtest.Client, p string, period *pb.HistoryPeriod) []string {
	l.t.Helper()
	inPages := func(limit uint32) (rows []string) {
		for req := (&pb.AccessReviewRequest{Path: p, Period: period, Limit: limit}); ; {
			res := mustAsk(l.t, as, history.Review, req)
			for _, r := range res.Rows {
				if r.Delegated == nil {
					continue
				}
				text := fmt.Sprint(r.Delegated.Kind, " ", r.Path, " ", r.Principal, " ", r.Operations, " ", span(r.SinceUnixNanos, r.Grant.EndUnixNanos), " ", r.Grant.Granted.By)
				if r.Change != "" {
					text = fmt.Sprint(r.Change, " ", r.Cause.UnixNanos, " ", r.Cause.By, ": ", text)
				}
				rows = append(rows, text)
			}
			if req.Cursor = res.Cursor; req.Cursor == "" {
				return rows
			}
		}
	}
	rows := inPages(0)
	equal(l.t, "in pages of one row", inPages(1), rows)
	equal(l.t, "in pages of two rows", inPages(2), rows)
	return rows
}

func changed(change string, time int64, by, row string) string {
	return fmt.Sprint(change, " ", time, " ", by, ": ", row)
}

func TestReviewListsSharesAndLinks(t *testing.T) {
	l := newLab(t)
	mia := l.withDrive()
	l.Principal("/user/bo")
	before := l.Save()
	share := fsmtest.Must(mia, drive.Share, &pb.CreateShareRequest{
		Path: run7 + "/plots", With: []string{"/user/bo", "/role/reader"}, Permissions: []string{"Read", "Write"},
	})
	shared, expires := l.now(), l.now()+7*hour/2
	fsmtest.Must(mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/plots", Link: true, ExpiresUnixNanos: expires})
	linked, with := l.now(), l.Save()
	fsmtest.Must(l.Operator, identity.Disable, &pb.DisableRequest{Principal: "/user/bo"})
	disabled := l.now()
	fsmtest.Must(mia, drive.EndShare, &pb.EndShareRequest{Id: share.Id})
	ended := l.now()
	l.Leaf("/data/later") // an entry after the link has expired

	toRole := "share " + run7 + " /role/reader [Read Write] " + span(shared, 0) + " /user/mia"
	toBo := strings.Replace(toRole, "/role/reader", "/user/bo", 1)
	link := "link " + run7 + "  [Read] " + span(linked, expires) + " /user/mia"
	for _, p := range []string{"/", "/project", "/project/physics", "/drive", run7} {
		equal(t, "the review of "+p, l.reviewDelegated(l.Operator, p, at(linked)), []string{toRole, toBo, link})
	}
	equal(t, "elsewhere", l.reviewDelegated(l.Operator, "/data", at(linked)), nil)
	equal(t, "afterwards", l.reviewDelegated(l.Operator, "/", at(expires)), nil)
	equal(t, "the changes", l.reviewDelegated(l.Operator, "/project/physics", l.sinceStart()), []string{
		changed("gained", shared, "/user/mia", toRole), changed("lost", ended, "/user/mia", toRole),
		changed("gained", shared, "/user/mia", toBo), changed("disabled", disabled, "/user/operator", toBo), changed("lost", ended, "/user/mia", toBo),
		changed("gained", linked, "/user/mia", link), changed("lost", expires, "", link),
	})

	l.Restore(before)
	l.Restore(with)
	equal(t, "after restores", l.reviewDelegated(l.Operator, run7, at(linked)), []string{toRole, toBo, link})
}

func TestReviewListsLentKeys(t *testing.T) {
	l := newLab(t)
	ada := l.Principal("/user/ada", "/role/reader")
	l.withBucket()
	firstEnd := l.now() + 4*hour
	first := l.lend(ada, "/data/sky", firstEnd)
	l.Change(move("/data/sky", "stars"))
	renamed := l.now()
	l.Wait(calendar.Day)
	secondEnd := l.now() + calendar.Day + 10*hour
	second := l.lend(ada, "/data/stars", secondEnd) // prunes the first
	l.Remove("/user/ada")

	firstKey := "key /data/sky /user/ada [Read] " + span(first, firstEnd) + " /user/ada"
	secondKey := "key /data/stars /user/ada [Read] " + span(second, secondEnd) + " /user/ada"
	equal(t, "the first key", l.reviewDelegated(l.Operator, "/data", at(first)), []string{firstKey})
	equal(t, "after a rename", l.reviewDelegated(l.Operator, "/data", at(renamed)), []string{strings.Replace(firstKey, "sky", "stars", 1)})
	underNewPath := strings.Replace(firstKey, "sky", "stars", 1)
	equal(t, "the changes of the new path", l.reviewDelegated(l.Operator, "/data/stars", &pb.HistoryPeriod{FromUnixNanos: l.start, UntilUnixNanos: second}),
		[]string{changed("gained", renamed, "/user/operator", underNewPath), changed("lost", firstEnd, "", underNewPath)})
	equal(t, "when it expires", l.reviewDelegated(l.Operator, "/data", at(firstEnd)), nil)
	equal(t, "a key outlives its borrower", l.reviewDelegated(l.Operator, "/data/stars", at(l.now())), []string{secondKey})
	equal(t, "the changes", l.reviewDelegated(l.Operator, "/", l.sinceStart()), []string{
		changed("gained", first, "/user/ada", firstKey), changed("lost", firstEnd, "", firstKey), changed("gained", second, "/user/ada", secondKey),
	})
	equal(t, "a key from before the period", l.reviewDelegated(l.Operator, "/data", &pb.HistoryPeriod{FromUnixNanos: first + 1, UntilUnixNanos: second}),
		[]string{changed("lost", firstEnd, "", firstKey)})
}

func TestReviewHidesDrivesAndRecipients(t *testing.T) {
	l := newLab(t)
	l.LocalClause("/", command.Audit, "/role/auditor")
	l.Clause("/project", command.Audit, "/role/steward")
	mia, steward := l.withDrive(), l.Principal("/user/steward", "/role/steward")
	fsmtest.Must(mia, project.AddMember, &pb.AddMemberRequest{Project: "/project/physics", Principal: "/user/steward"})
	l.Principal("/user/secret/agent")
	l.Principal("/user/guests/cy")
	fsmtest.Must(mia, drive.Share, &pb.CreateShareRequest{Path: run7 + "/plots", With: []string{"/user/guests", "/user/secret/agent"}})
	shared := l.now()
	l.Clause("/user/secret", command.View, "/role/nobody")

	res := mustAsk(t, steward, history.Review, &pb.AccessReviewRequest{Path: "/project/physics"})
	if !res.Incomplete || strings.Contains(res.String(), "run7") {
		t.Errorf("without Audit on the drive: got %v, want nothing of it, and incomplete", res)
	}
	l.Clause("/drive", command.Audit, "/role/steward")
	equal(t, "with Audit on the drive", l.reviewDelegated(steward, "/project/physics", nil),
		[]string{"share " + run7 + " /user/guests/* [Read] " + span(shared, 0) + " /user/mia"})

	for _, cursor := range []string{"delegated-", "delegated-1", "delegated--1 /data", "delegated-x /data", "delegated-1 data"} {
		if _, err := fsmtest.Ask(steward, history.Review, &pb.AccessReviewRequest{Path: "/project/physics", Cursor: cursor}); !errors.Is(err, fault.Invalid) {
			t.Errorf("the cursor %q: got %v, want invalid", cursor, err)
		}
	}
}
