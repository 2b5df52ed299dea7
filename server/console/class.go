package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/person"
	"acquired/server/shared/textfile"
)

// This file serves the page that adds a whole class, such as the students of a course, to a project. The user pastes or
// uploads a list. The first submission shows which users the entries match, and a second one adds them.

const classPath = "/members/add"

// maxClassBytes fits a course list with many columns.
const maxClassBytes = 2 << 20

// maxIgnoreBytes limits the headings to ignore, each of which is compared with every heading of the list.
const maxIgnoreBytes = 256

// classPage is the form, and the list as it was understood.
type classPage struct {
	Project         *pb.ProjectDescription
	Text, End, Once string
	Encoding        string
	// Ignore has the headings that the user wants to ignore, separated by commas. The form asks for them once a column
	// has been refused. Ignored has the other columns that were not read.
	Ignore           string
	AsksToIgnore     bool
	Ignored          []string
	Refused          fieldRefusal
	HeaderLine       int
	TotalsLine       int
	Dropped          []person.Entry
	Rows, Unresolved []classRow
	// Members is what confirming would send.
	Members []*pb.NewMember
	// Shown is a digest of Members. Confirming must send the same digest back, so that nobody is added who was not
	// shown.
	Shown string
	// GuestNote warns that invited people need an account first. It is empty if that does not apply.
	GuestNote string
}

// Encodings returns those that the form offers for a file.
func (*classPage) Encodings() []option {
	return []option{
		{"", "Unicode (UTF-8 or UTF-16)"},
		{"windows-1252", "Western Europe and America (Windows-1252)"},
		{"windows-1250", "Central Europe (Windows-1250)"},
		{"windows-1257", "Baltic (Windows-1257)"},
		{"windows-1251", "Cyrillic (Windows-1251)"},
		{"windows-1253", "Greek (Windows-1253)"},
		{"windows-1254", "Turkish (Windows-1254)"},
		{"macintosh", "Mac Roman"},
		{"gb18030", "Simplified Chinese (GB 18030)"},
		{"big5", "Traditional Chinese (Big5)"},
		{"shift_jis", "Japanese (Shift JIS)"},
		{"euc-kr", "Korean (EUC-KR)"},
	}
}

// classRow is one entry of the list.
type classRow struct {
	*pb.PersonMatch
	Line    int
	End     int64
	Invite  bool
	Choices []personChoice
	// Repeats are the later lines that name the same person.
	Repeats []int
	// Standing says what happens to somebody who is already a member.
	Standing string
}

// key identifies the row's person, like newMemberKey.
func (row classRow) key() string {
	if row.Invite {
		return strings.ToLower(row.Address)
	}
	return row.Person.GetPath()
}

func newMemberKey(m *pb.NewMember) string { return m.Principal + strings.ToLower(m.Address) }

func newClassPage(v *visit, project string) (page classPage, err error) {
	page.Once = rand.Text()
	page.Project, err = v.project.Describe(v.Context(), &pb.DescribeProjectRequest{Path: project})
	return page, err
}

func (p *classPage) show(v *visit, status int) error {
	if slices.ContainsFunc(p.Rows, func(row classRow) bool { return row.Invite }) && !v.site.admitsGuests() {
		p.GuestNote = noGuestLogin
	}
	return v.showWithStatus(status, "class", "Add a class to "+p.Project.Title, "acquired project member add "+p.Project.Path+" --file class.csv --invite", p)
}

func showClass(v *visit) error {
	if draft := v.takeDraft(); draft != nil {
		return resumeClass(v, draft)
	}
	if v.URL.Query().Has(resumeInput) { // the draft has expired, or is somebody else's
		return v.goTo("/")
	}
	page, err := newClassPage(v, v.URL.Query().Get("project"))
	if err != nil {
		return err
	}
	return page.show(v, http.StatusOK)
}

// resumeClass shows the form as it was when its user's login ended.
func resumeClass(v *visit, draft url.Values) error {
	page, err := newClassPage(v, draft.Get("project"))
	if err != nil {
		return err
	}
	page.Text, page.End, page.Encoding = draft.Get("people"), draft.Get("end"), draft.Get("encoding")
	page.Ignore = draft.Get("ignore")
	page.Refused = fieldRefusal{message: draftNotice}
	return page.show(v, http.StatusOK)
}

func submitClass(v *visit) error {
	if err := v.ParseMultipartForm(maxClassBytes); err != nil && !errors.Is(err, http.ErrNotMultipart) {
		return fault.Invalid.New("the form is malformed, or over %s: %v", textfile.FormatSize(maxClassBytes), err)
	}
	if v.PostFormValue(resumeInput) != "" {
		return resumeClass(v, v.PostForm)
	}
	page, err := newClassPage(v, v.PostFormValue("project"))
	if err != nil {
		return err
	}
	if err := checkMayAddMembers(v, page.Project.Path); err != nil {
		return err
	}
	err = page.read(v)
	if err == nil && v.PostFormValue("confirm") == page.Shown && len(page.Members) > 0 {
		var res *pb.AddMembersResponse
		if res, err = v.project.AddMembers(v.once(), &pb.AddMembersRequest{Project: page.Project.Path, Members: page.Members}); err == nil {
			return page.confirm(v, res)
		}
	}
	if err == nil {
		return page.show(v, http.StatusOK)
	}
	refused, ok := refusalOf(err, "people", "file", "end")
	if !ok {
		return err
	}
	page.Refused = refused
	return page.show(v, refused.pageStatus())
}

// checkMayAddMembers keeps those who could not add a list from making the node parse one.
func checkMayAddMembers(v *visit, project string) error {
	allowed, err := v.can("Admin", project)
	if err != nil || allowed {
		return err
	}
	return fault.Denied.New("adding members to %s requires Admin on it", project).With("operation", "Admin").With("path", project)
}

// parsingList lets a node parse one list at a time, because the cells of a list can take fifty times its size.
var parsingList sync.Mutex

// parseList parses the pasted text, or the uploaded file.
func (p *classPage) parseList(v *visit) (person.List, error) {
	parsingList.Lock()
	defer parsingList.Unlock()
	if err := p.readFile(v); err != nil {
		return person.List{}, aboutInput(err, "file")
	}
	decoded, err := textfile.Decode([]byte(p.Text))
	if err != nil {
		return person.List{}, aboutInput(err, "people")
	}
	format := person.ListFormat{Columns: make(map[string]string)}
	for heading := range strings.SplitSeq(p.Ignore, ",") {
		format.Columns[heading] = "-"
	}
	people, err := format.Parse(string(decoded))
	if refusal, ok := errors.AsType[*fault.Fault](err); ok {
		p.AsksToIgnore = refusal.Details[person.HeadingDetail] != ""
	}
	if err != nil {
		return person.List{}, aboutInput(err, "people")
	}
	return people, nil
}

// read looks up the people of the submitted form.
func (p *classPage) read(v *visit) error {
	p.Text, p.End, p.Encoding = v.PostFormValue("people"), v.PostFormValue("end"), v.PostFormValue("encoding")
	p.Ignore = v.PostFormValue("ignore")
	if len(p.Ignore) > maxIgnoreBytes {
		return fault.Invalid.New("the columns to ignore have %d bytes, and the limit is %d", len(p.Ignore), maxIgnoreBytes)
	}
	people, err := p.parseList(v)
	if err != nil {
		return err
	}
	end, err := parseDate(p.End, 24*time.Hour)
	if err != nil {
		return aboutInput(err, "end")
	}
	for _, e := range people.Entries {
		if until := cmp.Or(e.End, end); until != 0 && until <= time.Now().UnixNano() {
			field := "end"
			if e.End != 0 {
				field = "people"
			}
			return fault.Invalid.New("the last day of %s, %s, has passed", e.Name, lastDay(until)).With("field", field)
		}
	}
	matches, err := people.Match(v.Context(), pb.NewPeopleClient(v.Caller))
	if err != nil {
		return err
	}
	for i, e := range people.Entries {
		row := classRow{PersonMatch: matches[i], Line: e.Line, End: cmp.Or(e.End, end), Invite: person.Invitable(matches[i])}
		if !row.Invite {
			row.Choices = v.applyChoices(matches[i : i+1])
		}
		if row.Invite || row.Person != nil {
			p.Rows = append(p.Rows, row)
		} else {
			p.Unresolved = append(p.Unresolved, row)
		}
	}
	p.HeaderLine, p.Members = people.HeaderLine, person.NewMembers(people.Entries, matches, end)
	p.Dropped, p.TotalsLine, p.Ignored = people.Dropped, people.TotalsLine, people.Ignored
	p.Shown = digestOfMembers(p.Members, len(p.Unresolved))
	p.mergeRepeatedRows()
	return p.markMembers(v)
}

// mergeRepeatedRows leaves one row for each of Members, with the last day that is sent.
func (p *classPage) mergeRepeatedRows() {
	ends := make(map[string]int64)
	for _, m := range p.Members {
		ends[newMemberKey(m)] = m.EndUnixNanos
	}
	var merged []classRow
	positions := make(map[string]int)
	for _, row := range p.Rows {
		if at, isRepeated := positions[row.key()]; isRepeated {
			merged[at].Repeats = append(merged[at].Repeats, row.Line)
			merged[at].Choices = append(merged[at].Choices, row.Choices...)
			continue
		}
		row.End = ends[row.key()]
		positions[row.key()] = len(merged)
		merged = append(merged, row)
	}
	p.Rows = merged
}

// markMembers shows what AddMembers does with those who are already members: it only extends an ordinary membership
// that has an end.
func (p *classPage) markMembers(v *visit) error {
	all, err := v.allMembers(p.Project.Path)
	if err != nil {
		return err
	}
	members := make(map[string]*pb.ProjectMember)
	for _, m := range all {
		members[m.Principal] = m
	}
	for i := range p.Rows {
		row := &p.Rows[i]
		switch m := members[row.Person.GetPath()]; {
		case m == nil:
		case m.EndUnixNanos != 0 && row.End > m.EndUnixNanos && !leads(m):
			row.Standing = "already a member, extended from " + lastDay(m.EndUnixNanos)
		default:
			row.Standing, row.End = "already a member, unchanged", m.EndUnixNanos
		}
	}
	return nil
}

func digestOfMembers(members []*pb.NewMember, leftOut int) string {
	sum := sha256.New()
	for _, m := range members {
		fmt.Fprintln(sum, m.Principal, m.Address, m.EndUnixNanos)
	}
	fmt.Fprintln(sum, leftOut)
	return hex.EncodeToString(sum.Sum(nil))
}

// readFile makes an uploaded file the text of the form, where it can be corrected.
func (p *classPage) readFile(v *visit) error {
	file, header, err := v.FormFile("file")
	if err != nil { // none was chosen
		return nil
	}
	defer file.Close()
	if strings.TrimSpace(p.Text) != "" {
		return fault.Invalid.New("either paste the people or choose a file, not both")
	}
	named, err := textfile.FindEncoding(p.Encoding)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(file)
	if err == nil {
		content, err = textfile.DecodeFrom(content, named)
	}
	if err != nil {
		return fault.Invalid.New("%s: %v, or choose it again with its encoding", fault.Quote(header.Filename), err)
	}
	p.Text = string(content)
	return nil
}

func (p *classPage) confirm(v *visit, res *pb.AddMembersResponse) error {
	done := fmt.Sprintf("Members added: %d.", res.Added)
	for _, more := range []struct {
		what  string
		count int
	}{{"Invited", int(res.Invited)}, {"Extended", int(res.Extended)}, {"Already members", int(res.Unchanged)}, {"Left out", len(p.Unresolved)}} {
		if more.count > 0 {
			done += fmt.Sprintf(" %s: %d.", more.what, more.count)
		}
	}
	warnings := ownEndWarning(res)
	if res.NotMailed {
		warnings = append(warnings, "This site does not mail invitations. Pass on each link yourself: they are in the list of members.")
	}
	return v.confirmWith(done, warnings, pageOf(p.Project.Path))
}
