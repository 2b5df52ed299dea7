package console

import (
	"strconv"
	"strings"
	"time"

	pb "acquired/proto/acquired/v1"
)

const (
	// A page shows only the end of the output: at most outputParts stored chunks, and at most outputBytes.
	outputParts, outputBytes = 64, 64 << 10
	// followAgain is how often a live page renews its two-minute subscription.
	followAgain = time.Minute
)

// outputPage shows the end of a job's output. While Live, the browser reloads it.
type outputPage struct {
	*pb.JobDescription
	Text string
	Live bool
	// Partial reports that output is missing before Text or within it.
	Partial bool
	// TextIsEarlier reports that the job has been queued or started again since it wrote Text.
	TextIsEarlier bool
	jobStreams
}

func jobOutput(v *visit) error {
	one, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: v.PathValue("id")})
	if err != nil {
		return err
	}
	page := outputPage{JobDescription: one, Live: one.State != "ended" && !v.URL.Query().Has("paused")}
	if err := page.read(v); err != nil {
		return err
	}
	if page.jobStreams, err = v.streamsOf(one); err != nil {
		return err
	}
	if page.Live {
		// The URL carries the time of the last Follow call from one reload to the next.
		followed, _ := strconv.ParseInt(v.URL.Query().Get("followed"), 10, 64)
		if time.Since(time.Unix(followed, 0)) > followAgain {
			if _, err := v.job.Follow(v.Context(), &pb.FollowJobRequest{Id: one.Id}); err != nil {
				return err
			}
			followed = time.Now().Unix()
		}
		v.w.Header().Set("Refresh", "3; url="+v.with("followed", strconv.FormatInt(followed, 10)))
	}
	return v.show("output", "Output of job "+one.Id, "acquired job logs "+one.Id+" --follow", page)
}

// read sets Text to the end of the output of the latest run.
func (p *outputPage) read(v *visit) error {
	var text []byte
	var run uint32
	var end uint64
	for after := p.Parts - min(p.Parts, outputParts); ; {
		res, err := v.job.Output(v.Context(), &pb.JobOutputRequest{Id: p.Id, After: after})
		if err != nil {
			return err
		}
		for _, part := range res.Parts {
			// A new run of the job replaces the output of the earlier run.
			if part.Run != run {
				text, run, end, p.Partial = nil, part.Run, 0, false
			}
			p.Partial = p.Partial || part.Offset != end
			text, end, after = append(text, part.Data...), part.Offset+uint64(len(part.Data)), part.Number
		}
		if len(res.Parts) == 0 || after >= p.Parts {
			break
		}
	}
	if len(text) > outputBytes {
		text, p.Partial = text[len(text)-outputBytes:], true
	}
	p.TextIsEarlier = run < p.Runs || p.State == "waiting" || p.State == "ready"
	p.Text = strings.ToValidUTF8(string(text), "\uFFFD")
	return nil
}
