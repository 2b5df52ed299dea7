package userlimit_test

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/acl"
	"acquired/fsm/billing"
	"acquired/fsm/bucket"
	"acquired/fsm/claim"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/notify"
	"acquired/fsm/notify/notifytest"
	"acquired/fsm/project"
	"acquired/fsm/request"
	"acquired/fsm/system"
	"acquired/fsm/tree/grants"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

const (
	ada, bob path.Path = "/user/ada", "/user/bob"
	queue              = "/queue/batch"
	hour               = int64(3600e9)
)

// site is a cluster at format 3 whose users may do almost everything.
type site struct {
	*fsmtest.Machine
	names int
	// undo removes, as an operator, what the cases have added.
	undo []func()
}

func newSite(t *testing.T) *site {
	s := &site{Machine: fsmtest.New(t)}
	fsmtest.Must(s.Cluster, system.RaiseFormat, &statev1.RaiseFormatRequest{Format: 3})
	s.Clause("/", command.View)
	s.Principal(ada, "/role/cloudadmin")
	s.Principal(bob, "/role/cloudadmin")
	s.Principal("/user/manager")
	for _, top := range []path.Path{"/data", "/queue", "/resource", "/project"} {
		for _, o := range []command.Operation{command.Read, command.Write, command.Admin} {
			s.Clause(top, o)
		}
	}
	s.Clause("/queue", command.Submit)
	s.Clause("/queue", command.Work)
	s.Clause("/resource", command.Meter)
	fsmtest.Must(s.Operator, job.CreateQueue, &pb.CreateQueueRequest{Path: queue, KeepSeconds: 3600})
	fsmtest.Must(s.Operator, project.Create, &pb.CreateProjectRequest{Path: "/project/lab", Manager: "/user/manager"})
	fsmtest.Must(s.Operator, claim.PutResource, &pb.PutResourceRequest{Path: "/resource/cores"})
	fsmtest.Must(s.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{Store: &pb.StoreSettings{Name: "local", Folder: true}})
	fsmtest.Must(s.Operator, bucket.RecordStore, &statev1.RecordStoreRequest{
		Store: &pb.StoreSettings{Name: "s3", Endpoint: "https://s3.example.org", AccessKeyId: "id"},
	})
	s.Leaf("/data/sky")
	fsmtest.Must(s.Operator, bucket.Place, &pb.PlaceDatasetRequest{Path: "/data/sky", Store: "s3", Bucket: "sky"})
	fsmtest.Must(s.Operator, drive.Create, &pb.CreateDriveRequest{Path: "/drive/lab/first"})
	s.Clause("/drive/lab", command.Write)
	s.Clause("/drive/lab", command.View)
	notifytest.Record(s.Machine)
	return s
}

func (s *site) as(user path.Path) *fsmtest.Client {
	return s.As(command.Caller{Principal: user, Method: command.ByCertificate, Issued: s.Position().Time})
}

func (s *site) newName(prefix string) string {
	s.names++
	return fmt.Sprintf("%s%03d", prefix, s.names)
}

func (s *site) tick() { fsmtest.Must(s.Cluster, system.Tick, &statev1.TickRequest{}) }

// onUndo registers what removes a thing, if it was added, and returns err.
func (s *site) onUndo(err error, undo func()) error {
	if err == nil {
		s.undo = append(s.undo, undo)
	}
	return err
}

// A limitCase adds one more thing that counts towards a limit.
type limitCase struct {
	add func(s *site, user path.Path) error
	// recordsName is set if records from before format 4 name their user, and so are counted.
	recordsName bool
}

var limitCases = map[string]limitCase{
	"jobs":                 {addJob, true},
	"job-bytes":            {addJob, true},
	"stored-job-bytes":     {addJob, true},
	"job-classes":          {addJob, true},
	"running-jobs":         {addRunningJob, true},
	"job-output-bytes":     {addOutput, true},
	"workers":              {addWorker, true},
	"open-requests":        {addRequest, true},
	"notifications":        {addNotification, true},
	"dataset-keys":         {addDatasetKey, true},
	"queues":               {addQueue, false},
	"nodes":                {addNode, false},
	"permissions":          {addPermission, false},
	"scheduled-times":      {addScheduledTime, false},
	"drives":               {addDrive, false},
	"resources":            {addResource, false},
	"quotas":               {addQuota, false},
	"failed-usage-records": {addFailedRecord, false},
}

// submit submits a job of a size that no other has. All have the same number of bytes.
func (s *site) submit(user path.Path) (id string, err error) {
	s.names++
	spec := &pb.JobSpec{Queue: queue, Command: []string{"true"}, Size: &pb.JobSize{MemoryMib: uint64(s.names)}}
	res, err := fsmtest.Do(s.as(user), job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}})
	if err != nil {
		return "", err
	}
	return res.Jobs[0].Id, nil
}

func (s *site) cancel(id string) {
	fsmtest.Must(s.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
}

func (s *site) forgetEndedJobs() {
	s.Wait(2 * hour)
	s.tick()
}

func addJob(s *site, user path.Path) error {
	id, err := s.submit(user)
	return s.onUndo(err, func() {
		s.cancel(id)
		s.forgetEndedJobs()
	})
}

var large = &pb.JobSize{CoreThousandths: 1e6, MemoryMib: 1e6}

// start submits a job and has a worker take it. If the job does not start, the error says why.
func (s *site) start(user path.Path) (*pb.TakenJob, error) {
	id, err := s.submit(user)
	if err != nil {
		return nil, err
	}
	worker := fsmtest.Must(s.Operator, job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: large}).Worker
	taken := fsmtest.Must(s.Operator, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: large}).Jobs
	if len(taken) == 0 {
		why, _ := fsmtest.Ask(s.as(user), job.Why, &pb.WhyJobRequest{Id: id})
		s.cancel(id)
		return nil, fault.Exhausted.New("%s", why.GetText())
	}
	return taken[0], s.onUndo(nil, func() {
		fsmtest.Must(s.Operator, job.Complete, &pb.CompleteJobRequest{Id: id, Token: taken[0].Token})
		s.forgetEndedJobs()
	})
}

func addRunningJob(s *site, user path.Path) error {
	_, err := s.start(user)
	return err
}

func addOutput(s *site, user path.Path) error {
	run, err := s.start(user)
	if err != nil {
		return err
	}
	if _, err := fsmtest.Do(s.as(user), job.Follow, &pb.FollowJobRequest{Id: run.Id}); err != nil {
		return err
	}
	fsmtest.Must(s.Operator, job.Append, &pb.AppendOutputRequest{Id: run.Id, Token: run.Token, Data: []byte("output")})
	return nil
}

func addWorker(s *site, user path.Path) error {
	_, err := fsmtest.Do(s.as(user), job.Join, &pb.JoinWorkersRequest{Queues: []string{queue}, Size: large, LeaseSeconds: 15})
	return s.onUndo(err, func() {
		for range 3 {
			fsmtest.Must(s.Cluster, job.Renew, &statev1.RenewLeasesRequest{ElapsedNanos: 10e9})
		}
	})
}

func (s *site) ask(user path.Path) (id string, err error) {
	wanted, _ := anypb.New(&pb.ChangeProjectRequest{Path: "/project/lab", Title: new("title")})
	res, err := fsmtest.Do(s.as(user), request.Make, &pb.MakeRequestRequest{Command: wanted})
	return res.GetId(), err
}

func addRequest(s *site, user path.Path) error {
	id, err := s.ask(user)
	return s.onUndo(err, func() { fsmtest.Must(s.Operator, request.Deny, &pb.DenyRequestRequest{Id: id, Reason: "no"}) })
}

func addNotification(s *site, user path.Path) error {
	_, err := s.ask(user)
	return s.onUndo(err, func() {
		var req statev1.RecordDeliveriesRequest
		s.View(func(v *command.ReadView) {
			d := notify.AllDestinations(v)[0]
			req.Destination, req.Version = d.Name, d.Version
			for _, m := range d.Due(v, v.Time, 1) {
				req.Deliveries = append(req.Deliveries, m.Result(statev1.Delivery_REJECTED))
			}
		})
		fsmtest.Must(s.Cluster, notify.RecordDeliveries, &req)
	})
}

func (s *site) lend(as *fsmtest.Client) error {
	_, err := fsmtest.Do(as, bucket.RecordLoan, &statev1.RecordLoanRequest{
		Path: "/data/sky", Store: "s3", Bucket: "sky", AccessKeyId: "key", ExpiresUnixNanos: s.Position().Time + hour,
	})
	return err
}

func addDatasetKey(s *site, user path.Path) error {
	return s.onUndo(s.lend(s.as(user)), func() {
		s.Wait(2 * hour)
		s.tick()
		_ = s.lend(s.Operator) // a new key deletes the expired ones; the test checks the result
	})
}

func addQueue(s *site, user path.Path) error {
	p := s.newName("/queue/q")
	_, err := fsmtest.Do(s.as(user), job.CreateQueue, &pb.CreateQueueRequest{Path: p})
	return s.onUndo(err, func() { fsmtest.Must(s.Operator, job.RemoveQueue, &pb.RemoveQueueRequest{Path: p}) })
}

func (s *site) change(user path.Path, c *pb.Change) error {
	_, err := fsmtest.Do(s.as(user), acl.Change, &pb.ChangeRequest{Changes: []*pb.Change{c}})
	return err
}

func addNode(s *site, user path.Path) error {
	p := s.newName("/data/n")
	err := s.change(user, &pb.Change{Change: &pb.Change_Create{Create: &pb.CreateNode{Path: p}}})
	return s.onUndo(err, func() { s.Remove(path.Path(p)) })
}

func addPermission(s *site, user path.Path) error {
	var format uint32
	s.View(func(v *command.ReadView) { format = system.CurrentFormat(v) })
	if format < grants.Format { // there are none to count from before the upgrade
		return nil
	}
	p := s.newName("/data/p")
	s.Leaf(path.Path(p))
	grant := &pb.GrantPermissionRequest{Path: p, Operations: []string{"Read", "Write"}, To: []string{"everyone"}}
	err := s.change(user, &pb.Change{Change: &pb.Change_Grant{Grant: grant}})
	return s.onUndo(err, func() { s.Remove(path.Path(p)) })
}

func addScheduledTime(s *site, user path.Path) error {
	note := &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{}, EndUnixNanos: s.Position().Time + hour}
	err := s.change(user, &pb.Change{Change: &pb.Change_Annotate{Annotate: &pb.Annotate{Path: "/data/sky", Annotation: note}}})
	return s.onUndo(err, func() {
		s.Wait(2 * hour)
		s.Annotate("/data/sky", &pb.Annotation{Tag: "note", Content: &pb.Annotation_Text{}}) // deletes times that have passed
	})
}

func addDrive(s *site, user path.Path) error {
	p := s.newName("/drive/lab/d")
	_, err := fsmtest.Do(s.as(user), drive.Create, &pb.CreateDriveRequest{Path: p})
	return s.onUndo(err, func() { fsmtest.Must(s.Operator, drive.Remove, &pb.RemoveDriveRequest{Path: p}) })
}

func addResource(s *site, user path.Path) error {
	p := s.newName("/resource/r")
	_, err := fsmtest.Do(s.as(user), claim.PutResource, &pb.PutResourceRequest{Path: p})
	return s.onUndo(err, func() { fsmtest.Must(s.Operator, claim.RemoveResource, &pb.RemoveResourceRequest{Path: p}) })
}

func addQuota(s *site, user path.Path) error {
	p := s.newName("/resource/r")
	fsmtest.Must(s.Operator, claim.PutResource, &pb.PutResourceRequest{Path: p})
	_, err := fsmtest.Do(s.as(user), claim.SetLimit, &pb.SetLimitRequest{Project: "/project/lab", Resource: p, Total: "1"})
	return s.onUndo(err, func() { fsmtest.Must(s.Operator, claim.RemoveResource, &pb.RemoveResourceRequest{Path: p}) })
}

func addFailedRecord(s *site, user path.Path) error {
	id, now := s.newName("record"), s.Position().Time
	_, err := fsmtest.Do(s.as(user), billing.Submit, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{{
		Id: id, Project: "/project/lab", Resource: "/resource/cores", Plan: "missing", Instance: "i",
		StartUnixNanos: now, EndUnixNanos: now, Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: "1"}},
	}}})
	return s.onUndo(err, func() {
		fsmtest.Must(s.Operator, billing.Discard, &pb.DiscardUsageRequest{Resource: "/resource/cores", Source: string(user), Ids: []string{id}, Reason: "test"})
	})
}
