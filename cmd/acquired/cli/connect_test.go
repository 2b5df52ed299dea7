package cli

import (
	"errors"
	"strings"
	"testing"
	"time"

	"acquired/server/transport/pki"
)

// TestContextsTellTheirEnd: a person hears once, for a month, that the certificate of
// the context ends; programs do not; and one that has expired is refused.
func TestContextsTellTheirEnd(t *testing.T) {
	t.Parallel()
	now := time.Now()
	authority, err := pki.NewAuthority("demo", now)
	if err != nil {
		t.Fatal(err)
	}
	certificateOf := func(issue func(string, time.Time) (pki.Pair, error), name string) ContextFile {
		pair, err := issue(name, now)
		if err != nil {
			t.Fatal(err)
		}
		return ContextFile{Certificate: string(pair.CertificatePEM), Key: string(pair.KeyPEM)}
	}
	operator := certificateOf(authority.IssueOperator, "ada")
	principal := certificateOf(authority.IssuePrincipal, "/workload/ingest")
	for _, test := range []struct {
		name    string
		context ContextFile
		output  Format
		at      time.Time
		says    string
		refused bool
	}{
		{"new", operator, FormatTable, now, "", false},
		{"a month and a day", operator, FormatTable, now.AddDate(1, 0, -31), "", false},
		{"a month", operator, FormatTable, now.AddDate(1, 0, -29), "identity certificate /user/ada --operator", false},
		{"principal", principal, FormatTable, now.AddDate(1, 0, -29), "identity certificate /workload/ingest --files", false},
		{"program", operator, FormatJSON, now.AddDate(1, 0, -29), "", false},
		{"expired", operator, FormatJSON, now.AddDate(1, 0, 1), "", true},
		{"token", ContextFile{Token: "x"}, FormatTable, now.AddDate(9, 0, 0), "", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var said strings.Builder
			g := DefaultGlobals()
			g.Output, g.errOut = test.output, &said
			for range 2 {
				err := g.checkCertificate(test.context, test.at)
				if _, wrong := errors.AsType[*UsageError](err); wrong != test.refused {
					t.Errorf("got %v, want it refused: %t", err, test.refused)
				}
			}
			if got := said.String(); test.says == "" && got != "" || strings.Count(got, "\n") > 1 || !strings.Contains(got, test.says) {
				t.Errorf("it says %q, want %q once", got, test.says)
			}
		})
	}
}
