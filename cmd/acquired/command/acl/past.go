package acl

import (
	"context"
	"fmt"
	"io"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/acl/past"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/shared/frontend/history"
)

// pastChecked reports whether something was allowed at some time in a period, and when.
type pastChecked struct {
	checked
	Spans         []cli.Answer `json:"spans"`
	Period        cli.Answer   `json:"period"`
	PrincipalsNow []string     `json:"principals_now,omitempty"`
}

func (c pastChecked) Table(w io.Writer) {
	c.checked.Table(w)
	for _, s := range c.Spans {
		span := s.Interface().(*pb.HistorySpan)
		text := history.Time(span.FromUnixNanos)
		if span.UntilUnixNanos != 0 {
			text += " until " + history.Time(span.UntilUnixNanos)
		}
		if span.Disabled {
			text += " (disabled, so it could not log in)"
		}
		cli.Row(w, "from", text)
	}
}

func pastCheckRequest(ctx context.Context, c *client.Client, about checked, period *pb.HistoryPeriod) (*pb.PastCheckRequest, error) {
	principal, err := cli.FindPerson(ctx, c, about.Principal)
	return &pb.PastCheckRequest{Principal: principal, Operation: about.Operation, Path: about.Path, Period: period}, err
}

func checkPast(g *cli.Globals, when *past.Flags, question checked) (err error) {
	if question.Operation, err = ParseOperation(question.Operation); err != nil {
		return err
	}
	err = when.Ask(g, func(ctx context.Context, c *client.Client, period *pb.HistoryPeriod) (cli.Shape, error) {
		req, err := pastCheckRequest(ctx, c, question, period)
		if err != nil {
			return nil, err
		}
		answer, err := c.History.Check(ctx, req)
		if err != nil {
			return nil, err
		}
		when.WarnOfFormerHolders(req.Principal, answer.PrincipalsNow)
		when.WarnOfOtherPaths(question.Path, answer.OtherPaths)
		question.Principal, question.Allowed, question.Visible = req.Principal, answer.Allowed, answer.Visible
		return pastChecked{question, cli.Answers(answer.Spans), cli.Answers([]*pb.HistoryPeriod{answer.Period})[0], answer.PrincipalsNow}, nil
	})
	if err != nil || question.Allowed {
		return err
	}
	who := explanation{Principal: question.Principal}.who()
	return cli.WithHint(fault.Denied.New("%s was not allowed to %s %s at that time", who, question.Operation, question.Path), "to see why, run acl explain with the same arguments")
}

// pastExplanation says why an operation was allowed or refused at a past time, and who wrote the rules involved.
type pastExplanation struct {
	explanation
	Time     string `json:"time"`
	Disabled bool   `json:"disabled"`
	// ClauseOrigins has the last change of each clause.
	ClauseOrigins []cli.Answer `json:"clause_origins"`
	Grants        []cli.Answer `json:"grants"`
	PrincipalsNow []string     `json:"principals_now,omitempty"`
	// PermissionOrigins has the last change of each grant and denial.
	PermissionOrigins []cli.Answer `json:"permission_origins,omitempty" csv:"-"`

	answer *pb.PastExplainResponse
}

func (e pastExplanation) Table(w io.Writer) {
	verb := "could not"
	if e.Allowed {
		verb = "could"
	}
	fmt.Fprintf(w, "at %s, %s %s %s %s: %s\n", history.Time(e.answer.UnixNanos), e.who(), verb, e.Operation, e.Path, e.because())
	if e.Disabled {
		fmt.Fprintf(w, "%s was disabled, and could not log in\n", e.who())
	}
	for i, clause := range e.answer.Explanation.Clauses {
		printExplained(w, clause)
		fmt.Fprintf(w, "  the clause was written %s\n", history.Origin(e.answer.ClauseOrigins[i]))
	}
	for i, p := range e.Permissions {
		printPermission(w, p)
		fmt.Fprintf(w, "  the %s was written %s\n", p.Kind(), history.Origin(e.answer.PermissionOrigins[i]))
	}
	for _, grant := range e.answer.Grants {
		fmt.Fprintf(w, "\n%s was granted to %s %s\n", grant.Role, grant.AppliedTo, history.Origin(grant.Granted))
		if grant.EndUnixNanos != 0 {
			fmt.Fprintf(w, "  until %s\n", history.Time(grant.EndUnixNanos))
		}
		if grant.Changed != nil {
			fmt.Fprintf(w, "  its dates were changed %s\n", history.Origin(grant.Changed))
		}
	}
}

func explainPast(g *cli.Globals, when *past.Flags, about checked) (err error) {
	if about.Operation, err = ParseOperation(about.Operation); err != nil {
		return err
	}
	return when.Ask(g, func(ctx context.Context, c *client.Client, period *pb.HistoryPeriod) (cli.Shape, error) {
		req, err := pastCheckRequest(ctx, c, about, period)
		if err != nil {
			return nil, err
		}
		answer, err := c.History.Explain(ctx, req)
		if err != nil {
			return nil, err
		}
		when.WarnOfFormerHolders(req.Principal, answer.PrincipalsNow)
		about.Principal = req.Principal
		return pastExplanation{
			explanation: describeExplanation(about, answer.Explanation), Time: cli.FormatNanos(answer.UnixNanos), Disabled: answer.Disabled,
			ClauseOrigins: cli.Answers(answer.ClauseOrigins), Grants: cli.Answers(answer.Grants), PrincipalsNow: answer.PrincipalsNow,
			PermissionOrigins: cli.Answers(answer.PermissionOrigins), answer: answer,
		}, nil
	})
}
