package ledger_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"acquired/fsm/command"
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
