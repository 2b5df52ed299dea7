package console

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// This file words the requests about payers, whose summaries from the API list the fields of the call. A wording must
// cover every field that is set, because an approver relies on it.

// payerHeadline returns "" for a request that has no wording here.
func payerHeadline(r *pb.AskedCommand) string {
	command, err := r.Message.UnmarshalNew()
	if err != nil {
		return ""
	}
	var wish string
	switch c := command.(type) {
	case *pb.SetPayerRequest:
		wish = newPayerWish(c, r.Asset)
	case *pb.ChangePayerRequest:
		wish = changedPayerWish(c, r.Asset)
	case *pb.ReassignRequest:
		wish = movedChargesWish(c)
	}
	if wish == "" {
		return ""
	}
	verb := " asks "
	if r.UntilUnixNanos == 0 {
		verb = " asked "
	}
	if r.ApprovedAmount != "" { // the message keeps the budget that was asked for
		wish += "; approved " + describeBudget(r.ApprovedAmount, r.Asset)
	}
	if r.AwaitsAnswer {
		wish += "; a question is waiting for an answer"
	}
	return r.AskerName + verb + wish
}

func newPayerWish(c *pb.SetPayerRequest, asset string) string {
	worded := &pb.SetPayerRequest{
		Project: c.Project, Accounts: c.Accounts, Resources: c.Resources, Most: c.Most,
		StartUnixNanos: c.StartUnixNanos, EndUnixNanos: c.EndUnixNanos, KeepOthers: c.KeepOthers, Replace: c.Replace,
	}
	if len(c.Accounts) == 0 || !proto.Equal(c, worded) {
		return ""
	}
	parts := []string{"to let " + strings.Join(c.Accounts, " and then ") + " pay for " + resourceNames(c.Resources) + " of " + c.Project}
	if c.Most != "" {
		parts = append(parts, describeBudget(c.Most, asset))
	}
	if c.StartUnixNanos != 0 {
		parts = append(parts, "from "+day(c.StartUnixNanos))
	}
	if c.EndUnixNanos != 0 {
		parts = append(parts, "until "+lastDay(c.EndUnixNanos))
	}
	if c.KeepOthers {
		parts = append(parts, "beside its other payers")
	}
	if c.Replace {
		parts = append(parts, "even if that removes another payer's last day, a split of the costs, or a payer that has not started")
	}
	return strings.Join(parts, ", ")
}

func changedPayerWish(c *pb.ChangePayerRequest, asset string) string {
	payer := "payer " + payerRef{c.Project, c.Id}.number() + " of " + c.Project
	isOnly := func(worded *pb.ChangePayerRequest) bool {
		worded.Project, worded.Id = c.Project, c.Id
		return c.Id != 0 && proto.Equal(c, worded)
	}
	switch {
	case isOnly(&pb.ChangePayerRequest{EndNow: true}):
		return "to end " + payer
	case isOnly(&pb.ChangePayerRequest{Remove: true}):
		return "to remove " + payer
	case !isOnly(&pb.ChangePayerRequest{Most: c.Most, EndUnixNanos: c.EndUnixNanos}):
		return ""
	}
	wish := "to let " + payer + " pay"
	if c.Most != nil {
		wish += " " + describeBudget(*c.Most, asset)
	}
	switch {
	case c.GetEndUnixNanos() != 0:
		wish += " until " + lastDay(*c.EndUnixNanos)
	case c.EndUnixNanos != nil:
		wish += " with no last day"
	}
	return wish
}

func movedChargesWish(c *pb.ReassignRequest) string {
	worded := &pb.ReassignRequest{Project: c.Project, Resource: c.Resource, MonthUnixNanos: c.MonthUnixNanos, Reason: c.Reason, RefundTo: c.RefundTo}
	if c.MonthUnixNanos == 0 || !proto.Equal(c, worded) {
		return ""
	}
	wish := "to move the paid charges of " + c.Project + " for " + resourceName(c.Resource) + " in " + at(c.MonthUnixNanos, "January 2006") +
		" to the funds that now cover those days"
	if c.RefundTo != "" {
		wish += ", with " + c.RefundTo + " as the fallback account"
	}
	return wish + ", for the reason " + strconv.Quote(c.Reason)
}
