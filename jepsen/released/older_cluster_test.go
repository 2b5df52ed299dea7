package released

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/jepsen/cluster"
)

// startRelease starts a node of a release with its starter tree. It returns the release's command line
// and today's.
func startRelease(t *testing.T, format int) (old, today terminal) {
	t.Helper()
	program := programOf(t, releases(t)[format-1])
	c := cluster.Start(t, cluster.Options{Nodes: 1, Program: program, Configure: shareFiles})
	old = terminal{cluster: c, program: program}
	old.must(t, "acquired acl load universe.yaml")
	return old, terminal{cluster: c, program: cluster.Binary(t)}
}

// restart runs the node with the terminal's program.
func (x terminal) restart() {
	node := x.cluster.Node("node1")
	node.Stop()
	x.start(node)
}

// wantUpgradeNotes compares the topics of upgrade --check, and returns the commands of each.
func (x terminal) wantUpgradeNotes(t *testing.T, want ...string) map[string][]string {
	t.Helper()
	var checked struct {
		Notes []struct {
			Topic    string
			Commands []string
		}
	}
	answer := x.run(t, "acquired cluster upgrade --check -o json")
	if err := json.Unmarshal([]byte(answer), &checked); err != nil {
		t.Fatalf("%v: %s", err, answer)
	}
	var got []string
	commands := make(map[string][]string)
	for _, note := range checked.Notes {
		got = append(got, note.Topic)
		commands[note.Topic] = note.Commands
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("topics (-want +got):\n%s", diff)
	}
	return commands
}

func TestUpgradeCheckNamesWhatApplies(t *testing.T) {
	t.Parallel()
	old, today := startRelease(t, 3)
	for _, command := range []string{
		"project create /project/a --manager /user/admin",
		"project create /project/unfunded --manager /user/admin",
		"drive store put main --folder",
	} {
		old.must(t, "acquired "+command)
	}
	today.wantUpgradeNotes(t, "auditor", "defaults", "work", "retention")

	for _, command := range []string{
		"drive create /drive/a/data",
		"job create-queue /queue/short",
		"slurm init /resource/hpc --core-weight 1",
		"allocation grant /project/a 10 --from /account/centre/pool/hpc --end +30d",
		"allocation grant /project/a 10 --from /account/centre/pool/hpc --end +60d",
	} {
		old.must(t, "acquired "+command)
	}
	const record = `{"id":"1","project":"/project/unfunded","resource":"/resource/hpc","plan":"basic","instance":"i","end":%s,"measures":{"billing":3600}}`
	old.must(t, "printf '"+record+"' $(date +%s) | acquired usage submit -")
	topics := []string{"bills", "uploads", "job-scripts", "focus", "auditor", "defaults", "work", "slurm", "renewals", "retention"}
	today.wantUpgradeNotes(t, topics...)
	today.restart()
	commands := today.wantUpgradeNotes(t, topics...)
	if format := today.format(t); format != 3 {
		t.Fatalf("the check left the cluster at format %d, want 3", format)
	}

	today.must(t, "acquired cluster upgrade")
	delete(commands, "slurm") // it needs a Slurm
	for _, topic := range topics {
		for _, command := range commands[topic] {
			today.must(t, command)
		}
	}
	today.wantUpgradeNotes(t)
}

func TestUpgradeCheckAtFormat4(t *testing.T) {
	t.Parallel()
	old, today := startRelease(t, 4)
	old.must(t, "acquired job create-queue /queue/short")
	today.wantUpgradeNotes(t, "defaults", "retention")
	old.must(t, "acquired slurm init /resource/hpc --core-weight 1")
	today.restart()
	today.wantUpgradeNotes(t, "defaults", "slurm", "retention")
}

func TestUpgradeCheckNamesWrongScales(t *testing.T) {
	t.Parallel()
	old, today := startRelease(t, 6)
	old.must(t, "acquired ledger create-asset EUR --scale 2")
	old.must(t, "acquired account create /account/income --asset EUR")
	old.must(t, "acquired resource create /resource/bench")
	const setPrice = "acquired price set bench '400 EUR per 8-hour day' --metric days --revenue /account/income"
	old.must(t, setPrice)
	today.wantUpgradeNotes(t, "defaults", "prices")
	today.wantOutput(t, "acquired cluster doctor 2>&1", "/resource/bench")
	today.must(t, setPrice)
	today.wantUpgradeNotes(t, "defaults")
}

func TestUpgradeCheckNamesSlurmAtFormat7(t *testing.T) {
	t.Parallel()
	old, today := startRelease(t, 7)
	today.wantUpgradeNotes(t)
	old.must(t, "acquired slurm init /resource/hpc --core-weight 1")
	today.wantUpgradeNotes(t, "slurm-members")
}

func TestUpgradeFromFormat5(t *testing.T) { testUpgradeKeepsSettings(t, 5, "defaults") }
func TestUpgradeFromFormat6(t *testing.T) { testUpgradeKeepsSettings(t, 6, "defaults") }
func TestUpgradeFromFormat7(t *testing.T) { testUpgradeKeepsSettings(t, 7) }
func TestUpgradeFromFormat8(t *testing.T) { testUpgradeKeepsSettings(t, 8) }

// testUpgradeKeepsSettings also checks that upgrade --check names these topics at each stage.
func testUpgradeKeepsSettings(t *testing.T, format int, topics ...string) {
	t.Parallel()
	old, today := startRelease(t, format)
	if format < 7 { // at format 7, Slurm would add a note until the upgrade
		old.must(t, "acquired slurm init /resource/hpc --core-weight 1")
	}
	// The step to format 5 stores defaults for these settings, and must not be repeated.
	old.must(t, "acquired usage set-terms --slack-days 2 --keep-days 100")
	old.must(t, "acquired user-limit set work --to 2000000")
	old.must(t, "acquired cluster snapshot save before.tar")
	const settings = "{ acquired usage terms -o json && acquired acl dump -o json; }"
	old.must(t, settings)
	want := old.run(t, settings)
	wantAsBefore := func(stage string) {
		t.Helper()
		today.wantUpgradeNotes(t, topics...)
		for _, x := range []terminal{old, today} {
			x.wantOutput(t, "acquired user-limit list | grep '^work '", " 2000000")
			if missing := lost(want, x.run(t, settings), true); missing != "" {
				t.Errorf("%s, with %s: %s", stage, x.program, missing)
			}
		}
	}
	wantAsBefore("on the release")
	today.wantOutput(t, "acquired cluster upgrade", "runs an older release")
	today.restart()
	wantAsBefore("after the restart")
	today.must(t, "acquired cluster upgrade")
	wantAsBefore("after the upgrade")
	today.must(t, "acquired cluster snapshot restore before.tar --yes")
	wantAsBefore("after the restore")
	today.verify(t)
}

func TestUpgradeNamesNotesAndCertificates(t *testing.T) {
	t.Parallel()
	old, today := startRelease(t, 5)
	old.must(t, "acquired identity create /workload/ci")
	old.must(t, "acquired acl rm /workload/ci")
	old.must(t, "acquired identity create /workload/ci")
	today.wantOutput(t, "acquired cluster upgrade --check", "  docs/upgrade/from-5.md\n  docs/upgrade/from-6.md\n  docs/upgrade/from-7.md")
	today.restart()
	today.wantOutput(t, "acquired cluster upgrade", "no longer work:\n  /workload/ci\n")
}

// TestDeletionsStayPausedFromFormat8 covers what a recording cannot have: the pause is in the node's own files.
func TestDeletionsStayPausedFromFormat8(t *testing.T) {
	t.Parallel()
	const listPaused, deletions = "acquired cluster resume --dry-run -o json", `"kind": "deletions"`
	old, today := startRelease(t, 8)
	old.must(t, "acquired drive store put main --folder")
	old.cluster.Node("node1").Stop()
	old.cluster = cluster.Open(t, old.cluster.Dir) // with new addresses
	today.cluster = old.cluster
	old.start(old.cluster.Node("node1"))
	old.wantOutput(t, listPaused, deletions)

	today.restart()
	today.must(t, "acquired cluster upgrade")
	today.wantOutput(t, listPaused, deletions)
	old.must(t, "acquired cluster resume --yes")
	today.wantOutput(t, listPaused, `"paused": []`)
}
