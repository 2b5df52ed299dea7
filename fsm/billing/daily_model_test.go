package billing_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// modelRun is a record that counts.
type modelRun struct {
	sent         *pb.UsageRecord
	project, who string
	quantity     int
	// booked is when it arrived, or was last moved.
	arrived, booked int64
	isLate          bool
	isHistory       bool
	isPaid, moved   bool
	// imports has the import that counted it, and the one that charged it afterwards.
	imports []string
}

// dailyModel keeps a list of records, and adds them up whenever it is asked.
type dailyModel struct {
	*estate
	draw *rand.Rand
	// holders has the NodeID of the person who has a login.
	holders map[string]uint64
	runs    []*modelRun
	// earlier has the holders before each change of a login.
	earlier []holdersUntil
}

type holdersUntil struct {
	holders map[string]uint64
	until   int64
}

// holderAt returns who had a login at a time. The time before its first holder is hers too.
func (m *dailyModel) holderAt(login string, at int64) uint64 {
	wasHeld := false
	for _, before := range m.earlier {
		wasHeld = wasHeld || before.holders[login] != 0
		if wasHeld && at <= before.until {
			return before.holders[login]
		}
	}
	return m.holders[login]
}

var modelLogins = []string{"bo", "cy", "di", "ed"}

// changeLogin gives a free login to a newcomer, or else renames or removes its holder.
func (m *dailyModel) changeLogin(login string) {
	other := modelLogins[m.draw.IntN(len(modelLogins))]
	p := path.Path("/user/" + login)
	m.Apply()
	m.earlier = append(m.earlier, holdersUntil{maps.Clone(m.holders), m.Position().Time})
	switch {
	case m.holders[login] == 0:
		m.Principal(p)
		fsmtest.Must(m.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: string(p), Name: login})
		m.View(func(v *command.ReadView) { m.holders[login] = tree.Find(v, p).NodeID })
	case m.holders[other] == 0:
		m.Change(&pb.Change{Change: &pb.Change_Move{Move: &pb.MoveNode{Path: string(p), Name: other}}})
		fsmtest.Must(m.Operator, acl.SetUnixName, &pb.SetUnixNameRequest{Principal: "/user/" + other, Name: other})
		m.holders[other], m.holders[login] = m.holders[login], 0
	default:
		m.Remove(p)
		m.holders[login] = 0
	}
}

// isClosed reports whether the month of a record ended more than two days ago.
func (m *dailyModel) isClosed(r *pb.UsageRecord) bool {
	end := time.Unix(0, r.EndUnixNanos).UTC()
	return m.Position().Time > time.Date(end.Year(), end.Month()+1, 3, 0, 0, 0, 0, time.UTC).UnixNano()
}

func (m *dailyModel) count() {
	login := modelLogins[m.draw.IntN(len(modelLogins))]
	consumer := []string{login, login, "/user/" + login, ""}[m.draw.IntN(4)]
	run := &modelRun{project: []string{physics, chemistry}[m.draw.IntN(2)], who: consumer, quantity: m.draw.IntN(400) - 50}
	m.sent++
	run.sent = m.run(m.sent, consumer, run.project, run.quantity)
	run.sent.Instance, run.sent.Space = fmt.Sprint("partition", m.sent%3), []string{"", "long"}[m.sent/3%2]
	run.sent.EndUnixNanos -= m.draw.Int64N(10*24) * hour
	if holder := m.holderAt(login, run.sent.EndUnixNanos+int64(time.Second)-1); consumer != "" && holder != 0 {
		run.who = fmt.Sprint(holder)
	}
	run.arrived = m.Position().Time
	run.booked = run.arrived
	switch way := m.draw.IntN(5); {
	case way == 0 && !m.isClosed(run.sent):
		run.isPaid, run.sent.Source = true, "job"
		run.sent.Instance, run.sent.Space = "/queue/a", ""
		fsmtest.Must(m.Operator, recordPaid, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{run.sent}})
	case way <= 2:
		m.load(run, m.draw.IntN(3) == 0)
	default:
		run.isLate = m.Position().Format < 6 && m.isClosed(run.sent)
		fsmtest.Must(m.cloud, billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{run.sent, run.sent}})
		fsmtest.Must(m.Operator, billing.Retry, &pb.RetryUsageRequest{Resource: hpc, IntoOpen: true})
	}
	m.runs = append(m.runs, run)
}

func (m *dailyModel) load(run *modelRun, charge bool) {
	m.sent++
	name := fmt.Sprint("import", m.sent)
	fsmtest.Must(m.Operator, billing.Import, &pb.ImportUsageRequest{Records: []*pb.UsageRecord{run.sent}, Charge: charge, Label: &pb.ImportLabel{Name: name}})
	run.isHistory, run.imports = !charge, append(run.imports, name)
	run.arrived = m.Position().Time
}

// correct voids, moves, charges or takes back one record.
func (m *dailyModel) correct(i int) {
	run := m.runs[i]
	switch way := m.draw.IntN(5); {
	case way == 0 || run.isPaid:
		fsmtest.Must(m.Operator, billing.Void, &pb.VoidUsageRequest{Resource: hpc, Source: run.sent.Source, Ids: []string{run.sent.Id}, Reason: "wrong"})
		m.runs = slices.Delete(m.runs, i, i+1)
	case way <= 2 && run.isHistory:
		m.load(run, true)
	case way <= 3 && len(run.imports) > 0 && !run.moved:
		last := len(run.imports) - 1
		m.undo(run.imports[last], 10)
		run.isHistory, run.imports = true, run.imports[:last]
		if last == 0 {
			m.runs = slices.Delete(m.runs, i, i+1)
		}
	default:
		run.project = map[string]string{physics: chemistry, chemistry: physics}[run.project]
		job, _, _ := strings.Cut(run.sent.Id, "-")
		m.move(job, run.project)
		run.moved, run.booked = true, m.Position().Time
		run.isLate = m.Position().Format < 5 && !run.isHistory && m.isClosed(run.sent)
	}
}

func (m *dailyModel) sums() map[personDay]recordsAndQuantity {
	sums := make(map[personDay]recordsAndQuantity)
	for _, run := range m.runs {
		at := run.sent.EndUnixNanos
		if run.isLate {
			at = run.arrived
		}
		key := personDay{run.project, run.who, time.Unix(0, at).UTC().Format(time.DateOnly), run.isLate, run.isHistory, run.isPaid}
		sums[key] = recordsAndQuantity{sums[key].Records + 1, sums[key].Quantity + run.quantity}
	}
	return sums
}

// TestDailySumsAgainstModel starts every second history at format 4, which does not note whose a record is.
// So until the upgrade, logins keep their holders.
func TestDailySumsAgainstModel(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &dailyModel{estate: withSlurm(estateAt(t, 4)), draw: rand.New(rand.NewPCG(seed, 1)), holders: make(map[string]uint64)}
			m.put(hpcPlan("0.01"))
			m.at("2026-03-20T00:30:00Z")
			m.changeLogin("bo")
			m.changeLogin("cy")
			upgrade := int(seed % 2 * 60)
			for step := range 160 {
				if step == upgrade {
					m.Upgrade()
					m.wait(1)
				}
				switch way := m.draw.IntN(20); {
				case way < 3 && step >= upgrade:
					m.changeLogin(modelLogins[m.draw.IntN(len(modelLogins))])
				case way < 6:
					m.Wait(m.draw.Int64N(72) * hour)
					m.wait(1)
				case way == 6:
					m.put(hpcPlan(fmt.Sprint("0.00", 1+step)))
				case way < 13 && len(m.runs) > 0:
					m.correct(m.draw.IntN(len(m.runs)))
				default:
					m.count()
				}
				if got, want := m.dailySums(), m.sums(); step >= upgrade && !maps.Equal(got, want) {
					t.Fatalf("the sums after step %d (-want +got):\n%s", step, cmp.Diff(want, got))
				}
			}
			m.verify()
			m.wantDaysToOutliveRecords()
		})
	}
}
