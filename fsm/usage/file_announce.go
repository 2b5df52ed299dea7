package usage

import (
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/notify"
	"acquired/fsm/path"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/funds"
	"acquired/fsm/usage/internal/posting"
	"acquired/fsm/usage/internal/schema"
)

// startAnnouncing schedules the statements of the month whose file has just closed.
func startAnnouncing(tx *command.Tx, files *posting.Files) {
	if notify.WantsStatements(tx) {
		files.Announced = tree.Projects
	}
}

// announceStatements emits an event for some more projects, and reports whether none is left. The leader
// reads each statement when it sends the message, and drops the empty ones.
func announceStatements(tx *command.Tx, files *posting.Files) (done bool) {
	for files.Announced != "" && !schema.StepDone(tx) {
		files.Announced = projectAfter(tx, files.Announced)
		files.Store(tx)
		if files.Announced == "" {
			break
		}
		project, month := string(files.Announced), schema.MonthName(files.FirstOpen-1)
		tx.Caller = command.Caller{Principal: command.System}
		funds.NotifyManager(tx, files.Announced, notify.StatementReady, "The statement of "+project+" for "+month+" is ready",
			"To see it again, run: acquired usage statement "+project+" --month "+month, notify.Detail{Key: "month", Value: month})
	}
	return files.Announced == ""
}

// projectAfter returns "" after the last project.
func projectAfter(r kv.Reader, last path.Path) path.Path {
	for n := range tree.Subtree(r, tree.Projects, last) {
		if n.Kind == tree.Kept && n.Path != last {
			return n.Path
		}
	}
	return ""
}
