package fsm_test

import (
	"slices"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/drive"
	"acquired/fsm/fsmtest"
	"acquired/fsm/job"
	"acquired/fsm/notify"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
)

// An outsideEffect is an example of work that a backup asks for.
type outsideEffect struct {
	// sinceBackup does what the restore drops.
	sinceBackup func()
	// happens acts as the worker, leader or connector, and reports whether that got to do the work.
	happens func() bool
}

// outsideEffects prepare an example of each kind of pause.Effect.
var outsideEffects = map[string]func(*centre) outsideEffect{
	"jobs": func(c *centre) outsideEffect {
		c.submitJob(&pb.JobSpec{})
		c.submitJob(&pb.JobSpec{Array: "1-5%2"})
		return outsideEffect{func() { c.runReadyJobs() }, func() bool { return len(c.runReadyJobs()) > 0 }}
	},
	"notifications": func(c *centre) outsideEffect {
		c.queueNotification()
		return outsideEffect{func() { c.deliverNotifications() }, func() bool { return len(c.deliverNotifications()) > 0 }}
	},
	"objects": func(c *centre) outsideEffect {
		c.upload() // unfinished in the backup
		return outsideEffect{func() {}, c.deletesObject}
	},
	"slurm": func(c *centre) outsideEffect {
		c.connectSlurm()
		return outsideEffect{func() {}, c.cancelsSlurmJobs}
	},
}

func (c *centre) submitJob(spec *pb.JobSpec) (id string) {
	spec.Queue, spec.Command = "/queue/batch", []string{"true"}
	return fsmtest.Must(c.Operator, job.Submit, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{spec}}).Jobs[0].Id
}

func largeWorker() *pb.JobSize { return &pb.JobSize{CoreThousandths: 64_000, MemoryMib: 1 << 20} }

func (c *centre) joinWorker() uint64 {
	return fsmtest.Must(c.Operator, job.Join, &pb.JoinWorkersRequest{Queues: []string{"/queue/batch"}, Size: largeWorker(), Host: "node1"}).Worker
}

func (c *centre) takeJobs(worker uint64) []*pb.TakenJob {
	return fsmtest.Must(c.Operator, job.Take, &pb.TakeJobsRequest{Worker: worker, Free: largeWorker(), Max: job.MaxTaken}).Jobs
}

func (c *centre) runReadyJobs() (ids []string) {
	worker := c.joinWorker()
	for taken := c.takeJobs(worker); len(taken) > 0; taken = c.takeJobs(worker) {
		for _, j := range taken {
			fsmtest.Must(c.Operator, job.Complete, &pb.CompleteJobRequest{Id: j.Id, Token: j.Token})
			ids = append(ids, j.Id)
		}
	}
	fsmtest.Must(c.Operator, job.Leave, &pb.LeaveWorkersRequest{Worker: worker})
	return ids
}

// queueNotification returns the job that the notification is about.
func (c *centre) queueNotification() (id string) {
	id = c.submitJob(&pb.JobSpec{Notify: true})
	fsmtest.Must(c.Operator, job.Cancel, &pb.CancelJobsRequest{Ids: []string{id}})
	return id
}

// deliverNotifications returns the jobs that the due notifications are about.
func (c *centre) deliverNotifications() (ids []string) {
	report := &statev1.RecordDeliveriesRequest{}
	c.View(func(v *command.ReadView) {
		d := notify.AllDestinations(v)[0]
		report.Destination = d.Name
		for _, m := range d.Due(v, v.Time, 1000) {
			report.Deliveries = append(report.Deliveries, m.Result(statev1.Delivery_DELIVERED))
			ids = append(ids, m.Detail("job"))
		}
	})
	fsmtest.Must(c.Cluster, notify.RecordDeliveries, report)
	return ids
}

// deletesObject waits until uploads have expired, and then for the grace period.
func (c *centre) deletesObject() (deletes bool) {
	c.pass(30 * calendar.Day)
	c.pass(30 * calendar.Day)
	c.View(func(v *command.ReadView) { deletes = len(slices.Collect(drive.DueGarbage(v, v.Time))) > 0 })
	return deletes
}

const slurmResource, slurmConnector = "/resource/cores", "login/1"

func (c *centre) connectSlurm() {
	fsmtest.Must(c.Operator, billing.Allow, &pb.AllowRequest{Resource: slurmResource, Plan: "basic", Measure: "billing", Connector: slurmConnector, Cluster: "hpc"})
}

// cancelsSlurmJobs blocks a user as a connector of format 4 does, which cancels the jobs unless it reads a hold.
func (c *centre) cancelsSlurmJobs() (cancels bool) {
	c.connectSlurm()
	req := &pb.SaveAssociationsRequest{Resource: slurmResource, Connector: slurmConnector, Associations: []*pb.SavedAssociation{
		{Account: "physics", User: "ada", Settings: []*pb.SavedSetting{{Name: "MaxSubmitJobs", Value: "-1"}}},
	}}
	c.View(func(v *command.ReadView) { req = billing.HoldNewBlocks(v, req) })
	if req != nil {
		fsmtest.Must(c.Operator, billing.SaveAssociations, req)
	}
	c.View(func(v *command.ReadView) {
		saved := query(v, billing.SavedAssociations, &pb.SavedAssociationsRequest{Resource: slurmResource}).Associations
		cancels = len(saved) == 0 || saved[0].Held == ""
	})
	return cancels
}
