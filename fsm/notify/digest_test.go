package notify_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/fsmtest"
	"acquired/fsm/notify"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

func lowFunds(subject string) notify.Event {
	return notify.Event{Type: notify.AllocationLow, To: []path.Path{"/user/ada"}, Subject: subject}
}

// deliver sends the mail that is due, and returns the subjects in each, and when each became due.
func (s *site) deliver() (mails [][]string, dues []int64) {
	d, due := s.mail(0)
	report := &statev1.RecordDeliveriesRequest{Destination: d.Name, Version: d.Version}
	s.View(func(v *command.ReadView) {
		for _, m := range due {
			var subjects []string
			for _, part := range m.Parts(v) {
				subjects = append(subjects, part.Subject)
			}
			result := m.Result(statev1.Delivery_DELIVERED)
			mails, dues, report.Deliveries = append(mails, subjects), append(dues, result.DueUnixNanos), append(report.Deliveries, result)
		}
	})
	fsmtest.Must(s.Cluster, notify.RecordDeliveries, report)
	return mails, dues
}

// TestOneDigestADay: warnings at random times all arrive, once and in order, in mails a day apart.
func TestOneDigestADay(t *testing.T) {
	emit, s := emitter(t), newSite(t)
	random := rand.New(rand.NewPCG(1, 2))
	var want, got []string
	var times []int64
	deliver := func() {
		mails, dues := s.deliver()
		got, times = append(got, slices.Concat(mails...)...), append(times, dues...)
	}
	for i := range 200 {
		want = append(want, strconv.Itoa(i))
		emit(s, lowFunds(want[i]))
		if i%7 == 0 {
			s.putMail() // ends all backoffs, and must not send a digest early
		}
		deliver()
		s.Wait(random.Int64N(calendar.Day) * int64(1+i%3) / 4)
	}
	s.Wait(2 * calendar.Day)
	emit(s)
	deliver()
	if !slices.Equal(got, want) || len(times) >= len(want) {
		t.Errorf("got %v in %d mails, want each warning once", got, len(times))
	}
	for i := 1; i < len(times); i++ {
		if gap := times[i] - times[i-1]; gap < calendar.Day {
			t.Fatalf("mail %d came %d s after the one before", i, gap/calendar.Second)
		}
	}
}

func TestDigestIsBoundedAndOptional(t *testing.T) {
	emit, s := emitter(t), newSite(t)
	emit(s, slices.Repeat([]notify.Event{lowFunds("low")}, 150)...)
	if _, due := s.mail(0); len(due) != 1 || due[0].Digest.Omitted != 49 {
		t.Fatalf("got %d mails, want one that lists 101 warnings and counts 49", len(due))
	}
	s.deliver()
	emit(s, lowFunds("held"))
	fsmtest.Must(s.ada, notify.SetContact, &pb.SetContactRequest{Principal: "/user/ada", Digest: new(false)})
	s.Wait(2 * calendar.Day)
	emit(s, lowFunds("unwanted"), toAda)
	if mails, _ := s.deliver(); !slices.Equal(slices.Concat(mails...), []string{toAda.Subject}) {
		t.Errorf("after opting out got %v, want only the urgent mail", mails)
	}
}
