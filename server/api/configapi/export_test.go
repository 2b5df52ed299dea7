package configapi_test

import (
	"strings"
	"testing"

	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func TestCheckingAnExportNoticesAddedAccess(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab, node("/project/bare", "project: {manager: /user/ann}, caps: {asset: USD, default: 5}"))
	file := c.export()
	for _, drift := range []struct{ path, settings string }{
		{"/user/ann", "roles: [/role/staff]"},
		{"/user", "roles: [/role/staff]"},
		{"/account/other", "grants: [{allow: Spend, to: everyone}]"},
		{"/", "grants: [{allow: Read, to: /user/bo}]"},
		{"/account/other", "denials: [{deny: Read, to: /user/bo}]"},
		{"/project/lab", "members: [{principal: /user/bo, deputy: true}]"},
		{"/resource/disk", "resource: {self_service: true}"},
		{"/project", "quotas: {/resource/cores: {each_project: 8}}"},
		{"/project/bare", "quotas: {/resource/cores: {total: unlimited}}"},
		{"/project/lab", "quotas: {/resource/disk: {each_project: unlimited}}"},
		{"/project/lab", "quotas: {/resource/disk: {principals: {/user/bo: unlimited}}}"},
		{"/project/bare", "caps: {members: {/user/ann: unlimited}}"},
		{"/project/lab", "members: [{principal: /user/bo, end: " + nextMonth + "}]"},
		{"/project/lab", "payers: [{resources: [/resource], end: " + nextMonth + "}]"},
		{"/user/bo", "roles: [{role: /role/staff, end: " + nextMonth + "}]"},
		{"/queue/short", "grants: [{allow: Submit, to: /project/lab, end: " + nextMonth + "}]"},
	} {
		c.mustApply(node(drift.path, drift.settings), false)
		if changes := c.mustApply(file, true); len(changes) != 1 {
			t.Errorf("after %s on %s: got the changes %q, want one", drift.settings, drift.path, changes)
		}
	}
}

func TestAClosedAccountIsNotExportedAsOpen(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab,
		node("/account/other", "denials: [{deny: Spend, to: /user/bo}]"), node("/account/other/sub", "account: {asset: USD}"))
	closeAccount := func(p string) { fsmtest.Must(c.Operator, ledger.CloseAccount, &pb.CloseAccountRequest{Path: p}) }
	closeAccount("/account/euros")
	closeAccount("/account/other")
	file := c.export()
	if strings.Contains(file, "/account/euros") {
		t.Errorf("the export has a closed account:\n%s", file)
	}
	c.wantExport("/account", "  /account/other/:\n    grants: []\n    denials: [{deny: Spend, to: /user/bo}]\n")
	c.wantChanges(file, true)
	checkRoundTrip(t, file)
	c.wantRefusal(node("/account/euros", "account: {asset: EUR}"), false, fault.Conflict, "file:2: account /account/euros is closed")

	// Without its payer, a copy of the project would be charged to the project above.
	closeAccount("/account/lab")
	c.wantExport("/project/lab", "accounts: [/account/lab]")
	c.wantChanges(c.export(), true)
	newCentre(t).wantRefusal(c.export(), true, fault.NotFound, "/account/lab is not in the file")
}
