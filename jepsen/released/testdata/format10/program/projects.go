package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/anypb"

	"acquired/client"
	"acquired/client/work"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func useProjects(ctx context.Context, name, contextFile string) error {
	config, err := client.LoadContext(contextFile)
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, use := range []func(context.Context, *client.Client, string) error{projects, claims, usage, jobs, requests, keys} {
		if err := use(ctx, c, name); err != nil {
			return err
		}
	}
	return nil
}

func projects(ctx context.Context, c *client.Client, name string) error {
	_, err := c.Project.Create(ctx, &pb.CreateProjectRequest{Path: "/project/" + name, Title: name, Manager: "/user/ada"})
	if err != nil {
		return err
	}
	shown, err := c.Project.Describe(ctx, &pb.DescribeProjectRequest{Path: "/project/" + name})
	return errors.Join(err, want("manager", shown.GetManager(), "/user/ada"))
}

func claims(ctx context.Context, c *client.Client, name string) error {
	project, resource := "/project/"+name, "/resource/"+name
	if _, err := c.Claim.PutResource(ctx, &pb.PutResourceRequest{Path: resource}); err != nil {
		return err
	}
	if _, err := c.Claim.SetLimit(ctx, &pb.SetLimitRequest{Project: project, Resource: resource, Total: "8"}); err != nil {
		return err
	}
	place := func(id string) error {
		_, err := c.Claim.Place(ctx, &pb.PlaceClaimsRequest{Project: project, Ids: []string{name + id}, Items: []*pb.ClaimItem{{Resource: resource, Amount: 5}}})
		return err
	}
	return errors.Join(place("-1"), want("a claim over the quota", fault.KindOf(place("-2")), fault.Insufficient))
}

func usage(ctx context.Context, c *client.Client, name string) error {
	project, resource := "/project/"+name, "/resource/"+name
	plan := &pb.UsagePlan{Resource: resource, Name: "basic", WithoutPrice: "free", Metrics: []*pb.UsageMetric{{Name: "calls", Unit: "call", Function: "sum"}}}
	if _, err := c.Usage.PutPlan(ctx, &pb.PutPlanRequest{Plan: plan}); err != nil {
		return err
	}
	now := time.Now().UnixMilli() * 1e6
	record := &pb.UsageRecord{
		Id: name, Project: project, Resource: resource, Plan: "basic", Instance: "one", StartUnixNanos: now, EndUnixNanos: now,
		Measures: []*pb.UsageMeasure{{Name: "calls", Quantity: "7"}},
	}
	for _, state := range []string{"counted", "duplicate"} {
		res, err := c.Usage.Submit(ctx, &pb.SubmitUsageRequest{Records: []*pb.UsageRecord{record}})
		if err != nil {
			return err
		}
		if err := want("the record", res.Results[0].State, state); err != nil {
			return err
		}
	}
	return nil
}

func jobs(ctx context.Context, c *client.Client, name string) error {
	queue := "/queue/" + name
	if _, err := c.Job.CreateQueue(ctx, &pb.CreateQueueRequest{Path: queue}); err != nil {
		return err
	}
	submitted, err := c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{{Queue: queue, Payload: []byte("word"), TimeLimitSeconds: 60}}})
	if err != nil {
		return err
	}
	working, stop := context.WithCancel(ctx)
	stopped := make(chan error)
	go func() {
		stopped <- work.Run(working, c, work.Worker{Queues: []string{queue}}, func(_ context.Context, t *work.Task) error {
			t.Result = []byte(strings.ToUpper(string(t.Payload)))
			return nil
		})
	}()
	defer func() { stop(); <-stopped }()
	for range time.Tick(20 * time.Millisecond) {
		job, err := c.Job.Show(ctx, &pb.ShowJobRequest{Id: submitted.Jobs[0].Id})
		if err != nil || job.State == "ended" {
			return errors.Join(err, want("outcome", job.GetOutcome(), "succeeded"), want("result", string(job.GetResult()), "WORD"))
		}
	}
	return nil
}

func requests(ctx context.Context, c *client.Client, name string) error {
	command, err := anypb.New(&pb.PutResourceRequest{Path: "/resource/" + name + "-asked"})
	if err != nil {
		return err
	}
	made, err := c.Request.Make(ctx, &pb.MakeRequestRequest{Command: command, Reason: name})
	if err != nil {
		return err
	}
	_, own := c.Request.Approve(ctx, &pb.ApproveRequestRequest{Id: made.Id})
	_, err = c.Request.Withdraw(ctx, &pb.WithdrawRequestRequest{Id: made.Id})
	return errors.Join(err, want("approving one's own request", fault.KindOf(own), fault.Conflict))
}

func keys(ctx context.Context, c *client.Client, name string) error {
	principal := "/user/keys-" + name
	create := &pb.Change_Create{Create: &pb.CreateNode{Path: principal}}
	if _, err := c.Acl.Change(ctx, &pb.ChangeRequest{Changes: []*pb.Change{{Change: create}}}); err != nil {
		return err
	}
	if _, err := c.Identity.CreateAccessKey(ctx, &pb.CreateAccessKeyRequest{Principal: principal}); err != nil {
		return err
	}
	const password = "correct horse battery staple"
	if _, err := c.Identity.SetPassword(ctx, &pb.SetPasswordRequest{Principal: principal, Password: password}); err != nil {
		return err
	}
	if _, err := c.Identity.LoginPassword(ctx, &pb.LoginPasswordRequest{Principal: principal, Password: password}); err != nil {
		return err
	}
	_, err := c.Identity.AskLogin(ctx, &pb.AskLoginRequest{Label: name})
	return err
}
