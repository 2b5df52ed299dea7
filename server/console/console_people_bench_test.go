package console_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
	"acquired/server/servertest"
)

// BenchmarkFindingPeople fails if a search among 10,000 users takes more than 200 ms on average.
func BenchmarkFindingPeople(b *testing.B) {
	cluster := startCentre(b)
	var changes []*pb.Change
	var class []string
	for i := range users {
		name := fmt.Sprintf("Jörg%d Müller%d", i%97, i)
		changes = append(changes, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: userPath(i)}}},
			servertest.Text(userPath(i), "display-name", name), servertest.Text(userPath(i), "email", fmt.Sprint("p", i, "@example.org")))
		if i%33 == 0 {
			class = append(class, name)
		}
	}
	cluster.Change(changes...)
	manager := logIn(b, cluster, "/user/manager")
	add, addClass := manager.get("/do/add-member?project=/project/p"), manager.get("/members/add?project=/project/p")
	for name, run := range map[string]func(*testing.B){
		"search":         func(b *testing.B) { manager.get("/users/?q=muller9999").want(b, 200, "/users/u9999") },
		"search-address": func(b *testing.B) { manager.get("/users/?q=example.org").want(b, 200, "No users match") },
		"suggestions":    func(b *testing.B) { manager.submit(add, "principal", "mueller9999").want(b, 400, "/user/u9999") },
		"class-of-300": func(b *testing.B) {
			manager.submit(addClass, "people", strings.Join(class, "\n")).want(b, 200, "u9999")
		},
	} {
		b.Run(name, func(b *testing.B) {
			manager.t = b
			before := cpuTime(b)
			for b.Loop() {
				run(b)
			}
			each := (cpuTime(b) - before) / time.Duration(b.N)
			if b.ReportMetric(float64(each.Milliseconds()), "cpu-ms/op"); each > 200*time.Millisecond {
				b.Errorf("%s takes %v", name, each)
			}
		})
	}
}
