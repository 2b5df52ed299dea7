package paying

import (
	"fmt"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/erasure/erasuretest"
	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
)

// TestHistoriesSurviveErasures erases the clerks who took the steps. Their logins are words in reasons and
// paths, and their full names are in the journal's descriptions, which are therefore erased too.
func TestHistoriesSurviveErasures(t *testing.T) {
	const clerks = 3
	testHistories(t, system.Format, (*histories+9)/10, func(r *run, d *drawer) {
		for range clerks {
			r.take(hireClerk{
				Login: pick(d, "lab", "usage", "refund", "wrong", "typo", "outage", "hopeless", "node"),
				Name:  pick(d, "Kim Lee", "Of Usage", "Plan Basic"),
			})
			r.takeRandom(d, stepsPerHistory/2)
		}
		r.take(eraseClerks{})
		r.takeRandom(d, stepsPerHistory/4)
	})
}

// hireClerk lets a new operator take the next steps.
type hireClerk struct{ Login, Name string }

func (s hireClerk) predict(*model) bool { return true }

func (s hireClerk) apply(c *centre, m *model) error {
	at := path.Path(fmt.Sprintf("/user/office%d/%s", len(c.clerks), s.Login))
	c.Leaf(at)
	c.Annotate(at, &pb.Annotation{Tag: "display-name", Content: &pb.Annotation_Text{Text: s.Name}})
	c.clerks = append(c.clerks, erasuretest.IDOf(c.Machine, at))
	c.Operator = c.As(command.Caller{Principal: at, Operator: true, Method: command.ByCertificate, Issued: m.now.nanos() + 1})
	return nil
}

// eraseClerks hires a successor, who erases all earlier clerks.
type eraseClerks struct{}

func (eraseClerks) predict(*model) bool { return true }

func (eraseClerks) apply(c *centre, m *model) error {
	earlier := c.clerks
	if err := (hireClerk{Login: "successor", Name: "New Comer"}).apply(c, m); err != nil {
		return err
	}
	for _, id := range earlier {
		erasuretest.Start(c.Machine, id)
	}
	erasuretest.Finish(c.Machine)
	return nil
}
