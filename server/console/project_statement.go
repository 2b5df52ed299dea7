package console

import (
	"context"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/statement"
	"acquired/server/shared/textfile"
)

const (
	monthLayout = "2006-01"
	// maxStatementRows is how many rows of each table the page shows.
	maxStatementRows = 15_000
	// statementDownloadTimeout is for collecting the pages of a statement, and again for sending it.
	statementDownloadTimeout = 5 * time.Minute
)

// statementPage shows a project's statement for a month or a range of months.
type statementPage struct {
	*pb.UsageStatementResponse
	// Months names what it covers.
	Months string
	// Previous, Next and CSV are addresses. A range has only CSV, and the current month no Next.
	Previous, Next, CSV string
	// File is the address of the monthly file for the finance office. A range has none.
	File      string
	Summaries []statement.Summary
	// GiveCredit and UndoCredit are the addresses of forms, for administrators.
	GiveCredit, UndoCredit string
	// Omitted counts the rows that only the downloads have.
	Omitted int
	Title   string
	users   map[string]string
}

// Issued returns the date of a printed statement.
func (statementPage) Issued() string { return at(time.Now().UnixNano(), "2 Jan 2006") }

func (p *statementPage) summarize() {
	p.Summaries = statement.Summarize(p.UsageStatementResponse)
	for _, summary := range p.Summaries {
		for i, table := range summary.Tables {
			shown := min(len(table.Rows), maxStatementRows)
			p.Omitted += len(table.Rows) - shown
			summary.Tables[i].Rows = table.Rows[:shown]
		}
	}
}

// User returns the path of the user whom a subtotal names.
func (p statementPage) User(name string) string { return p.users[name] }

// monthIn returns the month in a parameter, or the zero time if it is empty.
func monthIn(query url.Values, name string) (time.Time, error) {
	text := query.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	month, err := time.Parse(monthLayout, text)
	if err != nil || month.Year() < 1971 || month.Year() > 2261 {
		return month, fault.Invalid.New("%.20q is not a month such as 2027-01", text)
	}
	return month, nil
}

func projectStatement(v *visit) error {
	query, project := v.URL.Query(), "/project/"+strings.Trim(v.PathValue("path"), "/")
	first, err := monthIn(query, "month")
	if err != nil {
		return err
	}
	last, err := monthIn(query, "to")
	if err != nil {
		return err
	}
	if query.Get("format") == "recharges" {
		return downloadMonthlyFile(v, project)
	}
	if query.Get("format") == "csv" {
		return downloadProjectStatement(v, project, first, last)
	}
	res, err := statement.FetchPosted(v.Context(), v.usage, project, first, last)
	if err == nil {
		err = statement.ExplainUnits(v.Context(), v.usage, res)
	}
	if err != nil {
		return err
	}
	page := statementPage{UsageStatementResponse: res, Months: statement.Months(res), CSV: v.with("format", "csv")}
	page.Title, page.users = v.titleOf(res.Project), v.mergePeople(res)
	page.summarize()
	command := "acquired usage statement " + res.Project + " --month " + res.Month
	if res.LastMonth != "" {
		command += " --to " + res.LastMonth
	} else {
		month, _ := time.Parse(monthLayout, res.Month)
		page.File = monthAddress(v, month) + "&format=recharges"
		page.GiveCredit, page.UndoCredit = creditForms(v, res)
		page.Previous = monthAddress(v, month.AddDate(0, -1, 0))
		if next := month.AddDate(0, 1, 0); next.Before(time.Now()) {
			page.Next = monthAddress(v, next)
		}
	}
	return v.show("statement", "Statement of "+res.Project+" for "+page.Months, command, page)
}

// mergePeople adds up the subtotals of each user who is on a statement under several names, such as a path and a login.
// It returns the path of the user for each name.
func (v *visit) mergePeople(res *pb.UsageStatementResponse) (users map[string]string) {
	var names []string
	for _, a := range res.Assets {
		for _, one := range a.ByPerson {
			names = append(names, one.Name)
		}
	}
	users = v.usersByLogin(names)
	for _, a := range res.Assets {
		var merged []*pb.UsageSubtotal
		ofUser := make(map[string]*pb.UsageSubtotal)
		for _, one := range a.ByPerson {
			user := users[one.Name]
			if first := ofUser[user]; first != nil {
				first.Name, first.Amount = user, new(total).add(first.Amount, one.Amount).String()
				users[user] = user
				continue
			}
			ofUser[user] = one
			merged = append(merged, one)
		}
		a.ByPerson = merged
	}
	return users
}

func monthAddress(v *visit, month time.Time) string {
	return (&url.URL{Path: v.URL.Path, RawQuery: "month=" + month.Format(monthLayout)}).String()
}

func downloadProjectStatement(v *visit, project string, first, last time.Time) error {
	return downloadRows(v, func(ctx context.Context) (string, [][]string, error) {
		res, err := statement.Fetch(ctx, v.usage, project, first, last)
		if err != nil {
			return "", nil, err
		}
		v.mergePeople(res)
		name := downloadName("statement", project) + "-" + strings.ReplaceAll(statement.Months(res), " ", "-")
		if res.Incomplete {
			name += "-incomplete"
		}
		return name, statement.Rows(res), nil
	})
}

// downloadRows sends the rows that fetch returns, as a CSV file with its name.
func downloadRows(v *visit, fetch func(context.Context) (name string, rows [][]string, err error)) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.Context()), statementDownloadTimeout) // it may outlast pageTimeout
	defer cancel()
	defer context.AfterFunc(v.connection, cancel)()
	_ = http.NewResponseController(v.w).SetWriteDeadline(time.Now().Add(2 * statementDownloadTimeout))
	name, rows, err := fetch(ctx)
	if err != nil {
		return err
	}
	text := []byte(textfile.CSVByteOrderMark)
	for _, row := range rows {
		text = textfile.AppendCSVRow(text, row...)
	}
	v.setCSVHeaders(name)
	_, _ = v.w.Write(text) // fails only if the client is gone
	return nil
}

func (v *visit) setCSVHeaders(name string) {
	v.w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	v.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name + ".csv"}))
}

// downloadName adds the name of a project or account to that of a file, as in "statement-physics-lab".
func downloadName(kind, subject string) string {
	_, name, _ := strings.Cut(strings.TrimPrefix(subject, "/"), "/")
	if name == "" {
		return kind
	}
	return kind + "-" + strings.ReplaceAll(name, "/", "-")
}
