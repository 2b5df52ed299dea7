package console

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/core/unit"
	pb "acquired/proto/acquired/v1"
)

var (
	refundReason  = input{field: "reason", label: "Reason", help: "Such as a node failure. The project's members can see it."}
	refundAccount = input{
		field: "refund_to", label: "Fallback account", help: "Receives the refund if the account that paid is frozen or closed.", under: "/account", optional: true,
	}
)

// refundActions are the forms that refund a job of a built-in queue or of Slurm, or take such a refund back.
var refundActions = map[string]action{
	"refund-job": {
		title: "Refund job {id}", call: pb.Job_Refund_FullMethodName, facts: jobRefundFacts, button: "Refund",
		intro: "A refund of this job cannot be taken back. Preview shows who gets the money.",
		inputs: []input{
			{field: "id", fixed: true}, {as: "asset", fixed: true, optional: true},
			{field: "amount", label: "Amount", help: "The default is all that has not been refunded yet.", kind: amountKind, optional: true},
			refundReason, refundAccount,
		},
		answer: jobRefundAnswer, next: toJob,
	},
	"refund-slurm-job": {
		title: "Refund a Slurm job", call: pb.Usage_RefundSlurmJobs_FullMethodName, allowed: requires("Admin", "resource"), facts: slurmRunFacts, button: "Refund",
		inputs: []input{
			ofResource, {field: "cluster", fixed: true, optional: true}, {field: "jobs", as: "run", fixed: true},
			{field: "amount", label: "Amount", help: "The default is all that has not been refunded yet.", kind: amountKind, optional: true},
			refundReason, refundAccount,
		},
		warning: "Without an amount, the whole cost returns to the funds that paid it, and the job is never charged again. " +
			"That cannot be undone, so check that this is the right job. Only a refund with an amount can be taken back.",
		done: "Refunded the job.", answer: slurmRefundAnswer,
		next: toSlurmRun,
	},
	"undo-slurm-refund": {
		title: "Take back a partial refund", call: pb.Usage_RefundSlurmJobs_FullMethodName, allowed: requires("Admin", "resource"), facts: slurmRunFacts, button: "Take back",
		inputs: []input{
			ofResource, {field: "cluster", fixed: true, optional: true}, {field: "jobs", as: "run", fixed: true},
			{field: "amount", label: "Amount", help: "The default is all that has been refunded.", kind: amountKind, optional: true},
			refundReason,
		},
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.RefundSlurmJobsRequest).Undo = true
			return nil
		},
		done: "Took back the refund.", next: toSlurmRun,
	},
}

func toSlurmRun(vs values) string { return address("/jobs/", "all", "on", "q", vs["run"]) }

func jobRefundFacts(v *visit, vs values) ([]field, error) {
	j, err := v.job.Show(v.Context(), &pb.ShowJobRequest{Id: vs["id"]})
	if err != nil {
		return nil, err
	}
	return []field{
		{"Job", cmp.Or(j.Name, j.Id)}, {"Project", v.titleOf(j.Project)},
		{"Cost", unit.Amount(j.Cost, j.Asset)}, {"Already refunded", unit.Amount(cmp.Or(j.Refunded, "0"), j.Asset)},
	}, nil
}

func jobRefundAnswer(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
	return "Refunded " + creditedSum(res) + " of the job's cost.", nil
}

func slurmRunFacts(v *visit, vs values) ([]field, error) {
	res, err := v.usage.SlurmJobs(v.Context(), &pb.SlurmJobsRequest{Resource: vs["resource"], Cluster: vs["cluster"], Job: vs["run"], All: true})
	if len(res.GetJobs()) == 0 {
		return nil, err
	}
	j := res.Jobs[0]
	cost := unit.Amount(j.Cost, j.Asset)
	if j.BeforeDiscounts {
		cost += " before discounts"
	}
	refunded := unit.Amount(cmp.Or(j.RefundedPart, "0"), j.Asset)
	if j.State == "refunded" {
		refunded = "the whole cost, which cannot be taken back"
	}
	return []field{
		{"Job", cmp.Or(j.Task, j.Id) + " on " + resourceName(j.Resource)}, {"Project", v.titleOf(j.Project)}, {"User", cmp.Or(j.UserNow, j.User)},
		{"Ended", timeText(j.EndUnixNanos)}, {"Cost", cost},
		{"Already refunded", refunded},
	}, nil
}

func slurmRefundAnswer(_ *visit, vs values, res proto.Message) (done string, warnings []string) {
	if len(res.(*pb.CorrectSlurmJobsResponse).Runs) == 0 {
		return "Nothing was changed: the job had already been refunded.", nil
	}
	if vs["amount"] != "" {
		return "Refunded part of the job.", nil
	}
	return "", nil
}
