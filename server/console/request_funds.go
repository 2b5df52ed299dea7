package console

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// This file adds to the page of a request for funds: the project's other such requests while it is open, and the forms
// that correct a decision afterwards.

// A remedy links to a form that corrects a decision.
type remedy struct{ Text, Address string }

func isAboutAllocation(r *pb.AskedCommand) bool { return strings.HasPrefix(r.Command, "allocation.") }

// addOtherRequests finds the project's other open requests about allocations, because approving one closes no other.
func (p *requestPage) addOtherRequests(v *visit) error {
	if !isAboutAllocation(p.AskedCommand) || p.Project == "" {
		return nil
	}
	res, err := v.request.Requests(v.Context(), &pb.RequestsRequest{Project: p.Project, Limit: rows})
	if isHidden(err) || isTooLarge(err) {
		return nil
	}
	p.Others = slices.DeleteFunc(res.GetRequests(), func(r *pb.AskedCommand) bool {
		return r.Id == p.Id || r.State != "open" || !isAboutAllocation(r)
	})
	return err
}

// addRemedies offers the forms that correct a decision, to a user who can submit them without approval.
func (p *requestPage) addRemedies(v *visit, command proto.Message) error {
	var name string
	var given values
	switch p.State {
	case "approved":
		return p.addRemediesForApproval(v, command)
	case "denied":
		name, given = formOfRequest(command, p.Project)
	}
	if name == "" || p.Project == "" {
		return nil
	}
	allowed, err := actions[name].allowed(v, given)
	if allowed {
		var pairs []string
		for input, value := range given {
			pairs = append(pairs, input, value)
		}
		p.Remedies = []remedy{{"Grant it anyway", formAddress(name, pairs...)}}
	}
	if isHidden(err) || isInvalid(err) {
		return nil
	}
	return err
}

func (p *requestPage) addRemediesForApproval(v *visit, command proto.Message) error {
	if !isAboutAllocation(p.AskedCommand) || len(p.ResultIds) != 1 {
		return nil
	}
	a, err := v.allocationByID(p.ResultIds[0])
	if isHidden(err) || err == nil && a.State == "cancelled" {
		return nil
	}
	if err != nil {
		return err
	}
	if allowed, err := v.can("Spend", a.Source); !allowed {
		if isHidden(err) || isInvalid(err) {
			return nil
		}
		return err
	}
	offer := func(text, form string, more ...string) {
		p.Remedies = append(p.Remedies, remedy{text, formAddress(form, append(more, "allocation", a.Id, "project", a.Project)...)})
	}
	change, isChange := command.(*pb.ChangeAllocationRequest)
	if !isChange {
		offer("Reduce allocation "+a.Id, "reduce-allocation")
		offer("Change its dates", "change-allocation-dates")
		offer("Cancel it", "cancel-allocation")
		return nil
	}
	if change.Add != "" {
		offer("Reduce allocation "+a.Id, "reduce-allocation", "reduce", money(cmp.Or(p.ApprovedAmount, change.Add), ""))
	}
	if change.StartUnixNanos != 0 || change.EndUnixNanos != 0 {
		offer("Change the dates of allocation "+a.Id, "change-allocation-dates")
	}
	return nil
}

// formOfRequest returns the form that does what a request for funds asks, with its values, or "" if there is none.
func formOfRequest(command proto.Message, project string) (name string, given values) {
	switch c := command.(type) {
	case *pb.GrantAllocationRequest:
		if c.Renew != "" || c.AtEnd != "" { // the form has no inputs for these
			return "", nil
		}
		given = periodInputs(c.StartUnixNanos, c.EndUnixNanos)
		given["project"], given["source"], given["amount"] = project, c.Source, money(c.Amount, "")
		given["resources"], given["description"], given["renews"] = strings.Join(c.Resources, ", "), c.Description, c.Renews
		return "grant-allocation", given
	case *pb.RenewAllocationRequest:
		given = periodInputs(c.StartUnixNanos, c.EndUnixNanos)
		given["project"], given["allocation"], given["amount"] = project, c.Allocation, money(c.Amount, "")
		return "renew-allocation", given
	case *pb.ChangeAllocationRequest:
		if c.Add != "" && c.StartUnixNanos == 0 && c.EndUnixNanos == 0 {
			return "increase-allocation", values{"project": project, "allocation": c.Allocation, "add": money(c.Add, "")}
		}
	}
	return "", nil
}

// periodInputs returns the values of the inputs start and end. It leaves out a time that is 0.
func periodInputs(start, end int64) values {
	given := values{}
	if start != 0 {
		given["start"] = dateInput(start)
	}
	if end != 0 {
		given["end"] = dateInput(end - 1)
	}
	return given
}
