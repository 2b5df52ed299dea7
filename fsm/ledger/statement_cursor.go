package ledger

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"acquired/fsm/core/command"
	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
)

// A plain statement (one account, by log time) uses the id of the last scanned entry as its cursor.
// Other statements use "AT.INDEX.COUNTER.SIDE.DEBITS.CREDITS": the last scanned position, and the posted
// totals there, in minor units. The totals detect entries that were backdated between two pages. A
// balance would miss entries that cancel out.

// statementCursor marks where the next page resumes: at the boundary just before its position.
type statementCursor struct {
	position
	// sum is nil for a plain statement.
	sum *posted
}

func isPlainStatement(req *pb.StatementRequest) bool { return !req.Effective && !req.Subtree }

// parseStatementCursor parses the request's cursor. It returns nil for the first page.
func parseStatementCursor(req *pb.StatementRequest) (*statementCursor, error) {
	if req.Cursor == "" {
		return nil, nil
	}
	c := &statementCursor{}
	var err error
	if isPlainStatement(req) {
		c.id, err = parseCursor(req.Cursor)
	} else {
		*c, err = parseLongCursor(req.Cursor)
		if err == nil && !req.Effective && c.at != 0 {
			err = command.BadCursor(req.Cursor)
		}
	}
	if err != nil {
		return nil, err
	}
	switch {
	case req.NewestFirst:
	case isPlainStatement(req):
		c.side = afterBothSides
	default:
		c.side++ // resume just after the last scanned position
	}
	return c, nil
}

// maxLongCursor is the maximum length of a six-part cursor, in bytes.
const maxLongCursor = 160

func parseLongCursor(s string) (statementCursor, error) {
	parts := strings.SplitN(s, ".", 6)
	if len(s) > maxLongCursor || len(parts) != 6 {
		return statementCursor{}, command.BadCursor(s)
	}
	at, err1 := strconv.ParseInt(parts[0], 10, 64)
	id, err2 := parseCursor(parts[1] + "." + parts[2])
	sideNumber, err3 := strconv.ParseUint(parts[3], 10, 8)
	debits, err4 := money.ParseUpTo(maxTotal, parts[4], 0)
	credits, err5 := money.ParseUpTo(maxTotal, parts[5], 0)
	c := statementCursor{position{at, id, side(sideNumber)}, &posted{debits, credits}}
	if errors.Join(err1, err2, err3, err4, err5) != nil || at < 0 || c.side > creditSide ||
		id == (command.ID{}) || formatLongCursor(c.position, c.sum) != s {
		return statementCursor{}, command.BadCursor(s)
	}
	return c, nil
}

func formatLongCursor(p position, sum *posted) string {
	return fmt.Sprintf("%d.%s.%d.%s.%s", p.at, p.id.String(), p.side, sum.debits.Format(0), sum.credits.Format(0))
}

// cursorAfter returns the cursor of the page that follows a position.
func (s *statementPage) cursorAfter(last position) string {
	if isPlainStatement(s.req) {
		return last.id.String()
	}
	return formatLongCursor(last, &s.sum)
}
