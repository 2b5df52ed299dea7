package erasure_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/userlimit"
	"acquired/fsm/drive"
	"acquired/fsm/erasure"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	"acquired/fsm/system"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func mustAsk[Req, Res proto.Message](c *centre, q command.Query[Req, Res], req Req) Res {
	c.t.Helper()
	res, err := fsmtest.Ask(c.Operator, q, req)
	if err != nil {
		c.t.Fatalf("%s: %v", q.Name, err)
	}
	return res
}

func aliasOf(id uint64) string { return fmt.Sprint("person-", id) }

func (c *centre) tick() { fsmtest.Must(c.Cluster, system.Tick, &statev1.TickRequest{}) }

func (c *centre) isErasing() (running bool) {
	c.View(func(v *command.ReadView) { _, running = erasure.Due(v, v.Time) })
	return running
}

func (c *centre) finishErasures() {
	for steps := 0; c.isErasing(); steps++ {
		if steps == 1000 {
			c.t.Fatalf("an erasure is still running after %d steps", steps)
		}
		c.tick()
	}
}

func (c *centre) erase(id uint64) {
	c.t.Helper()
	fsmtest.Must(c.Operator, erasure.Erase, &pb.ErasePersonRequest{Id: id})
	c.finishErasures()
}

// export returns a line for each record, which begins with its kind.
func (c *centre) export(id uint64) (lines []string) {
	for _, record := range mustAsk(c, erasure.Export, &pb.ExportPersonRequest{User: aliasOf(id)}).Records {
		line := record.Kind + ":"
		for _, field := range record.Fields {
			line += fmt.Sprintf(" %s=%q", field.Name, field.Value)
		}
		lines = append(lines, line)
	}
	return lines
}

// rowsWith returns the rows of all tables and indexes whose raw key or value has a text, in any letter case.
func (c *centre) rowsWith(text string) (rows []string) {
	c.View(func(v *command.ReadView) {
		for key, value := range v.Dump() {
			if bytes.Contains(bytes.ToLower(slices.Concat(key, value)), []byte(text)) {
				table, rest, _ := bytes.Cut(key, []byte{0})
				rows = append(rows, fmt.Sprintf("%s %q: %q", table, rest, value))
			}
		}
	})
	return rows
}

// traces returns what still has a text, except for signed documents: see docs/manage/personal-data.md.
func (c *centre) traces(id uint64, text string) []string {
	exported := slices.DeleteFunc(c.export(id), func(line string) bool { return !strings.Contains(strings.ToLower(line), text) })
	return slices.DeleteFunc(append(c.rowsWith(text), exported...), func(line string) bool {
		table, _, _ := strings.Cut(line, " ")
		return isSigned(table) || strings.HasPrefix(line, "signed documents:")
	})
}

func isSigned(table string) bool { return table == "ledger/document" || table == "ledger/cheque" }

// verify returns the findings of all verifiers. That of the ledger checks the audit log too.
func (c *centre) verify() (findings []string) {
	note := func(finding string) { findings = append(findings, finding) }
	c.View(func(v *command.ReadView) {
		books, err := ledger.Verify(v, func(*pb.VerifyResponse) error { return nil })
		findings = books.GetFindings()
		for _, err := range []error{err, userlimit.Verify(v), fsm.VerifyIndexes(v.View, func() error { return nil }, note)} {
			if err != nil {
				note(err.Error())
			}
		}
	})
	return slices.Concat(findings,
		mustAsk(c, billing.Verify, &pb.VerifyUsageRequest{}).Findings,
		mustAsk(c, claim.Verify, &pb.VerifyClaimsRequest{}).Findings,
		mustAsk(c, drive.Verify, &pb.DrivePathRequest{Path: files}).Problems)
}
