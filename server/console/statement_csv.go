package console

import (
	"context"
	"net/http"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/shared/textfile"
)

// A download reads csvBatchLines lines at a time, and the client has csvBatchTimeout for each batch.
const (
	csvBatchLines   = 1000
	csvBatchTimeout = time.Minute
)

// downloadStatement streams the whole statement as CSV, oldest line first.
func downloadStatement(v *visit, req *pb.StatementRequest) error {
	ctx := context.WithoutCancel(v.Context()) // a download may outlast pageTimeout; each call has its own
	req.Limit = csvBatchLines
	res, err := v.ledger.Statement(ctx, req)
	if err != nil {
		return err
	}
	v.setCSVHeaders(downloadName("statement", req.Path))
	control := http.NewResponseController(v.w)
	text := textfile.AppendCSVRow([]byte(textfile.CSVByteOrderMark), "time", "id", "kind", "counterparty", "description", "debit", "credit", "balance")
	for {
		for _, l := range res.Lines {
			at := time.Unix(0, l.UnixNanos).UTC().Format(time.RFC3339)
			text = textfile.AppendCSVRow(text, at, l.Transfer, l.Kind, l.Counterparty, l.Description, l.Debit, l.Credit, l.Balance)
		}
		_ = control.SetWriteDeadline(time.Now().Add(csvBatchTimeout))
		if _, err := v.w.Write(text); err != nil || res.Cursor == "" {
			return nil // after a failed write, net/http closes the connection
		}
		text, req.Cursor = text[:0], res.Cursor
		if res, err = v.ledger.Statement(ctx, req); err != nil {
			// The status is already sent, so abort the download. The last row is for clients behind an
			// HTTP/1.0 proxy, to which an abort looks like the end of the file.
			_, _ = v.w.Write(textfile.AppendCSVRow(text, "ERROR: this statement is incomplete: "+err.Error()))
			_ = control.Flush()
			panic(http.ErrAbortHandler)
		}
	}
}
