package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"acquired/cmd/acquired/clitest"
)

// statedNumbers lists the sentences of the manual that state the value of a constant. Most of these constants
// are private, so each row names its declaration.
var statedNumbers = []struct{ page, words, source, declaration string }{
	{"use/logins.md", "at least 15 characters", "server/auth/password/rules.go", "Min = 15"},
	{"use/logins.md", "in that browser for 30 days", "fsm/identity/device.go", "DeviceNanos = 30 * 24 * 3600 * second"},
	{"use/logins.md", "After 5 consecutive", "fsm/identity/lockout.go", "lockAfter = 5"},
	{"use/logins.md", "refused for 30 seconds", "fsm/identity/lockout.go", "firstLockout = 30 * second"},
	{"use/logins.md", "doubles that, up to 15 minutes", "fsm/identity/lockout.go", "maxLockout = 15 * 60 * second"},
	{"use/logins.md", "about 10 a second", "server/auth/authn/failure_log.go", "failureLinesPerSecond = 10"},
	{"use/console.md", "the first 12 holders", "server/console/holders.go", "overviewHolders = 12"},
	{"use/console.md", "more than 1000 tasks", "server/console/paging.go", "maxItems = 1000"},
	{"use/console.md", "up to 100,000 files and folders", "server/api/driveapi/zip.go", "maxZipEntries = 100_000"},
	{"use/console.md", "image of up to 20 MiB", "server/console/file_preview.go", "maxPreviewImageBytes = 20 << 20"},
	{"use/console.md", "the first 64 KiB of a text", "server/console/file_preview.go", "maxPreviewTextBytes = 64 << 10"},
	{"use/console.md", "the first 100 rows", "server/console/file_preview.go", "maxPreviewRows = 100"},
	{"use/storage.md", "expires within 30 minutes", "fsm/drive/lock.go", "MaxLockSeconds = 1800"},
	{"use/jobs.md", "must fit in 64 KiB", "fsm/job/job.go", "MaxContents = 64 << 10"},
	{"use/jobs.md", "which is 30 days by default", "fsm/job/job.go", "defaultStartWindow = 30 * day"},
	{"manage/access.md", "lasts at most 30 minutes", "fsm/identity/vouch.go", "MaxVouchedSeconds = 30 * 60"},
	{"manage/audit.md", "up to 1000 an hour", "fsm/audit/audit.go", "MaxRefusals = 1000"},
	{"manage/close-a-month.md", "500 Slurm runs", "fsm/billing/internal/slurm/job_step.go", "maxStepRuns = 500"},
	{"manage/close-a-month.md", "1000 imported records", "fsm/billing/internal/schema/limits.go", "MaxRecords = 1000"},
	{"manage/payers.md", "for 90 days", "fsm/billing/internal/funds/allocation.go", "LateWindow = 90 * calendar.Day"},
	{"manage/people.md", "2000 invitations a day", "fsm/project/invitation_rate.go", "maxDailyInvitations = 2000"},
	{"manage/people.md", "10 to one address", "fsm/project/invitation_rate.go", "maxDailyToAddress = 10"},
	{"manage/personal-data.md", "newest 1000 failures", "fsm/notify/queue.go", "maxFailed = 1000"},
	{"manage/prices.md", "1000 combinations", "fsm/billing/internal/meter/instance.go", "maxSiblings = 1000"},
	{"connect/identity-plugin.md", "lasts at most 30 minutes", "fsm/identity/vouch.go", "MaxVouchedSeconds = 30 * 60"},
	{"operate/certificates.md", "its last 180 days", "server/auth/authn/renewal.go", "RenewalWindow = 180 * 24 * time.Hour"},
	{"operate/backups.md", "1 GiB by default", "cmd/acquired/command/cluster/join_kept_log.go", "defaultKeepLogBytes = 1 << 30"},
	{"runbooks/disk-full.md", "at least 128 MiB", "server/store/low_disk.go", "smallestDefaultMinFree = 128 << 20"},
	{"runbooks/disk-full.md", "at most 1 GiB", "server/store/low_disk.go", "largestDefaultMinFree = 1 << 30"},
	{"runbooks/restore-a-backup.md", "31 days by default", "fsm/bucket/settings.go", "defaultGrace = 31 * day"},
	{"runbooks/restore-to-a-point-in-time.md", "31 days by default", "fsm/bucket/settings.go", "defaultGrace = 31 * day"},
	{"start/coming-from-abacus.md", "at most 24 hours", "server/auth/token/outside.go", "MaxOutsideLifetime = 24 * time.Hour"},
	{"start/coming-from-abacus.md", "can have 64 KiB", "server/api/abacus/routes.go", "maxDocument = 64 << 10"},
	{"start/coming-from-nova.md", "up to 366 days", "fsm/project/certificate.go", "maxLifetime = 366 * secondsPerDay"},
	{"manage/allocations.md", "follows within 90 days", "fsm/billing/internal/funds/allocation.go", "LateWindow = 90 * calendar.Day"},
	{"manage/claims.md", "overtake it for ten minutes", "fsm/job/promise.go", "promiseAfter = 600 * second"},
	{"manage/close-a-month.md", "or 100 records", "fsm/billing/internal/item/explanation.go", "maxImportedIDs = 100"},
	{"manage/personal-data.md", "31 days by default", "fsm/bucket/settings.go", "defaultGrace = 31 * day"},
	{"use/storage.md", "31 days by default", "fsm/bucket/settings.go", "defaultGrace = 31 * day"},
	{"use/jobs.md", "for up to seven days, so", "cmd/acquired/worker/unstored.go", "unstoredFor = 7 * 24 * time.Hour"},
	{"connect/import.md", "100,000 lines or 16 MiB", "cmd/acquired/importer/accounting/survey.go", "maxSurveyLines = 100_000"},
	{"connect/import.md", "100,000 lines or 16 MiB", "cmd/acquired/importer/accounting/survey.go", "maxSurveyBytes = 16 << 20"},
	{"connect/single-sign-on.md", "every 5 minutes", "server/api/sourceapi/sync.go", "defaultInterval = 5 * time.Minute"},
	{"reference/access-file.md", "at most 50,000 changes", "fsm/acl/change.go", "MaxChanges = 50_000"},
	{"reference/consistency.md", "Retry within 15 minutes", "fsm/retry.go", "AnswerAge = 15 * 60 * 1_000_000_000"},
	{"reference/consistency.md", "more than 1,048,576 responses", "fsm/retry.go", "AnswerLimit = 1 << 20"},
	{"reference/consistency.md", "or 256 MiB of them", "fsm/retry.go", "AnswerBytes = 256 << 20"},
	{"reference/credentials.md", "for its first 10 minutes", "fsm/identity/issue.go", "RecentNanos = 10 * 60 * second"},
	{"reference/credentials.md", "a lifetime of at most 24 hours", "server/auth/token/outside.go", "MaxOutsideLifetime = 24 * time.Hour"},
	{"reference/feed.md", "at most 1000 changes", "fsm/feed/page.go", "maxChanges = 1000"},
	{"reference/feed.md", "changes or 512 KiB", "fsm/feed/page.go", "maxPageBytes = 512 << 10"},
	{"reference/http.md", "2 MiB per request", "server/https.go", "httpsStreamWindow = 2 << 20"},
	{"reference/http.md", "3 MiB per connection", "server/https.go", "httpsConnectionWindow = 3 << 20"},
	{"reference/http.md", "2048 HTTPS connections", "server/https.go", "maxHTTPSConnections = 2048"},
	{"reference/job-rules.md", "exceeds 4 GiB", "cmd/acquired/worker/runner.go", "maxLog = 4 << 30"},
	{"reference/ledger-api.md", "more than 10,000 open holds", "fsm/ledger/ledger.go", "MaxOpenHolds = 10_000"},
	{"reference/limits.md", "the console makes 3 calls", "server/console/audit.go", "maxAuditFetches = 3"},
	{"reference/limits.md", "up to 6 more calls", "server/console/audit.go", "maxAuditFetches = 3"},
	{"reference/payments.md", "at most 250 bills", "fsm/billing/internal/bill/schedule.go", "MaxSettled = 250"},
	{"reference/scripting.md", "polled every 2 seconds", "cmd/acquired/cli/watch.go", "minPollInterval = 2 * time.Second"},
	{"reference/scripting.md", "up to 100,000 of the paths", "cmd/acquired/cli/short_lookup.go", "maxSearched = 100_000"},
	{"reference/settings-file.md", "up to 100 requests", "server/api/configapi/transactions.go", "maxSteps = 100"},
	{"reference/settings-file.md", "requests, 1000 changes", "server/api/configapi/transactions.go", "maxChanges = 1000"},
	{"reference/settings-file.md", "changes and 900 KiB", "server/api/configapi/transactions.go", "maxStepBytes = 900 << 10"},
	{"reference/settlement.md", "more than 250 bills", "fsm/billing/internal/bill/schedule.go", "MaxSettled = 250"},
	{"reference/slurm-connector.md", "at most 500 runs", "fsm/billing/internal/slurm/job_step.go", "maxStepRuns = 500"},
	{"reference/slurm-connector.md", "runs on 30 bills", "fsm/billing/internal/slurm/job_step.go", "maxStepBills = 30"},
	{"reference/transactions.md", "up to 15 minutes", "fsm/retry.go", "AnswerAge = 15 * 60 * 1_000_000_000"},
	{"reference/transactions.md", "can have 100 steps", "fsm/transaction.go", "maxSteps = 100"},
	{"reference/transactions.md", "1 MiB of requests", "fsm/transaction.go", "maxRequestBytes = 1 << 20"},
	{"reference/transactions.md", "4 MiB of responses", "fsm/transaction.go", "maxResponseBytes = 4 << 20"},
}

// TestDocumentedNumbers fails when a constant or the sentence that states it changes without the other.
func TestDocumentedNumbers(t *testing.T) {
	t.Parallel()
	for _, stated := range statedNumbers {
		page := clitest.ReadFile(t, filepath.Join(repository, "docs", stated.page))
		if !strings.Contains(strings.Join(strings.Fields(page), " "), stated.words) {
			t.Errorf("docs/%s no longer says %q", stated.page, stated.words)
		}
		name, want, _ := strings.Cut(stated.declaration, " = ")
		if got := declaredValue(t, stated.source, name); got != want {
			t.Errorf("%s in %s: got %q, want %q. Update %q in docs/%s", name, stated.source, got, want, stated.words, stated.page)
		}
	}
}

// declaredValue returns the expression with which a source file declares a name, or "" if it has none.
func declaredValue(t *testing.T, source, name string) string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repository, source), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		spec, ok := node.(*ast.ValueSpec)
		if !ok {
			continue
		}
		for i, value := range spec.Values {
			if spec.Names[i].Name == name {
				return types.ExprString(value)
			}
		}
	}
	return ""
}
