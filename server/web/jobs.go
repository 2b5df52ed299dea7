package web

import (
	"al.essio.dev/pkg/shellescape"

	pb "acquired/proto/acquired/v1"
)

// jobsPage lists jobs: those of the person, or of a queue.
type jobsPage struct {
	// Queue or Project is what the page is about; neither is the jobs of the person.
	Queue, Project string

	Jobs   []*pb.JobDescription
	Next   string
	Queues []*pb.QueueDescription
}

func jobs(v *visit) error {
	page := jobsPage{Queue: v.URL.Query().Get("queue"), Project: v.URL.Query().Get("project")}
	list, err := v.job.List(v.Context(), &pb.JobsRequest{Queue: page.Queue, Project: page.Project, Cursor: v.URL.Query().Get("cursor"), Limit: rows})
	if err != nil {
		return err
	}
	page.Jobs, page.Next = list.Jobs, v.next(list.Cursor)
	if queues, err := v.job.Queues(v.Context(), &pb.QueuesRequest{Limit: rows}); err == nil { // there may be none yet
		page.Queues = queues.Queues
	}
	shown := "acquired job list"
	if page.Queue != "" {
		shown += " --queue " + page.Queue
	}
	if page.Project != "" {
		shown += " --project " + page.Project
	}
	return v.show("jobs", "Jobs", shown, page)
}

// jobPage is one job.
type jobPage struct {
	*pb.JobDescription
	// Command is what it runs, Why what it waits for.
	Command, Why string
}

func job(v *visit) error {
	one, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: v.PathValue("id")})
	if err != nil {
		return err
	}
	page := jobPage{JobDescription: one, Command: shellescape.QuoteCommand(one.GetSpec().GetCommand())}
	if one.State != "ended" {
		if why, err := v.job.Why(v.Context(), &pb.WhyJobRequest{Id: one.Id}); err == nil {
			page.Why = why.Text
		}
	}
	return v.show("job", "Job "+one.Id, "acquired job show "+one.Id, page)
}

func cancelJob(v *visit) error {
	if _, err := v.job.Cancel(v.Context(), &pb.CancelJobsRequest{Ids: []string{v.PathValue("id")}}); err != nil {
		return err
	}
	return v.goTo("/jobs/" + v.PathValue("id"))
}
