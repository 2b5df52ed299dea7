package history_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/frontend/history"
)

func TestChangesAreSortedByTimeAndIndex(t *testing.T) {
	change := func(name string, time int64, index uint64) *pb.AccessReviewRow {
		return &pb.AccessReviewRow{Change: name, Cause: &pb.ChangeOrigin{UnixNanos: time, Index: index}}
	}
	rows := []*pb.AccessReviewRow{change("e", 3, 1), change("c", 2, 8), change("d", 2, 8), change("b", 2, 0), change("a", 1, 7)}
	history.SortChanges(rows)
	got := ""
	for _, row := range rows {
		got += row.Change
	}
	if got != "abcde" {
		t.Errorf("got the order %s, want abcde", got)
	}
}

func TestRecordsOfDelegatedAccess(t *testing.T) {
	record := func(principal string, d *pb.DelegatedAccess) string {
		return strings.Join(history.ReviewRecord(&pb.AccessReviewRow{
			Path: "/p", Principal: principal, Operations: []string{"Read"}, Delegated: d, Grant: &pb.RoleGrant{Granted: &pb.ChangeOrigin{By: "/user/mia", Index: 1}},
		}), ",")
	}
	got := []string{
		record("/user/bo", &pb.DelegatedAccess{Kind: "share", Id: "1", File: "/p/a.csv", By: []string{"/user/mia"}}),
		record("", &pb.DelegatedAccess{Kind: "link", Id: "2", By: []string{"/user/ada"}}),
		record("/user/mia", &pb.DelegatedAccess{Kind: "key", Id: "3", By: []string{"/user/mia"}}),
		record("/user/mia", &pb.DelegatedAccess{Kind: "urls", Id: "4", By: []string{"/user/mia"}}),
	}
	want := []string{
		"/p/a.csv,/user/bo,share 1,Read,,,/user/mia,,,,",
		"/p,anyone with the link,link 2,Read,,,/user/mia,,,backed by /user/ada,",
		"/p,/user/mia,key 3,Read,,,/user/mia,,,,",
		"/p,/user/mia,presigned URLs 4,Read,,,/user/mia,,,,",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}

func TestRecordsOfGrants(t *testing.T) {
	record := func(role, to string) string {
		return strings.Join(history.ReviewRecord(&pb.AccessReviewRow{
			Path: "/p/a", Principal: "/user/bo", Role: role, Operations: []string{"Read"}, Permission: &pb.PermissionEntry{Path: "/p", To: to},
		}), ",")
	}
	got := []string{record("", "/user/bo"), record("", "everyone"), record("/role/lab", "/role/lab")}
	want := []string{
		"/p/a,/user/bo,direct grant,Read,,,,,,,grant on /p to /user/bo",
		"/p/a,/user/bo,everyone,Read,,,,,,,grant on /p to everyone",
		"/p/a,/user/bo,/role/lab,Read,,,,,,,grant on /p to /role/lab",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}
