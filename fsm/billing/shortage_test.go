package billing_test

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm"
	"acquired/fsm/billing"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func (s *shop) wantNoSale(atMost int) {
	s.t.Helper()
	_, err := fsmtest.Do(s.cloud, billing.Reserve, s.order(bo, "", atMost))
	wantFault(s.t, err, fault.Insufficient, "")
}

func (e *estate) isDueAtOnce() (isDue bool) {
	e.View(func(v *command.ReadView) {
		due, ok := billing.Due(v, v.Time)
		isDue = ok && due <= v.Time+1
	})
	return isDue
}

func TestARefusalIsAnnouncedByTheNextEntry(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	before := s.Hash()
	s.wantNoSale(10_001)
	if s.Hash() != before || !s.isDueAtOnce() {
		t.Fatalf("hash changed: %v, an entry is due: %v; want false and true", s.Hash() != before, s.isDueAtOnce())
	}
	s.Restart()
	s.wantEvents("funds.refused budget")
	event := notifytest.Events(s.Machine)[0]
	wantText(t, "the event", fmt.Sprint(event.About, " ", event.To, " ", event.Detail("resource")), "/project/physics [/user/ada] /resource/llm")

	// Further refusals cause no further log entries.
	s.wantNoSale(10_001)
	if s.isDueAtOnce() {
		t.Error("an entry is due after a repeated refusal")
	}
}

func TestRefusalsAreAnnouncedDailyForEachProjectAndReason(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	s.project(chemistry)
	fsmtest.Must(s.Operator, project.AddMember, &pb.AddMemberRequest{Project: chemistry, Principal: bo})
	inChemistry := s.order(bo, "", 1)
	inChemistry.Project = chemistry
	s.Apply(
		fsmtest.Command(s.cloud, billing.Reserve, s.order(bo, "", 10_001)),
		fsmtest.Command(s.cloud, billing.Reserve, s.order(bo, "", 10_002)))
	s.wantNoSale(100_001)
	s.Apply(fsmtest.Command(s.cloud, billing.Reserve, inChemistry))
	const firstDay = "funds.refused budget, funds.refused funds, funds.refused funds"
	s.wantEvents(firstDay)

	s.wait(23)
	s.wantNoSale(10_001)
	s.wantEvents(firstDay)
	s.wait(1)
	s.wantNoSale(10_001)
	s.wantEvents(firstDay + ", funds.refused budget")
}

func TestARefusedTransactionIsAnnouncedUnlessItIsADryRun(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	record := s.record("store 2026-03-02T00:00:00Z calls=4000000") // 200.00
	step, err := anypb.New(&pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}, OnlyIfFunded: true})
	if err != nil {
		t.Fatal(err)
	}
	transact := func(isDryRun bool) {
		t.Helper()
		before := s.Hash()
		_, err := fsmtest.Do(s.cloud, fsm.Transact, &pb.TransactRequest{Steps: []*anypb.Any{step}, DryRun: isDryRun})
		wantFault(t, err, fault.Insufficient, "monthly budget")
		if s.Hash() != before {
			t.Error("the refusal changed the state hash")
		}
	}
	transact(true)
	s.wantEvents("")
	transact(false)
	s.wantEvents("funds.refused budget")
}

func TestAShortageOfARemovedProjectIsDropped(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, system.Format)
	results := s.Apply(
		fsmtest.Command(s.cloud, billing.Reserve, s.order(bo, "", 10_001)),
		fsmtest.Command(s.Operator, project.Remove, &pb.RemoveProjectRequest{Path: physics}),
		fsmtest.Command(s.Operator, project.Create, &pb.CreateProjectRequest{Path: physics, Manager: bo}))
	wantText(t, "the removal and the namesake", fmt.Sprint(results[1].Err, results[2].Err), "<nil> <nil>")
	s.wantEvents("")
	if s.isDueAtOnce() {
		t.Error("the shortage is still due")
	}
}

func TestRefusalsAreAnnouncedFromFormat11(t *testing.T) {
	t.Parallel()
	s := budgetShopAt(t, 10)
	filtered := &pb.PutWebhookRequest{Name: "funds", Url: "https://localhost/funds", Events: []string{"funds.refused"}}
	_, err := fsmtest.Do(s.Operator, notify.PutWebhook, filtered)
	wantFault(t, err, fault.Invalid, "request.expiring], or a prefix")
	s.wantNoSale(10_001)
	s.Upgrade()
	s.wantEvents("")

	fsmtest.Must(s.Operator, notify.PutWebhook, filtered)
	s.wantNoSale(10_001)
	s.wantEvents("funds.refused budget")
}
