package forward

import (
	"errors"
	"testing"

	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
)

func TestAJobWithADirectoryOutlastsThePartnersWorkerIfItAsksTo(t *testing.T) {
	t.Parallel()
	for _, runsOnce := range []bool{false, true} {
		task := &work.Task{TakenJob: &pb.TakenJob{Directory: "/study", FailWhenLost: runsOnce}}
		failure, _ := errors.AsType[*work.Failure](failureOf(task, &pb.JobDescription{Outcome: "failed", Reason: "lost"}))
		if failure == nil || failure.Final != runsOnce {
			t.Errorf("with FailWhenLost %t, got %+v; want a failure that is final only then", runsOnce, failure)
		}
	}
}
