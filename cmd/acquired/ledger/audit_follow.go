package ledger

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/fsm/command"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// followInterval is the pause after a follower has reached the end of the log, or found no node.
const followInterval = time.Second

// auditFollower prints the audit log as JSON lines until it is interrupted.
type auditFollower struct {
	cmd     *cobra.Command
	request *pb.AuditRequest
	// cursorFile keeps the position between runs. Empty is none.
	cursorFile string
	// saved is set once the file exists.
	saved bool
}

func (f *auditFollower) run(g *cli.Globals) error {
	if err := f.readFlags(); err != nil {
		return err
	}
	if err := f.readCursor(); err != nil {
		return err
	}
	ctx := f.cmd.Context()
	c, err := g.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err = f.follow(ctx, c); ctx.Err() != nil {
		return nil
	}
	return err
}

func (f *auditFollower) readFlags() (err error) {
	value := func(flag string) string { return f.cmd.Flag(flag).Value.String() }
	f.request.Account, f.request.Principal, f.request.Cursor = value("path"), value("principal"), value("cursor")
	f.request.Limit = command.MaxLines
	f.request.FromUnixNanos, err = cli.ParseInstant("from", value("from"), time.Now())
	return err
}

// readCursor continues where an earlier run ended. The flags then only say where the first run starts.
func (f *auditFollower) readCursor() error {
	if f.cursorFile == "" {
		return nil
	}
	content, err := os.ReadFile(f.cursorFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	f.request.Cursor, f.request.FromUnixNanos, f.saved = strings.TrimSpace(string(content)), 0, true
	return err
}

func (f *auditFollower) follow(ctx context.Context, c *client.Client) error {
	reachable, warned := true, int64(0)
	for {
		page, err := c.Ledger.Audit(ctx, f.request)
		switch {
		case errors.Is(err, fault.Unavailable) && ctx.Err() == nil:
			if reachable {
				fmt.Fprintf(f.cmd.ErrOrStderr(), "warning: %v; retrying\n", err)
			}
		case err != nil:
			return err
		case page.ResumeCursor == "":
			return fault.Conflict.New("the node runs an older release, which cannot follow the audit log")
		default:
			if until := page.ArchivedUntilUnixNanos; until > warned {
				warned = until
				warnArchived(f.cmd, until)
			}
			if err := f.deliver(page); err != nil {
				return err
			}
		}
		if reachable = err == nil; page.GetCursor() != "" {
			continue
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(followInterval):
		}
	}
}

// deliver prints a page before it saves the position, so a crash can repeat lines but never loses one.
func (f *auditFollower) deliver(page *pb.AuditResponse) error {
	var out bytes.Buffer
	for _, line := range page.Lines {
		object, err := cli.Answer{Message: line.ProtoReflect()}.MarshalJSON()
		if err != nil {
			return err
		}
		fields := bytes.ReplaceAll(object[1:], []byte("\n"), nil) // strings have theirs escaped
		fmt.Fprintf(&out, "{\"cursor\":\"%d.%d\",%s\n", line.Index, line.Counter, fields)
	}
	if _, err := out.WriteTo(f.cmd.OutOrStdout()); err != nil {
		return err
	}
	f.request.Cursor = page.ResumeCursor
	// The first position is saved even without lines, or a later run would start from another --from.
	if f.cursorFile == "" || f.saved && len(page.Lines) == 0 {
		return nil
	}
	f.saved = true
	return cli.ReplaceFile(f.cursorFile, []byte(page.ResumeCursor+"\n"))
}
