package cluster

import (
	"io"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// This file prints the report of a restore. A restore drops all changes made since the backup, so the report lists the
// access that is lost or valid again as a result, with the commands that correct it.

// printRestoreReport says what a restore did to the audit log, credentials and permissions.
func printRestoreReport(w io.Writer, res *pb.RestoreSnapshotResponse) {
	if res.RaisedFormat > 0 {
		cli.Row(w, "format raised for good to", cli.Number(uint64(res.RaisedFormat)))
	}
	if res.DroppedAuditLines > 0 {
		cli.Row(w, "dropped audit lines", cli.Number(res.DroppedAuditLines))
	}
	printDropped(w, res)
	printEndedCertificates(w, res.EndedCertificates)
	if len(res.StillRevoked) > 0 {
		cli.Row(w)
		cli.Row(w, "Revoked, removed or replaced since the backup, and still so:")
		for _, entry := range res.StillRevoked {
			cli.Row(w, "  "+entry.Kind, cli.Number(entry.Count))
		}
	}
	printCameBack(w, res)
	printAccessList(w, "Links and shares that do not come back. To create them again, with new URLs and ids:", res.EndedShares)
	printAccessList(w, "Denials that are lost. To repeat them:", res.LostDenials)
	printAccessList(w, "Grants that are valid again. To revoke or shorten them:", res.RevivedGrants)
	printAccessList(w, "Roles and memberships that are valid again. To revoke them:", res.RevivedRoles)
	printAccessList(w, "Clauses that are back as in the backup. Compare them with acl describe before and after the restore:", res.RevertedClauses)
	printAccessList(w, "Other restrictions that are undone. Repeat those that you still want:", res.UndoneRestrictions)
}

// printAccessList prints everything but the commands as shell comments, so that the list can run as a script.
func printAccessList(w io.Writer, heading string, list *pb.RestoredAccessList) {
	if list.GetCount() == 0 {
		return
	}
	cli.Row(w)
	cli.Row(w, heading)
	for _, item := range list.Items {
		// The path is quoted too, because an interactive zsh has no comments.
		comment := shellescape.Quote(cli.Printable(item.Path)) + ": " + item.What
		if item.Note != "" {
			comment += ", " + item.Note
		}
		cli.Row(w, "  # "+comment)
		if len(item.Command) > 0 {
			cli.Row(w, "  "+commandLine(shellescape.QuoteCommand(item.Command)))
		}
	}
	unlisted := list.Count - uint64(len(list.Items))
	if unlisted > 0 {
		cli.Row(w, "  # and "+cli.Number(unlisted)+" more. To find them, open the backup and a snapshot from before this restore in a drill")
	}
}

// printCameBack lists the kinds of records that the restore has brought back. A rebuilt cluster never had the later
// state, so it cannot tell which of them had been revoked.
func printCameBack(w io.Writer, res *pb.RestoreSnapshotResponse) {
	if len(res.CameBack) == 0 {
		return
	}
	cli.Row(w)
	if res.Rebuild {
		cli.Row(w, "This cluster cannot know what was revoked after the backup. Check these, which are valid again:")
	} else {
		cli.Row(w, "Removed or changed since the backup, and now back:")
	}
	cli.Row(w, "  KIND", "COUNT", "LIST", "REVOKE")
	for _, entry := range res.CameBack {
		cli.Row(w, "  "+entry.Kind, cli.Number(entry.Count), commandLine(entry.List), commandLine(entry.Revoke))
	}
}

func printDropped(w io.Writer, res *pb.RestoreSnapshotResponse) {
	if len(res.DroppedChanges) > 0 {
		cli.Row(w)
		cli.Row(w, "Dropped, except that credentials stay revoked (the last "+cli.Count(len(res.DroppedChanges), "audited change")+"):")
	}
	for _, c := range slices.Backward(res.DroppedChanges) {
		at := time.Unix(0, c.UnixNanos).UTC().Format(time.RFC3339)
		change := c.What
		if c.Details != "" {
			change += " (" + c.Details + ")"
		}
		cli.Row(w, "  "+at, cli.Printable(c.Principal), cli.Printable(change))
	}
	if len(res.Dropped) > 0 {
		cli.Row(w)
		cli.Row(w, "Dropped in all, by command:")
	}
	for _, entry := range res.Dropped {
		cli.Row(w, "  "+entry.Command, cli.Number(entry.Count))
	}
	if len(res.Dropped) > 0 {
		cli.Row(w, "Usage records and changes to files are dropped too, but not listed. To recover uploads: acquired drive salvage")
	}
}

const principalsPerLine = 4

func printEndedCertificates(w io.Writer, ended *pb.EndedCertificates) {
	if ended == nil {
		return
	}
	cli.Row(w)
	cli.Row(w, "Any earlier client certificates of these users and workloads no longer work:")
	for line := range slices.Chunk(ended.Principals, principalsPerLine) {
		cli.Row(w, "  "+strings.Join(line, " "))
	}
	unnamed := ended.Count - uint64(len(ended.Principals))
	if unnamed > 0 {
		cli.Row(w, "  and "+cli.Number(unnamed)+" more")
	}
	cli.Row(w, "To issue a new one: acquired identity certificate PRINCIPAL --files DIR --context-file FILE")
}

func commandLine(arguments string) string {
	if arguments == "" {
		return "-"
	}
	return "acquired " + arguments
}
