package person_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"acquired/server/shared/frontend/person"
)

func TestParseList(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"ada\r\n\r\n bo \ncy":                         "ada|bo|cy",
		"ada, bo, cy":                                 "ada|bo|cy",
		"user1\nstudent\nuser2":                       "user1|student|user2",
		"Lovelace, Ada\nvan Rossum, Guido":            "Lovelace, Ada|van Rossum, Guido",
		"Ada Lovelace, Bo Berg":                       "Ada Lovelace|Bo Berg",
		"a@x.org b@x.org":                             "a@x.org|b@x.org",
		"Berg, Bo <b@x.org>; Ada <a@x.org>;":          "Berg, Bo <b@x.org>|Ada <a@x.org>",
		`"Berg, Bo" <b@x.org>, Ada <a@x.org>`:         "Berg, Bo <b@x.org>|Ada <a@x.org>",
		"Ada\tLovelace\ta@x.org\nBo\tBerg\tb@x.org":   "a@x.org|b@x.org",
		"\ufeffName\nLovelace, Ada\nBo Berg":          "Lovelace, Ada|Bo Berg",
		"First name,Last name,Grade\nAda,Lovelace,1":  "Ada Lovelace",
		"sep=;\nName;E-Mail\n\"Berg; Bo\";b@x.org\n;": "b@x.org",
		"Physics 101,,\n,,\nName,Login,Last day\nAda,ada,2027-01-31\nBo,,31.07.2027": "ada until 2027-02-01|Bo until 2027-08-01",

		"login,End date\nada,12/31/2027 0:00\nbo,1/2/2027":               "ada until 2028-01-01|bo until 2027-01-03",
		"login,State,Enrollment Status\nada,NY,Enrolled\nbo,NY,Web Drop": "ada",
		"login,status,end\nada,Senior,\nbo,Withdrawn,n/a":                "ada",
		"login,Student status,Status\nada,Senior,\nbo,Senior,Dropped":    "ada",
		"login,Dropped\nada,Not dropped\nbo,1/2/2027":                    "ada",
		"login,Enrollment Status\nada,E\nbo,W\ncy,D":                     "ada",
		"login;Dropped?\nada;no\nbo;Yes":                                 "ada",
		strings.Repeat("Physics 101\n", 15) + "Student Email\na@x.org":   "a@x.org",

		"login,Registration Status\nada,**Web Registered**\nbo,Registered\ncy,Drop/Delete": "ada|bo",
		"login,enrollment_state\nada,active\nbo,invited\ncy,inactive":                      "ada|bo",
		"login,State\nada,OK\nbo,Texas":                                                    "ada|bo",
		"login,Status,Dropped\nada,Enrolled,\nbo,Left,yes":                                 "ada",

		"login,Status\nada,Enrolled\nbo,Left":      `error: line 3: "Left" in the column "Status" is an unknown status`,
		"login,Status\nada,Active\nbo,Not current": `error: line 3: "Not current"`,
		"login,State\nada,active\nbo,completed":    `error: line 3: "completed"`,
		"login,Enrolment\nada,Yes\nbo,No":          "error: unknown status",
		"login,Dropped\nada,no\nbo,in May":         "error: change it to yes or no",
		"login,Status,Status\nada,Enrolled,":       `error: line 1: columns 2 and 3 are both headed "Status"`,

		"login,status\nbo,Dropped":                        "error: everybody in the list",
		"login,end\na,13/1/2027\nb,1/13/2027\nc,1/2/2027": "error: line 4: the last day",

		"\n , \n":                        "error: the list is empty",
		"Ada\tLovelace\nBo\tBerg":        "error: line 1 looks like a row of a table",
		"login,end\nada,01/02/2027":      "error: line 2: the last day",
		"login,name\n,\n,,x":             "error: line 3 has 3 columns",
		"no,login\n1,ada\nTotal,":        "error: line 3 has no login",
		"no,uid,n\n1,a,5\nSum,,5":        "error: line 3 has no login",
		"x,uid,n\n,a,1\n,b,2\nSum,,4":    "error: line 4 has no login",
		"login,grade\nada,1\n,2":         "error: line 3 has no login",
		"login,name\nada,\"Ada\nbo,Bo\n": "error: not valid CSV",
		strings.Repeat("a\n", 2001):      "error: 2001 people",
	} {
		list, err := person.ListFormat{}.Parse(text)
		var got []string
		for _, e := range list.Entries {
			if e.End != 0 {
				e.Name += " until " + time.Unix(0, e.End).UTC().Format(time.DateOnly)
			}
			got = append(got, e.Name)
		}
		if message, refused := strings.CutPrefix(want, "error: "); refused {
			if err == nil || !strings.Contains(err.Error(), message) {
				t.Errorf("%.60q: got %q and %v, want an error with %q", text, got, err, message)
			}
		} else if strings.Join(got, "|") != want {
			t.Errorf("%q: got %q and %v, want %q", text, got, err, want)
		}
	}
}

func TestLongListsAreNotReadToTheEnd(t *testing.T) {
	for name, text := range map[string]string{
		"a wide table":  "login" + strings.Repeat(",", 16383) + strings.Repeat("\nada", 20_000),
		"pasted lines":  strings.Repeat("ada\n", 20_000),
		"a pasted line": strings.Repeat("ada@example.org ", 20_000),
	} {
		if _, err := (person.ListFormat{}).Parse(text); err == nil || !strings.Contains(err.Error(), "more than 10000 entries") {
			t.Errorf("%s: got %v, want a refusal of its length", name, err)
		}
	}
	list, err := person.ListFormat{}.Parse("login,status\n" + strings.Repeat("ada,enrolled\nbo,dropped\n", 2000))
	if err != nil || len(list.Entries) != 2000 {
		t.Errorf("a full list with as many dropped people: got %d people and %v, want 2000", len(list.Entries), err)
	}
}

func TestAColumnOfUnknownStatusesCanBeIgnored(t *testing.T) {
	format := person.ListFormat{Columns: map[string]string{"status": "-"}}
	list, err := format.Parse("Login;Status\nada;angemeldet\nbo;zugelassen\n")
	if err != nil || len(list.Entries) != 2 {
		t.Errorf("got %v and %v, want two people", list.Entries, err)
	}
}

func TestColumnsThatAreNotRead(t *testing.T) {
	t.Parallel()
	const isEnd, isStatus = "looks like the end of a membership", "looks like a status"
	for _, test := range []struct{ heading, cell, refusal string }{
		{"Valid until", "2027-01-31", isEnd},
		{"valid_to", "31.01.2027", isEnd},
		{"accountExpires", "46418", isEnd},
		{"Access end date", "1/31/2027", isEnd},
		{"To", "2027-01-31", isEnd},
		{"Active", "No", isStatus},
		{"isActive", "0", isStatus},
		{"Account disabled?", "TRUE", isStatus},
		{"Course status", "Left", isStatus},
		{"Standing", "Withdrawn", isStatus},
		{"Availability", "No", isStatus},
		{"Valid until (2027)", "2027-01-31", isEnd},
		{"Active (2027)", "0", isStatus},

		{"Valid until", "", ""},
		{"Valid from", "2026-09-01", ""},
		{"Last active", "2026-09-01", ""},
		{"Enrolled on", "2026-09-01", ""},
		{"Gender", "f", ""},
		{"Weekend group", "2", ""},
		{"Front end", "Vue", ""},
		{"Tutor", "Dropkin", ""},
		{"State", "TX", ""},
		{"Date registered", "2026-09-01", ""},

		// The grade books of Canvas, Moodle and Blackboard.
		{"End of Term Quiz (48213)", "9.50", ""},
		{"Status Report 1 (48214)", "0.00", ""},
		{"Active Learning Current Score", "87.5", ""},
		{"Quiz: Drag and drop (Real)", "10", ""},
		{"Assignment: Front end (Percentage)", "85.00 %", ""},
		{"End of Unit Test [Total Pts: 100 Score] |90211", "72.00", ""},
		{"Availability", "Yes", ""},
	} {
		text := "Login," + test.heading + "\nada,\nbo," + test.cell
		list, err := person.ListFormat{}.Parse(text)
		if test.refusal == "" && (err != nil || len(list.Entries) != 2 || !slices.Equal(list.Ignored, []string{test.heading})) {
			t.Errorf("%q: got %+v and %v, want two people and an ignored column", text, list, err)
		}
		if test.refusal != "" && (err == nil || !strings.Contains(err.Error(), test.refusal)) {
			t.Errorf("%q: got %+v and %v, want a refusal with %q", text, list, err, test.refusal)
		}
		list, err = person.ListFormat{Columns: map[string]string{test.heading: "-"}}.Parse(text)
		if err != nil || len(list.Entries) != 2 || len(list.Ignored) > 0 {
			t.Errorf("%q without the column: got %+v and %v, want only two people", text, list, err)
		}
	}
}

func TestARefusedColumnCanBeRead(t *testing.T) {
	t.Parallel()
	format := person.ListFormat{Columns: map[string]string{"validuntil": "end", "active": "still-enrolled"}}
	const text = "Login,Valid until,Active\nada,2027-01-31,Yes\nbo,2027-01-31,No\n"
	list, err := format.Parse(text)
	if err != nil || len(list.Entries) != 1 || list.Entries[0].End == 0 || len(list.Dropped) != 1 {
		t.Errorf("got %+v and %v, want ada with an end, and bo left out", list, err)
	}
	if list, err := format.Parse(text + "cy,2027-01-31,\n"); err == nil {
		t.Errorf("got %+v, want a refusal of the empty cell", list)
	}
	format.Columns["active"] = "stil-enrolled"
	if list, err := format.Parse(text); err == nil {
		t.Errorf("got %+v, want a mistyped meaning not to ignore the column", list)
	}
}
