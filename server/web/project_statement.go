package web

import (
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/statement"
	"acquired/server/textfile"
)

const monthLayout = "2006-01"

// statementPage shows a project's statement for a month.
type statementPage struct {
	*pb.UsageStatementResponse
	// Previous, Next and CSV are addresses. Next is empty for the current month.
	Previous, Next, CSV string
}

// Detail says what a line is for.
func (statementPage) Detail(l *pb.UsageStatementLine) string { return statement.Detail(l) }

func projectStatement(v *visit) error {
	query := v.URL.Query()
	req := &pb.UsageStatementRequest{Project: "/project/" + strings.Trim(v.PathValue("path"), "/")}
	if text := query.Get("month"); text != "" {
		month, err := time.Parse(monthLayout, text)
		if err != nil || month.Year() < 1971 || month.Year() > 2261 {
			return fault.Invalid.New("%.20q is not a month such as 2027-01", text)
		}
		req.MonthUnixNanos = month.UnixNano()
	}
	res, err := v.usage.Statement(v.Context(), req)
	if err != nil {
		return err
	}
	if query.Get("format") == "csv" {
		text := []byte(textfile.CSVByteOrderMark)
		for _, row := range statement.Rows(res) {
			text = textfile.AppendCSVRow(text, row...)
		}
		v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		v.w.Header().Set("Content-Disposition", `attachment; filename="statement-`+res.Month+`.csv"`)
		_, _ = v.w.Write(text) // fails only if the client is gone
		return nil
	}
	month, _ := time.Parse(monthLayout, res.Month)
	page := statementPage{UsageStatementResponse: res, CSV: v.with("format", "csv"), Previous: v.with("month", month.AddDate(0, -1, 0).Format(monthLayout))}
	if next := month.AddDate(0, 1, 0); next.Before(time.Now()) {
		page.Next = v.with("month", next.Format(monthLayout))
	}
	return v.show("statement", "Statement of "+res.Project+" for "+res.Month, "acquired usage statement "+res.Project+" --month "+res.Month, page)
}
