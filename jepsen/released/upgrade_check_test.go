package released

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"acquired/jepsen/cluster"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// wantUpgradeNotes compares the topics of upgrade --check, and returns the commands of each.
func (x terminal) wantUpgradeNotes(t *testing.T, want ...string) map[string][]string {
	t.Helper()
	var checked struct {
		Notes []struct {
			Topic    string
			Commands []string
		}
	}
	x.decode(t, "acquired cluster upgrade --check -o json", &checked)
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

// notesForSettings returns the topics that apply to the cluster of settingsFile.
func notesForSettings(format uint32) []string {
	const firstFormatWithDefaults = 7
	if format < firstFormatWithDefaults {
		return []string{"defaults"}
	}
	return nil
}

func TestUpgradeCheckHasNoNeedlessNotes(t *testing.T) {
	eachReleaseWith(t, settingsFile, func(t *testing.T, release string) {
		notes := notesForSettings(formatOf(t, release))
		if release != lastRelease(t) {
			openWithOldNode(t, release, settingsFile).wantUpgradeNotes(t, notes...)
			return
		}
		x := unpackCluster(t, filepath.Join(release, settingsFile))
		x.with(lastProgramAt(t, packedAt(t, x.cluster.Dir))).start(x.node())
		x.wantUpgradeNotes(t, notes...)
		x.wantOutput(t, "acquired cluster upgrade", "runs an older release")
	})
}

func TestUpgradeCheckNamesWhatApplies(t *testing.T) {
	for _, site := range []struct {
		format int
		file   string
		topics []string
	}{
		{3, "site-with-projects.tar.gz", []string{"auditor", "defaults", "work", "retention"}},
		{4, "site-with-queue.tar.gz", []string{"defaults", "retention"}},
		{4, "site-with-slurm.tar.gz", []string{"defaults", "slurm", "retention"}},
		{5, "site-with-slurm.tar.gz", []string{"defaults"}},
		{6, "site-with-slurm.tar.gz", []string{"defaults"}},
		{7, "site-with-slurm.tar.gz", []string{"slurm-members"}},
	} {
		release := releaseOf(t, site.format)
		t.Run(filepath.Base(release)+"/"+site.file, func(t *testing.T) {
			t.Parallel()
			openWithOldNode(t, release, site.file).wantUpgradeNotes(t, site.topics...)
		})
	}
}

// TestCommandsOfUpgradeCheckRun opens a cluster of format 3 to which every note applies.
func TestCommandsOfUpgradeCheckRun(t *testing.T) {
	t.Parallel()
	release, file := releaseOf(t, 3), "site-with-everything.tar.gz"
	topics := []string{"bills", "uploads", "job-scripts", "focus", "auditor", "defaults", "work", "slurm", "renewals", "retention"}
	commands := openWithOldNode(t, release, file).wantUpgradeNotes(t, topics...)

	x := unpackCluster(t, filepath.Join(release, file))
	x.startAndUpgrade(t)
	delete(commands, "slurm") // it needs a Slurm
	for _, topic := range topics {
		for _, command := range commands[topic] {
			x.must(t, command)
		}
	}
	x.wantUpgradeNotes(t)
}

// TestUpgradeCheckNamesWrongScales opens a cluster in which format 6 has scaled this price wrongly.
func TestUpgradeCheckNamesWrongScales(t *testing.T) {
	t.Parallel()
	const setPrice = "acquired price set bench '400 EUR per 8-hour day' --metric days --revenue /account/income"
	release, file := releaseOf(t, 6), "site-with-wrong-scale.tar.gz"
	commands := openWithOldNode(t, release, file).wantUpgradeNotes(t, "defaults", "prices", "units")
	want := []string{`acquired price show /resource/bench # plan basic charges the price per "8-hour day" for days=28800000`}
	if diff := cmp.Diff(want, commands["units"]); diff != "" {
		t.Errorf("units (-want +got):\n%s", diff)
	}

	x := unpackCluster(t, filepath.Join(release, file))
	x.startAndUpgrade(t)
	x.wantOutput(t, "acquired cluster doctor 2>&1", "/resource/bench")
	x.must(t, setPrice)
	x.wantUpgradeNotes(t, "defaults")
}

// TestUpgradeCheckNamesBuyersAndOverdrafts asks a node of format 10, and then sees that the upgrade does what the notes say.
func TestUpgradeCheckNamesBuyersAndOverdrafts(t *testing.T) {
	t.Parallel()
	old := startWithAccounts(t, lastProgram(t))
	for _, command := range []string{
		"account create /account/grant --asset EUR --overdraft 100",
		"account create /account/allowed --asset EUR --overdraft 100 --hold-overdraft",
		"ledger transfer /account/bank /account/lab 10",
		"service create llm --price '0.01 EUR per token' --metric tokens --revenue /account/bank --context-file llm.context",
		"user add bo", "user add cy", "user add di",
		"project create lab --manager /user/admin --member /user/bo --member /user/cy --member /user/di",
		"budget set lab 50 --account /account/lab --account /account/allowed --account /account/grant",
	} {
		old.must(t, "acquired "+command)
	}
	// bo has a key for the service, and has yet to buy. cy and di buy with a key for the project.
	for user, limit := range map[string]string{"bo": "--for /resource/llm", "cy": "", "di": ""} {
		old.save(t, user+".json", "acquired identity access-key create /user/"+user+" --project lab -o json "+limit)
	}
	buy := func(user string) error {
		var key struct{ ID, Secret string }
		old.decode(t, "cat "+user+".json", &key)
		usage := old.cluster.Dial().Usage
		tokens := []*pb.SaleMeasure{{Name: "tokens", Quantity: "1"}}
		res, err := usage.Reserve(t.Context(), &pb.ReserveRequest{Authorization: "Bearer " + key.ID + ":" + key.Secret, Resource: "/resource/llm", AtMost: tokens})
		if err == nil {
			_, err = usage.Finish(t.Context(), &pb.FinishRequest{Id: res.Sale.Id, Measures: tokens})
		}
		return err
	}
	old.must(t, "acquired permission deny /resource/llm --op View --to /user/bo --to /user/cy")
	if err := errors.Join(buy("cy"), buy("di")); err != nil {
		t.Fatal(err)
	}

	x := old.with(cluster.Binary(t))
	commands := x.wantUpgradeNotes(t, "buyers", "overdrafts")
	want := map[string][]string{
		"buyers":     {"acquired acl explain View /resource/llm --principal /user/bo", "acquired acl explain View /resource/llm --principal /user/cy"},
		"overdrafts": {"acquired account show /account/grant # overdraft 100.00, pays for /project/lab"},
	}
	if diff := cmp.Diff(want, commands); diff != "" {
		t.Errorf("commands (-want +got):\n%s", diff)
	}
	x.wantOutput(t, want["buyers"][0], "/user/bo")
	x.wantOutput(t, want["overdrafts"][0], "100.00")

	replaceProgram(x.cluster, x.program, "node1")
	x.must(t, "acquired cluster upgrade")
	x.wantUpgradeNotes(t)
	x.must(t, "acquired ledger hold /account/grant /account/bank 100")
	for _, user := range []string{"bo", "cy"} {
		if err := buy(user); !errors.Is(err, fault.Denied) {
			t.Errorf("%s: got %v, want a denial", user, err)
		}
	}
	if err := buy("di"); err != nil {
		t.Error(err)
	}
	x.must(t, "acquired usage verify")
}
