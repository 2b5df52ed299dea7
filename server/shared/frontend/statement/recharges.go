package statement

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

// A recharge is the amount that one account paid for one project's use of one resource in a month. A row without an
// account is an amount that is still due. The "final file" is the monthly file for the finance office, which lists
// individual postings instead of sums.

// rechargeKey is a recharge without its amount. Only sums by person have a note or a person.
type rechargeKey struct{ account, costCode, allocation, note, person, project, resource, asset string }

// compare orders keys by their fields, with the amounts that are still due (no account) last.
func (k rechargeKey) compare(other rechargeKey) int {
	if (k.account == "") != (other.account == "") {
		return cmp.Compare(other.account, k.account)
	}
	return slices.Compare(
		[]string{k.account, k.costCode, k.allocation, k.note, k.person, k.project, k.resource, k.asset},
		[]string{other.account, other.costCode, other.allocation, other.note, other.person, other.project, other.resource, other.asset})
}

// FetchRechargesFor returns what each account paid for a month's usage, followed by what is due. Unless byProject is
// set, the rows of all projects and resources are added up. The rows of the final file, and those by day or job, never
// are.
func FetchRechargesFor(ctx context.Context, usage pb.UsageClient, req *pb.RechargesRequest, byProject bool) (*pb.RechargesResponse, error) {
	var rows []*pb.Recharge
	whole, err := readRecharges(ctx, usage, req, func(page []*pb.Recharge) { rows = append(rows, page...) })
	if err != nil {
		return nil, err
	}
	whole.Rows = rows
	if req.Final {
		slices.SortStableFunc(whole.Rows, comparePostings)
	} else if req.By == "" {
		whole.Rows = addRecharges(whole.Rows, byProject)
	}
	return whole, nil
}

// readRecharges passes the rows of each page to take, and returns the rest of the response.
func readRecharges(ctx context.Context, usage pb.UsageClient, req *pb.RechargesRequest, take func([]*pb.Recharge)) (*pb.RechargesResponse, error) {
	req = proto.CloneOf(req)
	whole := &pb.RechargesResponse{}
	for {
		page, err := usage.Recharges(ctx, req)
		if err != nil {
			return nil, err
		}
		whole.Month, whole.Provisional = page.Month, whole.Provisional || page.Provisional
		whole.ReadsAll = whole.ReadsAll || page.ReadsAll
		take(page.Rows)
		if page.Cursor == "" {
			return whole, nil
		}
		month, _ := time.Parse(monthLayout, page.Month) // "this month" may end between two pages
		req.MonthUnixNanos, req.Cursor = month.UnixNano(), page.Cursor
	}
}

func keyOfRecharge(r *pb.Recharge) rechargeKey {
	return rechargeKey{account: r.Account, costCode: r.CostCode, allocation: r.Allocation, project: r.Project, resource: r.Resource, asset: r.Asset}
}

func addRecharges(rows []*pb.Recharge, byProject bool) []*pb.Recharge {
	sums := make(rechargeSums)
	for _, r := range rows {
		sums.add(r, byProject)
	}
	return sums.rows()
}

// rechargeSums has the amounts of rows that were added up.
type rechargeSums map[rechargeKey]string

func (sums rechargeSums) add(r *pb.Recharge, byProject bool) {
	key := keyOfRecharge(r)
	key.person, key.note = r.Person, r.Reason
	if !byProject {
		key.project, key.resource = "", ""
	}
	sums[key] = addAmounts(sums[key], r.Amount)
}

func (sums rechargeSums) rows() (added []*pb.Recharge) {
	for _, k := range slices.SortedFunc(maps.Keys(sums), rechargeKey.compare) {
		added = append(added, &pb.Recharge{
			Account: k.account, CostCode: k.costCode, Allocation: k.allocation, Project: k.project, Resource: k.resource, Amount: sums[k], Asset: k.asset,
			Person: k.person, Reason: k.note,
		})
	}
	return added
}
