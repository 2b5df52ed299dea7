package auditcopy

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/jepsen/programtest"
	pb "acquired/proto/acquired/v1"
)

// eventfulCopy returns a copy with lines of all formats, an erasure and a restore.
func eventfulCopy(t *testing.T) []string {
	c, logs := newCentre(t), newCollector(t)
	rosa := c.Principal("/user/rosa", "/role/cohort")
	c.Annotate("/user/rosa", &pb.Annotation{Tag: "display-name", Content: &pb.Annotation_Text{Text: "Rosa Müller"}})
	c.pay(rosa, 1, "prize for Rosa Müller")
	c.pay(rosa, 5, `"Größe" <1.5> 123456 /data/account/7 \`)
	fsmtest.Must(c.Operator, ledger.Op, &pb.OpRequest{Steps: []*pb.Step{
		{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{Id: "h", Debit: "/account/a", Credit: "/account/b", Amount: "9", Description: "for /user/rosa"}}},
		{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: "c", Hold: "h", Amount: "2"}}},
		{Step: &pb.Step_Release{Release: &pb.ReleaseHold{Id: "r", Hold: "h", Amount: "3"}}},
	}})
	if _, err := fsmtest.Do(rosa, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "USD"}); err == nil {
		t.Fatal("rosa created an asset")
	}
	c.erase("/user/rosa")
	backup := c.Save()
	c.pay(c.Operator, 2, "undone")
	must(0, logs.catchUp(c))
	c.Restore(backup)
	c.pay(c.Operator, 1, "afterwards")
	must(0, logs.catchUp(c))
	wantText(t, &logs.warnings, "a backup was restored")
	if left := regexp.MustCompile(`(?i).{0,80}(rosa|müller)`).FindString(logs.output.String()); left != "" {
		t.Errorf("the copy has %s", left)
	}
	return logs.lines()
}

func writeCopy(t *testing.T, lines []string) string {
	file := filepath.Join(t.TempDir(), "audit.jsonl")
	must(0, os.WriteFile(file, []byte(strings.Join(lines, "")), 0o600))
	return file
}

func indexOf(lines []string, text string) int {
	return slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, text) })
}

// forgeries returns altered copies.
func forgeries(lines []string) map[string][]string {
	replace := func(old, with string, count int) []string {
		changed, at := slices.Clone(lines), indexOf(lines, old)
		changed[at] = strings.Replace(lines[at], old, with, count)
		return changed
	}
	edit := func(text string, change func(*line)) []string {
		changed, at := slices.Clone(lines), indexOf(lines, text)
		l := must(parseLine([]byte(lines[at])))
		change(l)
		changed[at] = string(must(appendLine(nil, l.AuditLine, l.Proof)))
		return changed
	}
	// blank keeps the hash, as an erasure does.
	blank := func(salt, value *string, with string) {
		digest := sha256.Sum256(append(must(hex.DecodeString(*salt)), *value...))
		*salt, *value = hex.EncodeToString(digest[:]), with
	}
	prize := indexOf(lines, "prize")
	pseudonym := regexp.MustCompile(`person-\d+`).FindString(lines[prize])
	swapped := slices.Clone(lines)
	slices.Reverse(swapped[prize : prize+2])
	return map[string][]string{
		"a dropped line":           slices.Delete(slices.Clone(lines), prize, prize+1),
		"a dropped first line":     lines[1:],
		"a dropped restore":        slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return strings.Contains(l, restoreCommand) }),
		"a cut before the erasure": lines[:indexOf(lines, `"erasure"`)],
		"reordered lines":          swapped,
		"an older line":            replace("/user/ines", "/user/omar", -1),
		"a repeated field":         replace(`"principal":`, `"principal":"/user/omar","principal":`, 1),
		"a field in another case":  replace(`"principal":`, `"principal":"/user/omar","Principal":`, 1),
		"a present name":           replace(`"principal":`, `"principal_now":"/user/omar","principal":`, 1),
		"a role":                   replace("/role/cohort", "/role/member", -1),
		"only the shown details":   replace("prize", "bribe", 1),
		"only a listed transfer":   replace("t9: debit /account/a", "t9: debit /account/c", 1),
		"an erased word":           replace(pseudonym, "omar", -1),
		"the erased person":        replace(pseudonym, "person-1", -1),
		"an amount":                edit("prize", func(l *line) { l.Proof.Entries[0].Amount = "1" }),
		"an account":               edit("prize", func(l *line) { l.Proof.Entries[0].Credit.Path = "/account/c" }),
		"a credential":             edit("prize", func(l *line) { l.Credential = "password" }),
		"a blanked word":           edit("prize", func(l *line) { blank(&l.Proof.Salts.Words[2], &l.RequestId, pseudonym) }),
		"a blanked description": edit("afterwards", func(l *line) {
			blank(&l.Proof.Entries[0].Salt, &l.Proof.Entries[0].Description, pseudonym)
		}),
	}
}

func withoutUndone(lines []string) []string {
	at := indexOf(lines, "undone")
	return slices.Delete(slices.Clone(lines), at, at+1)
}

func TestVerify(t *testing.T) {
	t.Parallel()
	lines := eventfulCopy(t)
	// The files are rotated, so their names are in reverse order, and a crash has repeated some lines.
	dir := filepath.Dir(writeCopy(t, lines[5:]))
	must(0, os.Rename(writeCopy(t, lines[:8]), filepath.Join(dir, "audit.jsonl.1")))
	must(0, os.WriteFile(filepath.Join(dir, "cursor"), []byte("7.1\n"), 0o600))
	report := must(Verify(must(Files(dir)), 1))
	want := []Balance{{"/account/a", "EUR", "-18.25", "4.00"}, {"/account/b", "EUR", "18.25", "0.00"}}
	if diff := cmp.Diff(want, report.Balances); diff != "" {
		t.Errorf("balances (-want +got):\n%s", diff)
	}
	if len(report.Restores) != 1 || report.Restores[0].Dropped != 1 || len(report.Erasures) != 1 {
		t.Errorf("got %+v, want an erasure, and a restore that dropped one line", report)
	}
	shortened := must(Verify([]string{writeCopy(t, withoutUndone(lines))}, 1))
	if report.Restores[0].Missing != 0 || shortened.Restores[0].Missing != 1 {
		t.Errorf("got %+v, and %+v without the undone line; want it reported as missing", report.Restores, shortened.Restores)
	}
	for name, forged := range forgeries(lines) {
		_, err := Verify([]string{writeCopy(t, forged)}, 1)
		if err == nil || strings.Contains(name, "blanked") && !strings.Contains(err.Error(), "no line records that erasure") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestTotalsMustFollowFromTheEntries(t *testing.T) {
	t.Parallel()
	minted := &pb.AuditEntry{
		Kind: "transfer", Amount: "5",
		Debit: &pb.AuditAccount{Index: 1, DebitsPosted: "5"}, Credit: &pb.AuditAccount{Index: 2, CreditsPosted: "6"},
	}
	if err := make(books).apply(minted, false); err == nil {
		t.Error("an entry credited more than its amount")
	}
}

func TestThePythonVerifierAgrees(t *testing.T) {
	t.Parallel()
	programtest.Need(t, "python3")
	verify := func(lines []string) (string, error) {
		out, err := exec.Command("python3", "../../../../../docs/examples/verify_audit.py", writeCopy(t, lines)).CombinedOutput()
		return string(out), err
	}
	lines := eventfulCopy(t)
	out, err := verify(lines)
	for _, want := range []string{"A restore at", "erased person", must(Verify([]string{writeCopy(t, lines)}, 1)).Head} {
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("got %v and %q, want %q in it", err, out, want)
		}
	}
	if out, err := verify(withoutUndone(lines)); err != nil || !strings.Contains(out, "the copy lacks") {
		t.Errorf("without the undone line: got %v and %q, want a warning", err, out)
	}
	for name, forged := range forgeries(lines) {
		if out, err := verify(forged); err == nil || strings.Contains(out, "Traceback") {
			t.Errorf("%s: got %v and %q", name, err, out)
		}
	}
}

// A crash can leave a file that ends in zeros.
func TestAnEndlessLineIsNamed(t *testing.T) {
	if testing.Short() {
		t.Skip("it reads a very large file")
	}
	file := writeCopy(t, []string{"\n", "\n"})
	must(0, os.Truncate(file, 2*maxLine))
	want := file + ":3: the line is longer than 128 MiB"
	if _, err := Verify([]string{file}, 1); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
