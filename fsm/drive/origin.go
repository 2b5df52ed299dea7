package drive

import (
	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/tree"
	pb "acquired/proto/acquired/v1"
)

// jobOriginFormat is the first format in which a version records the job that stored it.
const jobOriginFormat = 9

// jobOrigin identifies the job that produced a version. It is stored in the version, because files outlive jobs.
type jobOrigin struct {
	job       command.ID
	submitter tree.Ref
}

func (o *jobOrigin) fields(f kv.Fields) kv.Fields { return f.With(o.job.Fields, o.submitter.Fields) }

// originAt returns the origin for a version that is stored at a path. It is zero outside a run's output folder.
func (e *edit) originAt(p *resolvedPath) jobOrigin {
	if p.run == nil || e.tx.Format < jobOriginFormat {
		return jobOrigin{}
	}
	return jobOrigin{p.run.Job, tree.RefTo(e.tx, p.run.Submitter.Principal)}
}

// addOrigin adds the job and its submitter to a file's description, unless the caller uses a link.
func (d describer) addOrigin(file *pb.DriveFile, o jobOrigin) {
	if o.job == none || d.names == nil {
		return
	}
	file.Job = new(o.job.String())
	file.Submitter = new(d.principalName(o.submitter))
	if now := d.removalStatus(o.submitter); now != "" {
		file.SubmitterNow = &now
	}
}
