package worklimit_test

import (
	"fmt"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/project"
	pb "acquired/proto/acquired/v1"
)

// memberRequests has a course whose students get Unix names and caps.
func memberRequests(w *world) {
	const course = "/project/course"
	w.putPlans()
	var students []string
	for i := range w.most(billing.MaxRecords) {
		students = append(students, fmt.Sprint("/user/s", i))
	}
	w.change(each(students, create)...)
	prepare(w, operator, project.Create, &pb.CreateProjectRequest{Path: course, Manager: mia, Members: students})
	fits(w, "the most principals", member, billing.PinUnixNames, &pb.PinUnixNamesRequest{Resource: vm, Principals: students})
	simple(w, member, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: mia, Name: "mia"})

	prepare(w, member, project.SetPayer, &pb.SetPayerRequest{Project: course, Accounts: []string{"/account/bank"}, Resources: []string{"/resource"}})
	allow := func(prefix string) *pb.AllowRequest {
		req := &pb.AllowRequest{Resource: vm, Plan: "basic", Measure: "calls", Connector: "slurm", Records: w.usageRecords(prefix, "basic", []string{course}, "calls")}
		for i, student := range students {
			req.Records[i].Consumer = fmt.Sprint("s", i)
			req.Members = append(req.Members, &pb.MemberRunning{Project: course, Principal: student, Quantity: 1})
		}
		return req
	}
	began := w.now
	for i := range w.most(5) { // 5000 records are the most that a new start counts
		prepare(w, member, billing.Allow, allow(fmt.Sprint(i, "-")))
	}
	fits(w, "after the most records", member, billing.SetMemberCap, &pb.SetMemberCapRequest{Project: course, Amount: "500", StartUnixNanos: began})
	fits(w, "the most records and members with caps", member, billing.Allow, allow("capped-"))
	fits(w, "of many members", member, billing.RemoveMemberCap, &pb.RemoveMemberCapRequest{Project: course})
}
