package notifyapi

import (
	"errors"
	"time"

	"acquired/fsm/command"
	"acquired/fsm/notify"
	"acquired/fsm/usage"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/statement"
)

const (
	// maxStatementText is in bytes.
	maxStatementText = 64 << 10
	statementTooLong = "It is too long for a mail."
)

// statementParagraphs returns the statement that an event announces. It returns nothing if the statement
// is empty, or if the reader may not Read the project.
func statementParagraphs(reader *command.Reading, e *notify.Event) (paragraphs []string) {
	month, _ := time.Parse("2006-01", e.Detail("month"))
	res, err := usage.Statement.Ask(reader, &pb.UsageStatementRequest{Project: string(e.About), MonthUnixNanos: month.UnixNano(), FromPostings: true})
	if errors.Is(err, fault.Exhausted) {
		return []string{statementTooLong}
	}
	if err != nil {
		return nil
	}
	whole, size := res.(*pb.UsageStatementResponse), 0
	for _, summary := range statement.Summarize(whole) {
		text := summary.String()
		size += len(text)
		paragraphs = append(paragraphs, text)
	}
	if size > maxStatementText {
		return []string{statementTooLong}
	}
	if whole.Incomplete && len(paragraphs) > 0 {
		paragraphs = append(paragraphs, "Subprojects that you may not Read are left out.")
	}
	return paragraphs
}
