package machinetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func searchableText(l *pb.AuditLine) string {
	return strings.ToLower(strings.Join([]string{l.Command, l.What, l.Details, l.Message}, "\n"))
}

// A search for any word of the log finds what the caller would find by reading all of it, and nothing hidden.
func TestAuditSearchEqualsReading(t *testing.T) {
	t.Parallel()
	m, member := auditedBooks(t)
	reader := m.Principal("/user/reader", "/role/auditor")
	open(m, "/account/secret", "USD", "", "")
	m.Clause("/account/secret", command.View, "/role/insider")
	var list []*pb.Transfer // so long that its line refers to the journal
	for i := range 6 {
		list = append(list, &pb.Transfer{Id: fmt.Sprint("t", i), Debit: "/account/bank", Credit: "/account/b", Amount: "1", Description: fmt.Sprint("Ångström", i)})
	}
	fsmtest.Must(m.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: list})
	pay(m, "bonus", "/account/bank", "/account/secret", "77")
	if err := payAs(member, "much", "/account/b", "/account/a", "1000"); !errors.Is(err, fault.Insufficient) {
		t.Fatal(err)
	}
	words := []string{""}
	for _, l := range auditInPages(t, m.Operator, &pb.AuditRequest{All: true}) {
		words = append(words, strings.Fields(searchableText(l))...)
	}
	slices.Sort(words)
	words = slices.Compact(words)

	for name, caller := range map[string]*fsmtest.Client{"operator": m.Operator, "reader": reader, "member": member} {
		for _, req := range []*pb.AuditRequest{{All: true, WithChain: true}, {All: true, NewestFirst: true}, {Account: "/account/b"}} {
			all := auditInPages(t, caller, proto.CloneOf(req))
			for _, word := range words {
				for _, refused := range []bool{false, true} {
					want := slices.DeleteFunc(slices.Clone(all), func(l *pb.AuditLine) bool {
						return refused && l.Refusal == "" || !strings.Contains(searchableText(l), word)
					})
					search := proto.CloneOf(req)
					search.Text, search.Refused, search.Limit = strings.ToUpper(word), refused, 3
					if diff := cmp.Diff(whatOf(want), whatOf(auditInPages(t, caller, search))); diff != "" {
						t.Fatalf("%s searches %v (-want +got):\n%s", name, search, diff)
					}
				}
			}
		}
	}
}

func TestAuditSearchRefusesALongText(t *testing.T) {
	t.Parallel()
	_, err := fsmtest.Ask(newBooks(t).Operator, ledger.Audit, &pb.AuditRequest{Text: strings.Repeat("x", 1025)})
	if !errors.Is(err, fault.Invalid) {
		t.Errorf("got %v, want an invalid fault", err)
	}
}

func TestAuditSearchIgnoresHowAccentsAreEncoded(t *testing.T) {
	t.Parallel()
	m := newBooks(t)
	spellings := []string{"caf\u00e9", "cafe\u0301"}
	for i, text := range spellings {
		payment := of(fmt.Sprint("t", i), "/account/bank", "/account/b", "1")
		payment.Description = text
		fsmtest.Must(m.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: []*pb.Transfer{payment}})
	}
	for _, text := range spellings {
		if lines := auditInPages(t, m.Operator, &pb.AuditRequest{Text: text}); len(lines) != len(spellings) {
			t.Errorf("%+q: got %d lines, want %d", text, len(lines), len(spellings))
		}
	}
}

// A reader's permissions are checked for each entry of a line, and an auditor's are not.
func TestAuditSearchCountsTheEntriesThatItChecks(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	m, _ := auditedBooks(t)
	reader := m.Principal("/user/reader", "/role/auditor")
	// The long lists nearly fill the budget of one page for everybody.
	for line, size := range slices.Concat(slices.Repeat([]int{1000}, 64), slices.Repeat([]int{4}, 500)) {
		var list []*pb.Transfer
		for i := range size {
			list = append(list, of(fmt.Sprint("t", line, "-", i), "/account/bank", "/account/b", "1"))
		}
		fsmtest.Must(m.Operator, ledger.Transfer, &pb.TransferRequest{Transfers: list})
	}
	for caller, wantMore := range map[*fsmtest.Client]bool{m.Operator: false, reader: true} {
		res, err := fsmtest.Ask(caller, ledger.Audit, &pb.AuditRequest{Refused: true})
		if hasMore := res.GetCursor() != ""; err != nil || hasMore != wantMore {
			t.Errorf("more pages: got %v, %v, want %v", hasMore, err, wantMore)
		}
	}
}
