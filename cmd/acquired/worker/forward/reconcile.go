package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Report compares the ended jobs of a forwarded queue with the partner's jobs.
type Report struct {
	// Jobs counts the jobs that were compared, and Unfinished the jobs that were left out because they have not ended.
	Jobs       int `json:"jobs"`
	Unfinished int `json:"unfinished"`
	// The run time that each side charged for.
	LocalMilliseconds   uint64 `json:"local_milliseconds"`
	PartnerMilliseconds uint64 `json:"partner_milliseconds"`
	// LocalCost and PartnerCost are the exact costs, and Receipts what the partner's receipts say was
	// paid, by asset. The partner rounds each job's payment down to a whole minor unit.
	LocalCost   Sums `json:"local_cost"`
	PartnerCost Sums `json:"partner_cost"`
	Receipts    Sums `json:"receipts"`
	// Losses has a sentence for each job that cost more at the partner than it was charged here, and Loss
	// the sum of those differences. Jobs that were charged in another asset are not compared.
	Losses []string `json:"losses"`
	Loss   Sums     `json:"loss"`
	// Differences has a sentence for each job on which the books disagree.
	Differences []string `json:"differences"`
}

// Sums are decimal amounts by asset.
type Sums map[string]string

func decimals(amount string) int {
	_, fraction, _ := strings.Cut(amount, ".")
	return len(fraction)
}

func rational(amount string) *big.Rat {
	if r, ok := new(big.Rat).SetString(amount); ok {
		return r
	}
	return new(big.Rat)
}

func (s Sums) add(amount, asset string) {
	if asset != "" {
		s[asset] = new(big.Rat).Add(rational(s[asset]), rational(amount)).FloatString(max(decimals(s[asset]), decimals(amount)))
	}
}

// String implements fmt.Stringer.
func (s Sums) String() string {
	var parts []string
	for _, asset := range slices.Sorted(maps.Keys(s)) {
		parts = append(parts, s[asset]+" "+asset)
	}
	return strings.Join(parts, ", ")
}

func each(ctx context.Context, c *client.Client, req *pb.JobsRequest, do func(*pb.JobDescription) error) error {
	req.Limit = 1000
	for page, err := range client.Pages(ctx, c.Job.List, req) {
		if err != nil {
			return err
		}
		for _, j := range page.Jobs {
			if err := do(j); err != nil {
				return err
			}
		}
	}
	return nil
}

// Reconcile compares the jobs of a local queue that were submitted since a time with those that were
// forwarded from it. Both sides must still keep them.
func Reconcile(ctx context.Context, local, partner *client.Client, queue string, since int64) (*Report, error) {
	// Require Admin, because any other caller would compare only their own jobs.
	admin, err := local.Acl.Check(ctx, &pb.CheckRequest{Operation: "Admin", Path: queue})
	switch {
	case err != nil:
		return nil, err
	case !admin.Visible:
		return nil, fault.NotFound.New("nothing at %s", queue)
	case !admin.Allowed:
		return nil, fault.Denied.New("reconciling requires Admin on %s", queue)
	}
	keys, err := partner.Ledger.DocumentKeys(ctx, &pb.DocumentKeysRequest{})
	if err != nil {
		return nil, fmt.Errorf("partner: %w", err)
	}
	// Revoked keys count too, because the receipts came from the partner itself, and are compared with its records.
	var verifiers []string
	for _, key := range slices.Concat(keys.Keys, keys.Revoked) {
		verifiers = append(verifiers, key.Verifier)
	}
	// List the local jobs first. A job that has ended locally has ended at the partner, so the later list covers it.
	var ended []string
	err = each(ctx, local, &pb.JobsRequest{Queue: queue, State: "ended"}, func(j *pb.JobDescription) error {
		if j.Tasks == nil && j.SubmittedUnixNanos >= since {
			ended = append(ended, j.Id)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	forwarded := make(map[string][]*pb.JobDescription)
	err = each(ctx, partner, &pb.JobsRequest{Tag: queueTag + "=" + tagValue(queue)}, func(j *pb.JobDescription) error {
		if submitted, id, ok := parseName(j.Name); ok && submitted >= since {
			forwarded[id] = append(forwarded[id], j)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("partner: %w", err)
	}
	r := &Report{LocalCost: Sums{}, PartnerCost: Sums{}, Receipts: Sums{}, Losses: []string{}, Loss: Sums{}, Differences: []string{}}
	for _, id := range ended {
		j, err := local.Job.Show(ctx, &pb.ShowJobRequest{Id: id})
		if err != nil {
			return nil, err
		}
		if j.Spec == nil {
			return nil, fault.Denied.New("reconciling requires Admin on %s", queue)
		}
		if j.Queue == queue && j.State == "ended" {
			r.compare(j, forwarded[id], verifiers)
			delete(forwarded, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(forwarded)) {
		switch j, err := local.Job.Show(ctx, &pb.ShowJobRequest{Id: id}); {
		case err == nil && j.Queue == queue:
			r.Unfinished++
		case err != nil && !errors.Is(err, fault.NotFound):
			return nil, err
		case slices.ContainsFunc(forwarded[id], func(j *pb.JobDescription) bool { return j.State != "ended" || j.Milliseconds > 0 }):
			r.compareCosts(&pb.JobDescription{Id: id}, forwarded[id])
			r.differ("partner job %s belongs to job %s, which is not in %s", forwarded[id][0].Id, id, queue)
		}
	}
	return r, nil
}

func (r *Report) differ(format string, args ...any) {
	r.Differences = append(r.Differences, fmt.Sprintf(format, args...))
}

// compare compares a local job with its attempts at the partner, newest first.
func (r *Report) compare(j *pb.JobDescription, attempts []*pb.JobDescription, verifiers []string) {
	r.Jobs++
	r.LocalCost.add(j.Cost, j.Asset)
	var milliseconds uint64
	for _, one := range attempts {
		milliseconds += one.Milliseconds
		r.PartnerCost.add(one.Cost, one.Asset)
	}
	r.LocalMilliseconds += j.Milliseconds
	r.PartnerMilliseconds += milliseconds
	r.compareCosts(j, attempts)
	kept := resultOf(j)
	switch {
	// The attempts must match. A brokered job (one with MaxCost) may have fewer at this partner, because it can also
	// run at other providers.
	case len(attempts) > kept.Attempt, len(attempts) < kept.Attempt && j.Spec.MaxCost == "":
		r.differ("job %s has %d attempts in this cluster, but %d at the partner", j.Id, kept.Attempt, len(attempts))
		return
	case len(attempts) == 0 && j.Milliseconds > 0:
		r.differ("job %s was charged for %d ms here, but never ran at the partner", j.Id, j.Milliseconds)
		return
	case len(attempts) == 0:
		return
	case j.Asset != "" && attempts[0].Asset != "" && j.Milliseconds != milliseconds:
		r.differ("job %s was charged for %d ms here and for %d ms at the partner", j.Id, j.Milliseconds, milliseconds)
	}
	if kept.Receipt == "" {
		return
	}
	receipt, err := client.OpenDocument([]byte(kept.Receipt), verifiers...)
	if err != nil {
		r.differ("the receipt of job %s: %v", j.Id, err)
		return
	}
	paid, last := receipt.Value("captured"), attempts[0]
	r.Receipts.add(paid, last.Asset)
	if paid == "" || !strings.HasPrefix(last.Cost, paid) { // the payment is the cost without its last digits
		r.differ("amounts differ: the receipt of job %s shows %s, but partner job %s cost %s %s", j.Id, paid, last.Id, last.Cost, last.Asset)
	}
}

// compareCosts notes if we paid more for a job than we charged.
func (r *Report) compareCosts(j *pb.JobDescription, attempts []*pb.JobDescription) {
	paid := Sums{}
	for _, one := range attempts {
		paid.add(one.Cost, one.Asset)
	}
	for _, asset := range slices.Sorted(maps.Keys(paid)) {
		charged := cmp.Or(j.Cost, "0")
		loss := new(big.Rat).Sub(rational(paid[asset]), rational(charged))
		if loss.Sign() > 0 && (asset == j.Asset || rational(charged).Sign() == 0) {
			r.Loss.add(loss.FloatString(max(decimals(paid[asset]), decimals(charged))), asset)
			r.Losses = append(r.Losses, fmt.Sprintf("job %s cost %s %s at the partner, and was charged %s here", j.Id, paid[asset], asset, charged))
		}
	}
}

// parseName is the inverse of the name that specFor gives a job.
func parseName(name string) (submitted int64, id string, ok bool) {
	parts := strings.Split(name, "-")
	if len(parts) != 4 || !strings.HasPrefix(name, namePrefix) {
		return 0, "", false
	}
	submitted, err := strconv.ParseInt(parts[1], 10, 64)
	return submitted, parts[2], err == nil
}
