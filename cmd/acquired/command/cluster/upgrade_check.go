package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file implements `cluster upgrade --check`. It goes through a table of changes between releases, and prints
// advice for those that affect this cluster. The format is the version of the cluster's replicated state and rules.

// When an operator should act on an upgradeNote.
const (
	beforeUpgrade = "before"
	afterUpgrade  = "after"
)

// upgradeNote is one piece of advice that applies to this cluster, with the commands to run.
type upgradeNote struct {
	Topic    string   `json:"topic"`
	When     string   `json:"when"`
	Text     string   `json:"text"`
	Commands []string `json:"commands"`
}

// upgradeCheck finds out whether a note applies.
type upgradeCheck struct {
	topic, when, text string
	// formats lists the cluster formats to which the check applies. If it is empty, the check applies to all.
	formats []uint32
	// commands returns nothing if the note does not apply.
	commands func(context.Context, *client.Client) ([]string, error)
}

var upgradeChecks = []upgradeCheck{
	{
		topic: "nodes", when: beforeUpgrade, commands: unreadyNodeSteps,
		text: "A node is unhealthy or low on disk space, or the nodes run different releases. To see which",
	},
	{
		topic: "bills", when: beforeUpgrade, formats: []uint32{2, 3}, commands: billWithoutPayerSteps,
		text: "Nobody pays for some of this month's usage. It becomes due if its project has ever had funds. Review it",
	},
	{
		topic: "account-links", when: afterUpgrade, formats: []uint32{3}, commands: linkByNameSteps,
		text: "Some accounts may have been linked to a user by name alone. They keep working, so review them",
	},
	{
		topic: "uploads", when: beforeUpgrade, formats: []uint32{3}, commands: uploadScriptSteps,
		text: "The new drive put stores symbolic links as links, and fails if that leaves data out. " +
			"Scripts that want the content need --follow-links",
	},
	{
		topic: "job-scripts", when: beforeUpgrade, formats: []uint32{2, 3}, commands: jobScriptSteps,
		text: "The new job logs -f exits with the job's status, and job submit applies #SBATCH lines unless it has --ignore-sbatch",
	},
	{
		topic: "focus", when: afterUpgrade, formats: []uint32{3}, commands: costExportSteps,
		text: "The FOCUS export has new columns among the others, so programs must read them by name",
	},
	{
		topic: "projects", when: afterUpgrade, commands: projectSteps,
		text: "The access tree is not ready for projects. To use them",
	},
	{
		topic: "auditor", when: afterUpgrade, commands: auditorSteps,
		text: "The access tree has no role for auditors. To add one",
	},
	{
		topic: "defaults", when: afterUpgrade, commands: defaultsSteps,
		text: "Grants only pass clauses that are marked as defaults. Unless one of these must bind everybody, mark them",
	},
	{
		topic: "shared-users", when: afterUpgrade, formats: []uint32{3}, commands: sharedDirectorySteps,
		text: "A provider shares its users with another source, and a name will no longer link it to a user who is in use. " +
			"Put it again with --link CLAIM. To see its settings",
	},
	{
		topic: "workers", when: afterUpgrade, formats: []uint32{2, 3}, commands: workerSteps,
		text: "Older workers neither learn of new nodes nor renew their certificates. Upgrade these",
	},
	{
		topic: "work", when: afterUpgrade, formats: []uint32{3}, commands: workLimitSteps,
		text: "Large requests keep working, but one can delay all writes for seconds. Once your clients are upgraded, limit them as new clusters do",
	},
	{
		topic: "slurm", when: afterUpgrade, formats: []uint32{3, 4}, commands: connectorSteps,
		text: "Upgrade the Slurm connector. Before you restart it, see on its host what it would change",
	},
	{
		topic: "renewals", when: afterUpgrade, formats: []uint32{3, 4}, commands: renewalSteps,
		text: "A project has several allocations, and a remainder will go only to a renewal. Check which were linked as renewals",
	},
	{
		topic: "retention", when: afterUpgrade, formats: []uint32{2, 3, 4}, commands: retentionSteps,
		text: "Usage records are deleted 100 days after their month closes. To keep them for two years, as new clusters do",
	},
	{
		topic: "results", when: afterUpgrade, formats: []uint32{5, 6}, commands: workerSteps,
		text: "Older workers do not find the results that new ones keep. After the nodes, upgrade these together",
	},
	{
		topic: "prices", when: afterUpgrade, formats: []uint32{5, 6}, commands: wrongPriceSteps,
		text: "Some prices may not be charged as listed, and the upgrade does not change them. To see which",
	},
	{
		topic: "slurm-members", when: afterUpgrade, formats: []uint32{7}, commands: connectorSteps,
		text: "The Slurm connector may have given new members wrong limits, or another user's Priority or QOS. Upgrade it, and start on its host with",
	},
	{
		topic: "units", when: beforeUpgrade, formats: []uint32{2, 3, 4, 5, 6, 7, 8, 9}, commands: guessedScaleSteps,
		text: "These prices keep a scale that may have been guessed from their unit. " +
			"If a quantity is wrong, set the price again with --per",
	},
	{
		topic: "buyers", when: beforeUpgrade, formats: []uint32{10}, commands: buyerWithoutViewSteps,
		text: "These users have a key for a service or have bought from it lately, but may not View its resource. " +
			"The service will refuse them. If they should keep it, give them View. To see what hides it",
	},
	{
		topic: "overdrafts", when: beforeUpgrade, formats: []uint32{10}, commands: payingOverdraftSteps,
		text: "These accounts pay for projects, and their overdrafts will also start jobs and sales. " +
			"If one is meant only for late bills, lower it or give the project a budget. Review them",
	},
}

// checkedUpgrade is the result of upgrade --check.
type checkedUpgrade struct {
	Format    uint32        `json:"format"`
	NewFormat uint32        `json:"new_format"`
	Notes     []upgradeNote `json:"notes" csv:"rows"`
	// Documents names the changelog if the cluster needs an upgrade.
	Documents []string `json:"documents,omitempty" csv:"-"`
}

func (u checkedUpgrade) Table(w io.Writer) {
	isUpgraded := u.Format >= u.NewFormat
	if isUpgraded {
		fmt.Fprintf(w, "The cluster is at format %d, and needs no upgrade.\n", u.Format)
	} else {
		fmt.Fprintf(w, "The cluster is at format %d.\n", u.Format)
	}
	if len(u.Documents) > 0 {
		fmt.Fprintf(w, "\nFor further steps, and for results that change, read about the releases after format %d in %s.\n", u.Format, changelog)
		fmt.Fprintln(w, "The package has it in /usr/share/doc/acquired.")
	}
	if u.Format < system.OldestServedFormat {
		fmt.Fprintln(w, "\nThis upgrade needs a short outage: a node of this release refuses users until the format is raised.")
		fmt.Fprintln(w, "Restart all nodes together, or upgrade through the releases in between. See docs/operate/upgrade.md.")
	}
	u.printNotes(w, beforeUpgrade)
	if !isUpgraded {
		fmt.Fprintf(w, "\nOnce all nodes run this release, take a backup and raise the format to %d:\n", u.NewFormat)
		fmt.Fprintln(w, "  acquired cluster snapshot save before-upgrade.tar\n  acquired cluster upgrade")
	}
	u.printNotes(w, afterUpgrade)
}

func (u checkedUpgrade) printNotes(w io.Writer, when string) {
	for _, note := range u.Notes {
		if note.When != when {
			continue
		}
		fmt.Fprintf(w, "\n%s:\n", note.Text)
		for _, command := range note.Commands {
			fmt.Fprintf(w, "  %s\n", cli.Printable(command))
		}
	}
}

// changelog is the file with the upgrade steps of every release.
const changelog = "CHANGELOG.md"

// uncheckedNote replaces all other notes if the nodes refuse the calls of the checks.
var uncheckedNote = upgradeNote{
	Topic: "unchecked", When: afterUpgrade, Commands: []string{"acquired cluster upgrade --check"},
	Text: "Nothing was checked, because the nodes serve only cluster administration at this format. " +
		"Follow the steps in " + changelog + ", and check the access tree after the upgrade",
}

// checkUpgrade runs the checks that apply to the cluster's format. It uses only calls that already existed at that
// format, so it also works before the nodes are restarted with the new release.
func checkUpgrade(ctx context.Context, c *client.Client) (checkedUpgrade, error) {
	status, err := c.Cluster.Status(ctx, &pb.StatusRequest{})
	if err != nil {
		return checkedUpgrade{}, err
	}
	result := checkedUpgrade{Format: status.Format, NewFormat: max(status.Format, system.Format), Notes: []upgradeNote{}}
	if status.Format < system.Format {
		result.Documents = []string{changelog}
	}
	me, err := c.Identity.Whoami(ctx, &pb.WhoamiRequest{})
	switch {
	case fault.NeedsUpgrade(err):
		result.Notes = append(result.Notes, uncheckedNote)
		return result, nil
	case err != nil:
		return checkedUpgrade{}, err
	case !me.Operator:
		return checkedUpgrade{}, fault.Denied.New("upgrade --check requires an operator: it would miss anything that is hidden from %s", me.Principal)
	}
	for _, check := range upgradeChecks {
		if len(check.formats) > 0 && !slices.Contains(check.formats, status.Format) {
			continue
		}
		commands, err := check.commands(ctx, c)
		if err != nil {
			return checkedUpgrade{}, fault.In("check "+check.topic, err)
		}
		if len(commands) > 0 {
			result.Notes = append(result.Notes, upgradeNote{check.topic, check.when, check.text, commands})
		}
	}
	return result, nil
}
