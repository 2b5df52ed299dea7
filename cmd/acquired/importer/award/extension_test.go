package award

import (
	"strings"
	"testing"
	"time"

	pb "acquired/proto/acquired/v1"
)

func TestUsageOfARemainderThatIsGoneIsReported(t *testing.T) {
	const day = int64(24 * time.Hour)
	w := &Award{Start: day, End: 9 * day, Amount: amountOf("250"), Used: amountOf(""), HasUsage: true}
	books := booksOf(&pb.ProjectAllocation{
		Id: "1", State: "ended", Granted: "250", CarriedOut: "250", StartUnixNanos: w.Start, EndUnixNanos: w.End, Description: w.Description(),
	})
	w.End, w.Used = 30*day, amountOf("20")
	books.Compare([]*Award{w}, time.Unix(0, 12*day))
	if len(books.Warnings) != 1 || !strings.Contains(books.Warnings[0], "carried over 20 ") {
		t.Errorf("got the warnings %q, want one about 20", books.Warnings)
	}
}

// An award of 250 has paid 100 and ended. The portal then gives it a later end.
func TestLaterEndForAnAwardThatHasEnded(t *testing.T) {
	const day = int64(24 * time.Hour)
	type allocation = pb.ProjectAllocation
	for _, c := range []struct {
		name string
		vary func(w *Award, ended, next *allocation)
		kind Kind
		// changed is the id of an allocation, or empty for a grant.
		changed, cost string
	}{
		{"carried over", func(*Award, *allocation, *allocation) {}, Differs, "1", "0"},
		{"carried over and spent", func(_ *Award, _, next *allocation) { next.Left = "0" }, Differs, "1", "0"},
		{"returned", func(_ *Award, a, _ *allocation) { a.CarriedOut, a.Returned = "0", "150" }, Differs, "1", "150"},
		{"raised", func(w *Award, _, _ *allocation) { w.Amount = amountOf("300") }, Differs, "1", "50"},
		{"more usage", func(w *Award, _, _ *allocation) { w.Used = amountOf("120") }, Differs, "1", "-20"},
		{"no usage", func(w *Award, _, _ *allocation) { w.Used, w.HasUsage = amountOf(""), false }, Differs, "1", "0"},
		{"renamed", func(w *Award, _, _ *allocation) { w.Text = "B" }, Differs, "1", "0"},
		{"no start", func(w *Award, _, _ *allocation) { w.Start = 0 }, Differs, "1", "0"},
		{"an earlier start", func(w *Award, _, _ *allocation) { w.Start = day }, Differs, "1", "0"},
		{"entered by hand", func(_ *Award, a, _ *allocation) { a.Description = "" }, Differs, "1", "0"},
		{"cancelled", func(_ *Award, a, _ *allocation) { a.State = "cancelled" }, Differs, "", "150"},
		{"another pool", func(w *Award, _, _ *allocation) { w.Source = "/account/other" }, Differs, "", "150"},
		{"the next period", func(w *Award, _, _ *allocation) { w.Start = 9 * day }, Missing, "", "150"},
		{"another award", func(w *Award, _, _ *allocation) { w.Text, w.Amount = "B", amountOf("400") }, Missing, "", "300"},
		{"a current award with that start", func(w *Award, a, next *allocation) {
			w.Text, next.Description, next.StartUnixNanos, next.Granted = "", a.Description, w.Start, "150"
		}, Differs, "2", "0"},
	} {
		w := &Award{Start: 2 * day, End: 9 * day, Amount: amountOf("250"), Used: amountOf(""), HasUsage: true, Text: "A"}
		ended := &allocation{
			Id: "1", State: "ended", Granted: "250", Used: "100", CarriedOut: "150", RenewedBy: "2",
			StartUnixNanos: w.Start, EndUnixNanos: w.End, Description: w.Description(),
		}
		next := &allocation{Id: "2", State: "active", Granted: "10", CarriedIn: "150", Left: "160", StartUnixNanos: w.End, EndUnixNanos: 90 * day}
		w.End, w.Used = 30*day, amountOf("100")
		c.vary(w, ended, next)

		findings, unlisted := booksOf(ended, next).Compare([]*Award{w}, time.Unix(0, 12*day))
		got, changed := findings[0], ""
		if len(got.changes) == 1 && got.changes[0].EndUnixNanos == w.End {
			changed = got.changes[0].Allocation
		}
		if got.Kind != c.kind || changed != c.changed || Format(got.Cost()) != c.cost || len(unlisted) > 0 {
			t.Errorf("%s: got kind %d, %q, cost %s, %d unlisted; want kind %d, a change of %q, cost %s",
				c.name, got.Kind, got.Detail, Format(got.Cost()), len(unlisted), c.kind, c.changed, c.cost)
		}
	}
}
