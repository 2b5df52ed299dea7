package ledger

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"acquired/fsm/audit"
	"acquired/fsm/core/command"
	"acquired/fsm/core/input"
	"acquired/fsm/core/kv"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file builds the parts of an audit line: a short summary, the details of the request, and the
// accounts involved. Audit lines are replicated and hashed, so their wording must not change.

// uniqueAccountPaths parses account paths, and drops invalid ones and duplicates.
func uniqueAccountPaths(candidates ...string) (paths []path.Path) {
	seen := make(map[path.Path]struct{})
	for _, s := range candidates {
		p, err := accountPath(s)
		if _, duplicate := seen[p]; err != nil || duplicate {
			continue
		}
		seen[p] = struct{}{}
		paths = append(paths, p)
	}
	return paths
}

// describeTransfers returns the audit summary of a list of transfers.
func describeTransfers(all []*pb.Transfer) string {
	switch len(all) {
	case 0:
		return "no transfers"
	case 1:
		return "transfer " + all[0].Id
	}
	return strconv.Itoa(len(all)) + " transfers, the first " + all[0].Id
}

// detailsOfTransfers returns the audit details of transfers before format 4. It stops once they exceed
// audit.MaxDetails.
func detailsOfTransfers(all []*pb.Transfer) string {
	b := make([]byte, 0, audit.MaxDetails)
	for _, t := range all {
		if len(b) > audit.MaxDetails {
			break
		}
		b = appendDetails(b, t, appendValueText)
	}
	return string(b)
}

// accountsInDetails returns the accounts that detailsOfTransfers can name. That excludes shares and
// further payers, which it only counts.
func accountsInDetails(all []*pb.Transfer) []path.Path {
	var found []string
	for _, t := range all[:min(len(all), maxDetailedTransfers)] {
		found = append(found, t.Debit, t.Credit)
	}
	return uniqueAccountPaths(found...)
}

// accountsOfTransfers returns all payers and payees of the transfers.
func accountsOfTransfers(all []*pb.Transfer) []path.Path {
	var found []string
	for _, t := range all {
		found = append(found, payersOf(t)...)
		found = append(found, t.Credit)
		for _, s := range t.Shares {
			found = append(found, s.Credit)
		}
	}
	return uniqueAccountPaths(found...)
}

// accountsOfRefused returns the account that a refusal names, followed by those of the first few
// transfers.
func accountsOfRefused(all []*pb.Transfer, refusal *fault.Fault) []path.Path {
	firstFew := all[:min(len(all), maxAuditRefused+1)]
	paths := unionOfPaths(uniqueAccountPaths(refusal.Details["path"]), accountsOfTransfers(firstFew))
	return paths[:min(len(paths), audit.MaxRefusedAccounts)]
}

// unionOfPaths appends to base the paths of extra that it lacks, and modifies extra. It searches base
// linearly, so base should be short.
func unionOfPaths(base, extra []path.Path) []path.Path {
	return append(base, slices.DeleteFunc(extra, func(p path.Path) bool { return slices.Contains(base, p) })...)
}

// describeSteps returns the audit summary of an op before format 4: the kind and id of each step. It
// stops once the summary exceeds audit.MaxText.
func describeSteps(all []*pb.Step) string {
	summary := ""
	for _, s := range all {
		if len(summary) > audit.MaxText {
			break
		}
		if summary != "" {
			summary += ", "
		}
		summary += kindName(s)
		if _, body := kindOf(s); body != nil {
			summary += " " + body.GetId()
		}
	}
	return summary
}

// detailsOfSteps is detailsOfTransfers for steps.
func detailsOfSteps(all []*pb.Step) string {
	b := make([]byte, 0, audit.MaxDetails)
	for _, s := range all {
		if len(b) > audit.MaxDetails {
			break
		}
		if kind, body := kindOf(s); kind != nil {
			b = appendDetails(b, body, appendValueText)
		}
	}
	return string(b)
}

// A valueFormat appends the value of a field.
type valueFormat func(b []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) []byte

// appendDetails appends a step as "ID: FIELD VALUE, FIELD VALUE". Steps are separated by semicolons.
func appendDetails(b []byte, body identified, appendValue valueFormat) []byte {
	if len(b) > 0 {
		b = append(b, "; "...)
	}
	b = append(b, body.GetId()...)
	b = append(b, ':')
	return appendFields(b, body.ProtoReflect(), " ", appendValue)
}

// describeAccountRequest returns an audit summary such as "change PATH, FIELD VALUE".
func describeAccountRequest(verb, account string, request proto.Message) string {
	return string(appendFields([]byte(verb+" "+account), request.ProtoReflect(), ", ", appendValueText))
}

// appendFields appends a message's populated fields, except its id and path. The given separator
// precedes the first field, and a comma the others.
func appendFields(b []byte, m protoreflect.Message, separator string, appendValue valueFormat) []byte {
	for _, f := range sortedFields[m.Descriptor()] {
		if f.Name() == "id" || f.Name() == "path" || !m.Has(f) {
			continue
		}
		b = append(b, separator...)
		b = append(b, f.Name()...)
		b = append(b, ' ')
		b = appendValue(b, f, m.Get(f))
		separator = ", "
	}
	return b
}

// appendValueText is a valueFormat that abbreviates a list to its length, such as "[3]".
func appendValueText(b []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) []byte {
	switch {
	case f.IsList():
		b = append(b, '[')
		b = strconv.AppendInt(b, int64(v.List().Len()), 10)
		return append(b, ']')
	case f.Kind() == protoreflect.StringKind && !isWord(v.String()):
		return append(b, fault.Quote(v.String())...) // quoted, so that free text cannot imitate a field
	}
	return append(b, v.String()...)
}

// blankFreeText empties the resources and descriptions in a line's details, because they could reveal
// hidden names.
func blankFreeText(details string) string {
	var blanked strings.Builder
	for {
		field := freeTextField.FindStringIndex(details)
		if field == nil {
			return blanked.String() + details
		}
		valueStart := field[1]
		blanked.WriteString(details[:valueStart] + `""`)
		value := details[valueStart:]
		details = value[endOfText(value):]
	}
}

// freeTextField matches both fields at once, because the value of one can contain the name of the other.
var freeTextField = regexp.MustCompile(" (?:resource|description) ")

// endOfText returns the length of the value at the start of s. A quoted value ends with its closing
// quote, and any other before the next comma or semicolon.
func endOfText(s string) int {
	if !strings.HasPrefix(s, `"`) {
		if end := strings.IndexAny(s, ",;"); end >= 0 {
			return end
		}
		return len(s)
	}
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(s)
}

// isWord reports whether s can be written without quotes.
func isWord(s string) bool {
	for i := range len(s) {
		if !input.IsIDByte(s[i]) {
			return false
		}
	}
	return s != ""
}

// refusedFirst returns the refused item of all, if any, followed by up to maxAuditRefused of the others.
// Padding a request therefore cannot hide the refused item from its account's audit log.
func refusedFirst[S any](all, others []S, refusal *fault.Fault) []S {
	others = others[:min(len(others), maxAuditRefused)]
	if at, ok := positionOf(refusal, len(all)); ok {
		return append([]S{all[at]}, others...)
	}
	return others
}

// accountsOfSteps returns the accounts that the steps name, directly or through a hold, document or
// refunded step. The accounts of shares come last, so that they are truncated first: there can be many,
// and they need not exist.
func accountsOfSteps(r kv.Reader, all []*pb.Step) []path.Path {
	var found, shares []string
	for _, s := range all {
		kind, body := kindOf(s)
		if kind == nil {
			continue
		}
		for _, id := range kind.indirectAccounts(r, body) {
			found = append(found, string(accountOf(r, id).path))
		}
		found, shares = appendAccounts(found, shares, body.ProtoReflect())
	}
	return uniqueAccountPaths(append(found, shares...)...)
}

// accountFields are the fields of steps that hold account paths, or messages with such fields.
var accountFields = map[protoreflect.Name]bool{
	"debit": true, "then_debit": true, "credit": true, "shares": true, "broker_debit": true, "broker_credit": true,
	"account": true, "receivable": true, "revenue": true, "payer": true,
}

// appendAccounts appends a message's own account paths to found, and those of its shares to shares.
func appendAccounts(found, shares []string, m protoreflect.Message) (ofMessage, ofShares []string) {
	for _, f := range sortedFields[m.Descriptor()] {
		if !accountFields[f.Name()] {
			continue
		}
		if !f.IsList() {
			found = append(found, m.Get(f).String())
			continue
		}
		list := m.Get(f).List()
		for i := range list.Len() {
			if f.Message() == nil {
				found = append(found, list.Get(i).String())
			} else {
				shares, _ = appendAccounts(shares, nil, list.Get(i).Message())
			}
		}
	}
	return found, shares
}

// accountsOfHold returns a hold's payer and payee, or nil if it does not exist.
func accountsOfHold(r kv.Reader, name string) []command.ID {
	h, ok := findHold(r, name)
	if !ok {
		return nil
	}
	return []command.ID{h.debit, h.credit}
}

func accountsOfCheque(r kv.Reader, name string) []command.ID {
	c, ok := cheques.Get(r, kv.StringKey(name))
	if !ok {
		return nil
	}
	return []command.ID{c.account}
}

func accountsOfInvoice(r kv.Reader, name string) []command.ID {
	i, ok := invoices.Get(r, kv.StringKey(name))
	if !ok {
		return nil
	}
	return []command.ID{i.receivable, i.revenue}
}

// accountsOfFirstEntry returns the payer and payee of a step's first journal entry, or nil if there is
// none.
func accountsOfFirstEntry(r kv.Reader, name string) []command.ID {
	stored, ok := steps.Get(r, kv.StringKey(name))
	if !ok || stored.entries == 0 {
		return nil
	}
	e, _ := entries.Get(r, stored.first)
	return []command.ID{e.debit, e.credit}
}
