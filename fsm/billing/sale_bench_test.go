//go:build !quick

package billing_test

import (
	"fmt"
	"os"
	"testing"

	"google.golang.org/protobuf/proto"

	"acquired/fsm"
	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/claim"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/project"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// salesPerEntry is also the number of the project's members.
const salesPerEntry = 50

// benchShop returns a machine that sells tokens to the members of a project with an allocation and caps.
func benchShop(b *testing.B) *bench {
	m := newBench(b)
	m.now = midnight("04-01")
	m.do(claim.PutResource.Name, &pb.PutResourceRequest{Path: llm})
	m.do(billing.PutPlan.Name, &pb.PutPlanRequest{Plan: llmPlan("0.0013")})
	m.do(acl.Grant.Name, &pb.GrantPermissionRequest{Path: llm, Operations: []string{"View"}, To: []string{"everyone"}})
	var members []string
	for i := range salesPerEntry {
		members = append(members, fmt.Sprint("/user/u", i))
		m.do(acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: members[i]}}}}})
	}
	m.do(project.Create.Name, &pb.CreateProjectRequest{Path: "/project/course", Manager: "/user/ada", Members: members})
	m.do(billing.GrantAllocation.Name, &pb.GrantAllocationRequest{
		Project: "/project/course", Amount: "10000000", Source: "/account/physics", EndUnixNanos: midnight("12-01"),
	})
	m.do(billing.SetMemberCap.Name, &pb.SetMemberCapRequest{Project: "/project/course", Amount: "1000000"})
	return m
}

// sell makes one sale of 0.13 to each member, and returns the id of the last.
func (m *bench) sell() (id string) {
	var orders []proto.Message
	for i := range salesPerEntry {
		user := &statev1.Caller{Principal: fmt.Sprint("/user/u", i), Method: command.ByCertificate, IssuedUnixNanos: m.now}
		orders = append(orders, &statev1.ReserveSale{User: user, Resource: llm, Project: "course", AtMost: tokens(4096)})
	}
	return m.reserveAndFinish(orders)
}

// reserveAndFinish returns the id of the last sale.
func (m *bench) reserveAndFinish(orders []proto.Message) (id string) {
	var finishes []proto.Message
	for _, result := range m.do(billing.Reserve.Name, orders...) {
		id = result.Response.(*pb.ReserveResponse).Sale.Id
		finishes = append(finishes, &pb.FinishRequest{Id: id, Measures: tokens(100)})
	}
	m.do(billing.Finish.Name, finishes...)
	return id
}

// BenchmarkSale measures the state machine's part of a sale. acquired bench measures whole clusters.
func BenchmarkSale(b *testing.B) {
	m := benchShop(b)
	for b.Loop() {
		m.now += calendar.Second / 10
		m.sell()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*salesPerEntry), "ns/sale")
}

// BenchmarkMonthOfSales reads a month of 20,000 sales or, with ACQUIRED_LONG=1, of a million.
func BenchmarkMonthOfSales(b *testing.B) {
	sales := int64(20_000)
	if os.Getenv("ACQUIRED_LONG") == "1" {
		sales = 1_000_000
	}
	m := benchShop(b)
	var last string
	for range sales / salesPerEntry {
		m.now += 29 * calendar.Day / (sales / salesPerEntry)
		last = m.sell()
	}
	b.Run("statement", func(b *testing.B) {
		v := m.machine.View(command.Caller{Principal: command.System})
		defer v.Close()
		for b.Loop() {
			res, err := fsm.Ask(v, billing.Statement, &pb.UsageStatementRequest{Project: "/project/course"})
			if err != nil || centsOf(res.Assets[0].Payments) != 13*sales {
				b.Fatalf("got %v (%v), want payments of %d cents", res, err, 13*sales)
			}
		}
	})
	b.Run("receipt of the month", func(b *testing.B) {
		for b.Loop() {
			m.do(billing.Receipt.Name, &pb.UsageReceiptRequest{Project: "/project/course", Resource: llm})
		}
	})
	b.Run("receipt of a sale", func(b *testing.B) {
		for b.Loop() {
			m.do(billing.Receipt.Name, &pb.UsageReceiptRequest{Id: last})
		}
	})
}

// BenchmarkSalesOfManyProjects sells to a thousand projects in turn, so that consecutive sales share no cached record.
func BenchmarkSalesOfManyProjects(b *testing.B) {
	const projects, perEntry = 1000, 8
	m := benchShop(b)
	for i := range projects {
		user, lab := fmt.Sprint("/user/c", i), fmt.Sprint("/project/p", i)
		m.do(acl.Change.Name, &pb.ChangeRequest{Changes: []*pb.Change{{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: user}}}}})
		m.do(project.Create.Name, &pb.CreateProjectRequest{Path: lab, Manager: user})
		m.do(billing.GrantAllocation.Name, &pb.GrantAllocationRequest{Project: lab, Amount: "10000", Source: "/account/physics", EndUnixNanos: midnight("12-01")})
	}
	next := 0
	for b.Loop() {
		m.now += calendar.Second / 100
		var orders []proto.Message
		for range perEntry {
			next = (next + 1) % projects
			user := &statev1.Caller{Principal: fmt.Sprint("/user/c", next), Method: command.ByCertificate, IssuedUnixNanos: m.now}
			orders = append(orders, &statev1.ReserveSale{User: user, Resource: llm, Project: fmt.Sprint("p", next), AtMost: tokens(4096)})
		}
		m.reserveAndFinish(orders)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*perEntry), "ns/sale")
}
