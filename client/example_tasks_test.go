package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
)

// TestExamples in the directory examples runs each of these as a program, against a node.

// This opens an account and pays into it. If either step is refused, neither happens.
func ExampleTransaction() {
	ctx := context.Background()
	c, err := client.Open(ctx, "") // the context that the command line uses
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	tx := client.NewTransaction(c)
	tx.Ledger.OpenAccount(ctx, &pb.OpenAccountRequest{Path: "/account/optics", Asset: "USD"})
	tx.Ledger.Transfer(ctx, &pb.TransferRequest{Transfers: []*pb.Transfer{
		{Id: "optics-1", Debit: "/account/bank", Credit: "/account/optics", Amount: "500.00"},
	}})
	if err := tx.Commit(ctx); err != nil {
		log.Fatal(err)
	}

	balance, err := c.Ledger.Balance(ctx, &pb.BalanceRequest{Path: "/account/optics"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(balance.Available, balance.Asset) // 500.00 USD
}

// This lets a user write to a path, and then checks that she may.
func Example_grantAndCheck() {
	ctx := context.Background()
	c, err := client.Open(ctx, "") // the context that the command line uses
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	_, err = c.Permission.Grant(ctx, &pb.GrantPermissionRequest{
		Path: "/data/lab", Operations: []string{client.OperationView, client.OperationWrite}, To: []string{"/user/ada"},
	})
	if err != nil {
		log.Fatal(err)
	}
	may, err := c.Acl.Check(ctx, &pb.CheckRequest{Principal: "/user/ada", Operation: client.OperationWrite, Path: "/data/lab"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(may.Allowed) // true
}

// This submits a job, waits until it has ended, and prints its result. The program examples/worker serves
// the queue, and counts the words of the payload.
func Example_submitJob() {
	ctx := context.Background()
	c, err := client.Open(ctx, "") // the context that the command line uses
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	submitted, err := c.Job.Submit(ctx, &pb.SubmitJobsRequest{Jobs: []*pb.JobSpec{
		{Queue: "/queue/words", Payload: []byte("count these four words")},
	}})
	if err != nil {
		log.Fatal(err)
	}
	var job *pb.JobDescription
	for range time.Tick(time.Second) {
		job, err = c.Job.Show(ctx, &pb.ShowJobRequest{Id: submitted.Jobs[0].Id})
		if err != nil {
			log.Fatal(err)
		}
		if job.State == client.JobEnded {
			break
		}
	}
	if job.Outcome != client.JobSucceeded {
		log.Fatalf("job %s %s: %s", job.Id, job.Outcome, job.Reason)
	}
	fmt.Println(string(job.Result)) // 4
}
