// Charge runs a command for somebody who pays for it: it reserves the price, runs the command,
// and takes the money if the command succeeds.
//
//	charge job-17 /account/physics /account/centre 12.50 make results
//
// The reservation uses the job's id. Run again with the same id, for example
// after a crash, it never charges twice.
//
// Use this only for plain ledger accounts. To charge a project, see ../llm: no statement shows a
// transfer from an allocation's account.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"time"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func main() {
	if len(os.Args) < 6 {
		log.Fatal("usage: charge JOB PAYER PAYEE PRICE COMMAND...")
	}
	if err := run(context.Background(), os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, job, payer, payee, price string, command []string) error {
	config, err := client.LoadContext("")
	if err != nil {
		return err
	}
	c, err := client.Dial(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()

	// What is reserved goes back to the payer by itself, should this program never come back.
	err = do(ctx, c, &pb.Step{Step: &pb.Step_Hold{Hold: &pb.PlaceHold{
		Id: job, Debit: payer, Credit: payee, Amount: price, LifetimeSeconds: uint64((24 * time.Hour).Seconds()),
	}}})
	if errors.Is(err, fault.Insufficient) {
		return fmt.Errorf("%s cannot pay: %w", payer, err)
	}
	if err != nil {
		return err
	}
	hold, err := c.Ledger.Hold(ctx, &pb.HoldRequest{Id: job})
	if err != nil {
		return err
	}
	if hold.State != "open" {
		fmt.Printf("%s was settled before: %s %s charged\n", job, hold.Captured, hold.Asset)
		return nil
	}

	work := exec.CommandContext(ctx, command[0], command[1:]...)
	work.Stdout, work.Stderr = os.Stdout, os.Stderr
	if failed := work.Run(); failed != nil {
		return errors.Join(failed, do(ctx, c, &pb.Step{Step: &pb.Step_Release{Release: &pb.ReleaseHold{Id: job + "-released", Hold: job}}}))
	}
	err = do(ctx, c, &pb.Step{Step: &pb.Step_Capture{Capture: &pb.CaptureHold{Id: job + "-charged", Hold: job, Amount: price, Final: true}}})
	if err != nil {
		return err
	}
	fmt.Printf("%s: %s %s charged\n", job, price, hold.Asset)
	return nil
}

// do makes one step. The client sends it again until it has an answer; a step that was made
// before, under its id, is not made again.
func do(ctx context.Context, c *client.Client, step *pb.Step) error {
	_, err := c.Ledger.Op(ctx, &pb.OpRequest{Steps: []*pb.Step{step}})
	return err
}
