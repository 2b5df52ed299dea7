package person

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file builds the warnings that are shown after a user is removed from a project or disabled. Shares and links
// pass on access to a drive. Their "backers" are the principals whose permissions they pass on, and a share or link
// works only while one of its backers still has those permissions.

const (
	// searchTimeout limits how long the search for warnings can delay the response to a change.
	searchTimeout = 10 * time.Second
	searchPage    = 1000
)

// NoBacker is the reason why a share is inactive once its creator has lost access.
const NoBacker = "no backer has the permissions"

// Reader says where warnings are read. At a terminal, they have the ids of shares, and suggest commands.
type Reader int

// The readers of warnings.
const (
	AtTerminal Reader = iota
	InBrowser
)

// WarningsAfterRemoval returns warnings about the grants, shares, links and running jobs that continue or stop now
// that a principal has left a project. It also searches the subprojects that the principal left according to
// effects. The warnings name only items that the caller can list, and a last warning reports it if the search
// failed.
func WarningsAfterRemoval(ctx context.Context, conn grpc.ClientConnInterface, reader Reader, principal, project string, effects *pb.MembershipEffects) []string {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	d := departure{conn: conn, reader: reader, principal: principal}
	d.findGrants(ctx)
	for _, left := range append([]string{project}, effects.GetLeftSubprojects()...) {
		d.findShares(ctx, left)
		d.findSlurmJobs(ctx, left)
		d.findJobs(ctx, &pb.JobsRequest{Project: left, State: "running"})
	}
	d.warn(d.grants, "grants to the user remain on %s"+d.toListGrants())
	d.warn(d.received, "shares with the user remain: %s"+d.advise("to delete one", "acquired drive unshare ID", "choose Stop sharing under Who has access"))
	d.warnOfOwnShares()
	d.warn(d.jobs, "the user's running jobs continue: %s"+d.toStopJob())
	return d.finish()
}

// WarningsAfterDisabling is WarningsAfterRemoval for a principal that has been disabled. It looks for shares and
// links in all drives, because a share is usually with somebody outside the drive's project.
func WarningsAfterDisabling(ctx context.Context, conn grpc.ClientConnInterface, reader Reader, principal string) []string {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	d := departure{conn: conn, reader: reader, principal: principal}
	me, err := pb.NewIdentityClient(conn).Whoami(ctx, &pb.WhoamiRequest{})
	d.noteFailure(err)
	d.findGrants(ctx)
	d.findSlurmJobs(ctx, "")
	d.findJobsInAllQueues(ctx, "running")
	d.findShares(ctx, "") // last, because it makes a call for each drive, and could use up the time
	d.warn(d.grants, "grants to the user are paused until the user is enabled, on %s"+d.toListGrants())
	d.warn(d.received, "shares with the user are paused until the user is enabled: %s")
	d.warnOfOwnShares()
	d.warn(d.jobs, "the user's running jobs continue, but cannot store results: %s"+d.toStopJob())
	warnings := d.finish()
	if !me.GetOperator() { // whether or not anything is hidden
		warnings = append(warnings, "if the user has shares, links or running jobs that you cannot see, the shares and links stop, and the jobs continue")
	}
	return warnings
}

// WarningsOfRevoking returns a warning about the waiting jobs that revoking all credentials of a principal holds back.
// It works before the change too, which a caller that revokes its own credentials needs.
func WarningsOfRevoking(ctx context.Context, conn grpc.ClientConnInterface, principal string, isCaller bool) []string {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	d := departure{conn: conn, principal: principal}
	for _, state := range []string{"waiting", "ready"} {
		if isCaller {
			d.findJobs(ctx, &pb.JobsRequest{State: state})
		} else {
			d.findJobsInAllQueues(ctx, state)
		}
	}
	d.warn(d.jobs, "these waiting jobs can no longer start, and keep their reserved funds until they are cancelled: %s")
	if d.failure != nil {
		return append(d.warnings, "the search for waiting jobs is incomplete: "+d.failure.Error())
	}
	return d.warnings
}

// A departure collects the grants, shares, links and jobs that a principal leaves behind. It makes ordinary queries
// as the caller, and so reveals nothing that the caller could not list anyway.
type departure struct {
	conn      grpc.ClientConnInterface
	reader    Reader
	principal string

	// grants are the paths with a grant that names the principal.
	grants []string
	// received lists the shares with the principal. stopped and working list the shares and links of which the
	// principal is a backer.
	received, stopped, working []string
	jobs, slurmJobs            []string

	failure  error
	warnings []string
}

// noteFailure keeps the first error, unless it means that there is nothing for this caller to list.
func (d *departure) noteFailure(err error) {
	isHidden := errors.Is(err, fault.NotFound) || errors.Is(err, fault.Denied)
	if d.failure == nil && !isHidden {
		d.failure = err
	}
}

func (d *departure) findGrants(ctx context.Context) {
	for page, err := range client.Pages(ctx, pb.NewPermissionClient(d.conn).List, &pb.ListPermissionsRequest{To: d.principal}) {
		d.noteFailure(err)
		for _, entry := range page.GetPermissions() {
			if !entry.Denied {
				d.grants = append(d.grants, entry.Path)
			}
		}
	}
	d.grants = slices.Compact(d.grants) // each operation has an entry
}

// findShares searches the drives of one project without its subprojects, or all drives if it is "".
func (d *departure) findShares(ctx context.Context, project string) {
	req := &pb.DrivesRequest{Path: "/drive" + strings.TrimPrefix(project, "/project"), Limit: searchPage}
	for page, err := range client.Pages(ctx, pb.NewDriveClient(d.conn).Drives, req) {
		d.noteFailure(err)
		for _, drive := range page.GetDrives() {
			if project == "" || drive.Project == project {
				d.findSharesInDrive(ctx, drive.Path)
			}
		}
	}
}

func (d *departure) findSharesInDrive(ctx context.Context, drive string) {
	req := &pb.DriveSharesRequest{Path: drive, Limit: searchPage}
	for page, err := range client.Pages(ctx, pb.NewDriveClient(d.conn).Shares, req) {
		d.noteFailure(err)
		for _, share := range page.GetShares() {
			isBacker := slices.Contains(share.Backers, d.principal)
			isRecipient := slices.Contains(share.With, d.principal)
			switch {
			case isBacker && share.Inactive == NoBacker:
				d.stopped = append(d.stopped, d.nameShare(share, drive))
			case share.Inactive != "":
			case isRecipient:
				d.received = append(d.received, d.nameShare(share, drive))
			case isBacker:
				d.working = append(d.working, d.nameShare(share, drive))
			}
		}
	}
}

func (d *departure) nameShare(share *pb.DriveShare, drive string) string {
	kind := "share"
	if share.Link {
		kind = "link"
	}
	if d.reader == AtTerminal {
		kind += " " + share.Id
	}
	if share.Name == "" { // the caller may not Read the drive
		return fmt.Sprintf("%s (in %s)", kind, drive)
	}
	return fmt.Sprintf("%s (%s)", kind, share.Path)
}

func (d *departure) findJobsInAllQueues(ctx context.Context, state string) {
	for page, err := range client.Pages(ctx, pb.NewJobClient(d.conn).Queues, &pb.QueuesRequest{Limit: searchPage}) {
		d.noteFailure(err)
		for _, queue := range page.GetQueues() {
			if state != "running" || queue.Running > 0 || queue.CountsHidden {
				d.findJobs(ctx, &pb.JobsRequest{Queue: queue.Path, State: state})
			}
		}
	}
}

func (d *departure) findJobs(ctx context.Context, req *pb.JobsRequest) {
	req.Limit = searchPage
	for page, err := range client.Pages(ctx, pb.NewJobClient(d.conn).List, req) {
		d.noteFailure(err)
		for _, job := range page.GetJobs() {
			// SubmitterNow is set if the submitter was removed, in which case its path now names somebody else.
			if job.Submitter == d.principal && job.SubmitterNow == "" {
				d.jobs = append(d.jobs, job.Id)
			}
		}
	}
}

// findSlurmJobs searches one project without its subprojects, or all projects if it is "".
func (d *departure) findSlurmJobs(ctx context.Context, project string) {
	req := &pb.SlurmJobsRequest{Project: project, User: d.principal, State: "running", Limit: searchPage}
	for page, err := range client.Pages(ctx, pb.NewUsageClient(d.conn).SlurmJobs, req) {
		d.noteFailure(err)
		for _, job := range page.GetJobs() {
			if project == "" || job.Project == project {
				d.slurmJobs = append(d.slurmJobs, job.Id+" on "+job.Resource)
			}
		}
	}
}

// warn adds a warning that lists names, unless there are none.
func (d *departure) warn(names []string, format string) {
	if len(names) > 0 {
		d.warnings = append(d.warnings, fmt.Sprintf(format, someOf(names)))
	}
}

func (d *departure) warnOfOwnShares() {
	d.warn(d.stopped, "the user's shares and links stop working: %s"+d.advise("to keep one", "acquired drive adopt ID", "choose Share again under Who has access"))
	if d.reader == InBrowser {
		d.warn(d.working, "these shares and links of the user do not depend on the lost permissions, and keep working: %s")
		return
	}
	d.warn(d.working, "these shares and links of the user still have a backer, and keep working: %s")
}

// advise returns the end of a warning, with the command or the button for a purpose.
func (d *departure) advise(purpose, command, button string) string {
	if d.reader == InBrowser {
		return "; " + purpose + ", " + button
	}
	return "; " + purpose + ": " + command
}

func (d *departure) toListGrants() string {
	return d.advise("to list them", "acquired permission list --to "+d.principal, "open the user's page")
}

func (d *departure) toStopJob() string {
	return d.advise("to stop one", "acquired job cancel ID", "choose Cancel job on its page")
}

// finish adds the last warnings, which are the same after every kind of departure, and returns all.
func (d *departure) finish() []string {
	d.warn(d.slurmJobs, "the user's running Slurm jobs continue: %s"+d.advise("to stop one", "scancel ID", "ask an administrator of that cluster"))
	if d.failure != nil {
		return append(d.warnings, "the search for the user's grants, shares, links and running jobs is incomplete: "+d.failure.Error())
	}
	return d.warnings
}
