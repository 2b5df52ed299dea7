package released

import (
	"strconv"
	"strings"
	"testing"

	"acquired/jepsen/estate"
)

func (x terminal) wantOutput(t *testing.T, command, want string) {
	t.Helper()
	if got := x.run(t, command); !strings.Contains(got, want) {
		t.Errorf("%s: got %.1000s, want %q in it", command, got, want)
	}
}

func TestFormat3KeepsItsBehaviour(t *testing.T) {
	t.Parallel()
	estate.Need(t, "curl")
	old, today := startRelease(t, 3)
	copyFiles(t, releases(t)[2], old.cluster.Dir)
	for _, command := range []string{
		"project create /project/a --manager /user/admin",
		"drive store put main --folder",
		"drive create /drive/a/data --size 10KiB",
		"drive put job.sh /drive/a/data/inbox/",
		"drive link /drive/a/data/inbox --write | grep -o '/s/[^/]*' | tee old-link",
		"job create-queue /queue/short",
		"cluster snapshot save format3.tar",
	} {
		old.must(t, "acquired "+command)
	}
	old.must(t, "truncate -s 20K large")
	wantAsBefore := func() {
		old.wantOutput(t, `sh get.sh "$(cat old-link)/new" -T job.sh`, "\n201\n")
		old.wantOutput(t, `sh get.sh "$(cat old-link)/large" -T large`, "\n422\n")
		old.wantOutput(t, `sh get.sh "$(cat old-link)/job.sh" -X DELETE`, "\n40")
		old.wantOutput(t, `sh get.sh "$(cat old-link)/" -A Wget/1.21`, `"name":"job.sh"`)
		old.must(t, "acquired job submit --max-cost 1 -- true")
	}
	wantAsBefore()
	today.restart()
	wantAsBefore()
	today.must(t, "acquired cluster upgrade")
	wantAsBefore()
	today.must(t, "acquired cluster snapshot restore format3.tar --yes")
	wantAsBefore()
	today.wantOutput(t, "acquired user-limit list | grep '^work '", "32000000")

	today.must(t, "acquired drive link /drive/a/data/inbox --write | grep -o '/s/[^/]*' | tee new-link")
	today.wantOutput(t, `sh get.sh "$(cat new-link)/job.sh" -X DELETE`, "\n204\n")
}

func TestCommandLinesShareAnAuditArchive(t *testing.T) {
	t.Parallel()
	format3, today := startRelease(t, 3)
	format4 := terminal{cluster: today.cluster, program: programOf(t, releases(t)[3])}
	format5 := terminal{cluster: today.cluster, program: programOf(t, releases(t)[4])}
	format6 := terminal{cluster: today.cluster, program: programOf(t, releases(t)[5])}
	format7 := terminal{cluster: today.cluster, program: programOf(t, releases(t)[6])}
	format8 := terminal{cluster: today.cluster, program: programOf(t, releases(t)[7])}
	const archive = "acquired audit archive archive --until -0s"
	format3.must(t, archive)
	today.restart()
	today.must(t, "acquired cluster upgrade")
	for i, archiver := range []terminal{format3, format3, format4, format5, format6, format7, format8, today} {
		value := strconv.Itoa(700100 + i)
		today.must(t, "acquired user-limit set jobs --to "+value)
		hash := today.run(t, `acquired audit --limit 0 -o json | sed -n 's/.*"hash": "\(.*\)".*/\1/p' | tail -n 1`)
		archiver.must(t, archive)
		change := `"after": *"` + value
		if archiver.program == format3.program {
			change = " -> .." + value
		}
		today.must(t, "zcat archive/* | grep '"+change+"' | grep "+strings.TrimSpace(hash))
		for _, verifier := range []terminal{archiver, format4, format5, format6, format7, format8, today} {
			verifier.must(t, "acquired audit verify archive")
		}
	}
	today.verify(t)
}
